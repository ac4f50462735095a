//! The object store of a simulation, as the home of songs. It loses no object, but the path to it
//! fails.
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
use jam_cluster::config::Startup;
use jam_cluster::songs::blobs::{Data, Listing, MirrorError, MirrorStore, Stored};
use jam_proto::ids::ContentHash;
use tokio::time::sleep;

use super::plan::{FaultKind, STORE, node_name};
use crate::history::recorder::HistoryRecorder;
use crate::history::seed::Stream;
use crate::promises::sometimes::EVICTED_SONG_QUEUED;

const LATENCY_MS_MAX: u64 = 30;
const POLL_INTERVAL: Duration = Duration::from_millis(20);
const CHUNK_BYTES: usize = 256 << 10;

pub(super) struct ObjectStore {
    state: Mutex<State>,
    recorder: HistoryRecorder,
}

struct State {
    songs: BTreeMap<ContentHash, (Bytes, SystemTime)>,
    markers: BTreeSet<u64>,
    /// By fault: the node that it affects, or none for all.
    faults: BTreeMap<u64, (Option<String>, Failure)>,
    /// By sender, in order.
    in_flight: Vec<(String, Write)>,
    draws: Stream,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Failure {
    Refuses,
    LosesResponses,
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

    /// The node's cache has no space, so it evicts every song that it may.
    pub fn attach(self: &Arc<Self>, startup: Startup, node: u64) -> Startup {
        startup.with_songs_store(Arc::new(Client { store: self.clone(), node: node_name(node) }), 0)
    }

    /// Returns `false` if the fault does not concern the store.
    pub fn begin_fault(&self, number: u64, kind: &FaultKind) -> bool {
        let fault = match kind {
            FaultKind::Cut { from, to, .. } if to == STORE => (Some(from), Failure::Refuses),
            FaultKind::Cut { from, to, .. } if from == STORE => (Some(to), Failure::LosesResponses),
            FaultKind::Hold { one, other } if other == STORE => (Some(one), Failure::Hangs),
            FaultKind::Stop { hosts } if hosts.contains(STORE) => (None, Failure::Hangs),
            _ => return false,
        };
        self.lock().faults.insert(number, (fault.0.cloned(), fault.1));
        true
    }

    pub fn end_fault(&self, number: u64) {
        let mut state = self.lock();
        state.faults.remove(&number);
        state.deliver();
    }

    /// Whether the object can stand in for copies that the voters have evicted.
    pub fn holds_evicted(&self, id: ContentHash, is_being_queued: bool) -> bool {
        let holds = self.lock().songs.get(&id).is_some_and(|it| blake3::hash(&it.0) == id.0);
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
    fn has(&self, failure: Failure, node: &str) -> bool {
        let affects = |whom: &Option<String>| whom.as_ref().is_none_or(|it| it == node);
        self.faults.values().any(|(whom, how)| *how == failure && affects(whom))
    }

    fn deliver(&mut self) {
        for (node, write) in std::mem::take(&mut self.in_flight) {
            match write {
                _ if self.has(Failure::Hangs, &node) => self.in_flight.push((node, write)),
                Write::Put(id, bytes) => drop(self.songs.insert(id, (bytes, SystemTime::now()))),
                Write::Remove(id) => drop(self.songs.remove(&id)),
                Write::Marker(id) => drop(self.markers.insert(id)),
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
    fn has(&self, failure: Failure) -> bool {
        self.store.lock().has(failure, &self.node)
    }

    /// Returns when the response has arrived.
    async fn request(&self, write: Option<Write>) -> Result<(), MirrorError> {
        let latency_ms = 1 + self.store.lock().draws.below(LATENCY_MS_MAX);
        sleep(Duration::from_millis(latency_ms)).await;
        if self.has(Failure::Refuses) {
            return Err(MirrorError::Stalled);
        }
        if let Some(write) = write {
            let mut state = self.store.lock();
            state.in_flight.push((self.node.clone(), write));
            state.deliver();
        }
        let is_lost = self.has(Failure::LosesResponses);
        while self.has(Failure::Hangs) || self.has(Failure::LosesResponses) {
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
        let (song, _) = self.store.lock().songs.get(id).cloned().ok_or(MirrorError::Missing)?;
        let (starts, client) = ((offset as usize..song.len()).step_by(CHUNK_BYTES), self.clone());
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
        let listed = state
            .songs
            .iter()
            .map(|(id, (bytes, since))| (*id, Stored { bytes: bytes.len() as u64, since: *since }));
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
        self.store.lock().markers.contains(&id).then_some(()).ok_or(MirrorError::Missing)
    }
}
