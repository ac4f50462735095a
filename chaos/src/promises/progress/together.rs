//! Checks that all nodes and watchers converge once all faults are healed.

use std::collections::BTreeMap;

use jam_proto::wire::v1::{Event, RoomSnapshot};
use prost::Message;

use super::super::replay::Replay;
use super::super::sound::millis;
use super::super::stalls::Stalls;
use super::super::verdict::Findings;
use super::{Bounds, stall_reason};
use crate::history::{Digest, Got, History, What};

/// Checks the history after the record `healed`, which was written at `healed_ns`.
pub fn check(
    history: &History,
    replay: &Replay<'_>,
    healed: usize,
    healed_ns: i64,
    bounds: &Bounds,
    findings: &mut Findings,
) {
    let end_ns = history.end_ns();
    if end_ns - healed_ns < bounds.together_ns {
        findings.inconclusive("the run ended too soon after it was healed");
        return;
    }

    let stalls = Stalls::of(history);
    // Convergence is checked right after the faults are healed, and again at the end of the run.
    for (from_ns, until_ns) in
        [(healed_ns, healed_ns + bounds.together_ns), (end_ns - bounds.together_ns, end_ns)]
    {
        let (stalled, cost_ns) = stalls.within(from_ns, until_ns);
        if cost_ns > bounds.together_ns / 2 {
            findings.inconclusive(stall_reason(stalled, "when all had to converge"));
            continue;
        }

        let mut check = Check { from_ns, until_ns, highest: None };
        check.nodes(history, healed, findings);
        check.watchers(history, replay, healed, findings);
    }

    check_final_states(history, findings);
}

/// The state of a running node.
#[derive(Default)]
struct Node {
    life: u32,
    applied: Option<u64>,
    /// The record of its start, or of the last entry or snapshot that it applied.
    last: usize,
    last_digest: Option<StateDigest>,
}

/// A digest of a node's state at a log index.
#[derive(Clone, Copy)]
struct StateDigest {
    index: u64,
    digest: Digest,
    record: usize,
}

/// The state of a watcher whose stream is open.
struct Watcher<'a> {
    code: &'a str,
    revision: u64,
    /// The record of its request, or of its last message.
    last: usize,
}

/// Checks that by `until_ns`, everybody has what any node had applied by `from_ns`.
struct Check {
    from_ns: i64,
    until_ns: i64,
    /// The highest index applied by `from_ns`, and its record.
    highest: Option<(u64, usize)>,
}

impl Check {
    /// Sets `highest`, and checks that each running node has applied it.
    fn nodes(&mut self, history: &History, healed: usize, findings: &mut Findings) {
        let mut nodes = BTreeMap::new();
        for (record, recorded) in history.records.iter().enumerate() {
            if recorded.at_ns > self.until_ns {
                break;
            }

            track_nodes(&mut nodes, record, &recorded.what);
            if let What::Applied { index, .. } = &recorded.what
                && recorded.at_ns <= self.from_ns
                && self.highest.is_none_or(|(highest, _)| highest < *index)
            {
                self.highest = Some((*index, record));
            }
        }

        let Some((highest, at)) = self.highest else { return };
        for (node, state) in nodes {
            findings.count_check();
            if state.applied.is_none_or(|applied| applied < highest) {
                let applied = state.applied.map_or("nothing".to_owned(), |index| index.to_string());
                findings.violated(
                    format!(
                        "node {node} had applied {applied} {} after all was healed, and log index {highest} was committed",
                        millis(self.until_ns - history.records[healed].at_ns)
                    ),
                    [healed, at, state.last],
                );
            }
        }
    }

    /// Checks that each watcher with an open stream has all events up to `highest`.
    fn watchers(
        &self,
        history: &History,
        replay: &Replay<'_>,
        healed: usize,
        findings: &mut Findings,
    ) {
        let Some((highest, at)) = self.highest else { return };
        if replay.open().is_some() {
            return;
        }

        let mut watchers: BTreeMap<u64, Watcher<'_>> = BTreeMap::new();
        let records = history.records.iter().enumerate();
        for (record, recorded) in
            records.take_while(|(_, recorded)| recorded.at_ns <= self.until_ns)
        {
            match &recorded.what {
                What::Watch { watcher, room, after, .. } => {
                    watchers.insert(
                        *watcher,
                        Watcher { code: room.as_str(), revision: *after, last: record },
                    );
                }
                What::Watched { watcher, got } => {
                    if let Some(state) = watchers.get_mut(watcher) {
                        state.revision = state.revision.max(revision_of(got));
                        state.last = record;
                    }
                }
                What::WatchEnded { watcher, .. } => {
                    watchers.remove(watcher);
                }
                _ => {}
            }
        }

        let steps = replay.steps().partition_point(|step| step.index <= highest);
        for (watcher, Watcher { code, revision: received, last }) in watchers {
            let committed = replay
                .room(code)
                .map_or(0, |room| steps.checked_sub(1).map_or(0, |last| room.revision_after(last)));

            if received < committed {
                findings.violated(
                    format!(
                        "watcher {watcher} had revision {received} of {code} {} after all was healed, and revision {committed} was committed",
                        millis(self.until_ns - history.records[healed].at_ns)
                    ),
                    [healed, at, last],
                );
            }
        }
    }
}

/// The revision that a message brings a watcher to. It is 0 if the message cannot be decoded, which
/// the stream checker reports.
fn revision_of(got: &Got) -> u64 {
    match got {
        Got::Snapshot(bytes) => {
            RoomSnapshot::decode(bytes.0.as_slice()).map_or(0, |room| room.revision)
        }
        Got::Events(events) => {
            let last = events.last().and_then(|bytes| Event::decode(bytes.0.as_slice()).ok());
            last.map_or(0, |event| event.revision)
        }
        Got::Progress { revision, .. } => *revision,
        Got::Page(room) => room.revision,
    }
}

/// Updates the running nodes according to one record.
fn track_nodes(nodes: &mut BTreeMap<u64, Node>, record: usize, what: &What) {
    match what {
        What::Started { node, life } => {
            nodes.insert(*node, Node { life: *life, last: record, ..Node::default() });
        }
        What::Stopped { node, life, .. }
            if nodes.get(node).is_some_and(|state| state.life == *life) =>
        {
            nodes.remove(node);
        }
        What::Applied { node, life, index, .. } | What::Installed { node, life, index, .. } => {
            if let Some(state) = nodes.get_mut(node).filter(|state| state.life == *life) {
                state.applied = Some(*index);
                state.last = record;
            }
        }
        What::Digest { node, life, index, digest } => {
            if let Some(state) = nodes.get_mut(node).filter(|state| state.life == *life) {
                state.last_digest = Some(StateDigest { index: *index, digest: *digest, record });
            }
        }
        _ => {}
    }
}

/// Checks that the last digests of all nodes are equal. If they belong to different log indexes,
/// the result is inconclusive.
fn check_final_states(history: &History, findings: &mut Findings) {
    let mut nodes = BTreeMap::new();
    for (record, recorded) in history.records.iter().enumerate() {
        track_nodes(&mut nodes, record, &recorded.what);
    }

    let mut first: Option<(u64, StateDigest)> = None;
    for (node, state) in nodes {
        let Some(last) = state.last_digest.filter(|last| Some(last.index) == state.applied) else {
            findings
                .inconclusive(format!("node {node} did not tell what its state was in the end"));
            continue;
        };

        let (other, expected) = *first.get_or_insert((node, last));
        let index = last.index;
        if expected.index != index {
            findings.inconclusive(format!(
                "nodes {other} and {node} told their last states at different log indexes"
            ));
        } else if expected.digest != last.digest {
            let message = format!(
                "nodes {other} and {node} have different states in the end, both at log index {index}"
            );
            findings.violated(message, [expected.record, last.record]);
        }
    }
}
