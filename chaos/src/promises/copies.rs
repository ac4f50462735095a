//! A song is on a majority of the voters before it is queued, and stays so when the voters change.
//! Only a simulation can look at all disks in one instant.

use serde::{Deserialize, Serialize};

use super::verdict::{Findings, Verdict};
use crate::history::History;

pub(crate) const TOPIC: &str = "copies";

/// What the disks held when a log entry was first applied.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(crate) struct Count {
    pub index: u64,
    pub problem: Option<String>,
}

/// `None`: the history has no counts.
pub(crate) fn judge(history: &History) -> Option<Verdict> {
    let (mut found, mut counts) = (Findings::default(), history.notes(TOPIC).peekable());
    counts.peek()?;
    for (record, Count { index, problem }) in counts {
        found.judged();
        if let Some(problem) = problem {
            found.broken(format!("at log entry {index}, {problem}"), [record]);
        }
    }
    Some(found.verdict("no song was queued"))
}
