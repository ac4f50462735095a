//! Registers a song that this node holds.

use std::sync::Arc;

use jam_proto::error_code::ErrorCode;
use jam_proto::ids::TrackId;
use jam_proto::shard::Outcome;
use jam_proto::wire::log::v1::SetDeferred;
use jam_proto::wire::v1::Track;

use super::throttle::Urgency;
use super::{Blobs, SongError};
use crate::ingest::ExtractedFile;

/// How often a song is proposed before its client is told that too few nodes hold it.
const COMMIT_TRIES: u32 = 4;

impl Blobs {
    /// Commits a provisional track. It gets `name` as its bytes, so that the nodes keep and delete
    /// it like any other track.
    pub async fn commit_provisional(
        self: &Arc<Self>,
        name: Vec<u8>,
        track: Track,
    ) -> Result<TrackId, SongError> {
        let id = TrackId(blake3::hash(&name).into());
        let track = Track { id: id.to_wire(), bytes: name.len() as u64, ..track };

        self.keep_extracted(vec![ExtractedFile { name: "provisional", bytes: name }]).await?;
        self.commit(id, track).await?;
        Ok(id)
    }

    /// Copies a song to a majority and registers it. If the leader counts fewer copies, since the
    /// members have changed meanwhile, this node catches up with the log and copies it further.
    pub(super) async fn commit(
        self: &Arc<Self>,
        id: TrackId,
        track: Track,
    ) -> Result<Track, SongError> {
        let mut tries_left = COMMIT_TRIES;
        loop {
            // The song's lock is released by now, because two nodes that receive the same song at
            // once copy it to each other.
            let copy_original = self.make_durable(id.into(), track.bytes, Urgency::Now);
            let copy_derived = self.make_derived_durable(&track.derived);
            // Both run to completion, because a cancelled call leaves the error of its connection
            // to the next call.
            let (holders, derived_copied) = tokio::join!(copy_original, copy_derived);
            let holders = holders?;
            derived_copied?;

            tries_left -= 1;
            match self.cluster.register(track.clone(), holders).await {
                Err(status)
                    if tries_left > 0
                        && ErrorCode::of(&status) == Some(ErrorCode::TooFewCopies) =>
                {
                    tracing::info!(song = %id, reason = status.message(), "copying a song to more nodes");
                    self.cluster.catch_up().await.map_err(SongError::Relayed)?;
                }
                registered => return registered.map_err(SongError::Relayed),
            }
        }
    }

    /// Registers a song as deferred, if the cluster allows that. The other nodes then fetch it in
    /// the background.
    pub(super) async fn commit_deferred(
        self: &Arc<Self>,
        id: TrackId,
        track: Track,
    ) -> Result<Track, SongError> {
        let defers = self.cluster.state().is_some_and(|state| state.defers_copies());
        if defers && !self.is_edge && self.others().next().is_some() {
            let set =
                SetDeferred { register: Some(track.clone().into()), ..SetDeferred::default() };
            let outcome = self.cluster.set_deferred(set).await.map_err(SongError::Relayed)?;
            if let Outcome::Track(track) = outcome {
                return Ok(track);
            }
        }

        self.commit(id, track).await
    }
}
