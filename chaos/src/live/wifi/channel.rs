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
/// The air time of one byte at 20 Mbit/s.
const BYTE_NS: u64 = 400;
/// The capacity of each station's send queue.
const QUEUE_PACKETS: usize = 100;
const DELAY_NS: u64 = 1_000_000;
/// The mean of the jitter, which is exponentially distributed.
const JITTER_NS: f64 = 3e6;
const LOST_ONE_IN: u64 = 500;
/// The longest wait between two checks of the lid.
const IDLE_NS: u64 = 100_000_000;
/// The station that is cut off while the lid is closed.
const FOUNDER: usize = 0;
/// The niceness with the highest priority.
const NICE_MIN: i32 = -20;

/// A station's address.
pub(super) fn address(station: usize) -> [u8; 4] {
    [10, 7, 0, station as u8 + 1]
}

/// An IP packet on its way to a station.
struct Packet {
    to: usize,
    bytes: Vec<u8>,
}

/// Identifies a transmitted packet. The earliest arrival sorts first.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Arrival {
    at_ns: u64,
    from: usize,
    to: usize,
}

/// The model of the channel. Times are nanoseconds since an arbitrary instant.
struct Channel {
    draws: Stream,
    /// The packets that wait for air time, by sender.
    queues: [VecDeque<Packet>; STATIONS],
    last_sender: usize,
    /// When the current transmission ends.
    free_ns: u64,
    in_flight: BTreeMap<Arrival, Vec<u8>>,
    /// The latest arrival for each sender and receiver, so that no packet overtakes another.
    last_arrival_ns: [[u64; STATIONS]; STATIONS],
}

impl Channel {
    fn new(seed: u64) -> Self {
        Self {
            draws: Stream::new(seed, "channel"),
            queues: Default::default(),
            last_sender: 0,
            free_ns: 0,
            in_flight: BTreeMap::new(),
            last_arrival_ns: [[0; STATIONS]; STATIONS],
        }
    }

    /// Queues a packet, or drops it if the sender's queue is full.
    fn send(&mut self, now_ns: u64, from: usize, packet: Packet) {
        self.transmit(now_ns);
        self.free_ns = self.free_ns.max(now_ns);
        if self.queues[from].len() < QUEUE_PACKETS {
            self.queues[from].push_back(packet);
        }
    }

    /// Transmits the queued packets whose turn has come by now.
    fn transmit(&mut self, now_ns: u64) {
        while self.free_ns <= now_ns {
            let Some((from, Packet { to, bytes })) = self.dequeue() else { return };
            self.last_sender = from;
            self.free_ns += bytes.len() as u64 * BYTE_NS;

            // The jitter is exponentially distributed, with the mean `JITTER_NS`.
            let uniform = (self.draws.below(1_000_000) + 1) as f64 / 1e6;
            let jitter_ns = (-uniform.ln() * JITTER_NS) as u64;
            let earliest_ns = self.last_arrival_ns[from][to] + 1;
            let at_ns = (self.free_ns + DELAY_NS + jitter_ns).max(earliest_ns);
            self.last_arrival_ns[from][to] = at_ns;

            let is_lost = self.draws.below(LOST_ONE_IN) == 0;
            if !is_lost {
                self.in_flight.insert(Arrival { at_ns, from, to }, bytes);
            }
        }
    }

    /// Takes the next packet to transmit, and returns it with its sender. The stations take turns.
    fn dequeue(&mut self) -> Option<(usize, Packet)> {
        for turn in 1..=STATIONS {
            let from = (self.last_sender + turn) % STATIONS;
            if let Some(packet) = self.queues[from].pop_front() {
                return Some((from, packet));
            }
        }
        None
    }

    /// Takes the next packet that has arrived by now.
    fn receive(&mut self, now_ns: u64) -> Option<Packet> {
        self.transmit(now_ns);
        let first = self.in_flight.first_entry().filter(|first| first.key().at_ns <= now_ns)?;
        let (arrival, bytes) = first.remove_entry();
        Some(Packet { to: arrival.to, bytes })
    }

    /// When the next packet arrives or can be transmitted. Returns `None` if the channel is idle.
    fn next_ns(&self) -> Option<u64> {
        let arrival_ns = self.in_flight.keys().next().map(|first| first.at_ns);
        let has_queued = self.queues.iter().any(|queue| !queue.is_empty());
        let transmission_ns = has_queued.then_some(self.free_ns);
        [arrival_ns, transmission_ns].into_iter().flatten().min()
    }
}

/// Carries packets between the devices until `is_lid_closed` is dropped. While that is set, the
/// first station is cut off.
pub(super) fn carry(
    devices: &[File],
    seed: u64,
    is_lid_closed: &Weak<AtomicBool>,
) -> io::Result<()> {
    // A busy machine would add delays of its own, so this thread gets the highest priority. The
    // channel still works if that is refused.
    let _ = rustix::process::setpriority_process(None, NICE_MIN);

    let mut channel = Channel::new(seed);
    let began = Instant::now();
    let now_ns = || began.elapsed().as_nanos() as u64;
    let mut buffer = [0; 2048];

    while let Some(is_closed) = is_lid_closed.upgrade().map(|flag| flag.load(Relaxed)) {
        let wait_ns = channel.next_ns().map_or(IDLE_NS, |next| next.saturating_sub(now_ns()));
        let mut polled: Vec<_> =
            devices.iter().map(|device| PollFd::new(device, PollFlags::IN)).collect();
        let wait = Timespec { tv_sec: 0, tv_nsec: wait_ns.min(IDLE_NS) as _ };
        rustix::io::retry_on_intr(|| poll(&mut polled, Some(&wait)))?;

        for from in (0..STATIONS).filter(|from| !polled[*from].revents().is_empty()) {
            let length = (&devices[from]).read(&mut buffer)?;
            let Some(to) = destination(&buffer) else { continue };
            let is_cut_off = is_closed && (from == FOUNDER || to == FOUNDER);
            if !is_cut_off {
                channel.send(now_ns(), from, Packet { to, bytes: buffer[..length].to_vec() });
            }
        }

        while let Some(Packet { to, bytes }) = channel.receive(now_ns()) {
            (&devices[to]).write_all(&bytes)?;
        }
    }
    Ok(())
}

/// The station that an IPv4 packet is addressed to. Returns `None` for all other packets.
fn destination(packet: &[u8]) -> Option<usize> {
    // The header starts with four bits for the version, and has the destination in bytes 16 to 19
    // (RFC 791).
    let version = packet[0] >> 4;
    if version != 4 {
        return None;
    }
    (0..STATIONS).find(|station| packet[16..20] == address(*station))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn two_senders_share_20_mbit() {
        let mut channel = Channel::new(1);
        let mut received = [0; 2];
        for now_ns in (0..1_000_000_000).step_by(100_000) {
            channel.send(now_ns, 0, Packet { to: 1, bytes: vec![0; 1250] });
            channel.send(now_ns, 1, Packet { to: 0, bytes: vec![0; 1250] });
            while let Some(Packet { to, .. }) = channel.receive(now_ns) {
                received[to] += 1;
            }
        }
        assert!(received.iter().all(|packets| (950..=1000).contains(packets)), "{received:?}");
    }
}
