//! Stamps: the timestamp of each log entry, and the time by which things expire.

use super::{Core, Shard};
use crate::convert::within_range;
use crate::room::Room;
use crate::sync::floor;
use crate::time::SharedTime;
use crate::wire::log::v1 as log;
use log::log_entry::Op;

/// The times of a log entry. They are computed once, by [`Shard::stamp`].
#[derive(Clone, Copy)]
pub(super) struct Times {
    pub stamp: SharedTime,
    /// When its effect may be heard. This is not before `stamp`, but may be before an event that a
    /// room has already announced.
    pub audible: SharedTime,
    /// The stamp by which things expire: see [`Shard::aged`].
    pub aged: SharedTime,
    /// Whether the change is made by a weekly time that is firing.
    pub is_scheduled: bool,
}

/// How a leader's first entry moves the stamps.
pub(super) struct EpochStart {
    /// The stamps continue from here at the earliest.
    pub floor: SharedTime,
    /// Whether a new epoch begins, so that most of the jump does not count towards expiry.
    pub is_new: bool,
}

impl Times {
    /// Returns the times for a change that is not audible, so that listeners need no time to
    /// prepare.
    pub fn without_lead(self) -> Self {
        Self { audible: self.stamp, ..self }
    }

    /// When the change takes effect in a room, which is never before that room's last event.
    pub fn effective_in(self, room: &Room) -> SharedTime {
        self.audible.max(room.last_effective())
    }
}

impl Shard {
    /// Gives an entry a stamp above the previous one.
    pub(super) fn stamp(&mut self, term: u64, entry: &log::LogEntry) -> Times {
        let before = self.core.last_stamp;
        let mut proposed = within_range(entry.proposed_stamp);
        let mut begins_epoch = false;

        // A leader's first entry may raise the stamp to the floor of its clock.
        if let Some(Op::ClockEpoch(epoch)) = &entry.op
            && self.core.rules.storage.accepts_epoch(self, epoch, term)
        {
            let start = self.core.rules.storage.epoch_start(self, epoch);

            // The proposed stamp is capped only for a new epoch. In one that continues, the
            // leader's clock has kept running, so its stamp may rightly be further ahead.
            begins_epoch = start.is_new;
            if begins_epoch {
                proposed = floor::cut(proposed, before);
            }
            self.core.last_stamp = before.max(start.floor);
        }

        let next = SharedTime(self.core.last_stamp.0.saturating_add(1));
        let stamp = proposed.max(next);
        // The planted bug lets about one stamp in 64 go backwards.
        #[cfg(feature = "planted")]
        let stamp = match crate::planted::Bug::BackwardStamp.is_planted() {
            true if entry.proposed_stamp % 64 == 0 => SharedTime(self.core.last_stamp.0 - 1),
            _ => stamp,
        };

        if begins_epoch {
            self.core.skipped += floor::skipped(before, stamp);
        }
        self.core.last_stamp = stamp;

        let audible = within_range(entry.proposed_effective).max(stamp);
        Times { stamp, audible, aged: self.aged(stamp), is_scheduled: false }
    }

    /// A new epoch begins at most [`floor::AHEAD_MAX`] after the last stamp.
    pub(super) fn epoch_start(&self, epoch: &log::ClockEpoch) -> EpochStart {
        EpochStart {
            floor: floor::cut(within_range(epoch.floor), self.core.last_stamp),
            is_new: epoch.epoch > self.epoch.epoch,
        }
    }

    /// Whether a clock epoch is accepted. It must continue or directly follow the one in force, and
    /// carry its leader's term. A forged epoch would expire every session and break the clock
    /// permanently.
    pub(super) fn accepts_epoch(&self, epoch: &log::ClockEpoch, term: u64) -> bool {
        let follows = self.epoch.epoch..=self.epoch.epoch.saturating_add(1);
        follows.contains(&epoch.epoch) && epoch.term == term
    }
}

impl Core {
    /// The time by which things expire: `time` minus the skipped part of the jumps at the start of
    /// epochs. Sessions, unused tracks and all other grace periods use it, so that a wrong clock
    /// does not end them.
    pub(super) fn aged(&self, time: SharedTime) -> SharedTime {
        time - self.skipped
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ids::TrackId;

    use crate::limits::SESSION_IDLE_SECS_MAX;
    use crate::shard::Outcome;
    use crate::time::Flicks;
    use crate::wire::v1::Track;

    const HOUR: i64 = 3600;

    fn at(secs: i64) -> SharedTime {
        SharedTime(Flicks::from_secs(secs).0)
    }

    fn apply(shard: &mut Shard, secs: i64, op: Op) -> Outcome {
        let stamp = at(secs).0;
        let level = crate::level::needed(&op).0;
        let entry =
            log::LogEntry { proposed_stamp: stamp, proposed_effective: stamp, level, op: Some(op) };
        shard.apply(1, &entry).outcome
    }

    fn begin(shard: &mut Shard, epoch: u64, secs: i64) -> Outcome {
        let epoch = log::ClockEpoch { epoch, term: 1, floor: at(secs).0, ..Default::default() };
        apply(shard, secs, Op::ClockEpoch(epoch))
    }

    fn open(shard: &mut Shard, secs: i64) {
        let user = "ann".to_owned();
        let open = log::OpenSession { session: vec![1; 16], user, ..Default::default() };
        let opened = apply(shard, secs, Op::OpenSession(open));
        assert!(matches!(opened, Outcome::SessionOpened { .. }), "{opened:?}");
    }

    /// Sends a command to a room that does not exist, so that only its session matters.
    fn is_expired(shard: &Shard, secs: i64) -> bool {
        let command = crate::command::RoomCommand {
            session: crate::ids::SessionId([1; 16]),
            number: 1,
            room: crate::ids::RoomCode::parse("ABCD-EFGH-JKMN").expect("it looks like one"),
            command: crate::command::Command::Clear,
        };
        match apply(&mut shard.clone(), secs, Op::Command(command.to_wire())) {
            Outcome::Command(reply) => {
                reply.rejection == Some(crate::command::Rejection::SessionExpired)
            }
            other => panic!("a command was answered by {other:?}"),
        }
    }

    /// A shard in its first epoch, at the level [`FeatureLevel::GUARDED`].
    fn guarded() -> Shard {
        let mut shard = Shard::default();
        begin(&mut shard, 1, HOUR);
        apply(&mut shard, HOUR, Op::RaiseLevel(log::RaiseLevel { level: 1 }));
        shard
    }

    #[test]
    fn from_level_1_on_a_distant_floor_is_capped_and_not_rejected() {
        let far = 40 * 24 * HOUR;
        let mut old = Shard::default();
        begin(&mut old, 1, HOUR);
        assert_eq!(begin(&mut old, 2, far), Outcome::Epoch);
        assert_eq!(old.last_stamp().0, at(far).0 + 1);

        let mut shard = guarded();
        let before = shard.last_stamp();
        assert_eq!(begin(&mut shard, 2, far), Outcome::Epoch);
        assert_eq!(shard.epoch().epoch, 2);
        assert_eq!(shard.last_stamp(), before + floor::AHEAD_MAX + Flicks(1));

        // An entry that continues the epoch may be later than that, because its leader's clock kept
        // running.
        let term_2 = log::ClockEpoch { epoch: 2, term: 1, ..Default::default() };
        apply(&mut shard, 9 * HOUR, Op::ClockEpoch(term_2));
        assert_eq!(shard.last_stamp(), at(9 * HOUR));
    }

    #[test]
    fn a_refused_epoch_does_not_move_the_stamp() {
        let mut shard = guarded();
        let before = shard.last_stamp();
        for (epoch, term) in [(u64::MAX, 1), (3, 1), (2, 7), (0, 1)] {
            let forged =
                log::ClockEpoch { epoch, term, floor: at(3 * HOUR).0, ..Default::default() };
            assert_eq!(apply(&mut shard, HOUR, Op::ClockEpoch(forged)), Outcome::Nothing);
        }
        assert_eq!(shard.last_stamp(), before + Flicks(4));
    }

    #[test]
    fn a_jump_between_epochs_counts_as_at_most_an_hour_towards_expiry() {
        let mut shard = guarded();
        open(&mut shard, HOUR);
        let week = SESSION_IDLE_SECS_MAX;

        // 100 epochs, each two hours ahead of all that was stamped: more than a week, of which half
        // counts.
        let mut now = HOUR;
        for epoch in 2..102 {
            now += 2 * HOUR;
            begin(&mut shard, epoch, now);
        }

        assert!(now > week && !is_expired(&shard, now));
        let left = week - 100 * HOUR;
        assert!(!is_expired(&shard, now + left - 60));
        assert!(is_expired(&shard, now + left + 60), "what passes since then counts in full");
        assert_eq!(Shard::from_wire(&shard.to_wire()).expect("its own snapshot"), shard);
    }

    #[test]
    fn an_unused_track_keeps_its_grace_period_over_a_jump() {
        let mut shard = guarded();
        let id = TrackId([1; 32]).to_wire();
        let frames = 48_000;
        let sample_rate = 48_000;
        let track = Track { id: id.clone(), frames, sample_rate, bytes: 1, ..Default::default() };
        let register = log::RegisterTrack { track: Some(track), ..Default::default() };
        apply(&mut shard, HOUR, Op::RegisterTrack(register));
        begin(&mut shard, 2, 3 * HOUR);

        let unused = |shard: &Shard, grace: i64, now: i64| {
            let before = shard.aged(at(now)) - Flicks::from_secs(grace);
            shard.unused_before(before).count()
        };
        assert_eq!(unused(&shard, HOUR + 60, 3 * HOUR), 0);
        assert_eq!(unused(&shard, HOUR + 60, 3 * HOUR + 120), 1);
    }

    #[test]
    fn before_level_1_every_jump_counts() {
        let mut shard = Shard::default();
        begin(&mut shard, 1, HOUR);
        open(&mut shard, HOUR);
        begin(&mut shard, 2, 3 * HOUR + SESSION_IDLE_SECS_MAX);
        assert!(is_expired(&shard, 3 * HOUR + SESSION_IDLE_SECS_MAX));
        assert_eq!(shard.to_wire().skipped, 0);
    }
}
