//! The leader plans the next fade of each room that has listeners.

use std::sync::Arc;
use std::time::Duration;

use jam_engine::group::shard::Group;
use jam_engine::metrics::labels::ShortHash;
use jam_engine::time::leader_jobs::{Job, Leader, Needs};
use jam_engine::time::presence::Presence;
use jam_proto::crossfade::{self, Audible, Fade, Neighbours, Step};
use jam_proto::event::Entry;
use jam_proto::ids::{ContentHash, RoomCode};
use jam_proto::shard::Shard;
use tokio::time::{Instant, timeout};

use crate::blobs::{Blobs, SongError};

const POLL_INTERVAL: Duration = Duration::from_secs(1);
const PROPOSE_TIMEOUT: Duration = Duration::from_secs(2);
/// Other rooms wait while one room's songs are fetched and measured.
const MEASURE_TIMEOUT: Duration = Duration::from_secs(5);

/// Plans fades, and withdraws them while a player listens that cannot fade.
pub struct PlanFades {
    pub blobs: Arc<Blobs>,
    pub presence: Arc<Presence>,
}

impl Job for PlanFades {
    const NEEDS: Needs = Needs::Clock;

    fn interval(&self) -> Duration {
        POLL_INTERVAL
    }

    async fn run(&mut self, leader: &Leader) {
        // A new leader leaves the plans alone until it knows who listens.
        let mut rooms = self.presence.known_rooms(Instant::now());
        leader.group.read(|shard| rooms.retain(|code| has_crossfade(shard, code)));

        for code in rooms {
            let fade = match self.next_step(leader, &code) {
                Step::Keep => continue,
                Step::Withdraw => None,
                Step::Plan(songs) => {
                    let planned = timeout(MEASURE_TIMEOUT, self.plan(&leader.group, &songs)).await;
                    let Ok(Some(fade)) = planned else { continue };
                    Some(fade)
                }
            };

            // If the room or the leader changes in the meantime, the next round decides again.
            let operation = crossfade::operation(&code, fade);
            if let Err(error) = leader.group.propose(operation, PROPOSE_TIMEOUT).await {
                let room = ShortHash::of_room(code.as_str());
                tracing::debug!(%room, %error, "could not plan a fade");
            }
        }
    }
}

impl PlanFades {
    fn next_step(&self, leader: &Leader, code: &RoomCode) -> Step {
        let has_old_player = self.presence.has_listener_that(code, crossfade::must_upgrade);
        let now = leader.clock.now();
        leader.group.read(|shard| match shard.room(code) {
            Some(room) => crossfade::next_step(room, shard.library(), now, has_old_player),
            None => Step::Keep,
        })
    }

    /// Returns the plan for two songs, or `None` if one of them can't be measured yet.
    async fn plan(&self, group: &Group, songs: &Neighbours) -> Option<Fade> {
        let gapless = group.read(|shard| songs.gapless(|entry| true_peak(shard, entry)));
        if songs.share_album() {
            return Some(gapless);
        }

        let outgoing = self.measure(group, &songs.outgoing).await;
        let incoming = self.measure(group, &songs.incoming).await;
        match (outgoing, incoming) {
            (Ok(outgoing), Ok(incoming)) => Some(songs.overlap(gapless, outgoing, incoming)),
            (Err(SongError::Unsupported(refusal)), _)
            | (_, Err(SongError::Unsupported(refusal))) => {
                tracing::warn!(%refusal, "a song can't be measured, so it does not fade");
                Some(gapless)
            }
            (Err(error), _) | (_, Err(error)) => {
                tracing::debug!(%error, "could not measure a song for a fade yet");
                None
            }
        }
    }

    async fn measure(&self, group: &Group, entry: &Entry) -> Result<Audible, SongError> {
        let hash = ContentHash::from(entry.track);
        let track = group.read(|shard| shard.track(&entry.track).cloned());
        self.blobs.measure_audible(hash, track.ok_or(SongError::NotHere(hash))?).await
    }
}

fn has_crossfade(shard: &Shard, code: &RoomCode) -> bool {
    shard.room(code).is_some_and(|room| room.settings().crossfade().is_some())
}

/// A song's true peak in hundredths of a dBTP. An unknown one counts as full scale.
fn true_peak(shard: &Shard, entry: &Entry) -> i32 {
    let loudness = shard.track(&entry.track).and_then(|track| track.loudness.as_ref());
    loudness.map_or(0, |loudness| loudness.true_peak)
}
