//! Checks that a listener with live time never lags far behind. Whatever was committed when the
//! leader answered its clock probe, the listener learns soon afterwards, if necessary by switching
//! to another node.
//!
//! A listener's time is live while the leader answers it. The leader is then reachable, so a
//! listener that lags anyway is following a partitioned or slow node, and should have left it.
//! Nothing is required of a listener whose time is not live, that was paused, or that does not know
//! its room yet.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use super::replay::Replay;
use super::sound::millis;
use super::verdict::{Findings, Verdict};
use crate::history::{History, ListenerSample, What};

/// The limits on how far a listener may lag.
#[derive(Clone, Copy, Debug)]
pub struct Bounds {
    /// Time counts as live for this long after the leader last answered, in ns. The listener's
    /// status line uses the same limit.
    pub live_ns: i64,
    /// How long a listener may take to learn of a commit, in ns. It is counted from the leader's
    /// first answer after that commit.
    pub behind_ns: i64,
}

impl Default for Bounds {
    fn default() -> Self {
        // `behind_ns` covers these delays:
        // - 2 s until a node counts as late
        // - 0.5 s until the listener's next check
        // - 1 s of jitter
        // - 1.5 s for nodes that do not answer before one does
        // - 1 s for an answer that was sent before the leader knew of the commit
        // - 3 s in which time is still live although the leader may be gone
        //
        // The rest is a margin for round trips and for a leader change in between.
        Self { live_ns: 3_000_000_000, behind_ns: 12_000_000_000 }
    }
}

/// A longer gap between two samples means that the listener was paused.
const SAMPLE_GAP_NS_MAX: i64 = 250_000_000;

/// Whether any listener reported when it last heard a leader, which this checker needs.
pub fn is_recorded(history: &History) -> bool {
    let has_leader_contact =
        |what: &What| matches!(what, What::Listens(sample) if sample.unheard_ns.is_some());
    history.records.iter().any(|record| has_leader_contact(&record.what))
}

/// Checks a history. `replay` must be the replay of the same history.
pub fn check(history: &History, replay: &Replay<'_>, bounds: &Bounds) -> Verdict {
    let mut findings = Findings::default();
    let mut listeners: BTreeMap<(&str, u32), Listener<'_>> = BTreeMap::new();
    let stalls = history.records.iter().filter_map(|record| match record.what {
        What::Stalled { from_ns, until_ns } => Some(from_ns..=until_ns),
        _ => None,
    });
    let stalls: Vec<RangeInclusive<i64>> = stalls.collect();

    for (record, recorded) in history.records.iter().enumerate() {
        let What::Listens(sample) = &recorded.what else { continue };
        let known = listeners.entry((sample.listener.as_str(), sample.life));
        let listener =
            known.or_insert_with(|| Listener { sample, live: None, is_lag_reported: false });
        listener.observe(sample, &stalls, bounds);

        findings.count_check();
        let missed = listener.missed(sample, history, replay);
        let missed = missed.filter(|missed| missed.for_ns > bounds.behind_ns);
        let was_reported = std::mem::replace(&mut listener.is_lag_reported, missed.is_some());
        if let Some(missed) = missed
            && !was_reported
        {
            findings.violated(missed.text(sample, bounds), [missed.committed, record]);
        }
    }

    if let Some(why) = replay.open() {
        findings.inconclusive(why);
    }
    findings.verdict("nobody listened")
}

struct Listener<'a> {
    /// The listener's latest sample.
    sample: &'a ListenerSample,
    /// The current unbroken period of live time, if there is one.
    live: Option<Live>,
    /// The current lag is already a finding, so it is not reported again.
    is_lag_reported: bool,
}

struct Live {
    since_ns: i64,
    /// The times at which a leader answered, in order.
    heard_ns: Vec<i64>,
}

/// An event that a listener lacks.
struct Missed {
    revision: u64,
    /// The record of the commit.
    committed: usize,
    /// For how long the listener could have known the event, in ns.
    for_ns: i64,
}

impl<'a> Listener<'a> {
    /// Extends or ends the period of live time according to a new sample.
    fn observe(
        &mut self,
        sample: &'a ListenerSample,
        stalls: &[RangeInclusive<i64>],
        bounds: &Bounds,
    ) {
        let before_ns = self.sample.at_ns;
        let now_ns = sample.at_ns;
        let stalled =
            stalls.iter().any(|stall| *stall.start() <= now_ns && before_ns <= *stall.end());
        let was_paused = now_ns - before_ns > SAMPLE_GAP_NS_MAX || stalled;
        self.sample = sample;

        let knows_room = sample.revision > 0;
        let unheard_ns = match sample.unheard_ns {
            Some(unheard_ns) if knows_room && unheard_ns <= bounds.live_ns => unheard_ns,
            _ => {
                self.live = None;
                return;
            }
        };

        if was_paused {
            self.live = None;
        }

        let live = Live { since_ns: sample.at_ns, heard_ns: Vec::new() };
        let live = self.live.get_or_insert(live);
        let heard_ns = sample.at_ns - unheard_ns;
        if live.heard_ns.last().is_none_or(|last| *last < heard_ns) {
            live.heard_ns.push(heard_ns);
        }
    }

    /// The first event that the listener lacks, if a leader has answered since it was committed.
    fn missed(
        &self,
        sample: &ListenerSample,
        history: &History,
        replay: &Replay<'_>,
    ) -> Option<Missed> {
        let live = self.live.as_ref()?;
        let revision = sample.revision + 1;
        let (_, step) = replay.room(&sample.room)?.events.get(&revision)?;
        let committed = replay.steps().get(*step)?.record;
        let committed_ns = history.records[committed].at_ns;

        let since = live.heard_ns.partition_point(|heard_ns| *heard_ns < committed_ns);
        let heard_ns = *live.heard_ns.get(since)?;
        let for_ns = sample.at_ns - heard_ns.max(live.since_ns);
        Some(Missed { revision, committed, for_ns })
    }
}

impl Missed {
    fn text(&self, sample: &ListenerSample, bounds: &Bounds) -> String {
        format!(
            "listener {} (life {}) has live time and does not know event {} of {} {} after the leader could have named it; {} is \
             the limit",
            sample.listener,
            sample.life,
            self.revision,
            sample.room,
            millis(self.for_ns),
            millis(bounds.behind_ns)
        )
    }
}

#[cfg(test)]
mod tests {
    use super::super::story::{MS, ROOM, Story};
    use super::*;
    use crate::history::Record;

    /// A client edits the room every second. A listener with live time learns of each edit at once.
    fn story() -> Story {
        let mut story = Story::begin();
        for second in 0..40 {
            story.enqueue("ann");
            let revision = second + 2;
            for _ in 0..10 {
                story.wait_ms(100);
                record_sample(&mut story, revision, 400 * MS);
            }
        }
        story
    }

    fn record_sample(story: &mut Story, revision: u64, unheard_ns: i64) {
        let sample = ListenerSample {
            listener: "l1".to_owned(),
            life: 1,
            at_ns: story.now_ns,
            room: ROOM.to_owned(),
            revision,
            epoch: 1,
            term: 1,
            shared: Some(story.shared()),
            bound_ns: 300_000,
            unheard_ns: Some(unheard_ns),
            state: "playing".to_owned(),
            song_here: true,
        };
        story.now(What::Listens(sample));
    }

    fn verdict(story: &Story) -> Verdict {
        check(&story.history, &Replay::of(&story.history), &Bounds::default())
    }

    /// Changes the listener's samples in a range of true time.
    fn corrupt(
        story: &mut Story,
        secs: std::ops::Range<i64>,
        corrupt: impl Fn(&mut ListenerSample),
    ) {
        for record in &mut story.history.records {
            if let What::Listens(sample) = &mut record.what
                && (secs.start * 1000 * MS..secs.end * 1000 * MS).contains(&sample.at_ns)
            {
                corrupt(sample);
            }
        }
    }

    #[test]
    fn an_up_to_date_listener_holds() {
        let story = story();
        assert!(is_recorded(&story.history));
        verdict(&story).assert_held();
    }

    #[test]
    fn staying_with_a_partitioned_node_is_a_violation() {
        let mut story = story();
        corrupt(&mut story, 10..22, |sample| sample.revision = sample.revision.min(11));
        assert!(verdict(&story).is_held(), "for as long as it takes to leave");
        corrupt(&mut story, 22..30, |sample| sample.revision = sample.revision.min(11));
        verdict(&story)
            .assert_broken("listener l1 (life 1) has live time and does not know event 12");
        let Verdict::Violated(findings) = verdict(&story) else { panic!("it is broken") };
        assert_eq!(findings.len(), 1, "once");
    }

    #[test]
    fn a_constant_lag_is_a_violation() {
        let mut story = story();
        corrupt(&mut story, 0..40, |sample| {
            sample.revision = sample.revision.saturating_sub(15).max(1)
        });
        verdict(&story).assert_broken("does not know event");
    }

    #[test]
    fn a_partitioned_or_paused_listener_may_lag() {
        let mut story = story();
        corrupt(&mut story, 10..40, |sample| sample.revision = sample.revision.min(11));
        let mut cut_off = story.clone();
        corrupt(&mut cut_off, 10..40, |sample| {
            sample.unheard_ns = Some(sample.at_ns - 10_000 * MS)
        });
        verdict(&cut_off).assert_held();

        let mut stalled = story.clone();
        for at_secs in [20, 30] {
            let at = stalled
                .history
                .records
                .iter()
                .position(|recorded| recorded.at_ns >= at_secs * 1000 * MS);
            let at_ns = at_secs * 1000 * MS;
            let what = What::Stalled { from_ns: at_ns - 500 * MS, until_ns: at_ns };
            stalled.history.records.insert(at.expect("it is longer"), Record { at_ns, what });
        }
        verdict(&stalled).assert_held();

        story.history.records.retain(|record| {
            !matches!(&record.what, What::Listens(sample) if sample.at_ns % (10_000 * MS) < 400 * MS)
        });
        assert!(verdict(&story).is_held(), "it stood still every ten seconds");
    }

    #[test]
    fn a_history_without_listeners_is_inconclusive() {
        let story = Story::begin();
        assert!(!is_recorded(&story.history));
        verdict(&story).assert_open("nobody listened");
    }
}
