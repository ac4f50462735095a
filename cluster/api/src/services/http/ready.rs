//! `/readyz`: whether this node can take edits, and whether what it sends is current.

use std::sync::Arc;

use axum::Extension;
use axum::extract::{RawQuery, State};
use axum::response::Response;
use http::StatusCode;
use jam_engine::group::drain::Intake;
use jam_engine::group::shard::{Group, GroupStatus};
use jam_engine::raft::contact::Contact;
use jam_proto::node_id;

use super::{Pages, text_response};
use crate::server::Who;

/// One condition of readiness.
struct Check {
    name: &'static str,
    holds: bool,
    /// Why it fails, for an unauthenticated caller. This has no numbers.
    fault: &'static str,
    /// Why it fails, for an authenticated caller.
    reason: String,
}

impl Check {
    /// A check whose failure is explained alike to all callers.
    fn new(name: &'static str, holds: bool, fault: &'static str) -> Self {
        Self { name, holds, fault, reason: fault.to_owned() }
    }

    fn with_reason(self, reason: String) -> Self {
        Self { reason, ..self }
    }
}

/// Answers 200 if the node is ready. An unauthenticated caller learns only whether it is and why
/// not, and nothing else about the cluster.
pub(super) async fn ready(
    State(pages): State<Arc<Pages>>,
    who: Option<Extension<Who>>,
    RawQuery(query): RawQuery,
) -> Response {
    let status = pages.group.status();
    let epoch = pages.group.read(|shard| shard.epoch().epoch);
    let checks = checks(&pages, &status, epoch);
    let first_failure = checks.iter().find(|check| !check.holds);

    let verbose =
        query.is_some_and(|query| query.split('&').any(|item| item.starts_with("verbose")));
    let is_unauthenticated = who.is_some_and(|Extension(who)| who == Who::Unauthenticated);
    let mut text = String::new();
    if verbose && !is_unauthenticated {
        for check in &checks {
            if check.holds {
                text += &format!("[+] {}\n", check.name);
            } else {
                text += &format!("[-] {}: {}\n", check.name, check.reason);
            }
        }
        text += &format!(
            "node {} term {} leader {} applied {} epoch {epoch} clock_bound_ns {}\n",
            pages.group.node_id(),
            status.term,
            status.leader.map_or(0, node_id::of),
            status.applied,
            pages.clock.error_bound_ns(),
        );
    }

    let Some(failure) = first_failure else {
        text += "ready\n";
        return text_response(StatusCode::OK, text);
    };
    if verbose && is_unauthenticated {
        text += &format!("not ready: {}\n", failure.fault);
    } else {
        text += "not ready\n";
    }
    text_response(StatusCode::SERVICE_UNAVAILABLE, text)
}

/// Evaluates all conditions. `epoch` is the clock epoch in the replicated state.
fn checks(pages: &Pages, status: &GroupStatus, epoch: u64) -> [Check; 8] {
    let intake = *pages.intake.borrow();
    let contact = pages.group.contact();
    let is_outdated = pages.group.is_outdated();
    let stall = pages.group.stall();
    let is_member = !pages.group.read(|shard| shard.is_superseded(status.id));
    let has_time = epoch > 0 && pages.clock.epoch() == epoch;
    let why_not_serving = pages.group.why_not_serving();
    let has_quorum = contact.is_live();
    let quorum_problem = no_quorum(&pages.group, contact, status);

    let refuses_clients = if is_outdated {
        "it is an outdated edge: it is cut off from the leader, or lags behind it"
    } else {
        "an operator has drained it"
    };
    let stalled = "it can't write its log";
    let no_leader = "it has no contact with a leader that has a majority";
    let behind = "it has not applied what was committed when it started";
    let below_floor = "its feature level has yet to rise";

    [
        Check::new("running", intake != Intake::Stopping, "it is stopping"),
        Check::new("takes clients", intake != Intake::Drained && !is_outdated, refuses_clients),
        Check::new("member", is_member, "an operator has replaced or removed it"),
        Check::new("disk", stall.is_none(), stalled)
            .with_reason(format!("{stalled}: {}", stall.unwrap_or_default())),
        Check::new("quorum", has_quorum, no_leader).with_reason(quorum_problem),
        Check::new("caught up", pages.group.has_caught_up(), behind),
        Check::new("level", why_not_serving.is_none(), below_floor)
            .with_reason(why_not_serving.unwrap_or_default()),
        Check::new("clock", has_time, "it has no shared time yet"),
    ]
}

/// Explains why this node is not in contact with a majority. The text is empty if it is.
fn no_quorum(group: &Group, contact: Contact, status: &GroupStatus) -> String {
    let Contact::Stale(silent) = contact else { return String::new() };
    let why = if group.lacks_majority() {
        "no majority of the nodes answers: start the others, or check whether this one is cut off"
    } else if status.leader == Some(status.id) {
        "this node leads, but no majority confirms it"
    } else if status.leader.is_some() {
        "its leader has lost its majority"
    } else {
        "a majority answers and is electing a leader"
    };
    format!("no leader with a lease was heard for {:.1} s; {why}", silent.as_secs_f64())
}
