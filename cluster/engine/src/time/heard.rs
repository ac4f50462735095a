//! Works out how much of a room a listener heard during an outage, from its first report
//! afterwards.

use jam_proto::room::Room;
use jam_proto::time::{Flicks, SharedTime};
use jam_proto::wire::v1::Listener;

use crate::time::clock::FAILOVER_MAX;

/// While a room plays, a leader commits the time at least this often.
pub(super) const MARKED_WITHIN: Flicks = Flicks::from_secs(12);
/// A listener fetches this many songs ahead, including the current one.
const SONGS_AHEAD: usize = 4;
/// The device that `--output none` reports, in every release.
pub(super) const NO_DEVICE: &str = "no sound";

/// What a listener reports when it returns after an outage.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ReturnReport {
    state: State,
    /// The total silence since the listener started.
    silent: Flicks,
    /// How long it played during the outage. `None` if its release does not count that.
    played_on: Option<Flicks>,
    /// When it last heard the leader, and began to count `played_on`.
    played_since: Option<SharedTime>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum State {
    Playing,
    Starved,
    Ended,
}

impl ReturnReport {
    /// Returns `None` if the listener has just joined, or has no audio output.
    pub fn of(listener: &Listener) -> Option<Self> {
        let state = match listener.state.as_str() {
            _ if listener.device == NO_DEVICE => return None,
            "playing" => State::Playing,
            "starved" => State::Starved,
            "ended" => State::Ended,
            // It may have lost its clock or its output since, but it did play the time that it has
            // counted.
            _ if listener.played_on_ns.is_some_and(|ns| ns > 0) => State::Starved,
            _ => return None,
        };
        let span = |ns: i64| Flicks::from_nanos(ns.max(0));
        Some(Self {
            state,
            silent: span(listener.silent_ns),
            played_on: listener.played_on_ns.map(span),
            played_since: listener.played_since_ns.map(|ns| SharedTime::default() + span(ns)),
        })
    }
}

/// How far a listener has heard a room. Later positions compare as greater.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Heard {
    Nothing,
    Until(SharedTime),
    /// The listener is where the room would be without an outage.
    All,
}

/// The time without a leader.
pub(super) struct Interval {
    pub from: SharedTime,
    pub passed: Flicks,
    /// Whether `passed` comes from the wall clock alone, which may have been set in the meantime.
    pub is_estimated: bool,
}

impl Interval {
    /// Returns how far `listener` has heard `room`. Its claim is capped at the time that has
    /// passed.
    pub fn heard(&self, room: &Room, listener: &ReturnReport) -> Heard {
        let now = self.from + self.passed;
        let span = room.spans(now).next();
        let queue_empty_since = span.filter(|span| span.entry.is_none()).map(|span| span.from);
        let due = queue_empty_since.unwrap_or(now).since(self.from);
        let played = match listener.played_on {
            Some(played_on) => (self.unrecorded(listener) + played_on.min(due)).min(due),
            None if self.is_plausible(room, listener, queue_empty_since.is_some()) => {
                due - listener.silent
            }
            None => return Heard::Nothing,
        };
        if played <= Flicks::ZERO {
            Heard::Nothing
        } else if listener.state != State::Starved && due - played <= FAILOVER_MAX {
            Heard::All
        } else {
            Heard::Until(self.from + played)
        }
    }

    /// For how long the listener still heard the old leader after `from`. A power cut loses the
    /// last seconds of a saved clock.
    fn unrecorded(&self, listener: &ReturnReport) -> Flicks {
        let since = listener.played_since.unwrap_or(self.from);
        since.clamp(self.from, self.from + MARKED_WITHIN).since(self.from)
    }

    /// Whether a listener that reports only its silence can have played for all the rest of the
    /// time.
    fn is_plausible(&self, room: &Room, listener: &ReturnReport, is_queue_empty: bool) -> bool {
        let fetched_until = room.spans(self.from).nth(SONGS_AHEAD - 1).and_then(|span| span.until);
        let claimed_until = self.from + (self.passed - listener.silent);
        let is_past_its_songs = fetched_until.is_some_and(|until| until < claimed_until);
        let contradicts = is_queue_empty && listener.state == State::Playing;
        !(self.is_estimated && (contradicts || is_past_its_songs && listener.state != State::Ended))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_device_with_sound_has_played_on() {
        let returned = |device: &str| {
            let device = device.to_owned();
            let state = "playing".to_owned();
            ReturnReport::of(&Listener {
                device,
                state,
                played_on_ns: Some(1),
                ..Listener::default()
            })
        };
        assert!(returned("kitchen").is_some());
        assert!(returned("no sound").is_none());
    }

    #[test]
    fn a_listener_corrects_the_start_of_an_outage_within_one_mark() {
        let from = SharedTime::from_millis(100_000);
        let interval = Interval { from, passed: Flicks::from_secs(600), is_estimated: true };
        let unrecorded = |played_since_ns| {
            let state = "starved".to_owned();
            let listener = Listener { state, played_since_ns, ..Listener::default() };
            interval.unrecorded(&ReturnReport::of(&listener).expect("it has played"))
        };
        assert_eq!(unrecorded(Some(109_000_000_000)), Flicks::from_secs(9));
        assert_eq!(unrecorded(Some(i64::MAX)), MARKED_WITHIN);
        for earlier in [None, Some(i64::MIN), Some(50_000_000_000)] {
            assert_eq!(unrecorded(earlier), Flicks::ZERO);
        }
    }
}
