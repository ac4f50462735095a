//! One radio channel that all stations share. It carries IP packets, so the kernels' TCP meets real
//! queues and real loss.

use std::collections::{BTreeMap, VecDeque};
use std::fs::File;
use std::io::{self, Read, Write};
use std::sync::Weak;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::time::Instant;

use rustix::event::{PollFd, PollFlags, Timespec, poll};

use crate::history::seed::Stream;

pub(super) const STATIONS: usize = 3;
/// 20 Mbit/s.
const BYTE_NS: u64 = 400;
const QUEUE_PACKETS: usize = 100;
const DELAY_NS: u64 = 1_000_000;
/// The mean of an exponential distribution.
const JITTER_NS: f64 = 3e6;
const LOST_ONE_IN: u64 = 500;
const IDLE_NS: u64 = 100_000_000;

/// A station's address.
pub(super) fn address(station: usize) -> [u8; 4] {
    [10, 7, 0, station as u8 + 1]
}

/// With its receiver.
type Packet = (usize, Vec<u8>);

/// Times are nanoseconds since any instant.
struct Channel {
    draws: Stream,
    queues: [VecDeque<Packet>; STATIONS],
    last_sender: usize,
    free_ns: u64,
    /// By arrival, sender and receiver.
    sent: BTreeMap<(u64, usize, usize), Vec<u8>>,
    /// By sender and receiver: no packet overtakes another.
    last_arrival_ns: [[u64; STATIONS]; STATIONS],
}

impl Channel {
    fn new(seed: u64) -> Self {
        let (queues, last_sender, free_ns, sent, last_arrival_ns) = Default::default();
        Self {
            draws: Stream::new(seed, "channel"),
            queues,
            last_sender,
            free_ns,
            sent,
            last_arrival_ns,
        }
    }

    fn send(&mut self, now_ns: u64, from: usize, packet: Packet) {
        self.transmit(now_ns);
        self.free_ns = self.free_ns.max(now_ns);
        if self.queues[from].len() < QUEUE_PACKETS {
            self.queues[from].push_back(packet);
        }
    }

    /// Stations take turns.
    fn transmit(&mut self, now_ns: u64) {
        while self.free_ns <= now_ns {
            let mut turns = (self.last_sender + 1..).take(STATIONS).map(|turn| turn % STATIONS);
            let next = turns.find_map(|from| Some((from, self.queues[from].pop_front()?)));
            let Some((from, (to, bytes))) = next else { return };
            self.last_sender = from;
            self.free_ns += bytes.len() as u64 * BYTE_NS;
            let uniform = (self.draws.below(1_000_000) + 1) as f64 / 1e6;
            let drawn_ns = self.free_ns + DELAY_NS + (-uniform.ln() * JITTER_NS) as u64;
            let arrival_ns = &mut self.last_arrival_ns[from][to];
            *arrival_ns = drawn_ns.max(*arrival_ns + 1);
            if self.draws.below(LOST_ONE_IN) > 0 {
                self.sent.insert((*arrival_ns, from, to), bytes);
            }
        }
    }

    fn receive(&mut self, now_ns: u64) -> Option<Packet> {
        self.transmit(now_ns);
        let first = self.sent.first_entry().filter(|first| first.key().0 <= now_ns)?;
        Some((first.key().2, first.remove()))
    }

    fn next_ns(&self) -> Option<u64> {
        let sending = self.queues.iter().any(|queue| !queue.is_empty()).then_some(self.free_ns);
        self.sent.keys().next().map(|first| first.0).into_iter().chain(sending).min()
    }
}

/// Carries packets between the devices until `is_lid_closed` is dropped. While that is set, the
/// first station is cut off.
pub(super) fn carry(
    devices: &[File],
    seed: u64,
    is_lid_closed: &Weak<AtomicBool>,
) -> io::Result<()> {
    // A busy machine would add delays of its own. This affects only the calling thread.
    let _ = rustix::process::setpriority_process(None, -20);
    let (mut channel, began, mut buffer) = (Channel::new(seed), Instant::now(), [0; 2048]);
    let now_ns = || began.elapsed().as_nanos() as u64;
    while let Some(is_closed) = is_lid_closed.upgrade().map(|it| it.load(Relaxed)) {
        let wait_ns = channel.next_ns().map_or(IDLE_NS, |next| next.saturating_sub(now_ns()));
        let mut polled: Vec<_> = devices.iter().map(|it| PollFd::new(it, PollFlags::IN)).collect();
        let wait = Timespec { tv_sec: 0, tv_nsec: wait_ns.min(IDLE_NS) as _ };
        rustix::io::retry_on_intr(|| poll(&mut polled, Some(&wait)))?;
        for from in (0..STATIONS).filter(|from| !polled[*from].revents().is_empty()) {
            let length = (&devices[from]).read(&mut buffer)?;
            let to = (0..STATIONS).find(|to| buffer[0] >> 4 == 4 && buffer[16..20] == address(*to));
            if let Some(to) = to.filter(|to| !(is_closed && [from, *to].contains(&0))) {
                channel.send(now_ns(), from, (to, buffer[..length].to_vec()));
            }
        }
        while let Some((to, bytes)) = channel.receive(now_ns()) {
            (&devices[to]).write_all(&bytes)?;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn two_senders_share_20_mbit() {
        let (mut channel, mut received) = (Channel::new(1), [0; 2]);
        for now_ns in (0..1_000_000_000).step_by(100_000) {
            channel.send(now_ns, 0, (1, vec![0; 1250]));
            channel.send(now_ns, 1, (0, vec![0; 1250]));
            while let Some((to, _)) = channel.receive(now_ns) {
                received[to] += 1;
            }
        }
        assert!(received.iter().all(|packets| (950..=1000).contains(packets)), "{received:?}");
    }
}
