//! Checks that a song is on a majority of the voters before it is queued, and stays on one when the
//! voters change. Only a simulation can inspect all disks at the same instant.

use serde::{Deserialize, Serialize};

use super::verdict::{Findings, Verdict};
use crate::history::History;

pub(crate) const TOPIC: &str = "copies";

/// The result of counting the copies on the disks when a log entry was first applied.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Count {
    pub index: u64,
    pub problem: Option<String>,
}

/// Checks a history. Returns `None` if it has no counts.
pub(crate) fn check(history: &History) -> Option<Verdict> {
    let mut counts = history.notes(TOPIC).peekable();
    counts.peek()?;

    let mut findings = Findings::default();
    for (record, Count { index, problem }) in counts {
        findings.count_check();
        if let Some(problem) = problem {
            findings.violated(format!("at log entry {index}, {problem}"), [record]);
        }
    }
    Some(findings.verdict("no song was queued"))
}
