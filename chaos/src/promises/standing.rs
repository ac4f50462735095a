//! Checks that nodes recover. No crash or power cut makes a node's disk unusable, no node panics,
//! and every node runs once all faults are healed. A node survives a disk that is full or that
//! fails under its log. Only a node whose files were damaged may give up its disk, and it is then
//! replaced.

use std::collections::BTreeMap;

use super::verdict::{Findings, Verdict};
use crate::history::{History, Phase, Stop, What};

/// Part of the message with which a node refuses to use its disk again.
const GIVEN_UP: &str = "Move the data folder away";

/// Checks a history.
pub fn check(history: &History) -> Verdict {
    let mut findings = Findings::default();
    // By node: the record of its last stop, if it is down.
    let mut down: BTreeMap<u64, Option<usize>> = BTreeMap::new();
    let mut damaged = false;

    for (position, record) in history.records.iter().enumerate() {
        match &record.what {
            What::Damaged { .. } => damaged = true,
            What::Panicked { said, .. } if is_sled_io_panic(said) => {}
            What::Panicked { process, said } => {
                findings.violated(format!("{process} panicked: {said}"), [position]);
            }
            What::Started { node, .. } => {
                findings.count_check();
                // `None` means that the node is up.
                down.insert(*node, None);
            }
            // A wiped node never returns, because a new node takes over its node id.
            What::Stopped { node, how: Stop::Wiped, .. } => {
                down.remove(node);
            }
            What::Stopped { node, how, .. } => {
                if let Stop::Failed { why } = how
                    && why.contains(GIVEN_UP)
                    && !damaged
                {
                    findings.violated(format!("node {node} gave its disk up: {why}"), [position]);
                }

                if let Stop::Failed { why } = how
                    && is_transient_disk_fault(why)
                {
                    findings.violated(
                        format!("node {node} did not wait for its disk: {why}"),
                        [position],
                    );
                }

                if let Some(stopped) = down.get_mut(node) {
                    *stopped = Some(position);
                }
            }
            _ => {}
        }
    }

    if history.phase(Phase::Healed).is_some() {
        for (node, stopped) in down {
            if let Some(position) = stopped {
                let what =
                    format!("node {node} is down in the end, and nothing is broken any more");
                findings.violated(what, [position]);
            }
        }
    }
    findings.verdict("no node was started")
}

/// Whether a node exited because of a disk fault that it should have waited out. It may still exit
/// if it cannot read its song folders at startup.
fn is_transient_disk_fault(why: &str) -> bool {
    // For a real node, the message also contains the lines that it logged before its last one.
    let reason = why.rsplit("jamd: ").next().unwrap_or(why);
    let is_log_error =
        reason.contains("Raft store") || reason.contains("can't be trusted any more");
    reason.contains("No space left") || is_log_error && reason.contains("Input/output error")
}

/// Whether a panic is sled's reaction to a disk failure. Its caller sees that as an ordinary error.
fn is_sled_io_panic(said: &str) -> bool {
    said.contains("/sled-") && said.contains("Input/output error")
}

#[cfg(test)]
mod tests {
    use super::super::story::Story;
    use super::*;

    #[test]
    fn giving_up_an_undamaged_disk_is_a_violation() {
        let mut story = Story::begin();
        story.note(What::Phase(Phase::Healed));
        check(&story.history).assert_held();
        let why = format!("the disk has lost data. {GIVEN_UP}, and so on");
        let life = story.life(2);
        story.note(What::Stopped { node: 2, life, how: Stop::Failed { why } });
        let verdict = check(&story.history);
        verdict.assert_broken("node 2 gave its disk up");
        verdict.assert_broken("node 2 is down in the end");
    }

    #[test]
    fn exiting_on_a_full_disk_is_a_violation() {
        let mut story = Story::begin();
        let why = "writing the Raft store failed: No space left on device".to_owned();
        let life = story.life(2);
        story.note(What::Stopped { node: 2, life, how: Stop::Failed { why } });
        check(&story.history).assert_broken("node 2 did not wait for its disk");
    }

    #[test]
    fn a_wiped_node_need_not_return() {
        let mut story = Story::begin();
        let life = story.life(3);
        story.note(What::Stopped { node: 3, life, how: Stop::Wiped });
        story.note(What::Phase(Phase::Healed));
        check(&story.history).assert_held();
    }
}
