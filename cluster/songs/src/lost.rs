//! Songs that every node has lost. The leader marks them in the log, so that no room waits for them
//! and new nodes may vote without them.

use std::sync::Arc;
use std::time::Duration;

use jam_engine::error::api_error::ApiError;
use jam_engine::group::shard::Group;
use jam_engine::time::leader_jobs::{Job, Leader, Needs};
use jam_proto::ids::{ContentHash, TrackId};
use jam_proto::settings::SONGS_HOME;
use jam_proto::shard::{Outcome, Shard};
use jam_proto::wire::log::v1::log_entry::Op;
use jam_proto::wire::log::v1::{ClusterSetting, MarkLost};
use jam_proto::wire::v1::{LostSong, Track};

use crate::blobs::Blobs;

/// The time between two checks for lost songs.
const POLL_INTERVAL: Duration = Duration::from_secs(1);
const MARK_TIMEOUT: Duration = Duration::from_secs(2);

/// The leader's job that marks the songs which all other nodes have twice reported as missing. See
/// [`Blobs::surely_lost`].
pub struct MarkLostSongs(pub Arc<Blobs>);

impl Job for MarkLostSongs {
    const NEEDS: Needs = Needs::Lease;

    fn interval(&self) -> Duration {
        POLL_INTERVAL
    }

    async fn run(&mut self, Leader { group, .. }: &Leader) {
        let blobs = &self.0;
        release_store(group, blobs).await;

        let lost = blobs.surely_lost();
        // A replaceable song is not lost: the node that has its source file copies it again.
        let is_new = |shard: &Shard, id: &TrackId| {
            shard.track(id).is_some() && !shard.is_lost(id) && !shard.is_replaceable(*id)
        };
        let lost: Vec<_> = group.read(|shard| {
            lost.into_iter().map(ContentHash::track).filter(|id| is_new(shard, id)).collect()
        });

        for id in lost {
            match mark(group, &id).await {
                Ok(Outcome::Lost) => tracing::error!(
                    song = %id,
                    "no node has this song any more: it is marked as lost, until somebody adds the file again"
                ),
                Ok(_) => {}
                Err(error) => tracing::warn!(song = %id, %error, "could not mark a song as lost"),
            }

            // Unless the proposal is known to have failed, somebody may have added the file again
            // by the next check.
            blobs.ask_again(&id.into());
        }
    }
}

/// After a change back to `nodes`, the store may have the only copy of a song. This makes the store
/// a mere mirror again once the leader has all songs.
async fn release_store(group: &Group, blobs: &Blobs) {
    let settings = group.read(|shard| *shard.settings());
    let Some(id) = settings.store_id() else { return };
    if settings.is_store_primary() {
        return;
    }
    if !group.read(Shard::clone).needed().all(|hash| blobs.holds_every([&hash])) {
        return;
    }

    let setting = ClusterSetting { name: SONGS_HOME.to_owned(), value: format!("returned:{id}") };
    match group.propose(Op::SetSetting(setting), MARK_TIMEOUT).await {
        Ok(_) => tracing::info!("the leader has every song again; the song store is only a mirror"),
        Err(error) => tracing::debug!(%error, "could not release the song store"),
    }
}

/// Marks a song as lost at an operator's request, even if some nodes do not answer.
///
/// # Errors
/// If there is no such song, or this node has it.
pub async fn mark_for_operator(group: &Group, blobs: &Blobs, id: &TrackId) -> Result<(), ApiError> {
    let is_known = group.read(|shard| shard.track(id).is_some());
    if !is_known {
        return Err(ApiError::bad_request(format!("the cluster has no song {id}")));
    }

    if blobs.holds_every([&(*id).into()]) {
        return Err(ApiError::bad_request(format!(
            "the leader has an intact copy of song {id}, so it is not lost; the other nodes fetch it from there"
        )));
    }
    blobs.expect_not_stored((*id).into()).await?;

    mark(group, id).await.map(drop)
}

async fn mark(group: &Group, id: &TrackId) -> Result<Outcome, ApiError> {
    let op = Op::MarkLost(MarkLost { track: id.to_wire() });
    Ok(group.propose(op, MARK_TIMEOUT).await?)
}

/// The songs that are lost, and those that may be, as the leader knows them.
pub fn list(group: &Group, blobs: &Blobs) -> Vec<LostSong> {
    let missing = blobs.missing();
    let gone = blobs.lost();
    group.read(|shard| {
        let state = |id: &TrackId| {
            if shard.is_lost(id) {
                "lost: add the file again"
            } else if gone.contains(&(*id).into()) {
                "every other node says that it does not have it"
            } else {
                "the leader does not have it yet"
            }
        };

        let missing_essential = missing
            .iter()
            .map(|hash| hash.track())
            .filter(|id| shard.deferred_tracks().is_essential(shard.core(), *id));
        let mut ids: Vec<TrackId> = shard.lost().chain(missing_essential).collect();
        ids.sort_unstable();
        ids.dedup();

        let tracks = ids.iter().filter_map(|id| shard.track(id).map(|track| (id, track)));
        let song = |(id, track): (&TrackId, &Track)| LostSong {
            id: id.to_wire(),
            title: track.title.clone(),
            artist: track.artist.clone(),
            marked: shard.is_lost(id),
            state: state(id).to_owned(),
        };
        tracks.map(song).collect()
    })
}
