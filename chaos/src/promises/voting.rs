//! Checks that once all faults are healed, each node id that the cluster began with has a running
//! voter, and no membership change is left half done. For example, a node may lose its disk, and
//! its replacement may lose its own before it becomes a voter. That must not leave a cluster that
//! cannot tolerate another failure.

use std::collections::BTreeSet;

use super::sound::millis;
use super::verdict::{Findings, Verdict};
use crate::history::{Entry, History, Phase, Voting, What};

/// Checks a history. The membership has `within_ns` to recover after the faults are healed.
pub fn check(history: &History, within_ns: i64) -> Verdict {
    let mut findings = Findings::default();
    let Some((healed, healed_ns)) = history.phase(Phase::Healed) else {
        findings.inconclusive("the run was never healed");
        return findings.verdict("");
    };
    let passed_ns = history.end_ns() - healed_ns;
    if passed_ns < within_ns {
        findings.inconclusive("the run ended too soon after it was healed");
        return findings.verdict("");
    }

    let Some((first, last)) = memberships(history) else {
        findings.inconclusive("nobody recorded who votes");
        return findings.verdict("");
    };
    findings.count_check();
    let (Some(began_with), Some(ends_with)) = (Voting::read(first.text), Voting::read(last.text))
    else {
        findings.inconclusive("a record of who votes can't be read");
        return findings.verdict("");
    };

    if ends_with.sets > 1 {
        let what = format!(
            "a change of the members is half done {} after all was healed",
            millis(passed_ns)
        );
        findings.violated(what, [healed, last.record]);
    }

    for (node_id, node) in &ends_with.node_ids {
        if jam_proto::node_id::is_edge(*node) {
            findings.violated(format!("edge {node_id} votes"), [last.record]);
        }
    }

    let running = running(history);
    for node_id in began_with.node_ids.keys() {
        let what = match ends_with.node_ids.get(node_id) {
            Some(node) if running.contains(node) => continue,
            Some(node) => format!("node {node}, the voter for node id {node_id}, is lost or down"),
            None => format!("node id {node_id} has no voter"),
        };
        findings.violated(
            format!("{what} {} after all was healed", millis(passed_ns)),
            [healed, last.record],
        );
    }
    findings.verdict("nobody recorded who votes")
}

/// A membership entry that some node applied.
#[derive(Clone, Copy)]
struct Membership<'a> {
    index: u64,
    text: &'a str,
    record: usize,
}

/// The first and the last membership in the log. If two have the same index, the one that was
/// recorded later has prevailed.
fn memberships(history: &History) -> Option<(Membership<'_>, Membership<'_>)> {
    let mut ends: Option<(Membership<'_>, Membership<'_>)> = None;
    for (record, recorded) in history.records.iter().enumerate() {
        let What::Applied { index, entry: Entry::Membership(text), .. } = &recorded.what else {
            continue;
        };

        let membership = Membership { index: *index, text, record };
        let (first, last) = ends.get_or_insert((membership, membership));
        if membership.index < first.index {
            *first = membership;
        }
        if membership.index >= last.index {
            *last = membership;
        }
    }
    ends
}

/// The nodes that are running at the end of the history.
fn running(history: &History) -> BTreeSet<u64> {
    let mut running = BTreeSet::new();
    for record in &history.records {
        match record.what {
            What::Started { node, .. } => {
                running.insert(node);
            }
            What::Stopped { node, .. } => {
                running.remove(&node);
            }
            _ => {}
        }
    }
    running
}

#[cfg(test)]
mod tests {
    use super::super::story::{Story, members};
    use super::*;
    use crate::history::Stop;

    const WITHIN_NS: i64 = 20_000_000_000;

    fn end(story: &mut Story) -> Verdict {
        story.note(What::Phase(Phase::Healed));
        story.wait_ms(21_000);
        story.note(What::Sometimes { name: "the end".to_owned() });
        check(&story.history, WITHIN_NS)
    }

    /// Appends a membership. Each voter and learner is a pair of its Raft id and its node id.
    fn change(story: &mut Story, voters: &[&[(u64, u64)]], learners: &[(u64, u64)]) {
        story.append(Entry::Membership(members(voters, learners)));
    }

    const OLD: &[(u64, u64)] = &[(1, 1), (2, 2), (3, 3)];
    const NEW: &[(u64, u64)] = &[(1, 1), (2, 2), (101, 3)];

    #[test]
    fn a_lost_node_must_be_replaced_by_a_voter() {
        let mut story = Story::begin();
        end(&mut story.clone()).assert_held();

        let life = story.life(3);
        story.note(What::Stopped { node: 3, life, how: Stop::Wiped });
        change(&mut story, &[OLD], &[(100, 3)]);
        end(&mut story.clone()).assert_broken("node 3, the voter for node id 3, is lost or down");

        change(&mut story, &[OLD], &[(101, 3)]);
        story.note(What::Started { node: 101, life: 3 });
        change(&mut story, &[OLD, NEW], &[]);
        end(&mut story.clone()).assert_broken("a change of the members is half done");

        change(&mut story, &[NEW], &[]);
        end(&mut story).assert_held();
    }

    #[test]
    fn an_edge_that_votes_is_a_violation() {
        let mut story = Story::begin();
        let edge = (100_000_104, 4);
        change(&mut story, &[OLD], &[edge]);
        end(&mut story.clone()).assert_held();
        change(&mut story, &[&[(1, 1), (2, 2), (3, 3), edge]], &[]);
        end(&mut story).assert_broken("edge 4 votes");
    }

    #[test]
    fn a_node_id_without_a_voter_is_a_violation() {
        let mut story = Story::begin();
        change(&mut story, &[&OLD[..2]], &[(100, 3)]);
        end(&mut story).assert_broken("node id 3 has no voter");
    }

    #[test]
    fn an_incomplete_or_unreadable_history_is_inconclusive() {
        let mut story = Story::begin();
        check(&story.history, WITHIN_NS).assert_open("never healed");
        story.note(What::Phase(Phase::Healed));
        check(&story.history, WITHIN_NS).assert_open("ended too soon");
        let mut story = Story::begin();
        story.append(Entry::Membership("nonsense".to_owned()));
        end(&mut story).assert_open("can't be read");
    }
}
