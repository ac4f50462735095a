//! The leader's side of an outage: it finds the gap, waits for the listeners that played on, and
//! resumes the rooms.
//!
//! Listeners report only to a node that serves the time as the leader. So the leadership opens
//! first, with the instant at which the last one ended, and a second entry resumes the rooms.

use std::sync::Arc;
use std::time::Duration;

use jam_proto::level::FeatureLevel;
use jam_proto::shard::Shard;
use jam_proto::sync::floor;
use jam_proto::time::{Flicks, SharedTime};
use jam_proto::wire::log::v1::log_entry::Op;
use jam_proto::wire::log::v1::{ClockEpoch, EndOutage, HeardRoom};
use tokio::time::Instant;

use super::clock::{FAILOVER_MAX, NodeClock};
use super::heard::{Heard, Interval, MARKED_WITHIN};
use super::presence::Presence;
use crate::group::shard::Group;

/// How long rooms wait for their listeners. A terminal client tries to connect every second. A
/// relayed listener takes up to three seconds, and its node forwards the report within one more.
const RETURN_WITHIN: Duration = Duration::from_secs(5);
/// This many rooms fit into one log entry.
const HEARD_PER_ENTRY: usize = 1_000;
const PROPOSE_TIMEOUT: Duration = Duration::from_secs(2);

/// A time without a leader that is longer than a failover, and in which rooms would have played.
#[derive(Clone, Copy)]
pub(super) struct Gap {
    stopped_at: SharedTime,
    /// Where shared time is, or would be if it had never stopped.
    now: SharedTime,
    /// All clocks have stopped, so `now` comes from the time of day.
    is_estimated: bool,
}

impl Gap {
    /// Detects a gap between the state in `shard` and `opened`, which is the new leader's
    /// `ClockEpoch`.
    pub fn find(shard: &Shard, clock: &NodeClock, opened: &ClockEpoch) -> Option<Self> {
        #[cfg(feature = "planted")]
        if jam_proto::planted::ignores_outages() {
            return None;
        }
        let committed = shard.succession().epoch;
        let last_stamp = shard.last_stamp();
        let last_led = clock.last_led().filter(|last| last.epoch == committed);
        let led_until = last_led.map_or(last_stamp, |last| SharedTime(last.shared));
        let stopped_at = led_until.clamp(last_stamp, last_stamp + MARKED_WITHIN);

        let since = SharedTime(opened.since);
        let has_run = opened.epoch == committed || clock.has_run_on();
        let was_cut = opened.epoch > committed && since >= last_stamp + floor::AHEAD_MAX;
        let by_wall = last_led.and_then(|last| clock.by_wall_clock(last));
        let now = match by_wall {
            Some(time) if !has_run || was_cut => time.max(since),
            _ => since,
        };

        let is_long = now.since(stopped_at) > FAILOVER_MAX;
        let is_outage = is_long && shard.rooms_playing_at(stopped_at).next().is_some();
        is_outage.then_some(Self { stopped_at, now, is_estimated: !has_run })
    }

    /// Returns the `ClockEpoch` to propose instead of `opened`.
    pub fn declare(&self, group: &Group, clock: &NodeClock, opened: ClockEpoch) -> ClockEpoch {
        let (committed, last_stamp) = group.read(|it| (it.succession().epoch, it.last_stamp()));
        if group.read(Shard::level) < FeatureLevel::RESUME {
            // The raise has to wait. Older rules resume all rooms where a new epoch begins.
            return clock.open_at(opened, committed, self.stopped_at.max(last_stamp));
        }
        // Listeners that played on find the time where they expect it.
        let opened = match self.is_estimated {
            true => clock.open_at(opened, committed, floor::cut(self.now, last_stamp)),
            false => opened,
        };
        ClockEpoch { stopped_at: Some(self.stopped_at.0), ..opened }
    }
}

/// An outage that is recorded in the log, and from which rooms have yet to resume.
pub(super) struct Outage {
    clock: Arc<NodeClock>,
    stopped_at: SharedTime,
    /// Time that has passed but is missing from shared time.
    uncounted: Flicks,
    is_estimated: bool,
    due: Instant,
}

impl Outage {
    /// Starts waiting for the listeners. `gap` is `None` if an earlier leader detected the outage.
    pub fn begin(
        stopped_at: SharedTime,
        gap: Option<Gap>,
        clock: Arc<NodeClock>,
        presence: &Presence,
    ) -> Self {
        presence.await_returns(Instant::now());
        let uncounted = gap.map_or(Flicks::ZERO, |gap| gap.now.since(clock.now()));
        Self {
            clock,
            stopped_at,
            uncounted: uncounted.max(Flicks::ZERO),
            is_estimated: gap.is_none_or(|gap| gap.is_estimated),
            due: Instant::now() + RETURN_WITHIN,
        }
    }

    /// Resumes the rooms if all of them have been heard throughout, or if the wait is over. Returns
    /// whether they have resumed.
    pub async fn end_if_due(&self, group: &Group, presence: &Presence) -> bool {
        let shard = group.read(Shard::clone);
        let passed = self.clock.now().since(self.stopped_at) + self.uncounted;
        let interval = Interval { from: self.stopped_at, passed, is_estimated: self.is_estimated };
        let is_due = Instant::now() >= self.due;

        let mut heard = Vec::new();
        for room in shard.rooms_playing_at(self.stopped_at) {
            let returns = presence.returns(room.code());
            let until = match returns.iter().map(|it| interval.heard(room, it)).max() {
                Some(Heard::All) => SharedTime(i64::MAX),
                _ if !is_due => return false,
                Some(Heard::Until(time)) => time,
                Some(Heard::Nothing) | None => continue,
            };
            heard.push(HeardRoom { room: room.code().to_string(), until: until.0 });
        }

        let rooms_heard = heard.len();
        for entry in entries(heard) {
            if let Err(error) = group.propose_epoch(Op::EndOutage(entry), PROPOSE_TIMEOUT).await {
                tracing::debug!(%error, "could not resume the rooms; will retry");
                return false;
            }
        }

        presence.end_returns();
        let secs = passed.as_nanos() / 1_000_000_000;
        tracing::info!(secs, rooms_heard, "the rooms resume after an outage");
        true
    }
}

/// Divides all room codes among as few entries as possible.
fn entries(mut heard: Vec<HeardRoom>) -> Vec<EndOutage> {
    heard.sort_by(|one, other| one.room.cmp(&other.room));
    let mut entries = Vec::new();
    let mut from = String::new();
    while heard.len() > HEARD_PER_ENTRY {
        let rest = heard.split_off(HEARD_PER_ENTRY);
        let until = rest[0].room.clone();
        entries.push(EndOutage { from, until: until.clone(), heard });
        from = until;
        heard = rest;
    }
    entries.push(EndOutage { from, until: String::new(), heard });
    entries
}

#[cfg(test)]
mod tests {
    use jam_proto::ids::RoomCode;
    use jam_proto::limits::OPERATION_BYTES_MAX;

    use super::*;

    #[test]
    fn many_rooms_take_several_entries_that_cover_all_codes() {
        let room = |number| RoomCode::from_random(number).to_string();
        let heard = (0..2_500).map(|number| HeardRoom { room: room(number), until: i64::MAX });

        let entries = entries(heard.collect());

        assert_eq!(entries.iter().map(|it| it.heard.len()).collect::<Vec<_>>(), [1000, 1000, 500]);
        assert_eq!((entries[0].from.as_str(), entries[2].until.as_str()), ("", ""));
        for pair in entries.windows(2) {
            assert_eq!(pair[0].until, pair[1].from);
            assert!(
                pair[0].heard.iter().all(|it| pair[0].from <= it.room && it.room < pair[0].until)
            );
        }
        assert!(Op::EndOutage(entries[0].clone()).encoded_len() < OPERATION_BYTES_MAX);
    }
}
