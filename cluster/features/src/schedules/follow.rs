//! The leader commits whether a scheduled start has listeners, since only it knows them.

use jam_engine::time::presence::Presence;
use jam_proto::ids::RoomCode;
use jam_proto::shard::Shard;
use jam_proto::wire::log::v1::FollowStart;

/// The leader's observations of rooms with an open start. Only those that would change something
/// are returned.
pub(super) fn open_start_steps(
    state: &Shard,
    presence: &Presence,
    now_unix: i64,
) -> Vec<(RoomCode, FollowStart)> {
    let mut steps = Vec::new();
    for (room, schedule) in state.schedules().iter() {
        let Some(start) = &schedule.open_start else { continue };
        let seen = FollowStart {
            due_unix: start.due_unix,
            has_listeners: presence.has_listeners(room),
            playing: u32::try_from(presence.playing(room)).unwrap_or(u32::MAX),
        };
        if state.changes_open_start(room, &seen, now_unix) {
            steps.push((room.clone(), seen));
        }
    }
    steps
}
