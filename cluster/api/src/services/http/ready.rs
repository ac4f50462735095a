//! `/readyz`: whether this node can take edits, and whether what it sends is current.

use std::sync::Arc;

use axum::Extension;
use axum::extract::{RawQuery, State};
use axum::response::Response;
use http::StatusCode;
use jam_engine::group::drain::Intake;
use jam_engine::group::shard::{Group, GroupStatus};
use jam_engine::raft::contact::Contact;
use jam_proto::place;

use super::{Pages, answer};
use crate::server::Who;

/// One thing that must hold.
struct Check {
    name: &'static str,
    holds: bool,
    /// Why not, for whoever has shown no token: in words without numbers.
    fault: &'static str,
    /// Why not, for the others.
    reason: String,
}

/// 200 if the node is ready. Whoever has shown no token is told whether, and why not, and nothing
/// else of the cluster.
pub(super) async fn ready(
    State(pages): State<Arc<Pages>>,
    who: Option<Extension<Who>>,
    RawQuery(query): RawQuery,
) -> Response {
    let status = pages.group.status();
    let epoch = pages.group.read(|shard| shard.epoch().epoch);
    let checks = checks(&pages, &status, epoch);
    let fault = checks.iter().find(|check| !check.holds);
    let verbose =
        query.is_some_and(|query| query.split('&').any(|item| item.starts_with("verbose")));
    let is_stranger = who.is_some_and(|who| who.0 == Who::Stranger);
    let mut text = String::new();
    if verbose && !is_stranger {
        for check in &checks {
            text += &match check.holds {
                true => format!("[+] {}\n", check.name),
                false => format!("[-] {}: {}\n", check.name, check.reason),
            };
        }
        text += &format!(
            "node {} term {} leader {} applied {} epoch {epoch} clock_bound_ns {}\n",
            pages.group.place(),
            status.term,
            status.leader.map_or(0, place::of),
            status.applied,
            pages.clock.error_bound_ns(),
        );
    }
    let status = match fault {
        None => StatusCode::OK,
        Some(_) => StatusCode::SERVICE_UNAVAILABLE,
    };
    text += &match fault {
        None => "ready\n".to_owned(),
        Some(check) if verbose && is_stranger => format!("not ready: {}\n", check.fault),
        Some(_) => "not ready\n".to_owned(),
    };
    answer(status, text)
}

fn checks(pages: &Pages, status: &GroupStatus, epoch: u64) -> [Check; 7] {
    let check = |name, holds, fault, reason| Check { name, holds, fault, reason };
    let (intake, contact) = (*pages.intake.borrow(), pages.group.contact());
    let (stops, is_outdated) = ("it is stopping", pages.group.is_outdated());
    let drained = match is_outdated {
        true => "it is an outdated edge: it is cut off from the leader, or lags behind it",
        false => "an operator has drained it",
    };
    let behind = "it has not applied what was committed when it started";
    let no_time = "it has no shared time yet";
    let (stall, stalled) = (pages.group.stall(), "it can't write its log");
    let superseded = "an operator has replaced or removed it";
    let is_member = !pages.group.read(|shard| shard.is_superseded(status.id));
    let has_time = epoch > 0 && pages.clock.epoch() == epoch;
    [
        check("running", intake != Intake::Stopping, stops, stops.to_owned()),
        check(
            "takes clients",
            intake != Intake::Drained && !is_outdated,
            drained,
            drained.to_owned(),
        ),
        check("member", is_member, superseded, superseded.to_owned()),
        check(
            "disk",
            stall.is_none(),
            stalled,
            format!("{stalled}: {}", stall.unwrap_or_default()),
        ),
        check(
            "quorum",
            contact.is_live(),
            "it has no contact with a leader that has a majority",
            no_quorum(&pages.group, contact, status),
        ),
        check("caught up", pages.group.has_caught_up(), behind, behind.to_owned()),
        check("clock", has_time, no_time, no_time.to_owned()),
    ]
}

/// Why this node is not in contact with a majority.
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
