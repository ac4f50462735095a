//! Measures the network delay of the room's stream, from the progress marks that nodes send while
//! nothing happens.

use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};
use std::time::Duration;

use arc_swap::ArcSwapOption;
use jam_audio::ClockView;
use jam_proto::time::SharedTime;
use jam_world::Clock;

/// The one-way delay from a node to this listener. The follower measures it, and the listener's
/// report uses it.
#[derive(Debug)]
pub struct Way {
    machine: Arc<dyn Clock>,
    view: Arc<ArcSwapOption<ClockView>>,
    /// The delay, or a negative number if it is unknown.
    ns: AtomicI64,
}

impl Way {
    /// Creates a meter that takes shared time from `view`.
    pub fn new(machine: Arc<dyn Clock>, view: Arc<ArcSwapOption<ClockView>>) -> Self {
        Self { machine, view, ns: AtomicI64::new(-1) }
    }

    /// The delay in ns, if it is known.
    pub fn ns(&self) -> Option<i64> {
        Some(self.ns.load(Ordering::Relaxed)).filter(|ns| *ns >= 0)
    }

    /// The time until `due`. It is zero if that has passed, or if shared time is unknown.
    pub(super) fn until(&self, due: SharedTime) -> Duration {
        let now = self.view.load_full().map_or(due, |view| view.map.at(self.machine.raw_ns()));
        Duration::from_nanos(due.since(now).as_nanos().max(0).unsigned_abs())
    }

    /// Records a progress mark that was sent at `sent`. A value of 0 means that the node does not
    /// report the time.
    pub(super) fn mark(&self, sent: i64) {
        if sent == 0 {
            return;
        }
        let Some(view) = self.view.load_full() else { return };

        let now = view.map.at(self.machine.raw_ns());
        let took_ns = now.since(SharedTime(sent)).as_nanos().max(0);
        // A peak counts at once, and decays over the following marks, which arrive once a second.
        let before_ns = self.ns().unwrap_or(0);
        self.ns.store(took_ns.max(before_ns - before_ns / 8), Ordering::Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use jam_audio::ClockStanding;
    use jam_proto::sync::SharedMap;
    use jam_proto::time::Flicks;
    use jam_world::World;

    use super::*;

    #[test]
    fn a_slow_mark_counts_at_once_and_fades() {
        let view: Arc<ArcSwapOption<ClockView>> = Arc::default();
        let machine = World::real().clock;
        let way = Way::new(machine.clone(), view.clone());
        way.mark(7);
        assert_eq!(way.ns(), None, "the time is not known yet");
        // Time stands still here.
        let mark = |late_ms: i64| {
            let shared = SharedTime(Flicks::from_secs(100).0);
            let map = SharedMap { raw_ns: machine.raw_ns(), shared, drift: -1.0 };
            let standing = ClockStanding::default();
            let bound_ns = 0;
            let leader = Some(1);
            let term = 1;
            let epoch = 1;
            let slept_ns = 0;
            let view_now = ClockView { map, bound_ns, leader, term, epoch, slept_ns, standing };
            view.store(Some(Arc::new(view_now)));
            way.mark((shared - Flicks::from_millis(late_ms)).0);
            way.ns().expect("it is known") / 1_000_000
        };
        assert_eq!((mark(40), mark(8)), (40, 35));
        for _ in 0..40 {
            mark(8);
        }
        assert_eq!(mark(8), 8);
        way.mark(0);
        assert_eq!(way.ns(), Some(8_000_000), "a mark without a time changes nothing");
    }
}
