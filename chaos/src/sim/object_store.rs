//! The object store of a simulation, as the home of songs. It never loses an object, but the
//! network path to it fails.
//!
//! Plans name it as the host [`STORE`]. A cut refuses requests, or loses only their responses.
//! While it is stopped or its messages are held, requests wait, and a write takes effect later even
//! if its sender has given up or died.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, SystemTime};
use std::{fmt, io};

use bytes::Bytes;
use futures_util::{StreamExt, TryStreamExt, stream};
use jam_api::config::Startup;
use jam_proto::ids::ContentHash;
use jam_songs::blobs::{Data, Listing, MirrorError, MirrorStore, Stored};
use tokio::time::sleep;

use super::plan::{FaultKind, STORE, node_name};
use crate::history::recorder::HistoryRecorder;
use crate::history::seed::Stream;
use crate::promises::sometimes::EVICTED_SONG_QUEUED;

const LATENCY_MS_MAX: u64 = 30;
/// How often a waiting request checks whether its fault has healed.
const POLL_INTERVAL: Duration = Duration::from_millis(20);
const CHUNK_BYTES: usize = 256 << 10;

pub(super) struct ObjectStore {
    state: Mutex<State>,
    recorder: HistoryRecorder,
}

struct State {
    songs: BTreeMap<ContentHash, Object>,
    markers: BTreeSet<u64>,
    /// The active faults, by fault id.
    faults: BTreeMap<u64, ActiveFault>,
    /// The writes that have been sent but have not taken effect yet, oldest first.
    in_flight: Vec<PendingWrite>,
    /// Decides the latency of requests.
    draws: Stream,
}

struct Object {
    bytes: Bytes,
    written_at: SystemTime,
}

struct ActiveFault {
    /// The name of the affected node, or `None` if all nodes are affected.
    node: Option<String>,
    failure: Failure,
}

struct PendingWrite {
    /// The name of the node that sent the write.
    sender: String,
    write: Write,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Failure {
    /// Requests fail without taking effect.
    Refuses,
    /// Requests take effect, but fail when the fault heals.
    LosesResponses,
    /// Requests are delayed until the fault heals.
    Hangs,
}

enum Write {
    Put(ContentHash, Bytes),
    Remove(ContentHash),
    Marker(u64),
}

impl ObjectStore {
    pub fn new(seed: u64, recorder: HistoryRecorder) -> Self {
        let state = State {
            songs: BTreeMap::new(),
            markers: BTreeSet::new(),
            faults: BTreeMap::new(),
            in_flight: Vec::new(),
            draws: Stream::new(seed, "store latency"),
        };
        Self { state: Mutex::new(state), recorder }
    }

    /// Configures a node to use this store. Its cache has no space, so it evicts every song that it
    /// may.
    pub fn attach(self: &Arc<Self>, startup: Startup, node_id: u64) -> Startup {
        let client = Client { store: self.clone(), node: node_name(node_id) };
        let cache_mb = 0;
        startup.with_songs_store(Arc::new(client), cache_mb)
    }

    /// Injects a fault. Returns `false` if it does not concern the store.
    pub fn begin_fault(&self, fault_id: u64, kind: &FaultKind) -> bool {
        let (node, failure) = match kind {
            FaultKind::Cut { from, to, .. } if to == STORE => (Some(from), Failure::Refuses),
            FaultKind::Cut { from, to, .. } if from == STORE => (Some(to), Failure::LosesResponses),
            FaultKind::Hold { one, other } if other == STORE => (Some(one), Failure::Hangs),
            FaultKind::Stop { hosts } if hosts.contains(STORE) => (None, Failure::Hangs),
            _ => return false,
        };

        self.lock().faults.insert(fault_id, ActiveFault { node: node.cloned(), failure });
        true
    }

    pub fn end_fault(&self, fault_id: u64) {
        let mut state = self.lock();
        state.faults.remove(&fault_id);
        state.deliver_writes();
    }

    /// Whether the store has an intact object, which stands in for the copies that the voters have
    /// evicted. If so and the song is being queued, this records that the run has covered that
    /// case.
    pub fn holds_evicted(&self, id: ContentHash, is_being_queued: bool) -> bool {
        let holds =
            self.lock().songs.get(&id).is_some_and(|object| blake3::hash(&object.bytes) == id.0);
        if holds && is_being_queued {
            self.recorder.sometimes(EVICTED_SONG_QUEUED);
        }
        holds
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl State {
    fn has_failure(&self, failure: Failure, node: &str) -> bool {
        let affects_node =
            |fault: &ActiveFault| fault.node.as_ref().is_none_or(|name| name == node);
        self.faults.values().any(|fault| fault.failure == failure && affects_node(fault))
    }

    /// Applies the pending writes that no fault delays.
    fn deliver_writes(&mut self) {
        for pending in std::mem::take(&mut self.in_flight) {
            if self.has_failure(Failure::Hangs, &pending.sender) {
                self.in_flight.push(pending);
                continue;
            }

            match pending.write {
                Write::Put(id, bytes) => {
                    self.songs.insert(id, Object { bytes, written_at: SystemTime::now() });
                }
                Write::Remove(id) => {
                    self.songs.remove(&id);
                }
                Write::Marker(id) => {
                    self.markers.insert(id);
                }
            }
        }
    }
}

/// One node's access to the store.
#[derive(Clone)]
struct Client {
    store: Arc<ObjectStore>,
    node: String,
}

impl fmt::Debug for Client {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "the simulated store of {}", self.node)
    }
}

impl Client {
    fn has_failure(&self, failure: Failure) -> bool {
        self.store.lock().has_failure(failure, &self.node)
    }

    /// Simulates one request, which is a read if `write` is `None`. Returns when the response has
    /// arrived.
    async fn request(&self, write: Option<Write>) -> Result<(), MirrorError> {
        let latency_ms = 1 + self.store.lock().draws.below(LATENCY_MS_MAX);
        sleep(Duration::from_millis(latency_ms)).await;
        if self.has_failure(Failure::Refuses) {
            return Err(MirrorError::Stalled);
        }

        if let Some(write) = write {
            let mut state = self.store.lock();
            state.in_flight.push(PendingWrite { sender: self.node.clone(), write });
            state.deliver_writes();
        }

        let is_lost = self.has_failure(Failure::LosesResponses);
        while self.has_failure(Failure::Hangs) || self.has_failure(Failure::LosesResponses) {
            sleep(POLL_INTERVAL).await;
        }
        if is_lost { Err(MirrorError::Stalled) } else { Ok(()) }
    }
}

#[tonic::async_trait]
impl MirrorStore for Client {
    async fn claim(&self, _cluster: &str) -> Result<(), MirrorError> {
        self.request(None).await
    }

    async fn put(&self, id: &ContentHash, data: Data) -> Result<(), MirrorError> {
        let chunks: Vec<Bytes> = data.try_collect().await.map_err(MirrorError::Unread)?;
        self.request(Some(Write::Put(*id, chunks.concat().into()))).await
    }

    /// Each chunk can fail, so a download may break off.
    async fn read(&self, id: &ContentHash, offset: u64) -> Result<Data, MirrorError> {
        self.request(None).await?;
        let song = self.store.lock().songs.get(id).ok_or(MirrorError::Missing)?.bytes.clone();

        let starts = (offset as usize..song.len()).step_by(CHUNK_BYTES);
        let client = self.clone();
        let chunks = stream::iter(starts).then(move |start| {
            let chunk = song.slice(start..song.len().min(start + CHUNK_BYTES));
            let client = client.clone();
            async move { client.request(None).await.map(|()| chunk).map_err(io::Error::other) }
        });
        Ok(chunks.boxed())
    }

    async fn list(&self) -> Result<Listing, MirrorError> {
        self.request(None).await?;
        let state = self.store.lock();
        let listed = state.songs.iter().map(|(id, object)| {
            (*id, Stored { bytes: object.bytes.len() as u64, since: object.written_at })
        });
        Ok(listed.collect())
    }

    async fn remove(&self, id: &ContentHash) -> Result<(), MirrorError> {
        self.request(Some(Write::Remove(*id))).await
    }

    async fn put_marker(&self, id: u64) -> Result<(), MirrorError> {
        self.request(Some(Write::Marker(id))).await
    }

    async fn find_marker(&self, id: u64) -> Result<(), MirrorError> {
        self.request(None).await?;
        let exists = self.store.lock().markers.contains(&id);
        if exists { Ok(()) } else { Err(MirrorError::Missing) }
    }
}
