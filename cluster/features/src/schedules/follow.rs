//! The leader tells the log who hears a start, since only it knows the listeners.

use jam_engine::time::presence::Presence;
use jam_proto::ids::RoomCode;
use jam_proto::shard::Shard;
use jam_proto::wire::log::v1::FollowStart;

/// What the leader sees of each room whose open start would be changed by that.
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
