//! Lists a person's requests that others have removed.

use jam_proto::author::User;
use jam_proto::ids::RoomCode;
use jam_proto::order::Row;
use jam_proto::shard::Shard;
use jam_proto::wire::v1::RemovedRequest;

/// The requests of `user` that somebody else or the cluster has removed lately, oldest first.
pub fn requests_of(shard: &Shard, code: &RoomCode, user: &User) -> Vec<RemovedRequest> {
    let describe = |row: &Row| {
        let by = row.removed_by().filter(|by| **by != row.by && User::of(&row.by) == *user)?;
        Some(RemovedRequest {
            row: row.id.to_string(),
            title: title(shard, row),
            by: by.to_string(),
        })
    };
    shard.orders().removed_requests(code).iter().filter_map(describe).collect()
}

fn title(shard: &Shard, row: &Row) -> String {
    let item = row.item.and_then(|id| shard.library().item(id));
    let track = row.track.and_then(|id| shard.track(&id));
    let title =
        item.map(|item| item.details().title).or_else(|| track.map(|track| track.title.clone()));
    title.unwrap_or_default()
}
