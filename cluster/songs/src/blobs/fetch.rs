//! Gets the bytes of songs from other nodes.

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;
use std::time::Duration;

use futures_util::stream::{self, FuturesUnordered};
use futures_util::{StreamExt, TryStreamExt};
use jam_proto::error_code::ErrorCode;
use jam_proto::ids::ContentHash;
use jam_proto::place;
use jam_proto::wire::v1::{DoubtRequest, FetchChunk, FetchRequest};
use tokio::time::{Instant, sleep_until, timeout};
use tonic::Streaming;
use tonic::metadata::MetadataValue;

use super::backlog::Backlog;
use super::mirror::Restored;
use super::peers::{Chunks, FETCH_HEADER, STALL_TIMEOUT, signed};
use super::throttle::Urgency;
use super::{Blobs, LockKind, Neighbour, SongError, Want};

/// Songs that are fetched at once.
const AT_ONCE: usize = 3;
/// Ranking looks at every room, which the few files of one new song are not worth.
const RANKED_ABOVE: usize = 8;
/// A new node ranks again soon, because it has seen only the start of the log.
const RANK_FIRST: Duration = Duration::from_millis(250);
const RANK_EVERY: Duration = Duration::from_secs(5);
/// Between two rounds over what could not be fetched.
const RETRY_FIRST: Duration = Duration::from_millis(500);
const PAUSE_MAX: Duration = Duration::from_secs(30);
/// For a node that first gets the whole file from the song store. The connection's keep-alive
/// detects a dead one sooner.
const FETCH_TIMEOUT: Duration = Duration::from_secs(60);
/// For telling another node that it gave wrong bytes.
const DOUBT_TIMEOUT: Duration = Duration::from_secs(2);

impl Blobs {
    /// Fetches what this node lacks, looks after what it holds and clears away what nobody needs,
    /// for as long as it is polled.
    pub async fn run(self: Arc<Self>) {
        tokio::join!(
            self.keep_complete(),
            self.keep_scrubbed(),
            self.keep_doubts_checked(),
            self.keep_looked_at(),
            self.collect_garbage(),
            self.keep_outside(),
            self.watch_store(),
        );
    }

    async fn keep_complete(&self) {
        let mut running = FuturesUnordered::new();
        let (mut backlog, mut hurried) = (Backlog::default(), BTreeMap::new());
        let (mut pause, mut rank_pause) = (RETRY_FIRST, RANK_FIRST);
        let (mut next_round, mut next_ranking) = (Instant::now(), Instant::now());
        loop {
            let due = self.wanted().len().saturating_sub(backlog.later.len());
            if due > RANKED_ABOVE && Instant::now() >= next_ranking {
                let (first, next) = self.rank().await;
                // A transfer may have become urgent since it began.
                let begun = first.iter().filter(|id| backlog.busy.contains(id));
                hurried = begun.map(|id| (*id, self.throttle.begin(*id, Urgency::Soon))).collect();
                (backlog.first, backlog.urgent) = (first.into(), next.into());
                next_ranking = Instant::now() + rank_pause;
                rank_pause = (rank_pause * 2).min(RANK_EVERY);
            }
            // One more for essential files, so that they never wait for the end of a slow transfer.
            while backlog.busy.len() <= AT_ONCE {
                let first = backlog.next_first(&self.wanted());
                let has_slot = backlog.busy.len() < AT_ONCE;
                let other = || has_slot.then(|| backlog.next(&self.wanted())).flatten();
                let Some(id) = first.or_else(other) else { break };
                let urgency = self.urgency_of(id, first.is_some());
                running.push(async move { (id, self.fetch(id, urgency).await) });
            }
            tokio::select! {
                Some((id, fetched)) = running.next() => {
                    backlog.busy.remove(&id);
                    hurried.remove(&id);
                    if fetched {
                        pause = RETRY_FIRST;
                        if self.wanted().contains_key(&id) {
                            backlog.sweep_again();
                        }
                    } else {
                        if backlog.later.is_empty() {
                            next_round = Instant::now() + pause;
                        }
                        backlog.later.insert(id);
                    }
                }
                () = sleep_until(next_ranking), if due > RANKED_ABOVE => {}
                () = self.wake.notified() => backlog.sweep_again(),
                () = sleep_until(next_round), if !backlog.later.is_empty() => {
                    backlog.later.clear();
                    backlog.sweep_again();
                    pause = (pause * 2).min(PAUSE_MAX);
                }
            }
        }
    }

    pub(super) async fn fetch(&self, id: ContentHash, urgency: Urgency) -> bool {
        let Some(want) = self.still_wanted(&id) else { return true };
        if urgency == Urgency::Later
            && self.is_deferred(&id.track())
            && self.space().await.is_some_and(|space| space.above_reserve() < want.bytes)
        {
            return false;
        }
        // Other caches seldom have it, and a node that is down would delay the listener.
        let mut outside = None;
        if self.home().is_store {
            outside = Some(self.take_outside(id, want.bytes).await);
        }
        if outside == Some(Restored::Here) {
            self.settle(id, want).await;
            return true;
        }
        let mut full = None;
        let mut gone = true;
        for node in self.others() {
            match self.pull(&node, id, want.bytes, urgency, |_| ()).await {
                Ok(()) => {
                    tracing::info!(song = %id, node = place::of(node.id), "fetched a song that this node lacked");
                    self.settle(id, want).await;
                    return true;
                }
                Err(error @ SongError::DiskFull { .. }) => (full, gone) = (Some(error), false),
                Err(error) => {
                    gone &= says_gone(&error) || node.is_replaced;
                    tracing::debug!(song = %id, node = place::of(node.id), %error, "could not fetch a song")
                }
            }
        }
        if want.damaged && self.tidied(id, self.store.unquarantine(id).await) {
            tracing::warn!(song = %id, "a copy that failed an earlier check is intact; using it again");
            self.settle(id, want).await;
            return true;
        }
        if let Some(error) = full {
            if self.is_first_complaint(&id) {
                tracing::warn!(song = %id, %error, "could not fetch a missing song; retrying silently");
            }
            if want.damaged {
                self.make_room(id, want.bytes).await;
            }
            self.note_gone(&id, false);
            return false;
        }
        let outside = match outside {
            Some(asked) => asked,
            None => self.take_outside(id, want.bytes).await,
        };
        match outside {
            Restored::Here => {
                self.settle(id, want).await;
                return true;
            }
            Restored::Missing => {}
            Restored::Unknown => gone = false,
        }
        self.note_gone(&id, gone);
        if self.is_first_complaint(&id) {
            tracing::warn!(song = %id, damaged = want.damaged, "no other node provided a good copy of this song yet; retrying silently");
        }
        false
    }

    /// Whether nothing was logged yet of a song that can't be had.
    fn is_first_complaint(&self, id: &ContentHash) -> bool {
        let mut wanted = self.wanted();
        wanted.get_mut(id).is_some_and(Want::is_first_complaint)
    }

    /// The other nodes that keep songs. Edges don't.
    pub(super) fn others(&self) -> impl Iterator<Item = Neighbour> + use<> {
        let own = self.cluster.own_id();
        self.cluster
            .members()
            .into_iter()
            .filter(move |node| node.id != own && !place::is_edge(node.id))
    }

    /// Whether all said at this try that they have none.
    fn note_gone(&self, id: &ContentHash, all_said_so: bool) {
        if let Some(want) = self.wanted().get_mut(id) {
            want.gone = want.gone.after(all_said_so, Instant::now());
        }
    }

    /// A damaged copy that was set aside may take the very room that the repair needs. It may be
    /// the only one, so it goes only once another node has given all the right bytes: they are
    /// checked as they come, and kept nowhere.
    async fn make_room(&self, id: ContentHash, bytes: u64) {
        if !self.store.has_quarantined(&id) {
            return;
        }
        for node in self.others() {
            match self.gives(&node, id, bytes).await {
                Ok(true) => {
                    self.tidied(id, self.store.drop_quarantined(id).await);
                    tracing::warn!(song = %id, node = place::of(node.id), "removed a damaged copy to free space: another node has a good one");
                    return;
                }
                Ok(false) => self.tell_doubt(&node, id).await,
                Err(error) => {
                    tracing::debug!(song = %id, node = place::of(node.id), %error, "could not check another node's copy")
                }
            }
        }
    }

    /// Whether another node gives all the right bytes of a song.
    async fn gives(
        &self,
        node: &Neighbour,
        id: ContentHash,
        bytes: u64,
    ) -> Result<bool, SongError> {
        let request = FetchRequest { id: id.to_wire(), offset: 0, length: 0 };
        let mut chunks = self.read_from(node, request).await?;
        let (mut hasher, mut came) = (blake3::Hasher::new(), 0);
        loop {
            let next = timeout(STALL_TIMEOUT, chunks.message()).await;
            let next = next.map_err(|_| SongError::Incomplete { held: came, bytes })?;
            let Some(chunk) = next.map_err(SongError::Relayed)? else { break };
            came += chunk.data.len() as u64;
            hasher.update(&chunk.data);
        }
        Ok(hasher.finalize().as_bytes() == &id.0)
    }

    /// What is wanted of a song, if anything: it may have been forgotten since, or be here.
    fn still_wanted(&self, id: &ContentHash) -> Option<Want> {
        let want = self.wanted().remove(id)?;
        // Behind the removal: a commit that comes now wants it anew.
        let want = Want { bytes: self.cluster.blob(id)?, ..want };
        if self.store.held(id) == Some(want.bytes) {
            return None;
        }
        self.wanted().insert(*id, want);
        Some(want)
    }

    /// A wanted song is here.
    async fn settle(&self, id: ContentHash, want: Want) {
        self.store.note_committed(&id);
        let removed = {
            let mut wanted = self.wanted();
            // It may have been found damaged again.
            let is_here = self.store.held(&id).is_some();
            if is_here { wanted.remove(&id) } else { None }
        };
        // Also if it was found damaged only while it was fetched.
        if want.damaged || removed.is_some_and(|now| now.damaged) {
            self.metrics.repaired();
            self.tidied(id, self.store.drop_quarantined(id).await);
        }
    }

    fn tidied(&self, id: ContentHash, done: io::Result<bool>) -> bool {
        done.unwrap_or_else(|error| {
            tracing::error!(song = %id, %error, "could not clean up a damaged song");
            false
        })
    }

    /// Copies a song from a node, verifies it and makes it durable. `progress` hears how many bytes
    /// are here.
    pub(super) async fn pull(
        &self,
        from: &Neighbour,
        id: ContentHash,
        bytes: u64,
        urgency: Urgency,
        progress: impl FnMut(u64),
    ) -> Result<(), SongError> {
        let _transfer = self.throttle.begin(id, urgency);
        if urgency < Urgency::Later && self.store.held(&id).is_none() {
            Box::pin(self.free_space_for(bytes)).await;
        }
        let is_throttled = urgency > Urgency::Now && !self.fetches_on_demand();
        // A throttled transfer pauses, and has timeouts of its own.
        let patience = if is_throttled { FETCH_TIMEOUT } else { STALL_TIMEOUT };
        let open = async |offset| {
            if is_throttled {
                return self.read_throttled(from, id, offset).await;
            }
            let request = FetchRequest { id: id.to_wire(), offset, length: 0 };
            let chunks = self.read_from(from, request).await?;
            Ok::<Chunks, SongError>(
                chunks.map_ok(|chunk| chunk.data).map_err(SongError::Relayed).boxed(),
            )
        };
        let pulled = self.take(id, bytes, open, patience, progress).await;
        if matches!(pulled, Err(SongError::HashMismatch)) {
            self.tell_doubt(from, id).await;
        }
        pulled
    }

    /// As [`Blobs::pull`], from wherever `open` gets the bytes behind an offset: it is asked once,
    /// unless all are here.
    pub(super) async fn take(
        &self,
        id: ContentHash,
        bytes: u64,
        open: impl AsyncFnOnce(u64) -> Result<Chunks, SongError>,
        patience: Duration,
        mut progress: impl FnMut(u64),
    ) -> Result<(), SongError> {
        let _lease = self.lease(id);
        self.leave_ahead(&id);
        let lock = self.store.lock_blob(id, LockKind::Pull).await;
        if self.pin(id).await? == Some(bytes) {
            return Ok(());
        }
        if lock.length() > bytes {
            lock.discard()?;
        }
        let mut held = lock.length();
        let mut chunks = match held < bytes {
            true => open(held).await?,
            false => stream::empty().boxed(),
        };
        let writer = lock.write_on(bytes, self.store.room.promise(bytes - held)?);
        while held < bytes {
            let Ok(Some(data)) = timeout(patience, chunks.next()).await else { break };
            let data = data?;
            held += data.len() as u64;
            if held > bytes || !writer.write(data).await {
                break;
            }
            progress(held);
        }
        let lock = writer.close().await?;
        if held != bytes {
            return Err(SongError::Incomplete { held, bytes });
        }
        let lock = self.blocking(move || lock.verify().map(|()| lock)).await?;
        lock.finish().await.map_err(|error| SongError::of_write(error, bytes))
    }

    /// Tells a node that it gave wrong bytes. If it can't be told, its own scrubbing finds them.
    async fn tell_doubt(&self, node: &Neighbour, id: ContentHash) {
        tracing::warn!(song = %id, node = place::of(node.id), "another node sent corrupt data for a song; notifying it");
        let told = async {
            let request = signed(&*self.cluster, node.id, DoubtRequest { id: id.to_wire() })?;
            self.peers.to(node)?.doubt(request).await
        };
        if let Ok(Err(status)) = timeout(DOUBT_TIMEOUT, told).await {
            tracing::debug!(node = place::of(node.id), %status, "could not notify that node");
        }
    }

    /// A song's bytes as another node has them.
    pub(super) async fn read_from(
        &self,
        node: &Neighbour,
        request: FetchRequest,
    ) -> Result<Streaming<FetchChunk>, SongError> {
        let mut request = signed(&*self.cluster, node.id, request).map_err(SongError::Relayed)?;
        let mut patience = STALL_TIMEOUT;
        if self.home().store_id.is_some() && !self.reaches_store() {
            request.metadata_mut().insert(FETCH_HEADER, MetadataValue::from_static("1"));
            patience = FETCH_TIMEOUT;
        }
        let mut client = self.peers.to(node).map_err(SongError::Relayed)?;
        match timeout(patience, client.read(request)).await {
            Ok(reply) => Ok(reply.map_err(SongError::Relayed)?.into_inner()),
            Err(_) => Err(SongError::Relayed(tonic::Status::deadline_exceeded(
                "the node does not answer",
            ))),
        }
    }
}

/// Whether another node answered that it has no such bytes.
fn says_gone(error: &SongError) -> bool {
    let SongError::Relayed(status) = error else { return false };
    ErrorCode::of(status) == Some(ErrorCode::TrackGone)
}
