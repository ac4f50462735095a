//! Feature levels, which keep different builds from computing different states from the same log.
//!
//! A level stands for a set of operations, fields and rules. Each log entry and each snapshot
//! states the level that it needs. A node whose build is below that level stops with an error
//! message. It never drops what it does not know and continues with a different state. A field that
//! is added to a known operation counts as a new operation.
//!
//! The cluster's level is part of the replicated state. It begins at [`FeatureLevel::FIRST`], and a
//! log entry raises it once every member runs a build that knows the new level. It never falls.
//! Every build applies the earlier entries by the old rules, so a rule of `apply` that changes
//! needs a new level, and its old form moves to a replay module: see `replay.rs`.

pub use crate::feature_level::FeatureLevel;
pub use crate::shard::levels::needed;
use crate::wire::log::v1 as log;

/// A log entry or a snapshot was written by a build with a higher feature level than this one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("it needs feature level {needed}, and this jamd knows levels up to {known}")]
pub struct Newer {
    /// The level that the entry or the snapshot needs.
    pub needed: FeatureLevel,
    /// The highest level that this build knows.
    pub known: FeatureLevel,
}

/// Checks that a build that knows levels up to `known` can apply an entry.
///
/// # Errors
/// [`Newer`] if it can't. The node must then stop before that entry.
pub fn check_entry(entry: &log::LogEntry, known: FeatureLevel) -> Result<(), Newer> {
    check(FeatureLevel(entry.level), known)
}

/// Checks that a build that knows levels up to `known` can read a snapshot.
///
/// # Errors
/// [`Newer`] if it can't.
pub fn check_snapshot(snapshot: &log::ShardSnapshot, known: FeatureLevel) -> Result<(), Newer> {
    check(FeatureLevel(snapshot.level), known)
}

fn check(needed: FeatureLevel, known: FeatureLevel) -> Result<(), Newer> {
    if needed > known { Err(Newer { needed, known }) } else { Ok(()) }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::shard::{Outcome, Shard};
    use crate::time::SharedTime;
    use log::log_entry::Op;

    fn entry(level: u32, op: Op) -> log::LogEntry {
        log::LogEntry { level, op: Some(op), ..Default::default() }
    }

    fn raise(level: u32) -> log::LogEntry {
        entry(level, Op::RaiseLevel(log::RaiseLevel { level }))
    }

    #[test]
    fn an_entry_above_the_build_is_refused() {
        let newer = raise(77);
        let refusal = check_entry(&newer, FeatureLevel::CURRENT).expect_err("it is newer");
        assert_eq!(refusal.needed, FeatureLevel(77));
        assert!(check_entry(&newer, FeatureLevel(77)).is_ok());

        let snapshot = log::ShardSnapshot { level: 77, ..Default::default() };
        assert!(check_snapshot(&snapshot, FeatureLevel::CURRENT).is_err());
    }

    #[test]
    fn the_level_rises_and_never_falls() {
        let mut shard = Shard::default();
        assert_eq!(shard.apply(1, &raise(1)).outcome, Outcome::Level(FeatureLevel(1)));
        assert_eq!(shard.apply(1, &raise(0)).outcome, Outcome::Level(FeatureLevel(1)));

        let again = Shard::from_wire(&shard.to_wire()).expect("its own snapshot");
        assert_eq!((again.level(), &again), (FeatureLevel(1), &shard));
    }

    #[test]
    fn a_level_that_is_held_does_not_rise() {
        let hold = |is_held| entry(9, Op::HoldLevel(log::HoldLevel { is_held }));
        let mut shard = Shard::default();
        assert_eq!(shard.apply(1, &hold(true)).outcome, Outcome::Nothing, "not below its level");

        shard.apply(1, &raise(9));
        shard.apply(1, &hold(true));
        let mut shard = Shard::from_wire(&shard.to_wire()).expect("its own snapshot");
        assert_eq!(shard.apply(1, &raise(10)).outcome, Outcome::Level(FeatureLevel(9)));

        shard.apply(1, &hold(false));
        assert_eq!(shard.apply(1, &raise(10)).outcome, Outcome::Level(FeatureLevel(10)));
    }

    #[test]
    fn an_operation_above_the_level_in_force_or_the_stated_one_does_nothing() {
        let open = log::OpenSession {
            session: vec![1; 16],
            user: "ann".into(),
            origin: vec![1; 8],
            person: Vec::new(),
        };
        let open = |level| entry(level, Op::OpenSession(open.clone()));

        let mut shard = Shard::default();
        assert_eq!(shard.apply(1, &open(1)).outcome, Outcome::Nothing);

        shard.apply(1, &raise(1));
        assert_eq!(shard.apply(1, &open(0)).outcome, Outcome::Nothing);

        assert_eq!(
            shard.apply(1, &open(1)).outcome,
            Outcome::SessionOpened { existed: Some(false) }
        );
        assert_eq!(shard.last_stamp(), SharedTime(4), "each entry has its stamp");
    }
}
