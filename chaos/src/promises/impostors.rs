//! Checks that an impostor exits by itself and says why, and that no other process exits for such a
//! reason. An impostor is a process that runs on a copy of a data folder, or on the old folder of a
//! replaced node.

use super::verdict::{Findings, Verdict};
use crate::history::{History, Stop, What};

/// Parts of the messages with which a node exits if it was replaced, or if a second process runs as
/// the same node.
const REASONS: [&str; 2] = ["Its data folder must never be used again", "Remove the copy"];

/// Checks a history.
pub fn check(history: &History) -> Verdict {
    let mut findings = Findings::default();
    for (position, record) in history.records.iter().enumerate() {
        match &record.what {
            What::Impostor { what, said } => {
                findings.count_check();
                match said {
                    Some(said) if is_impostor_exit(said) => {}
                    Some(said) => {
                        findings.violated(
                            format!("{what} ended for another reason: {said}"),
                            [position],
                        );
                    }
                    None => findings.violated(format!("{what} still ran in the end"), [position]),
                }
            }
            What::Stopped { node, how: Stop::Failed { why }, .. } if is_impostor_exit(why) => {
                findings
                    .violated(format!("node {node} was taken for an impostor: {why}"), [position]);
            }
            _ => {}
        }
    }

    findings.verdict("no impostor was started")
}

/// Whether the history contains an impostor, or a node that exited as one.
pub fn is_recorded(history: &History) -> bool {
    history.records.iter().any(|record| match &record.what {
        What::Impostor { .. } => true,
        What::Stopped { how: Stop::Failed { why }, .. } => is_impostor_exit(why),
        _ => false,
    })
}

fn is_impostor_exit(said: &str) -> bool {
    REASONS.iter().any(|reason| said.contains(reason))
}

#[cfg(test)]
mod tests {
    use super::super::story::Story;
    use super::*;
    use jam_engine::group::unique::evidence::Unfit;

    fn reasons() -> [String; 2] {
        let replaced = Unfit::Replaced { node: 3, node_id: 3, by: 101 };
        let copied = Unfit::Copied { node: 3, address: None };
        [replaced.to_string(), copied.to_string()]
    }

    fn impostor(said: Option<&str>) -> What {
        let what = "a copy".to_owned();
        What::Impostor { what, said: said.map(str::to_owned) }
    }

    #[test]
    fn an_impostor_must_exit_by_itself() {
        let mut story = Story::begin();
        assert!(!is_recorded(&story.history));
        for said in reasons() {
            story.note(impostor(Some(&said)));
        }
        check(&story.history).assert_held();

        story.note(impostor(Some("can't listen on 127.0.0.1:7703")));
        check(&story.history).assert_broken("ended for another reason");
        story.note(impostor(None));
        check(&story.history).assert_broken("still ran in the end");
    }

    #[test]
    fn a_real_node_that_exits_as_an_impostor_is_a_violation() {
        let mut story = Story::begin();
        let life = story.life(2);
        let [_, why] = reasons();
        story.note(What::Stopped { node: 2, life, how: Stop::Failed { why } });
        assert!(is_recorded(&story.history));
        check(&story.history).assert_broken("node 2 was taken for an impostor");
    }
}
