//! How long news of the room are on their way, by the marks that nodes send while nothing happens.

use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};
use std::time::Duration;

use arc_swap::ArcSwapOption;
use jam_proto::time::SharedTime;
use jam_world::Clock;

use crate::audio::ClockView;

/// From a node to this listener. The follower notes it, whoever reports asks.
#[derive(Debug)]
pub struct Way {
    machine: Arc<dyn Clock>,
    view: Arc<ArcSwapOption<ClockView>>,
    /// Negative: not known.
    ns: AtomicI64,
}

impl Way {
    /// By the shared time of `view`.
    pub fn new(machine: Arc<dyn Clock>, view: Arc<ArcSwapOption<ClockView>>) -> Self {
        Self { machine, view, ns: AtomicI64::new(-1) }
    }

    /// How long it takes, ns, if that is known.
    pub fn ns(&self) -> Option<i64> {
        Some(self.ns.load(Ordering::Relaxed)).filter(|ns| *ns >= 0)
    }

    /// How long it is until an instant; 0 if that is over, or the time is not known.
    pub(super) fn until(&self, due: SharedTime) -> Duration {
        let now = self.view.load_full().map_or(due, |view| view.map.at(self.machine.raw_ns()));
        Duration::from_nanos(due.since(now).as_nanos().max(0).unsigned_abs())
    }

    /// A mark came in that was sent at `sent`; at 0: the node does not say when.
    pub(super) fn mark(&self, sent: i64) {
        let Some(view) = self.view.load_full().filter(|_| sent != 0) else { return };
        let now = view.map.at(self.machine.raw_ns());
        let took_ns = now.since(SharedTime(sent)).as_nanos().max(0);
        // A slow one counts at once, and fades over the next ones, of which one comes each second.
        let before_ns = self.ns().unwrap_or(0);
        self.ns.store(took_ns.max(before_ns - before_ns / 8), Ordering::Relaxed);
    }
}

#[cfg(test)]
mod tests {
    use jam_proto::sync::SharedMap;
    use jam_proto::time::Flicks;
    use jam_world::World;

    use super::*;
    use crate::audio::ClockStanding;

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
            let leader = 1;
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
        assert_eq!(way.ns(), Some(8_000_000), "an older node says nothing");
    }
}
