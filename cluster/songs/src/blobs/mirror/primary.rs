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

use super::metrics::increment;
use super::sync::LIST_TIMEOUT_FACTOR;
use super::{Mirror, MirrorError, error_chain, failed};
use crate::blobs::home::not_ready;
use crate::blobs::{Blobs, SongError};

/// A store that takes longer to return its marker counts as down.
const PROBE_TIMEOUT: Duration = Duration::from_secs(5);
const PROBE_INTERVAL: Duration = Duration::from_secs(5);
const PROBE_INTERVAL_WHILE_DOWN: Duration = Duration::from_secs(1);
const NO_STORE: &str = "the node has no song store; restart it with the cluster's --songs-store";

impl Mirror {
    /// Reads a whole object. Returns `false` if it is absent or does not match its hash.
    pub(super) async fn is_intact(&self, id: ContentHash, bytes: u64) -> Result<bool, MirrorError> {
        let time_limit = self.timing.stalled_after;
        let mut data = match self.with_timeout(time_limit, self.store.read(&id, 0)).await {
            Err(MirrorError::Missing) => return Ok(false),
            read => read?,
        };

        let mut hasher = blake3::Hasher::new();
        while hasher.count() <= bytes {
            let next = timeout(time_limit, data.next()).await.map_err(|_| MirrorError::Stalled)?;
            let Some(chunk) = next else { break };
            hasher.update(&chunk.map_err(failed)?);
        }

        let is_intact = hasher.finalize().as_bytes() == &id.0;
        if !is_intact {
            increment(&self.metrics.wrong);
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
                // This cannot fail, because `self` holds the sender.
                _ = home.changed() => {}
                () = sleep(pause), if self.home().store_id.is_some() => {}
            }
        }
    }

    /// Checks now whether the store that songs depend on, if any, is reachable, and records the
    /// result.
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

    /// Checks that this node's store has the marker. The error is shown to users, so it leaves out
    /// the store's address and response.
    pub(in crate::blobs) async fn find_marker(&self, id: u64) -> Result<(), String> {
        let mirror = self.mirror.as_ref().ok_or(NO_STORE)?;
        match mirror.with_timeout(PROBE_TIMEOUT, mirror.store.find_marker(id)).await {
            Ok(()) => Ok(()),
            Err(MirrorError::Missing) => Err(format!(
                "the node's song store lacks the object homes/{id}; give all voters the same --songs-store"
            )),
            Err(error) => {
                if self.store_outage().is_none() {
                    tracing::warn!(
                        error = error_chain(&error),
                        "could not read the song store's marker"
                    );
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

    /// Waits until a probe has failed, and returns the reason.
    pub(super) async fn store_goes_down(&self) -> String {
        let mut outage = self.outage.subscribe();
        let problem = outage.wait_for(Option::is_some).await;
        // Waiting cannot fail, because `self` holds the sender.
        problem.ok().and_then(|problem| (*problem).clone()).unwrap_or_default()
    }

    /// What an operator should know about the store that songs depend on.
    pub fn store_problem(&self) -> Option<String> {
        self.home().store_id?;
        self.store_outage().or_else(|| {
            let mut missing = self.missing();
            missing.retain(|id| self.is_beyond_repair(id) && !self.cluster.is_lost(&id.track()));
let first = missing.first()?;
let count = missing.len();
            Some(format!(
                "objects are missing or damaged, and no node has provided a copy ({count}, such as {first}); add those songs again"
            ))
        })
    }

    /// Whether this node has yet to put this file into the song store.
    pub(in crate::blobs) fn owes_store(&self, id: &ContentHash) -> bool {
        self.mirror.as_ref().is_some_and(|mirror| mirror.owes(id))
    }

    /// Whether the stored object is missing or damaged, and no node had the file when it was asked.
    pub(in crate::blobs) fn is_beyond_repair(&self, id: &ContentHash) -> bool {
        let has_failed = self.wanted().get(id).is_some_and(|want| want.has_failed);
        has_failed && self.home().is_store && self.owes_store(id) && self.store.held(id).is_none()
    }

    /// Refuses an upload before its bytes are sent, if the store is known to be down.
    pub(in crate::blobs) fn expect_store(&self) -> Result<(), SongError> {
        if let Some(problem) = self.store_outage()
            && self.home().is_store
        {
            return Err(not_stored(&problem));
        }
        Ok(())
    }

    /// The error for a committed file that could not be fetched.
    pub(in crate::blobs) fn not_fetched(&self, id: ContentHash) -> SongError {
        self.outage_error().unwrap_or(SongError::Unreachable(id))
    }

    /// The error for a file that is not cached, while the store is down.
    pub fn outage_error(&self) -> Option<SongError> {
        Some(unavailable(format!("this song is not cached, and {}", self.store_outage()?)))
    }

    /// Returns once the object of a file that this node holds has been read from the cluster's
    /// store and matched its hash. Puts the object there if needed.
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
            tracing::warn!(song = %id, error = error_chain(&error), "could not verify a song in the song store");
            not_stored(&error.to_string())
        })
    }

    /// Makes sure that the store has an intact object for a file, and writes it from this node's
    /// copy otherwise.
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
            ApiError::bad_request(format!("song {id} may still be in the song store: {problem}"))
        };
        self.probe_store().await.map_err(unknown)?;

        let Some(mirror) = &self.mirror else { return Ok(()) };
        if self.home().store_id.is_none() {
            return Ok(());
        }
        let Some(bytes) = self.cluster.blob(&id) else { return Ok(()) };

        let is_intact =
            mirror.is_intact(id, bytes).await.map_err(|error| unknown(error.to_string()))?;
        if is_intact {
            return Err(ApiError::bad_request(format!(
                "song {id} is intact in the song store, so it is not lost"
            )));
        }
        Ok(())
    }

    /// The id of the marker by which nodes recognize the store. Writes one unless songs already
    /// depend on a store.
    pub(in crate::blobs) async fn mark_store(&self) -> Result<u64, ApiError> {
        if let Some(id) = self.home().store_id {
            return Ok(id);
        }

        let own = self.cluster.own_id();
        let id = rand::random::<u64>();
        let mirror = self.mirror.as_ref().ok_or_else(|| not_ready(own, NO_STORE))?;
        let refused = |error: MirrorError| not_ready(own, &error.to_string());
        mirror.claim().await.map_err(refused)?;
        mirror.with_timeout(PROBE_TIMEOUT, mirror.store.put_marker(id)).await.map_err(refused)?;
        Ok(id)
    }

    /// New voters will copy nothing, so the mirror must be complete before it becomes the home.
    pub(in crate::blobs) async fn expect_complete_store(
        &self,
        state: &Shard,
    ) -> Result<(), ApiError> {
        let own = self.cluster.own_id();
        let mirror = self.mirror.as_ref().ok_or_else(|| not_ready(own, NO_STORE))?;
        let time_limit = mirror.timing.stalled_after * LIST_TIMEOUT_FACTOR;
        let listed = mirror.with_timeout(time_limit, mirror.store.list()).await;
        let listed = listed.map_err(|error| not_ready(own, &error.to_string()))?;

        let mut lacking = 0_usize;
        for id in state.needed() {
            let stored_bytes = listed.get(&id).map(|stored| stored.bytes);
            if stored_bytes != state.blob(&id) {
                mirror.schedule_repair(id);
                lacking += 1;
            }
        }

        if lacking > 0 {
            return Err(ApiError::Unavailable(format!(
                "the song store still lacks {lacking} of the songs' files; they are being copied, so try again later"
            )));
        }
        Ok(())
    }
}
