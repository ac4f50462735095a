//! Fetches songs from the song store.

use std::sync::atomic::Ordering;

use futures_util::{StreamExt, TryStreamExt};
use jam_proto::ids::ContentHash;
use tonic::Status;

use super::metrics::increment;
use super::{MirrorError, error_chain};
use crate::blobs::{Blobs, SongError};

/// Whether a song came from the mirror.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::blobs) enum Restored {
    /// This node holds the song now.
    Here,
    /// There is no mirror, or it does not have the song.
    Missing,
    /// The fetch failed, but the mirror may have the song.
    Unknown,
}

impl Blobs {
    /// Fetches a song from the song store, if there is one, and verifies it.
    pub(in crate::blobs) async fn fetch_from_store(&self, id: ContentHash, bytes: u64) -> Restored {
        if self.is_edge {
            return Restored::Unknown;
        }

        let restored = tokio::select! {
            biased;
            // The probe has already logged the reason.
            _ = self.store_goes_down() => Restored::Unknown,
            restored = Box::pin(self.restore(id, bytes)) => restored,
        };

        if restored == Restored::Missing && self.home().store_id.is_some() {
            // A wrong bucket and an unmounted folder also say that there is no such object.
            if self.probe_store().await.is_err() {
                return Restored::Unknown;
            }
            if let Some(mirror) = &self.mirror {
                mirror.schedule_repair(id);
            }
        }
        restored
    }

    /// Downloads a file from the song store, and schedules a repair if its object is corrupt. The
    /// result is `Missing` only without a store, or if a store that this cluster has claimed lacks
    /// the object.
    async fn restore(&self, id: ContentHash, bytes: u64) -> Restored {
        let Some(mirror) = &self.mirror else { return Restored::Missing };
        let mut from_start = false;
        let mut missing = false;
        let open = async |offset: u64| {
            from_start = offset == 0;
            let read = mirror.store.read(&id, offset);
            match mirror.with_timeout(mirror.timing.stalled_after, read).await {
                Ok(data) => Ok(data.map_err(SongError::Disk).boxed()),
                Err(MirrorError::Missing) => {
                    // A mirror that may belong to another cluster proves nothing about this
                    // cluster's songs.
                    missing = mirror.is_claimed.load(Ordering::Relaxed);
                    Err(SongError::Relayed(Status::not_found(error_chain(&MirrorError::Missing))))
                }
                Err(error) => Err(SongError::Relayed(Status::unavailable(error_chain(&error)))),
            }
        };

        let downloaded = self.download(id, bytes, open, mirror.timing.stalled_after, |_| ()).await;
        match downloaded {
            Ok(()) => {
                increment(&mirror.metrics.taken);
                if !self.home().is_store {
                    tracing::info!(song = %id, "restored a song from the song store: no other node provided it");
                }
                return Restored::Here;
            }
            // If the download resumed after a peer's bytes, those may have been the corrupt ones.
            // The next attempt starts from the beginning.
            Err(SongError::HashMismatch) if from_start => {
                increment(&mirror.metrics.wrong);
                mirror.schedule_repair(id);
                tracing::error!(
                    song = %id,
                    "the song store returned corrupt data; it is ignored, and will be replaced once this node has the song"
                );
            }
            Err(error) => {
                if self.home().is_store && matches!(error, SongError::Incomplete { .. }) {
                    // The object's length may be wrong. It is verified, and replaced if so.
                    mirror.schedule_repair(id);
                }
                tracing::warn!(song = %id, %error, "could not restore a song from the song store");
            }
        }

        if missing { Restored::Missing } else { Restored::Unknown }
    }
}
