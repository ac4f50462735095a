//! Connects the song code to the rest of the node: the Raft group and the leader.

use std::sync::Arc;
use std::time::Duration;

use jam_engine::error::api_error::ApiError;
use jam_engine::group::forward::Forwarder;
use jam_engine::group::shard::{Group, Member};
use jam_engine::refuse;
use jam_proto::ids::{ContentHash, TrackId};
use jam_proto::shard::{Outcome, Shard};
use jam_proto::wire::log::v1::library_change::Kind;
use jam_proto::wire::log::v1::log_entry::Op;
use jam_proto::wire::log::v1::{LibraryChange, RegisterTrack, SetDeferred};
use jam_proto::wire::v1::Track;
use tonic::Status;
use tonic::metadata::MetadataMap;

use crate::blobs::{Blobs, Neighbour, NodeContext};
use crate::packs::Rendition;

/// For committing a song whose bytes have arrived. It is generous, because the upload took longer.
const REGISTER_TIMEOUT: Duration = Duration::from_secs(10);
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(5);

/// The [`NodeContext`] of a real node.
pub struct SongCluster {
    /// The members and the committed state.
    pub group: Group,
    /// Sends proposals to the leader.
    pub forwarder: Forwarder,
}

/// Lets the forwarder have deferred songs copied for the commands that queue them.
pub fn confirm_for_commands(forwarder: &Forwarder, blobs: &Arc<Blobs>) {
    // A strong reference would form a cycle, because `Blobs` holds the forwarder.
    let blobs = Arc::downgrade(blobs);
    forwarder.confirm_with(Box::new(move |track| {
        let blobs = blobs.upgrade();
        Box::pin(async move {
            let blobs = blobs.ok_or_else(|| "this node is stopping".to_owned())?;
            blobs.confirm(track).await.map_err(|error| error.to_string())
        })
    }));
}

#[tonic::async_trait]
impl NodeContext for SongCluster {
    fn own_id(&self) -> u64 {
        self.group.status().id
    }

    fn members(&self) -> Vec<Neighbour> {
        let members = self.group.status().members.into_iter();
        self.group.read(|shard| {
            let neighbour = |Member { id, node_id, addresses, voter, .. }| {
                let is_replaced =
                    shard.replacement(node_id).is_some_and(|latest| latest.raft_id() != Some(id));
                Neighbour { id, address: addresses.peers, voter, is_replaced }
            };
            members.map(neighbour).collect()
        })
    }

    fn track(&self, id: &TrackId) -> Option<Track> {
        self.group.read(|shard| shard.track(id).cloned())
    }

    fn bytes_of(&self, rendition: Rendition) -> Option<ContentHash> {
        self.group.read(|shard| Blobs::bytes_in(shard.track(&rendition.track)?, rendition))
    }

    fn blob(&self, hash: &ContentHash) -> Option<u64> {
        self.group.read(|shard| shard.blob(hash))
    }

    fn blobs(&self) -> Vec<(ContentHash, u64)> {
        self.group.read(|shard| shard.blobs().collect())
    }

    fn queued(&self) -> Vec<ContentHash> {
        let state = self.group.read(Shard::clone);
        let tracks =
            super::queued::soonest_first(&state).into_iter().filter_map(|id| state.track(&id));
        let ids = tracks.flat_map(|track| {
            let derived = track.derived.iter().map(|file| &file.id);
            std::iter::once(&track.id).chain(derived)
        });
        ids.filter_map(|id| ContentHash::from_wire(id).ok()).collect()
    }

    fn state(&self) -> Option<Shard> {
        Some(self.group.read(Shard::clone))
    }

    async fn set_deferred(&self, set: SetDeferred) -> Result<Outcome, Status> {
        let change = LibraryChange { caller: None, kind: Some(Kind::SetDeferred(set)) };
        Ok(self.forwarder.propose(Op::Library(Box::new(change)), REGISTER_TIMEOUT).await?)
    }

    fn leads_in(&self) -> Option<u64> {
        let status = self.group.status();
        status.leads_with_lease.then_some(status.term)
    }

    fn is_lost(&self, id: &TrackId) -> bool {
        self.group.read(|shard| shard.is_lost(id))
    }

    async fn register(&self, track: Track, holders: Vec<u64>) -> Result<Track, Status> {
        let op = Op::RegisterTrack(RegisterTrack { track: Some(track), holders });
        match self.forwarder.propose(op, REGISTER_TIMEOUT).await? {
            Outcome::Track(track) => Ok(track),
            Outcome::TracksFull(limit) => {
                Err(refuse!(Limit::server_limit, "the cluster has {limit} songs, its limit").into())
            }
            other => Err(ApiError::strange(&other).into()),
        }
    }

    async fn catch_up(&self) -> Result<(), Status> {
        Ok(self.forwarder.catch_up(CATCH_UP_TIMEOUT).await?)
    }

    fn sign(&self, node: u64, metadata: &mut MetadataMap) -> Result<(), Status> {
        self.forwarder.links().credential().sign(metadata);
        self.group.sign(node, metadata)
    }

    fn admit(&self, metadata: &MetadataMap) -> Result<(), Status> {
        self.group.admit(metadata)
    }
}
