//! A stand-in for the log.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::sync::{Arc, Mutex};

use jam_engine::error::api_error::ApiError;
use jam_engine::group::shard::{ProposeError, TooFewCopies};
use jam_proto::ids::{ContentHash, TrackId};
use jam_proto::wire::v1::Track;
use jam_songs::blobs::{Blobs, Neighbour, NodeContext};
use tonic::Status;
use tonic::metadata::{MetadataMap, MetadataValue};

/// The state that the log would hold.
#[derive(Default)]
pub struct Registry {
    pub tracks: Mutex<BTreeMap<TrackId, Track>>,
    pub nodes: Mutex<Vec<Arc<Blobs>>>,
    /// The leader's id. It is also the term, because each node leads only once.
    pub leader: AtomicU64,
    /// Whether tracks are committed without their derived files, so that a test counts only songs.
    pub is_bare: AtomicBool,
    /// Tracks that are marked as lost.
    pub lost: Mutex<BTreeSet<TrackId>>,
    /// The voters that the leader knows; empty: all nodes.
    pub voters: Mutex<BTreeSet<u64>>,
    /// How often the leader refused a track that had too few holders.
    pub refused: AtomicU64,
}

impl Registry {
    /// Counts the holders of a song, as the leader does.
    fn count(&self, holders: &[u64]) -> Result<(), Status> {
        let voters = self.voters.lock().expect("no panic");
        let copies = voters.iter().filter(|voter| holders.contains(*voter)).count();
        let needed = voters.len() / 2 + 1;
        if voters.is_empty() || copies >= needed {
            return Ok(());
        }
        self.refused.fetch_add(1, Ordering::Relaxed);
        Err(ApiError::from(ProposeError::from(TooFewCopies { copies, needed })).into())
    }
}

/// A node of a cluster whose log is the registry.
pub(super) struct Fake {
    pub(super) id: u64,
    pub(super) members: Vec<Neighbour>,
    pub(super) registry: Arc<Registry>,
}

#[tonic::async_trait]
impl NodeContext for Fake {
    fn own_id(&self) -> u64 {
        self.id
    }

    fn members(&self) -> Vec<Neighbour> {
        self.members.clone()
    }

    fn track(&self, id: &TrackId) -> Option<Track> {
        self.registry.tracks.lock().expect("no panic").get(id).cloned()
    }

    fn blobs(&self) -> Vec<(ContentHash, u64)> {
        let tracks = self.registry.tracks.lock().expect("no panic");
        let derived = tracks.values().flat_map(|track| &track.derived);
        let derived =
            derived.map(|one| (ContentHash::from_wire(&one.id).expect("a hash"), one.bytes));
        tracks.iter().map(|(id, track)| ((*id).into(), track.bytes)).chain(derived).collect()
    }

    fn leads_in(&self) -> Option<u64> {
        Some(self.id).filter(|id| *id == self.registry.leader.load(Ordering::Relaxed))
    }

    fn is_lost(&self, id: &TrackId) -> bool {
        self.registry.lost.lock().expect("no panic").contains(id)
    }

    async fn register(&self, mut track: Track, holders: Vec<u64>) -> Result<Track, Status> {
        self.registry.count(&holders)?;
        if self.registry.is_bare.load(Ordering::Relaxed) {
            track.derived.clear();
        }

        let id = TrackId::from_wire(&track.id).expect("a hash");
        self.registry.lost.lock().expect("no panic").remove(&id);
        let won = self.registry.tracks.lock().expect("no panic").entry(id).or_insert(track).clone();

        for blobs in self.registry.nodes.lock().expect("no panic").iter() {
            blobs.want_all(&won);
        }
        Ok(won)
    }

    fn blob(&self, id: &ContentHash) -> Option<u64> {
        let tracks = self.registry.tracks.lock().expect("no panic");
        let derived = || tracks.values().flat_map(|track| &track.derived);
        let made = || derived().find(|one| one.id == id.to_wire()).map(|one| one.bytes);
        tracks.get(&id.track()).map(|track| track.bytes).or_else(made)
    }

    async fn catch_up(&self) -> Result<(), Status> {
        Ok(())
    }

    fn sign(&self, _node: u64, metadata: &mut MetadataMap) -> Result<(), Status> {
        metadata.insert("who", MetadataValue::from(self.id));
        Ok(())
    }

    fn admit(&self, metadata: &MetadataMap) -> Result<(), Status> {
        metadata.get("who").map(|_| ()).ok_or_else(|| Status::unauthenticated("who calls?"))
    }
}
