//! The leader commits whether a scheduled start has listeners, since only it knows them.

use jam_engine::time::presence::Presence;
use jam_proto::ids::RoomCode;
use jam_proto::playing::Playing;
use jam_proto::room::Room;
use jam_proto::shard::Shard;
use jam_proto::wire::log::v1::FollowStart;

use crate::live::relay::Relay;

/// The leader's observations of rooms with an open start. Only those that would change something
/// are returned.
pub(super) fn open_start_steps(
    state: &Shard,
    presence: &Presence,
    relay: &Relay,
    now_unix: i64,
) -> Vec<(RoomCode, FollowStart)> {
    let mut steps = Vec::new();
    for (room, schedule) in state.schedules().iter() {
        let Some(start) = &schedule.open_start else { continue };

        // Until live sound arrives, nobody hears it, whatever the players report.
        let live = state.room(room).and_then(|found| found.live());
        let awaits_sound =
            live.is_some_and(|live| live.hold.is_none() && !relay.has_had_sound(room, live.stream));
        // A player's report may also lag behind a station that has failed and left the room silent.
        let is_silent = |found: &Room| {
            !found.is_sounding() || !Playing::settled(found, state.last_stamp()).has_sound()
        };
        let has_failed = state.live().live_failure(room).is_some()
            && state.room(room).is_some_and(|found| is_silent(found.as_ref()));
        let playing = if awaits_sound || has_failed { 0 } else { presence.playing(room) };

        let seen = FollowStart {
            due_unix: start.due_unix,
            has_listeners: presence.has_listeners(room),
            playing: u32::try_from(playing).unwrap_or(u32::MAX),
        };
        if state.changes_open_start(room, &seen, now_unix) {
            steps.push((room.clone(), seen));
        }
    }
    steps
}
