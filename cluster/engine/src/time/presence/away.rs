//! Finds the members who are still at a party although none of their devices is connected. A phone
//! closes its connections when it is put into a pocket.

use jam_proto::author::Author;
use jam_proto::ids::RoomCode;
use jam_proto::shard::Shard;
use jam_proto::time::SharedTime;
use tokio::time::Instant;

use super::Presence;
use super::room::person_key;
use crate::group::shard::electorate::{RECENT, is_recent_guest};

impl Presence {
    /// The members of a room who do not listen to it, but did within the last half hour. Walls are
    /// left out.
    pub fn away<'a>(
        &self,
        state: &'a Shard,
        code: &RoomCode,
        shared_now: SharedTime,
        now: Instant,
    ) -> Vec<&'a Author> {
        let Some(room) = state.room(code) else { return Vec::new() };
        let was_here = |member: &&Author| {
            let Some(id) = member.id() else { return false };
            let has_left_lately = self.lock().left.contains_key(&(code.clone(), id));
            let was_connected = self.was_connected(id, RECENT, now);

            let is_recent =
                has_left_lately || is_recent_guest(state, id, shared_now, was_connected);
            is_recent && !state.people().is_wall(id, code)
        };
        let members = room.members().into_iter().map(|(member, _)| member);
        let mut away: Vec<_> = members.filter(was_here).collect();

        if let Some(in_room) = self.lock().rooms.get(code) {
            away.retain(|it| !in_room.people.contains_key(&person_key(it.id(), it.name())));
        }
        away
    }
}
