//! Checks that shared time behaves as a single clock. Stamps rise along the log, and within an
//! epoch the leaders' time advances at the rate of real time, whichever node leads. Only one node
//! at a time is the reference, and the other nodes are within the error bounds that they report.
//!
//! A sample was read at some instant between its request and its record. The true time between two
//! samples therefore has a minimum and a maximum, and errors are measured from the nearer of the
//! two.

mod floors;
mod reference;
mod stamps;

use crate::history::History;

use super::replay::Replay;
use super::verdict::{Findings, Verdict};

/// The limits on shared time.
#[derive(Clone, Copy, Debug)]
pub struct Bounds {
    /// How far the rate of a leader's time may differ from true time, in ppm. It covers crystal
    /// drift, and some slewing of the clock map that a new leader continues.
    pub rate_ppm: i64,
    /// The tolerance for the error of one clock reading, in ns.
    pub slack_ns: i64,
    /// How far shared time may step when the leader changes within an epoch, in ns.
    pub phase_ns: i64,
    /// How far shared time may go back when an epoch begins during a song, in ns.
    pub back_ns: i64,
    /// How far it may then jump ahead of where it would otherwise be, in ns.
    pub ahead_ns: i64,
    /// How many clock epochs may begin after the first one.
    pub bumps_max: u64,
}

impl Default for Bounds {
    fn default() -> Self {
        // If all clock files are lost, the log still has a time mark every 10 s, and a mark may
        // take a few seconds to commit.
        let back_ns = 15_000_000_000;
        // An epoch's floor is clamped to two hours ahead. One second is added as a margin.
        let ahead_ns = 7_201_000_000_000;

        Self {
            rate_ppm: 120,
            slack_ns: 20_000,
            // Nodes begin a new epoch rather than continue with a larger error than 10 ms.
            phase_ns: 10_000_000,
            back_ns,
            ahead_ns,
            bumps_max: u64::MAX,
        }
    }
}

/// Checks a history. `replay` must be the replay of the same history.
pub fn check(history: &History, replay: &Replay<'_>, bounds: &Bounds) -> Verdict {
    let mut findings = Findings::default();

    stamps::check(replay, &mut findings);
    reference::check(history, replay, bounds, &mut findings);
    floors::check(history, replay, bounds, &mut findings);

    if let Some(why) = replay.open() {
        findings.inconclusive(why);
    }
    findings.verdict("nothing was stamped and no node told the time")
}

#[cfg(test)]
mod tests {
    use jam_proto::time::Flicks;
    use jam_proto::wire::log::v1 as log;
    use log::log_entry::Op;

    use super::super::story::{MS, Story};
    use super::*;
    use crate::history::{TimeSample, What};

    fn verdict(story: &Story) -> Verdict {
        check(&story.history, &Replay::of(&story.history), &Bounds::default())
    }

    fn flicks(nanos: i64) -> i64 {
        Flicks::from_nanos(nanos).0
    }

    /// Two leaders, one after the other.
    fn story() -> Story {
        let mut story = Story::begin();
        story.enqueue("ann");
        story.tell_time(20);
        story.elect(2);
        story.play("bob");
        story.tell_time(20);
        story
    }

    /// Changes the time samples of all nodes.
    fn corrupt(story: &mut Story, corrupt: impl Fn(&mut TimeSample)) {
        for record in &mut story.history.records {
            if let What::Time(sample) = &mut record.what {
                corrupt(sample);
            }
        }
    }

    #[test]
    fn a_change_of_the_leader_holds() {
        let mut story = story();
        verdict(&story).assert_held();

        // It also holds with a drift of 100 ppm, a small step at the change, and followers that are
        // slightly off.
        corrupt(&mut story, |sample| {
            sample.shared += flicks(sample.asked_ns / 10_000);
            if sample.term == 2 {
                sample.shared += flicks(2 * MS);
            }
            if !sample.leads {
                sample.shared -= flicks(90_000);
            }
        });
        verdict(&story).assert_held();
    }

    #[test]
    fn a_stamp_that_does_not_rise_is_a_violation() {
        let story = story();
        let mut replay = Replay::of(&story.history);
        let steps = replay.steps_mut();
        let last = steps.len() - 1;
        steps[last].stamp = steps[last - 1].stamp;
        let verdict = check(&story.history, &replay, &Bounds::default());
        verdict.assert_broken("has a stamp that is not above the one before");
        verdict.assert_broken("is stamped otherwise than the entry that made it");
    }

    #[test]
    fn a_leader_that_starts_from_its_wall_clock_is_a_violation() {
        let mut story = story();
        corrupt(&mut story, |sample| {
            if sample.term == 2 {
                sample.shared += flicks(5_000 * MS);
            }
        });
        verdict(&story)
            .assert_broken("from node 1 to node 2 in epoch 1 shared time steps by 5000.0 ms");
    }

    #[test]
    fn time_that_goes_back_is_a_violation() {
        let mut story = story();
        corrupt(&mut story, |sample| {
            if sample.term == 2 {
                sample.shared -= flicks(500 * MS);
            }
        });
        verdict(&story).assert_broken("shared time goes back");
    }

    #[test]
    fn a_clock_that_is_too_fast_is_a_violation() {
        let mut story = story();
        // 200 ppm: 40 µs in each 100 ms are within the slack, 400 µs in two seconds are not.
        corrupt(&mut story, |sample| {
            sample.shared += flicks(sample.asked_ns / 5000);
        });
        verdict(&story).assert_broken("runs 200 ppm fast");
    }

    #[test]
    fn a_follower_outside_its_error_bound_is_a_violation() {
        let mut story = story();
        corrupt(&mut story, |sample| {
            if sample.node == 3 {
                sample.shared += flicks(MS);
            }
        });
        verdict(&story).assert_broken(
            "says that it is at most 0.100 ms from the leader's time, and is 0.988 ms off",
        );
    }

    #[test]
    fn the_error_of_a_leader_unknown_to_a_follower_widens_its_bound() {
        let off = |bound_term: u64| {
            let mut story = story();
            corrupt(&mut story, |sample| {
                if sample.node == 3 && sample.term == 2 {
                    sample.shared += flicks(390_000);
                    sample.bound_term = bound_term;
                }
            });
            verdict(&story)
        };
        off(1).assert_held();
        off(2).assert_broken("says that it is at most 0.100 ms from the leader's time");
    }

    #[test]
    fn an_old_leader_that_still_leads_is_a_violation() {
        let mut story = story();
        let old = TimeSample { leads: true, term: 1, ..story.sample(1) };
        story.now(What::Time(old));
        verdict(&story).assert_broken("node 1 still leads in term 1, after node 2 led in term 2");
    }

    /// A song plays in a cluster at level 1. Then node 2 opens an epoch that begins `at_ms` after
    /// the last time that node 1 reported.
    fn story_of_an_epoch(at_ms: i64) -> Story {
        let mut story = Story::begin();
        story.commit(vec![Op::RaiseLevel(log::RaiseLevel { level: 1 })]);
        story.enqueue("ann");
        story.play("bob");
        story.tell_time(200);
        story.begin_epoch(2, at_ms);
        story
    }

    #[test]
    fn an_epoch_that_begins_where_time_was_holds() {
        for at_ms in [-14_000, 0, 7_000_000] {
            assert!(verdict(&story_of_an_epoch(at_ms)).is_held(), "{at_ms}");
        }
        // The floor that a wrong clock proposes is clamped.
        verdict(&story_of_an_epoch(9_000_000)).assert_held();
    }

    #[test]
    fn an_epoch_far_behind_the_reported_time_is_a_violation() {
        verdict(&story_of_an_epoch(-16_000))
            .assert_broken("where epoch 1 ends shared time goes back by 1");
        let mut bounds = Bounds { back_ns: 50 * MS, ..Bounds::default() };
        let story = story_of_an_epoch(-100);
        let check = |bounds: &Bounds| check(&story.history, &Replay::of(&story.history), bounds);
        check(&bounds).assert_broken("; 50.0 ms is the limit");
        bounds.back_ns = 200 * MS;
        check(&bounds).assert_held();
    }

    #[test]
    fn an_epoch_ahead_of_the_extrapolated_time_is_a_violation() {
        let bounds = Bounds { ahead_ns: 50 * MS, ..Bounds::default() };
        let verdict = |at_ms: i64| {
            let story = story_of_an_epoch(at_ms);
            check(&story.history, &Replay::of(&story.history), &bounds)
        };
        verdict(40).assert_held();
        verdict(70).assert_broken("where epoch 1 ends shared time goes ahead by");
    }

    #[test]
    fn too_many_new_epochs_are_a_violation() {
        let bounds = Bounds { bumps_max: 1, ..Bounds::default() };
        let mut story = story_of_an_epoch(0);
        let check = |story: &Story| check(&story.history, &Replay::of(&story.history), &bounds);
        check(&story).assert_held();
        story.begin_epoch(3, 0);
        check(&story).assert_broken("epoch 3 begins, and time could have been continued");
    }

    #[test]
    fn an_epoch_far_ahead_of_the_last_stamp_is_a_violation() {
        let story = story_of_an_epoch(0);
        let mut replay = Replay::of(&story.history);
        let steps = replay.steps_mut();
        let last = steps.len() - 1;
        steps[last].stamp = steps[last - 1].stamp + flicks(8_000_000 * MS);
        let verdict = check(&story.history, &replay, &Bounds::default());
        verdict.assert_broken("epoch 2 begins 8000000.0 ms after the last stamp");
    }

    #[test]
    fn leading_in_an_uncommitted_epoch_is_a_violation() {
        let mut story = story();
        corrupt(&mut story, |sample| sample.epoch = 7);
        verdict(&story).assert_broken("leads in epoch 7, which is not committed in its term");
    }
}
