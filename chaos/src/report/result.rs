//! `result.json`: the result of a run, for scripts.

use std::collections::BTreeMap;

use serde_json::{Value, json};

use super::Facts;
use super::outcome::Outcome;
use super::requests::{RequestOutcome, requests};
use super::summary::Summary;
use super::words;
use crate::history::History;
use crate::promises::all::{Assessment, Checked};
use crate::promises::verdict::Verdict;

/// The result of a run as JSON:
///
/// ```text
/// scenario, purpose, seed, started_at (RFC 3339 or null), again, versions, could_not, untold
/// outcome      "held" | "broken" | "inconclusive"
/// exit_code    0 | 1 | 2
/// promises     [{ name, verdict: as outcome, why: [text],
///                 findings: [{ what, shown_by: [line of the history, from 0] }],
///                 judged: how much, if it held, judged_what: of what }]
/// counters     { name: how often }
/// figures      [{ name, value, unit, budget, held }]
/// totals       { seconds, nodes, clients, listeners, elections, log_entries,
///                operations: { kind: { outcome: count } }, faults: { kind: count } }
/// ```
pub fn result(facts: &Facts, history: &History, checked: &Checked) -> Value {
    let outcome = Outcome::of(facts, checked);
    let summary = Summary::of(history, &requests(history));

    let mut operations: BTreeMap<&String, BTreeMap<&str, usize>> = BTreeMap::new();
    for (kind, counts) in &summary.requests {
        let by_name = RequestOutcome::ALL
            .map(|outcome| (outcome.name(), counts.get(&outcome).copied().unwrap_or(0)));
        operations.insert(kind, by_name.into());
    }

    json!({
        "scenario": facts.scenario,
        "purpose": facts.purpose,
        "seed": facts.seed,
        "started_at": facts.started_at,
        "again": facts.again,
        "versions": facts.versions.iter().cloned().collect::<BTreeMap<_, _>>(),
        "could_not": facts.could_not,
        "untold": facts.unreported,
        "outcome": outcome.name(),
        "exit_code": outcome.exit_code(),
        "promises": checked.promises.iter().map(promise).collect::<Vec<_>>(),
        "counters": checked.counters,
        "figures": facts.figures,
        "totals": {
            "seconds": facts.seconds,
            "nodes": facts.nodes,
            "clients": facts.clients,
            "listeners": facts.listeners,
            "elections": summary.elections,
            "log_entries": summary.committed,
            "operations": operations,
            "faults": summary.faults,
        },
    })
}

/// The JSON record of a promise. It has the same keys for every verdict.
fn promise(assessment: &Assessment) -> Value {
    let (findings, why, checked): (&[_], &[_], _) = match &assessment.verdict {
        Verdict::Held { checked } => (&[], &[], Some(checked)),
        Verdict::Violated(findings) => (findings, &[], None),
        Verdict::Inconclusive(why) => (&[], why, None),
    };

    json!({
        "name": assessment.promise,
        "verdict": Outcome::from(&assessment.verdict).name(),
        "findings": findings,
        "why": why,
        "judged": checked,
        "judged_what": words::checked(assessment.promise),
    })
}
