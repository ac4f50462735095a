//! The song store as the home of songs: whether this node reaches the right one, and whether its
//! objects are intact.

use std::sync::Arc;
use std::time::Duration;

use futures_util::StreamExt;
use jam_engine::error::api_error::ApiError;
use jam_proto::error_code::ErrorCode;
use jam_proto::ids::ContentHash;
use jam_proto::shard::Shard;
use tokio::time::{sleep, timeout};

use super::metrics::one_more;
use super::sync::LIST_PATIENCE;
use super::{Mirror, MirrorError, failed, told};
use crate::blobs::home::not_ready;
use crate::blobs::{Blobs, SongError};

/// A store that takes longer to return its marker counts as down.
const PROBE_TIMEOUT: Duration = Duration::from_secs(5);
const PROBE_INTERVAL: Duration = Duration::from_secs(5);
const PROBE_INTERVAL_WHILE_DOWN: Duration = Duration::from_secs(1);
const NO_STORE: &str = "the node has no song store; restart it with the cluster's --songs-store";

impl Mirror {
    /// Reads a whole object. `false`: it is absent, or does not have its hash.
    pub(super) async fn is_intact(&self, id: ContentHash, bytes: u64) -> Result<bool, MirrorError> {
        let patience = self.rhythm.stalled_after;
        let mut data = match self.within(patience, self.store.read(&id, 0)).await {
            Err(MirrorError::Missing) => return Ok(false),
            read => read?,
        };
        let mut hasher = blake3::Hasher::new();
        while hasher.count() <= bytes {
            let next = timeout(patience, data.next()).await.map_err(|_| MirrorError::Stalled)?;
            let Some(chunk) = next else { break };
            hasher.update(&chunk.map_err(failed)?);
        }
        let is_intact = hasher.finalize().as_bytes() == &id.0;
        if !is_intact {
            one_more(&self.metrics.wrong);
            tracing::error!(song = %id, "an object in the song store is damaged");
        }
        Ok(is_intact)
    }
}

fn unavailable(message: String) -> SongError {
    SongError::Relayed(ErrorCode::Unavailable.status(message))
}

fn not_stored(problem: &str) -> SongError {
    unavailable(format!("songs can't be added now: {problem}"))
}

impl Blobs {
    /// Probes the store for as long as songs depend on it, so that no request waits for one that is
    /// down.
    pub(in crate::blobs) async fn watch_store(&self) {
        let mut home = self.home.subscribe();
        loop {
            let is_up = self.probe_store().await.is_ok();
            let pause = if is_up { PROBE_INTERVAL } else { PROBE_INTERVAL_WHILE_DOWN };
            tokio::select! {
                biased;
                _ = home.changed() => {}
                () = sleep(pause), if self.home().store_id.is_some() => {}
            }
        }
    }

    /// Asks now whether the store that songs depend on, if any, is there.
    pub(super) async fn probe_store(&self) -> Result<(), String> {
        let found = match self.home().store_id {
            Some(id) if !self.is_edge => self.find_marker(id).await,
            _ => Ok(()),
        };
        let before = self.outage.send_replace(found.clone().err());
        match (&found, before) {
            (Err(problem), None) => tracing::error!(%problem, "the song store is unavailable"),
            (Ok(()), Some(_)) => tracing::info!("the song store is available again"),
            _ => {}
        }
        found
    }

    /// The error is shown to users, so it leaves out the store's address and response.
    pub(in crate::blobs) async fn find_marker(&self, id: u64) -> Result<(), String> {
        let mirror = self.mirror.as_ref().ok_or(NO_STORE)?;
        match mirror.within(PROBE_TIMEOUT, mirror.store.find_marker(id)).await {
            Ok(()) => Ok(()),
            Err(MirrorError::Missing) => Err(format!(
                "the node's song store lacks the object homes/{id}; give all voters the same --songs-store"
            )),
            Err(error) => {
                if self.store_outage().is_none() {
                    tracing::warn!(error = told(&error), "could not read the song store's marker");
                }
                Err(error.to_string())
            }
        }
    }

    /// Why the last probe failed.
    pub(in crate::blobs) fn store_outage(&self) -> Option<String> {
        self.outage.borrow().clone()
    }

    pub(in crate::blobs) fn reaches_store(&self) -> bool {
        self.mirror.is_some() && self.store_outage().is_none()
    }

    /// Returns once a probe has failed.
    pub(super) async fn store_goes_down(&self) -> String {
        let mut outage = self.outage.subscribe();
        let problem = outage.wait_for(Option::is_some).await;
        problem.ok().and_then(|problem| (*problem).clone()).unwrap_or_default()
    }

    /// What an operator should know about the store that songs depend on.
    #[doc(hidden)]
    pub fn store_problem(&self) -> Option<String> {
        self.home().store_id?;
        self.store_outage().or_else(|| {
            let mut missing = self.missing();
            missing.retain(|id| self.is_beyond_repair(id) && !self.cluster.is_lost(&id.track()));
            let (first, count) = (missing.first()?, missing.len());
            Some(format!(
                "objects are missing or damaged, and no node has provided a copy ({count}, such as {first}); add those songs again"
            ))
        })
    }

    pub(in crate::blobs) fn owes_store(&self, id: &ContentHash) -> bool {
        self.mirror.as_ref().is_some_and(|mirror| mirror.owes(id))
    }

    /// The stored object is missing or damaged, and no node had the file when it was asked.
    pub(in crate::blobs) fn is_beyond_repair(&self, id: &ContentHash) -> bool {
        let has_failed = self.wanted().get(id).is_some_and(|want| want.is_told);
        has_failed && self.home().is_store && self.owes_store(id) && self.store.held(id).is_none()
    }

    /// Refuses an upload before its bytes are sent, if the store is known to be down.
    pub(in crate::blobs) fn expect_store(&self) -> Result<(), SongError> {
        let outage = self.store_outage().filter(|_| self.home().is_store);
        outage.map_or(Ok(()), |problem| Err(not_stored(&problem)))
    }

    pub(in crate::blobs) fn not_fetched(&self, id: ContentHash) -> SongError {
        self.outage_error().unwrap_or(SongError::Unreachable(id))
    }

    /// The error for a file that is not cached, while the store is down.
    #[doc(hidden)]
    pub fn outage_error(&self) -> Option<SongError> {
        Some(unavailable(format!("this song is not cached, and {}", self.store_outage()?)))
    }

    /// Returns once the object of a file that is here was read from the cluster's store with the
    /// right hash. Puts it if needed.
    pub(in crate::blobs) async fn ensure_stored(
        self: &Arc<Self>,
        id: ContentHash,
    ) -> Result<(), SongError> {
        self.expect_store()?;
        self.probe_store().await.map_err(|problem| not_stored(&problem))?;
        let mirror = self.mirror.as_ref().ok_or_else(|| not_stored(NO_STORE))?;
        let stored = tokio::select! {
            biased;
            stored = Box::pin(self.verify_or_put(mirror, id)) => stored,
            problem = self.store_goes_down() => return Err(not_stored(&problem)),
        };
        stored.map_err(|error| {
            tracing::warn!(song = %id, error = told(&error), "could not verify a song in the song store");
            not_stored(&error.to_string())
        })
    }

    async fn verify_or_put(
        self: &Arc<Self>,
        mirror: &Mirror,
        id: ContentHash,
    ) -> Result<(), MirrorError> {
        // An object that the log does not have may be old enough to be collected, so it is written
        // again.
        if let Some(bytes) = self.cluster.blob(&id)
            && mirror.is_intact(id, bytes).await?
        {
            return Ok(());
        }
        let absent = || MirrorError::Unread(std::io::ErrorKind::NotFound.into());
        let song = self.held_song(&id).await.ok_or_else(absent)?;
        self.put(mirror, id, song).await
    }

    /// Fails unless the store that songs depend on, if any, is known to have no intact object of
    /// this file.
    pub(crate) async fn expect_not_stored(&self, id: ContentHash) -> Result<(), ApiError> {
        let unknown = |problem: String| {
            ApiError::Invalid(format!("song {id} may still be in the song store: {problem}"))
        };
        self.probe_store().await.map_err(unknown)?;
        let mirror = self.mirror.as_ref().filter(|_| self.home().store_id.is_some());
        let Some((mirror, bytes)) = mirror.zip(self.cluster.blob(&id)) else { return Ok(()) };
        match mirror.is_intact(id, bytes).await.map_err(|error| unknown(error.to_string()))? {
            true => Err(ApiError::Invalid(format!(
                "song {id} is intact in the song store, so it is not lost"
            ))),
            false => Ok(()),
        }
    }

    /// The id of the marker by which nodes recognize the store. Writes one unless songs already
    /// depend on a store.
    pub(in crate::blobs) async fn mark_store(&self) -> Result<u64, ApiError> {
        if let Some(id) = self.home().store_id {
            return Ok(id);
        }
        let (own, id) = (self.cluster.own_id(), rand::random::<u64>());
        let mirror = self.mirror.as_ref().ok_or_else(|| not_ready(own, NO_STORE))?;
        let refused = |error: MirrorError| not_ready(own, &error.to_string());
        mirror.claim().await.map_err(refused)?;
        mirror.within(PROBE_TIMEOUT, mirror.store.put_marker(id)).await.map_err(refused)?;
        Ok(id)
    }

    /// New voters will copy nothing, so the mirror must be complete before it becomes the home.
    pub(in crate::blobs) async fn expect_complete_store(
        &self,
        state: &Shard,
    ) -> Result<(), ApiError> {
        let own = self.cluster.own_id();
        let mirror = self.mirror.as_ref().ok_or_else(|| not_ready(own, NO_STORE))?;
        let patience = mirror.rhythm.stalled_after * LIST_PATIENCE;
        let listed = mirror.within(patience, mirror.store.list()).await;
        let listed = listed.map_err(|error| not_ready(own, &error.to_string()))?;
        let mut lacking = 0_usize;
        for id in state.needed().filter(|id| listed.get(id).map(|it| it.bytes) != state.blob(id)) {
            mirror.spoilt(id);
            lacking += 1;
        }
        if lacking > 0 {
            return Err(ApiError::Unavailable(format!(
                "the song store still lacks {lacking} of the songs' files; they are being copied, so try again later"
            )));
        }
        Ok(())
    }
}
