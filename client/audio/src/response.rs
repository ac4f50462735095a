//! Measures how soon a change of the room can be heard here. Listeners report this, and the leader
//! schedules changes that far ahead.

use jam_proto::time::SharedTime;

/// How quickly the player has responded to changes of the room.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Response {
    /// The longest time in the last seconds from a change's timestamp until it could be heard here,
    /// ns. `None` if nothing has changed for a while.
    pub need_ns: Option<i64>,
    /// The local part of that time: from the arrival of a change until it can be heard, ns. `None`
    /// if nothing is playing yet.
    pub reach_ns: Option<i64>,
    /// The number of changes that were measured.
    pub changes: u64,
}

/// A measurement is kept for this long, which is enough because listeners report about once a
/// second.
const REPORTED_WITHIN_NS: i64 = 2_000_000_000;
/// A change that took longer was delayed by a lost connection, which says nothing about the next
/// change.
const HELD_UP_NS: i64 = 1_000_000_000;

/// Measures the [`Response`].
#[derive(Debug, Default)]
pub(super) struct ResponseMeter {
    response: Response,
    /// When the need was measured, by the caller's clock.
    at_ns: i64,
}

impl ResponseMeter {
    /// The current measurements.
    pub fn response(&self) -> Response {
        self.response
    }

    /// Updates the output delay. A change that arrives now can be heard from `reach` on, which is
    /// `None` if nothing is playing. `now` is in shared time, and `now_ns` is the same instant on
    /// the caller's clock.
    pub fn update_reach(&mut self, reach: Option<SharedTime>, now: SharedTime, now_ns: i64) {
        let reach_ns = reach.map(|reach| reach.since(now).as_nanos());
        // The delay depends on how far the device is through its last buffer. A peak counts at once
        // and decays slowly.
        let faded = self.response.reach_ns.map(|before| before - before / 64);
        self.response.reach_ns = reach_ns.map(|ns| ns.max(faded.unwrap_or(0)));

        if now_ns - self.at_ns > REPORTED_WITHIN_NS {
            self.response.need_ns = None;
        }
    }

    /// Records a change with this timestamp, which can be heard from `reach` on.
    pub fn record_change(&mut self, stamp: SharedTime, reach: SharedTime, now_ns: i64) {
        let need_ns = reach.since(stamp).as_nanos();
        if !(0..HELD_UP_NS).contains(&need_ns) {
            return;
        }

        self.response.changes += 1;
        if self.response.need_ns.is_none_or(|before| before <= need_ns) {
            self.response.need_ns = Some(need_ns);
            self.at_ns = now_ns;
        }
    }
}

#[cfg(test)]
mod tests {
    use jam_proto::time::Flicks;

    use super::*;

    fn at(ms: i64) -> SharedTime {
        SharedTime(Flicks::from_millis(ms).0)
    }

    const MS: i64 = 1_000_000;

    #[test]
    fn the_slowest_recent_response_is_reported() {
        let mut meter = ResponseMeter::default();
        let mut change = |stamp: i64, reach: i64| {
            meter.update_reach(Some(at(reach)), at(reach - 30), reach * MS);
            meter.record_change(at(stamp), at(reach), reach * MS);
            meter.response()
        };

        assert_eq!(change(10_000, 10_050).need_ns, Some(50 * MS));
        assert_eq!(change(10_100, 10_170).need_ns, Some(70 * MS));
        let third = change(10_200, 10_240);
        assert_eq!((third.need_ns, third.changes), (Some(70 * MS), 3));
        // A change that arrived seconds late is ignored.
        assert_eq!(change(10_200, 12_100).changes, 3);
        assert_eq!(change(13_000, 13_045).need_ns, Some(45 * MS), "the slow one is long ago");
    }

    #[test]
    fn the_peak_output_delay_decays() {
        let mut meter = ResponseMeter::default();
        let mut update_reach = |reach_ms: Option<i64>| {
            meter.update_reach(reach_ms.map(at), at(0), 0);
            meter.response().reach_ns
        };

        assert_eq!(update_reach(None), None);
        assert_eq!(update_reach(Some(20)), Some(20 * MS));
        assert_eq!(update_reach(Some(40)), Some(40 * MS));
        let faded = update_reach(Some(20));
        assert!(faded.is_some_and(|ns| (39 * MS..40 * MS).contains(&ns)), "{faded:?}");
        for _ in 0..100 {
            update_reach(Some(20));
        }
        assert_eq!(update_reach(Some(20)), Some(20 * MS));
        assert_eq!(update_reach(None), None);
    }
}
