//! Takes songs from the mirror that no peer has.

use std::sync::atomic::Ordering;

use futures_util::{StreamExt, TryStreamExt};
use jam_proto::ids::ContentHash;
use tonic::Status;

use super::metrics::one_more;
use super::{MirrorError, told};
use crate::blobs::{Blobs, SongError};

/// Whether a song came from the mirror.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(in crate::blobs) enum Restored {
    /// It is here now.
    Here,
    /// There is no mirror, or it does not have the song.
    Missing,
    /// The mirror may have it.
    Unknown,
}

impl Blobs {
    /// Takes a song from the mirror, if there is one, and checks it.
    pub(in crate::blobs) async fn take_outside(&self, id: ContentHash, bytes: u64) -> Restored {
        if self.is_edge {
            return Restored::Unknown;
        }
        let restored = tokio::select! {
            biased;
            _ = self.store_goes_down() => Restored::Unknown,
            restored = Box::pin(self.restore(id, bytes)) => restored,
        };
        if restored == Restored::Missing && self.home().store_id.is_some() {
            // A wrong bucket and an unmounted folder also say that there is no such object.
            if self.probe_store().await.is_err() {
                return Restored::Unknown;
            }
            if let Some(mirror) = &self.mirror {
                mirror.spoilt(id);
            }
        }
        restored
    }

    async fn restore(&self, id: ContentHash, bytes: u64) -> Restored {
        let Some(mirror) = &self.mirror else { return Restored::Missing };
        let (mut from_start, mut missing) = (false, false);
        let open = async |offset: u64| {
            from_start = offset == 0;
            let read = mirror.store.read(&id, offset);
            match mirror.within(mirror.rhythm.stalled_after, read).await {
                Ok(data) => Ok(data.map_err(SongError::Disk).boxed()),
                Err(MirrorError::Missing) => {
                    // Another cluster's mirror says nothing of this one's songs.
                    missing = mirror.is_claimed.load(Ordering::Relaxed);
                    Err(SongError::Relayed(Status::not_found(told(&MirrorError::Missing))))
                }
                Err(error) => Err(SongError::Relayed(Status::unavailable(told(&error)))),
            }
        };
        let taken = self.take(id, bytes, open, mirror.rhythm.stalled_after, |_| ()).await;
        match taken {
            Ok(()) => {
                one_more(&mirror.metrics.taken);
                if !self.home().is_store {
                    tracing::info!(song = %id, "restored a song from the song store: no other node provided it");
                }
                return Restored::Here;
            }
            // If it went on where a peer's bytes ended, those may have been the wrong ones: the
            // next try begins anew.
            Err(SongError::HashMismatch) if from_start => {
                one_more(&mirror.metrics.wrong);
                mirror.spoilt(id);
                tracing::error!(
                    song = %id,
                    "the song store returned corrupt data; it is ignored, and will be replaced once this node has the song"
                );
            }
            Err(error) => {
                if self.home().is_store && matches!(error, SongError::Incomplete { .. }) {
                    // Its length may be wrong. It is verified, and replaced if so.
                    mirror.spoilt(id);
                }
                tracing::warn!(song = %id, %error, "could not restore a song from the song store");
            }
        }
        if missing { Restored::Missing } else { Restored::Unknown }
    }
}
