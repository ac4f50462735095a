//! Questions: commands that only look. A majority has to answer them or, with `--stale`, one node
//! does.

use std::time::Duration;

use clap::Args;
use jam_listener::error::Failure;
use jam_listener::options::RoomArg;
use jam_listener::options::target::Target;
use jam_listener::print::output::Output;
use jam_listener::print::text;
use jam_proto::error_code::ErrorCode;
use serde_json::{Value, json};

use super::view::View;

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
    /// The room that somebody asks about. They may not expect that it becomes the default, so they
    /// are told.
    pub(crate) async fn asked_at(
        target: &mut Target,
        args: &LookArgs,
        output: Output,
    ) -> Result<Self, Failure> {
        let is_new_default = target.replaces_default();
        let looked = Self::read(target, args.stale).await;
        let view = looked.map_err(|failure| match (args.stale, failure.code()) {
            (true, ErrorCode::RoomUnknown) => Failure::refused(
                ErrorCode::RoomUnknown,
                format!(
                    "the node that answers does not have the room {}; that may be out of date",
                    target.room
                ),
            ),
            _ => unanswered(failure, SHOW_STALE),
        })?;
        if is_new_default {
            let name = text::clean(view.room.name());
            output.remark(&format!("later commands act on '{name}'; `jam use ROOM` changes that"));
        }
        Ok(view)
    }

    /// The room for who needs no more than its name: from one node, if no majority answers.
    pub(crate) async fn by_any_node(target: &mut Target) -> Result<Self, Failure> {
        match Self::of(target).await {
            Err(failure) if lacks_majority(&failure) => Self::read(target, true).await,
            view => view,
        }
    }
}

fn lacks_majority(failure: &Failure) -> bool {
    matches!(failure.code(), ErrorCode::NoQuorum | ErrorCode::NoLeader)
}

/// What to do about a question that no majority answers.
pub(crate) const SHOW_STALE: &str = "add --stale to see what one node has";

/// A node without a majority says that nothing was changed. Who asked a question wanted no change,
/// but an answer: `instead` says how to get one.
pub fn unanswered(failure: Failure, instead: &str) -> Failure {
    if !lacks_majority(&failure) {
        return failure;
    }
    let what = "most nodes don't answer, so the current state is unknown";
    Failure::refused(failure.code(), format!("{what}; {instead}"))
}

/// Says how old a stale answer may be.
pub(crate) fn tell_age(output: Output, is_stale: bool, stale_ms: Option<u64>) {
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

/// A stale answer for programs says how old it may be.
pub(crate) fn with_age(mut answer: Value, is_stale: bool, stale_ms: Option<u64>) -> Value {
    if is_stale {
        answer["stale_ms"] = json!(stale_ms);
    }
    answer
}
