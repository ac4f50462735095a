//! `jam export`: the queue as a list that other players open.

use super::{View, entry_json};
use crate::cli::target::Target;
use crate::cli::{Options, RoomArg};
use crate::error::{Failure, malformed};
use crate::print::output::Output;
use crate::songs::playlist;

pub(super) async fn export(
    options: &Options,
    room: &RoomArg,
    output: Output,
) -> Result<(), Failure> {
    let mut target = Target::find(options, room.word()).await?;
    let view = View::of(&mut target).await?;
    let entries = view.room.queue_at(view.settled());
    // Any node serves every song.
    let nodes = target.cluster.addresses();
    let node = nodes.first().ok_or_else(|| malformed("a cluster without an address"))?;
    if output.is_json() {
        for entry in &entries {
            let mut json = entry_json(entry);
            json["url"] = playlist::address_of(entry, node).into();
            output.show(|| json, String::new);
        }
    } else {
        output.line(playlist::write(&entries, node));
    }
    Ok(())
}
