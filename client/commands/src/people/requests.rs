//! `--remove-requests` of `jam kick` and `jam ban`.

use clap::Args;
use jam_listener::error::Failure;
use jam_listener::options::Options;
use jam_listener::print::output::Output;
use jam_listener::print::text;
use jam_proto::author::Author;
use jam_proto::wire::v1::{OrderPage, OrderRow};

use super::member::{ID_CHARS_MIN, MemberChanged};
use crate::common::order::read;
use crate::common::order_editor::OrderEditor;

/// What becomes of the requests of somebody who is put out of a room.
#[derive(Args, Debug, Default)]
pub struct RequestsArg {
    /// Also remove their requests that are still waiting
    #[arg(long)]
    remove_requests: bool,
}

impl RequestsArg {
    /// Adds the number of removed requests to what `changed` will show.
    pub(super) async fn remove_if_asked(
        &self,
        options: &Options,
        changed: &mut MemberChanged,
    ) -> Result<(), Failure> {
        if !self.remove_requests {
            return Ok(());
        }

        let removal = remove_requests(options, changed.room.as_str(), &changed.person);
        let removed = Box::pin(removal).await?;

        changed.json["removed_requests"] = removed.into();
        changed.done += &format!("; removed {}", text::count(removed as usize, "request"));
        Ok(())
    }
}

async fn remove_requests(options: &Options, room: &str, person: &Author) -> Result<u32, Failure> {
    let mut editor = OrderEditor::open(options, Some(room), Output::silent()).await?;
    let has_all_requests = |order: &OrderPage| order.rows.len() >= order.requests as usize;
    let order = read::until(options, &mut editor.target, has_all_requests).await?;

    // The last one is the least likely to have played by the time the node gets the edit.
    let mut requests = order.rows.iter().take(order.requests as usize);
    let Some(last) = requests.rfind(|request| is_by(request, person)) else { return Ok(0) };
    let reply = editor.edit("remove_requests", &last.row).await?;
    Ok(reply.count)
}

/// A person whom the room no longer lists is known only by what was typed: a name, or the start of
/// an id.
fn is_by(request: &OrderRow, person: &Author) -> bool {
    if let Some(id) = text::id(person) {
        return request.by_id.starts_with(&id);
    }

    let typed = person.name();
    let is_their_id = typed.len() >= ID_CHARS_MIN && request.by_id.starts_with(typed);
    is_their_id || request.by.to_lowercase() == typed.to_lowercase()
}
