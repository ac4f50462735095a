//! Support for commands that only read. A majority has to confirm their answer, or with `--stale`
//! one node gives it.

use std::time::Duration;

use clap::Args;
use jam_listener::error::Failure;
use jam_listener::options::RoomArg;
use jam_listener::options::target::Target;
use jam_listener::print::output::Output;
use jam_listener::print::text;
use jam_proto::error_code::ErrorCode;
use serde_json::{Value, json};

use super::view::{Freshness, View};

/// What all that look at a room take.
#[derive(Args, Debug, Clone)]
pub struct LookArgs {
    /// Which room
    #[command(flatten)]
    pub room: RoomArg,
    /// Read from one node without a quorum; the output says how stale it may be
    #[arg(long)]
    pub stale: bool,
}

impl View {
    /// Reads the room that a query names.
    pub(crate) async fn for_query(target: &mut Target, args: &LookArgs) -> Result<Self, Failure> {
        let freshness = if args.stale { Freshness::Stale } else { Freshness::Confirmed };
        let result = Self::read(target, freshness).await;
        result.map_err(|failure| match (args.stale, failure.code()) {
            (true, ErrorCode::RoomUnknown) => Failure::refused(
                ErrorCode::RoomUnknown,
                format!(
                    "the node that answers does not have the room {}; that may be out of date",
                    target.room
                ),
            ),
            _ => explain_no_quorum(failure, SHOW_STALE),
        })
    }

    /// Reads the room, and falls back to one node's state if no majority answers. That is enough
    /// for a command that needs only the room's name.
    pub(crate) async fn of_or_stale(target: &mut Target) -> Result<Self, Failure> {
        match Self::of(target).await {
            // Without a majority, accept the answering node's own state, which may be stale.
            Err(failure) if lacks_majority(&failure) => Self::read(target, Freshness::Stale).await,
            view => view,
        }
    }
}

fn lacks_majority(failure: &Failure) -> bool {
    matches!(failure.code(), ErrorCode::NoQuorum | ErrorCode::NoLeader)
}

/// The advice for a query that no majority answers.
pub(crate) const SHOW_STALE: &str = "add --stale to see what one node has";

/// Rewords the failure of a query that lacks a majority. The node's message says that nothing was
/// changed, which does not help a user who wanted an answer. `advice` says how to get one.
pub fn explain_no_quorum(failure: Failure, advice: &str) -> Failure {
    if !lacks_majority(&failure) {
        return failure;
    }
    let what = "most nodes don't answer, so the current state is unknown";
    Failure::refused(failure.code(), format!("{what}; {advice}"))
}

/// Tells the user how old a stale answer may be.
pub(crate) fn report_age(output: Output, is_stale: bool, stale_ms: Option<u64>) {
    match (is_stale, stale_ms) {
        (false, _) => {}
        (true, None) => {
            output.remark("this is one node's local state; the node is in contact with the leader")
        }
        (true, Some(ms)) => output.remark(&format!(
            "this may be out of date: the node has had no contact with a leader for {}",
            text::span(Duration::from_millis(ms).as_nanos() as i64)
        )),
    }
}

/// Adds to a stale JSON answer how old it may be.
pub(crate) fn with_age(mut answer: Value, is_stale: bool, stale_ms: Option<u64>) -> Value {
    if is_stale {
        answer["stale_ms"] = json!(stale_ms);
    }
    answer
}
