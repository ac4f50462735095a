//! A run in numbers.

use std::collections::BTreeMap;

use super::requests::{Operation, RequestOutcome};
use crate::history::{History, What};

/// Counts of a run's events.
#[derive(Debug, Default)]
pub(super) struct Summary {
    /// Requests by kind, then by outcome.
    pub requests: BTreeMap<String, BTreeMap<RequestOutcome, usize>>,
    /// By kind of request: how long answers took, ns, sorted.
    pub took_ns: BTreeMap<String, Vec<i64>>,
    /// Faults by kind.
    pub faults: BTreeMap<String, usize>,
    /// The number of elections that were won.
    pub elections: usize,
    /// Log entries.
    pub committed: u64,
}

impl Summary {
    /// Summarizes a history. `operations` must come from the same history.
    pub fn of(history: &History, operations: &[Operation<'_>]) -> Self {
        let mut summary = Self::default();
        for operation in operations {
            let kind = summary.requests.entry(operation.kind.clone()).or_default();
            *kind.entry(operation.outcome).or_default() += 1;
            let took = summary.took_ns.entry(operation.kind.clone()).or_default();
            took.extend(operation.took_ns);
        }
        for took in summary.took_ns.values_mut() {
            took.sort_unstable();
        }

        for record in &history.records {
            match &record.what {
                What::FaultBegun { text, .. } => {
                    *summary.faults.entry(fault_kind(text)).or_default() += 1;
                }
                What::Leads { .. } => summary.elections += 1,
                What::Applied { index, .. } => summary.committed = summary.committed.max(*index),
                _ => {}
            }
        }
        summary
    }

    /// The number of requests with this outcome.
    pub fn requests_with(&self, outcome: RequestOutcome) -> usize {
        self.requests.values().filter_map(|kind| kind.get(&outcome)).sum()
    }

    /// The number of all requests.
    pub fn request_count(&self) -> usize {
        self.requests.values().flat_map(BTreeMap::values).sum()
    }

    /// The number of all faults.
    pub fn fault_count(&self) -> usize {
        self.faults.values().sum()
    }
}

/// The kind of a fault: its description without the targets, and with each number replaced by `N`.
fn fault_kind(text: &str) -> String {
    let what = text.split_once(": ").map_or(text, |(_, what)| what);
    let mut kind = String::new();
    for letter in what.chars() {
        match letter {
            '0'..='9' if kind.ends_with('N') => {}
            '0'..='9' => {
                if kind.ends_with('-') {
                    kind.pop();
                }
                kind.push('N');
            }
            other => kind.push(other),
        }
    }
    kind
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_fault_kind_ignores_targets_and_numbers() {
        assert_eq!(fault_kind("n1, n2: killed"), "killed");
        assert_eq!(fault_kind("n2: time of day set by -7717 s"), "time of day set by N s");
        assert_eq!(fault_kind("the whole network is slow"), "the whole network is slow");
    }
}
