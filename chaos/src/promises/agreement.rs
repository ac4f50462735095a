//! Checks that all nodes agree on each log entry, on the resulting state, and on the leader of each
//! term. An entry that any node has applied is never lost and never changes.

use std::collections::BTreeMap;

use super::replay::Replay;
use super::verdict::{Findings, Verdict};
use crate::history::{Digest, Entry, History, What};

/// Checks a history. `replay` must be the replay of the same history.
pub fn check(history: &History, replay: &Replay<'_>) -> Verdict {
    let mut findings = Findings::default();
    check_entries_unchanged(history, replay, &mut findings);
    check_terms_never_fall(replay, &mut findings);
    check_one_leader_per_term(history, &mut findings);
    check_no_entry_skipped(history, replay, &mut findings);
    check_equal_states(history, replay, &mut findings);

    if let Some(why) = replay.open() {
        findings.inconclusive(why);
    }
    findings.verdict("no node applied anything")
}

/// Reports each log index at which two different entries were applied.
fn check_entries_unchanged(history: &History, replay: &Replay<'_>, findings: &mut Findings) {
    for changed in replay.changed() {
        let describe = |record: usize| match &history.records[record].what {
            What::Applied { node, life, term, entry, .. } => {
                format!("node {node} (life {life}) applied {} of term {term}", kind(entry))
            }
            other => other.to_string(),
        };
        let before = describe(changed.before);
        let after = describe(changed.after);

        findings.violated(
            format!("at log index {}, {before}, and later {after}: they differ", changed.index),
            [changed.before, changed.after],
        );
    }
}

fn kind(entry: &Entry) -> &'static str {
    match entry {
        Entry::Blank => "a blank",
        Entry::Membership(_) => "a membership",
        Entry::Batch(_) => "a batch",
    }
}

fn check_terms_never_fall(replay: &Replay<'_>, findings: &mut Findings) {
    let log = replay.log().iter();
    for ((index, entry), (next, next_entry)) in log.clone().zip(log.skip(1)) {
        if next_entry.term < entry.term {
            findings.violated(
                format!(
                    "the term falls along the log, from {} at {index} to {} at {next}",
                    entry.term, next_entry.term
                ),
                [entry.record, next_entry.record],
            );
        }
    }
}

/// The first leader that was recorded in a term.
#[derive(Clone, Copy)]
struct Leader {
    node: u64,
    life: u32,
    record: usize,
}

/// Checks that each term has one leader. A restarted leader must win a new election, so it cannot
/// lead in the same term again.
fn check_one_leader_per_term(history: &History, findings: &mut Findings) {
    let mut leaders: BTreeMap<u64, Leader> = BTreeMap::new();
    for (record, what) in history.records.iter().map(|record| &record.what).enumerate() {
        let (node, life, term) = match what {
            What::Leads { node, life, term } => (*node, *life, *term),
            What::Time(sample) if sample.leads => (sample.node, sample.life, sample.term),
            _ => continue,
        };

        let first = *leaders.entry(term).or_insert(Leader { node, life, record });
        if first.node != node {
            findings.violated(
                format!("nodes {} and {node} both lead in term {term}", first.node),
                [first.record, record],
            );
        } else if life != first.life {
            findings.violated(
                format!("node {node} was restarted and leads in term {term} again"),
                [first.record, record],
            );
        }
    }
}

/// Checks that each incarnation of a node applies consecutive entries, starting at the beginning of
/// the log or at a snapshot.
fn check_no_entry_skipped(history: &History, replay: &Replay<'_>, findings: &mut Findings) {
    // By node and incarnation: the last applied index, and its record.
    let mut last_applied: BTreeMap<(u64, u32), (u64, usize)> = BTreeMap::new();
    for (record, what) in history.records.iter().map(|record| &record.what).enumerate() {
        match what {
            What::Applied { node, life, index, .. } => {
                findings.count_check();
                let before = last_applied.insert((*node, *life), (*index, record));
                match before {
                    None if *index > 1 => findings.violated(
                        format!("node {node} (life {life}) began with log index {index}, without a snapshot"),
                        [record],
                    ),
                    Some((before, since)) if *index != before + 1 => findings.violated(
                        format!("node {node} (life {life}) applied {index} right after {before}"),
                        [since, record],
                    ),
                    _ => {}
                }
            }

            What::Installed { node, life, index, term } => {
                let before = last_applied.insert((*node, *life), (*index, record));
                if let Some((before, since)) = before.filter(|(before, _)| before > index) {
                    findings.violated(
                        format!(
                            "node {node} (life {life}) had applied {before} and went back to a snapshot up to {index}"
                        ),
                        [since, record],
                    );
                }

                let entry = replay.log().get(index).filter(|entry| entry.term != *term);
                if let Some(entry) = entry {
                    findings.violated(
                        format!(
                            "node {node} took over a snapshot up to {index} of term {term}, but the log has term {} there",
                            entry.term
                        ),
                        [entry.record, record],
                    );
                }
            }
            _ => {}
        }
    }
}

/// The first digest that was recorded for a log index.
#[derive(Clone, Copy)]
struct FirstDigest {
    node: u64,
    digest: Digest,
    record: usize,
}

/// Checks that all digests at one log index are equal, and match the replay.
fn check_equal_states(history: &History, replay: &Replay<'_>, findings: &mut Findings) {
    let mut digests: BTreeMap<u64, FirstDigest> = BTreeMap::new();
    for (record, what) in history.records.iter().map(|record| &record.what).enumerate() {
        let What::Digest { node, index, digest, .. } = what else { continue };

        let first =
            *digests.entry(*index).or_insert(FirstDigest { node: *node, digest: *digest, record });
        if first.digest != *digest {
            findings.violated(
                format!(
                    "nodes {} and {node} have different states at log index {index}",
                    first.node
                ),
                [first.record, record],
            );
        } else if replay.digest(*index).is_some_and(|replayed| replayed != *digest) {
            findings.violated(
                format!("the state of node {node} at log index {index} is not what the log makes"),
                [record],
            );
        }
    }
}

#[cfg(test)]
mod tests {
    use super::super::story::Story;
    use super::*;
    use crate::history::{Record, TimeSample};

    fn verdict(story: &Story) -> Verdict {
        check(&story.history, &Replay::of(&story.history))
    }

    fn change(story: &mut Story, mut edit: impl FnMut(&mut Record) -> bool) {
        let is_changed = story.history.records.iter_mut().any(&mut edit);
        assert!(is_changed, "there is something to spoil");
    }

    #[test]
    fn a_quiet_run_holds() {
        let mut story = Story::begin();
        story.enqueue("ann");
        story.restart(2);
        story.enqueue("ann");
        verdict(&story).assert_held();
    }

    #[test]
    fn a_snapshot_covers_what_others_applied() {
        let mut story = Story::begin();
        story.isolate(3);
        story.enqueue("ann");
        story.enqueue("ann");
        story.install(3);
        story.enqueue("ann");
        verdict(&story).assert_held();
    }

    #[test]
    fn a_hole_in_the_log_is_inconclusive() {
        let mut story = Story::begin();
        story.enqueue("ann");
        let lost = story.index;
        story.enqueue("ann");
        story
            .history
            .records
            .retain(|record| !matches!(record.what, What::Applied { index, .. } if index == lost));

        // Makes it look as if snapshots had covered the missing entry.
        for node in 1..=3 {
            let position = story.history.records.len() - 1;
            let position = (0..position)
                .find(|&at| {
                    let what = &story.history.records[at].what;
                    matches!(what, What::Applied { node: of, index, .. } if *of == node && *index == lost + 1)
                })
                .expect("the next one was applied");
            let installed = What::Installed { node, life: 1, index: lost, term: 1 };
            let at_ns = story.history.records[position].at_ns;
            story.history.records.insert(position, Record { at_ns, what: installed });
        }
        verdict(&story).assert_open("no node's record holds the log");
    }

    #[test]
    fn different_entries_at_one_index_are_a_violation() {
        let mut story = Story::begin();
        story.enqueue("ann");
        let last = story.index;
        change(&mut story, |record| match &mut record.what {
            What::Applied { node: 3, index, entry: Entry::Batch(bytes), .. } if *index == last => {
                bytes.0.pop();
                true
            }
            _ => false,
        });
        verdict(&story).assert_broken("they differ");
    }

    #[test]
    fn losing_an_applied_entry_is_a_violation() {
        let mut story = Story::begin();
        story.enqueue("ann");
        story.forget_last();
        for node in 1..=3 {
            story.restart(node);
        }
        story.elect(2);
        verdict(&story).assert_broken("node 1 (life 2) applied a blank of term 2: they differ");
    }

    #[test]
    fn two_leaders_in_a_term_are_a_violation() {
        let mut story = Story::begin();
        let sample = TimeSample { node: 2, leads: true, ..story.sample(1) };
        story.note(What::Time(sample));
        verdict(&story).assert_broken("nodes 1 and 2 both lead in term 1");
    }

    #[test]
    fn leading_in_the_same_term_after_a_restart_is_a_violation() {
        let mut story = Story::begin();
        story.restart(1);
        story.note(What::Leads { node: 1, life: 2, term: 1 });
        verdict(&story).assert_broken("node 1 was restarted and leads in term 1 again");
    }

    #[test]
    fn a_skipped_entry_and_a_rewound_state_are_violations() {
        let mut story = Story::begin();
        story.enqueue("ann");
        let last = story.index;
        story.enqueue("ann");
        let mut skipped = story.clone();
        skipped.history.records.retain(
            |record| !matches!(record.what, What::Applied { node: 2, index, .. } if index == last),
        );
        verdict(&skipped).assert_broken("node 2 (life 1) applied");
        story.note(What::Installed { node: 2, life: 1, index: last, term: 1 });
        verdict(&story).assert_broken("went back to a snapshot");
    }

    #[test]
    fn different_states_at_one_index_are_a_violation() {
        let mut story = Story::begin();
        story.enqueue("ann");
        let corrupt = |record: &mut Record| match &mut record.what {
            What::Digest { node: 2, digest, .. } => {
                digest.0[0] ^= 1;
                true
            }
            _ => false,
        };

        let mut all_wrong = story.clone();
        change(&mut story, corrupt);
        verdict(&story).assert_broken("nodes 1 and 2 have different states");

        // It is also a violation if all nodes are wrong in the same way.
        for record in &mut all_wrong.history.records {
            if let What::Digest { digest, .. } = &mut record.what {
                digest.0[0] ^= 1;
            }
        }
        verdict(&all_wrong).assert_broken("is not what the log makes");
    }
}
