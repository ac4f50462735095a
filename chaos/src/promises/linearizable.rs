//! Checks a second time that each room is linearizable, with a search that does not know the order
//! of the log.
//!
//! [`super::order`] compares the answers with the order of the log. Here porcupine (Wing and Gong's
//! search with Lowe's cache, <https://arxiv.org/abs/1504.00204>) looks for any order in which a
//! room could have given these answers, so a wrong assumption about the log cannot hide a bug. The
//! model is the real [`jam_proto::room::Room`]. It validates each command at the effective time in
//! its reply, and must produce exactly that reply. A read must match the room at its position in
//! the order.
//!
//! The log supplies only what no client learns: the stamp of a command, the song that a track id
//! referred to, the events that the cluster caused itself, and the fate of commands with an unknown
//! outcome. Such a command never happened if it is not in the log. Otherwise it returns its logged
//! reply after all other records.
//!
//! All attempts of one command form one operation, from the first request to the first reply. The
//! search ignores which process sent an operation and derives overlaps from times alone, so a
//! client that gave up on a request may continue under the same name.
//!
//! A search that takes too many steps is inconclusive, which is not a pass. The limit counts steps
//! and not seconds, so a history has the same verdict on any machine.

mod gather;
mod model;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::sync::Arc;

use porcupine_rs::{check_operations, check_operations_info};

use super::replay::Replay;
use super::verdict::{Findings, Verdict};
use crate::history::History;
use gather::{RoomOperation, gather};
use model::{Budget, RoomModel, Step};

/// The most steps that may evaluate the room in one search. A correct history needs about one for
/// each operation. Three thousand operations with ten in flight at a time stay far below the limit,
/// and the search then uses less than 100 MB.
const STEPS_MAX: u64 = 200_000;
/// The call time of an event that the cluster caused itself, which may have begun at any time.
const BEFORE_ALL_RECORDS: i64 = -1;

/// Checks a history. `replay` must be the replay of the same history.
pub fn check(history: &History, replay: &Replay<'_>) -> Verdict {
    check_within(STEPS_MAX, history, replay)
}

/// Searches each room's operations for a linearization, within a budget of `steps`.
fn check_within(steps: u64, history: &History, replay: &Replay<'_>) -> Verdict {
    let mut findings = Findings::default();
    // The operations in a hole of the log are unknown, so nothing after it can be explained.
    if let Some(why) = replay.open() {
        findings.inconclusive(why);
        return findings.verdict("");
    }

    for (code, operations) in gather(history, replay, &mut findings) {
        for _ in operations.iter().filter(|operation| operation.returned.is_some()) {
            findings.count_check();
        }
        search(&code, &operations, history.records.len(), steps, &mut findings);
    }
    findings.verdict("no command and no read was answered")
}

/// Searches for a valid order of one room's operations. `end` is an index after all records.
fn search(
    code: &str,
    operations: &[RoomOperation],
    end: usize,
    steps_max: u64,
    findings: &mut Findings,
) {
    let budget = Budget::of(steps_max);
    let mut steps = to_porcupine(operations, end, &budget);
    if check_operations(&steps) {
        return;
    }

    if budget.is_spent() {
        findings.inconclusive(format!(
            "no order of the {} operations in {code} was found within {steps_max} steps",
            operations.len()
        ));
        return;
    }

    // Searches again without pruning, to find the longest valid prefix. The operations that are
    // left over are those that do not fit.
    let budget = Budget::of(steps_max);
    for step in &mut steps {
        step.op.predecessors = None;
        step.op.budget = budget.clone();
    }

    let (_, info) = check_operations_info(&steps);
    let orders = info.partial_linearizations.into_iter().flatten();
    let longest = orders.max_by_key(Vec::len).unwrap_or_default();

    let left = (0..operations.len()).filter(|index| !longest.contains(index));
    let first = left.min_by_key(|&index| operations[index].returned.unwrap_or(end));
    // The history is not linearizable, so at least one operation is left.
    let Some(stuck) = first.map(|index| &operations[index]) else { return };

    let (after, shown_by) = match longest.last().map(|&index| &operations[index]) {
        Some(last) => (format!("after {}", last.name), [last.records(), stuck.records()].concat()),
        None => ("at the begin".to_owned(), stuck.records()),
    };
    findings.violated(
        format!(
            "in {code}, no order explains {}: {} of {} operations fit, and it does not {after}",
            stuck.name,
            longest.len(),
            operations.len()
        ),
        shown_by,
    );
}

/// Converts the operations for porcupine. Record indexes serve as times, so no two times are equal.
fn to_porcupine(
    operations: &[RoomOperation],
    end: usize,
    budget: &Arc<Budget>,
) -> Vec<porcupine_rs::Operation<RoomModel>> {
    let mut count_by_revision: BTreeMap<u64, usize> = BTreeMap::new();
    for operation in operations {
        *count_by_revision.entry(operation.revision).or_default() += 1;
    }

    let count_below = |revision: u64| count_by_revision.get(&revision.checked_sub(1)?).copied();
    let time = |record: usize| i64::try_from(record).unwrap_or(i64::MAX);
    let step = |operation: &RoomOperation| Step {
        action: operation.action.clone(),
        revision: operation.revision,
        predecessors: Some(count_below(operation.revision).unwrap_or(0)),
        budget: budget.clone(),
    };

    operations
        .iter()
        .map(|operation| porcupine_rs::Operation {
            client_id: None,
            call_time: operation.called.map_or(BEFORE_ALL_RECORDS, time),
            return_time: time(operation.returned.unwrap_or(end)),
            op: step(operation),
            metadata: None,
        })
        .collect()
}
