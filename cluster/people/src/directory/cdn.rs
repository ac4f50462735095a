//! Signed URLs of songs at `--cdn-url`.

use std::sync::Arc;
use std::time::Duration;

use jam_proto::ids::TrackId;
use tokio::time::sleep;

use super::Directory;
use crate::tokens::{Grant, Payload};

/// A node gives everybody the same URL for a track for this long, so a cache checks it once. It
/// stays valid for as long again.
const URL_SECS: i64 = 3600;
const PUBLISH_RETRY: Duration = Duration::from_secs(1);
const PUBLISH_INTERVAL: Duration = Duration::from_secs(60);

impl Directory {
    /// Returns a track's signed URL and its expiry. `None` without a CDN, or until this node's key
    /// is published, because audio must never wait for a commit.
    pub fn signed_url(&self, track: TrackId) -> Option<(String, i64)> {
        let cdn = self.settings.cdn_url.as_ref()?;
        let key = self.key.get()?;
        let node = self.group.status().id;
        let published = self.group.read(|shard| shard.key_of(node));
        if published != Some(key.public) {
            return None;
        }

        // The URL expires at the end of the period after the current one.
        let exp = (self.now_unix() / URL_SECS + 2) * URL_SECS;
        let grant = Grant::Track { track: track.0 };
        let token = key.sign(&Payload { aud: self.group.cluster_id(), node, exp, grant });
        Some((format!("{cdn}/audio/{track}?token={token}"), exp))
    }

    /// Publishes this node's key before its first signature, so that every node can verify its
    /// URLs.
    pub async fn keep_key_published(self: Arc<Self>) {
        loop {
            // Asking for the signer commits the key to the log if it is not there yet.
            let published = self.signer().await.map(drop);
            if let Err(error) = &published {
                tracing::debug!(%error, "CDN URLs can't be signed yet");
            }
            sleep(if published.is_ok() { PUBLISH_INTERVAL } else { PUBLISH_RETRY }).await;
        }
    }
}
