//! A follower whose first burst of probes met a busy machine.

use jam_proto::sync::clock_follower::{Burst, LeaderClock};
use jam_proto::wire::v1::TimeReply;

use super::*;

const MS: i64 = 1_000_000;
const LAN_NS: i64 = 100_000;

/// A follower, and a leader whose shared time equals the follower's raw clock.
#[derive(Debug)]
struct Follower {
    machine: Arc<Machine>,
    clock: NodeClock,
    known: LeaderClock,
}

impl Follower {
    fn start() -> Self {
        let machine = Arc::new(Machine::default());
        let clock = NodeClock::resume(machine.clone(), None, "boot", Awake::look(machine.as_ref()));
        Self { machine, clock, known: LeaderClock::default() }
    }

    /// One burst, whose probes take this long in each direction.
    fn measure(&mut self, outward_ns: i64, back_ns: i64) {
        let probe = |_| {
            let sent_ns = self.machine.raw_ns.fetch_add(outward_ns + back_ns, Relaxed);
            let shared = SharedTime(Flicks::from_nanos(sent_ns + outward_ns).0);
            Probe { sent_ns, received: shared, replied: shared, back_ns: self.machine.raw_ns() }
        };
        let last = TimeReply { node: 1, term: 1, epoch: 1, leads: true, ..TimeReply::default() };
        self.clock.learn(&Burst { probes: (0..8).map(probe).collect(), last }, &mut self.known);
    }

    /// Waits for the next burst, and checks meanwhile that the clock never runs backwards.
    fn pause(&self) {
        for _ in 0..self.known.pause().as_millis() {
            let before = self.clock.now();
            self.machine.raw_ns.fetch_add(MS, Relaxed);
            assert!(self.clock.now() > before);
        }
    }

    fn error_ns(&self) -> i64 {
        (self.clock.now().as_nanos() - self.machine.raw_ns()).abs()
    }
}

#[test]
fn the_bound_is_low_again_within_two_seconds() {
    for (outward_ns, back_ns) in [(40 * MS, LAN_NS), (LAN_NS, 40 * MS)] {
        let mut follower = Follower::start();
        follower.measure(outward_ns, back_ns);
        assert!(follower.error_ns() > 19 * MS);
        let set_raw_ns = follower.clock.set_raw_ns();

        let began_ns = follower.machine.raw_ns();
        while follower.clock.error_bound_ns() > MS {
            follower.pause();
            follower.measure(LAN_NS, LAN_NS);
            assert!(follower.error_ns() <= follower.clock.error_bound_ns());
        }

        let took_ms = (follower.machine.raw_ns() - began_ns) / MS;
        assert!(took_ms < 2000, "it took {took_ms} ms");
        assert_ne!(follower.clock.set_raw_ns(), set_raw_ns, "listeners must measure it again");
    }
}

#[test]
fn one_slow_burst_later_on_moves_nothing_quickly() {
    let mut follower = Follower::start();
    follower.measure(LAN_NS, LAN_NS);
    let set_raw_ns = follower.clock.set_raw_ns();

    follower.pause();
    follower.measure(40 * MS, LAN_NS);
    follower.pause();

    assert_eq!(follower.clock.set_raw_ns(), set_raw_ns);
    assert!(follower.error_ns() < LAN_NS);
}
