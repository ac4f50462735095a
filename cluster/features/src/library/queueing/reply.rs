//! Describes a new queue entry in the reply to its request.

use jam_proto::ids::{EntryId, RoomCode};
use jam_proto::library::{ItemId, Viewer};
use jam_proto::order::RowId;
use jam_proto::shard::Shard;
use jam_proto::wire::v1::QueueReply;

use crate::library::rows;

/// Adds the row and the song of a new entry to a reply.
pub(super) fn complete_reply(
    state: &Shard,
    viewer: &Viewer,
    room: &RoomCode,
    entry: EntryId,
    item: Option<ItemId>,
    mut reply: QueueReply,
) -> QueueReply {
    describe_rows(state, room, entry, &mut reply);
    let QueueReply { song, frames, sample_rate, .. } =
        describe(state, viewer, room, entry, item).unwrap_or_default();
    QueueReply { song, frames, sample_rate, ..reply }
}

/// Adds the row of a new entry, and how many of the songs requested with it were accepted.
fn describe_rows(state: &Shard, room: &RoomCode, entry: EntryId, reply: &mut QueueReply) {
    let order = state.orders().stored_order(room);
    let id = order.and_then(|order| order.row_of(entry)).unwrap_or(RowId::Request(entry.0));
    reply.row = id.to_string();

    let rows = || order.into_iter().flat_map(|order| order.current.iter().chain(&order.requests));
    if let Some(first) = rows().find(|row| row.id == id && row.group != 0) {
        let accepted = rows().filter(|row| row.group == first.group).count() as u32 - 1;
        reply.left_out = reply.following.saturating_sub(accepted);
        reply.following = accepted;
    }
}

/// The song of a new entry, unless that has left the room again.
pub(crate) fn describe(
    state: &Shard,
    viewer: &Viewer,
    room: &RoomCode,
    entry: EntryId,
    item: Option<ItemId>,
) -> Option<QueueReply> {
    let entry = state.room(room)?.entry(entry)?;
    let items =
        state.library().items_of(entry.track).filter(|candidate| state.may_use(viewer, candidate));
    // Several items may share the track, so the one that was queued is preferred.
    let item = items.max_by_key(|candidate| Some(candidate.id) == item);
    let song = match item {
        Some(item) => rows::song(state, item),
        None => rows::track(entry.track, state.track(&entry.track)?),
    };

    // The entry may not have got its copy yet, and then has an estimated length.
    let is_provisional = state.track(&entry.track).is_some_and(|it| it.provisional.is_some());
    let copy = if is_provisional {
        item.and_then(|item| state.track(&state.copy_of(item)?))
    } else {
        None
    };
    Some(QueueReply {
        song: Some(song),
        frames: copy.map_or(entry.frames, |copy| copy.frames),
        sample_rate: entry.sample_rate,
        ..QueueReply::default()
    })
}
