//! The leader pauses a room that has had no listeners for a while, so that people who come back
//! find their music where they left it.

use std::sync::Arc;
use std::time::Duration;

use jam_proto::ids::RoomCode;
use jam_proto::wire::log::v1::PauseUnheard;
use jam_proto::wire::log::v1::log_entry::Op;
use tokio::time::Instant;

use crate::group::shard::Group;
use crate::metrics::labels::ShortHash;
use crate::time::leader_jobs::{Job, Leader, Needs};
use crate::time::presence::Presence;

const POLL_INTERVAL: Duration = Duration::from_secs(1);
const PAUSE_TIMEOUT: Duration = Duration::from_secs(2);

/// Pauses the rooms that nobody has heard for `unheard`.
pub struct PauseIdleRooms {
    pub presence: Arc<Presence>,
    pub unheard: Duration,
}

impl Job for PauseIdleRooms {
    const NEEDS: Needs = Needs::Clock;

    fn interval(&self) -> Duration {
        POLL_INTERVAL.min(self.unheard)
    }

    fn clean_up(&mut self) {
        self.presence.drop_silent(Instant::now());
    }

    async fn run(&mut self, leader: &Leader) {
        for room in self.presence.rooms_idle_for(self.unheard, Instant::now()) {
            pause(&leader.group, &self.presence, &room).await;
        }
    }
}

async fn pause(group: &Group, presence: &Presence, room: &RoomCode) {
    let playing = group.read(|shard| {
        shard.room(room).filter(|room| shard.needs_listeners(room)).map(|room| room.revision().0)
    });
    let Some(revision) = playing else { return presence.clear_idle(room) };
    // If the room or the leader changes in the meantime, the next round decides again.
    let op = Op::PauseUnheard(PauseUnheard { room: room.as_str().to_owned(), revision });
    let proposed = group.propose(op, PAUSE_TIMEOUT).await;
    let room = ShortHash::of_room(room.as_str());
    match proposed {
        Ok(_) => tracing::info!(%room, "paused: nobody is listening"),
        Err(error) => tracing::debug!(%room, %error, "could not pause a room without listeners"),
    }
}
