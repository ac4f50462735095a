//! Which files a node needs before it votes, and how a deferred song gets onto a majority when
//! somebody wants it.

use std::collections::BTreeMap;
use std::sync::Arc;

use futures_util::future::join_all;
use jam_engine::task::request;
use jam_proto::error_code::ErrorCode;
use jam_proto::ids::{ContentHash, TrackId};
use jam_proto::shard::Shard;
use jam_proto::wire::log::v1::SetDeferred;

use super::throttle::Urgency;
use super::{Blobs, SongError};
use crate::packs::is_rendition;

/// Essential files that a node does not hold.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Lacking {
    pub files: u64,
    pub bytes: u64,
}

impl Blobs {
    /// A track's original, cover, waveform and lyrics, with their lengths. Renditions can be made
    /// from these.
    pub fn files_of(state: &Shard, id: TrackId) -> Vec<(ContentHash, u64)> {
        let Some(track) = state.track(&id) else { return Vec::new() };
        let derived = track.derived.iter().filter(|file| !is_rendition(file));
        let derived =
            derived.filter_map(|file| Some((ContentHash::from_wire(&file.id).ok()?, file.bytes)));
        std::iter::once((id.into(), track.bytes)).chain(derived).collect()
    }

    /// The files that a node needs before it may vote, with their lengths. Looks at every track.
    pub(crate) fn essential(state: &Shard) -> BTreeMap<ContentHash, u64> {
        if !state.defers_copies() {
            let required = Self::required(state).into_iter();
            return required.filter_map(|id| Some((id, state.blob(&id)?))).collect();
        }

        let tracks = state
            .tracks()
            .map(|(id, _)| *id)
            .filter(|id| state.deferred_tracks().is_essential(state.core(), *id));
        tracks.flat_map(|id| Self::files_of(state, id)).collect()
    }

    /// What this node lacks of [`Blobs::essential`]. A cover or lyrics that no running node
    /// provides are not counted.
    pub fn lacking_essential(&self, state: &Shard) -> Lacking {
        let mut lacking = Self::essential(state);
        lacking.retain(|id, _| self.store.held(id).is_none());
        for file in self.unobtainable().iter().filter(|id| state.track(&id.track()).is_none()) {
            lacking.remove(file);
        }
        Lacking { files: lacking.len() as u64, bytes: lacking.values().sum() }
    }

    /// Returns the missing essential files, which are fetched first, and the other missing files of
    /// queued songs, which come next. Looks at every room and track.
    pub(super) async fn rank(&self) -> (Vec<ContentHash>, Vec<ContentHash>) {
        let cluster = self.cluster.clone();
        let store = self.store.clone();
        let rank = move || {
            let mut queued = cluster.queued();
            queued.retain(|id| store.held(id).is_none());
            let Some(state) = cluster.state().filter(Shard::defers_copies) else {
                return (queued, Vec::new());
            };

            let essential = Self::essential(&state);
            let (mut first, next): (Vec<_>, _) =
                queued.into_iter().partition(|id| essential.contains_key(id));
            first.extend(essential.into_keys().filter(|id| store.held(id).is_none()));
            first.retain(|id| !can_wait(&state, id.track()));
            (first, next)
        };

        // If ranking panics, the files are still fetched, in the order of their hashes.
        self.world.blocking(rank).await.unwrap_or_default()
    }

    /// The urgency of a missing file that no reader waits for. `is_ranked_first` says whether
    /// [`Blobs::rank`] listed it as essential.
    pub(super) fn urgency_of(&self, id: ContentHash, is_ranked_first: bool) -> Urgency {
        let Some(state) = self.cluster.state() else { return Urgency::Soon };
        let is_needed = state.track(&id.track()).is_some() && !can_wait(&state, id.track());
        if is_ranked_first || is_needed { Urgency::Soon } else { Urgency::Later }
    }

    pub(super) fn is_deferred(&self, id: &TrackId) -> bool {
        self.cluster
            .state()
            .is_some_and(|state| state.deferred_tracks().is_deferred(state.core(), id))
    }

    /// Returns once a track is not deferred any more. The copying continues if the caller gives up.
    pub async fn confirm(self: &Arc<Self>, id: TrackId) -> Result<(), SongError> {
        if !self.is_deferred(&id) {
            return Ok(());
        }

        let blobs = self.clone();
        let confirm = async move {
            match blobs.copy_and_confirm(id).await {
                // The voters have changed meanwhile.
                Err(error) if error.code() == ErrorCode::TooFewCopies => {
                    blobs.copy_and_confirm(id).await
                }
                confirmed => confirmed,
            }
        };

        let confirming = tokio::spawn(request::scope(request::current(), confirm));
        confirming.await.map_err(|_| SongError::NotHere(id.into()))?
    }

    /// Copies a deferred track's files to a majority, and commits that it is no longer deferred.
    async fn copy_and_confirm(self: &Arc<Self>, id: TrackId) -> Result<(), SongError> {
        let files = self.cluster.state().map_or(Vec::new(), |state| Self::files_of(&state, id));
        let mut copies = Vec::new();
        for (file, bytes) in files {
            copies.push(self.fetch_and_make_durable(file, bytes));
        }

        // A song plays without its cover, so only the original decides.
        let original = join_all(copies).await.into_iter().next();
        let holders = original.ok_or(SongError::Gone(id.into()))??;

        let confirm = vec![id.to_wire()];
        let set = SetDeferred { confirm, holders, is_requested: true, ..SetDeferred::default() };
        let confirmed = self.cluster.set_deferred(set).await;
        // The node catches up even if the proposal failed.
        let caught_up = self.cluster.catch_up().await;
        caught_up.and(confirmed).map(drop).map_err(SongError::Relayed)
    }

    async fn fetch_and_make_durable(
        self: &Arc<Self>,
        id: ContentHash,
        bytes: u64,
    ) -> Result<Vec<u64>, SongError> {
        if self.pin(id).await?.is_none() {
            self.demand(id).await?;
        }
        self.make_durable(id, bytes, Urgency::Now).await
    }
}

/// Whether a track is deferred, or about to be.
fn can_wait(state: &Shard, track: TrackId) -> bool {
    !state.deferred_tracks().is_essential(state.core(), track)
        || (state.defers_copies() && state.is_replaceable(track) && !state.is_queued(track))
}
