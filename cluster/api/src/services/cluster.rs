//! For operators: who is there, and what to do about who is not.

use std::sync::Arc;
use std::time::Duration;

use futures_util::stream::BoxStream;
use jam_engine::error::api_error::ApiError;
use jam_engine::group::forward::{Forwarder, Leader, LeaderEndpoint, RequestKind};
use jam_engine::group::leader_changes::LeaderChanges;
use jam_engine::group::shard::Group;
use jam_engine::net::peers::{classify, is_forwarded};
use jam_engine::task::request;
use jam_people::Requester;
use jam_proto::place;
use jam_proto::shard::{Outcome, Shard, VACANT};
use jam_proto::wire::log::v1::ReplaceNode;
use jam_proto::wire::log::v1::log_entry::Op;
use jam_proto::wire::v1::cluster_client::ClusterClient;
use jam_proto::wire::v1::cluster_server::Cluster;
use jam_proto::wire::v1::{
    AddReply, AddRequest, BackupPiece, BackupSongsRequest, BackupStateRequest, ClusterStatusReply,
    ClusterStatusRequest, DrainReply, DrainRequest, HoldLevelReply, HoldLevelRequest, InspectReply,
    InspectRequest, LostSongsReply, LostSongsRequest, MoveReply, MoveRequest, NoteBackupReply,
    NoteBackupRequest, PromoteReply, PromoteRequest, RaiseLevelReply, RaiseLevelRequest,
    RemoveReply, RemoveRequest, ReplaceReply, ReplaceRequest, SnapshotReply, SnapshotRequest,
    TransferReply, TransferRequest,
};
use jam_songs::blobs::Blobs;
use tokio::time::Instant;
use tonic::{Request, Response, Status};
use tracing::field::display;

use super::failover::Rebalancer;
use super::replace;
use crate::services::report::Reporter;

pub(super) const TRANSFER_TIMEOUT: Duration = Duration::from_secs(5);
const REPLACE_TIMEOUT: Duration = Duration::from_secs(5);

/// A backup's state or songs, on their way out.
pub(crate) type Pieces = BoxStream<'static, Result<BackupPiece, Status>>;

/// The `Cluster` service.
#[derive(Clone)]
pub struct ClusterService {
    /// The group.
    pub group: Group,
    /// The way to the leader.
    pub forwarder: Forwarder,
    /// The songs here.
    pub blobs: Arc<Blobs>,
    /// How often the leader changed lately.
    pub moves: Arc<LeaderChanges>,
    /// What this node says of itself.
    pub reporter: Arc<Reporter>,
    /// This cluster's id.
    pub cluster_id: Vec<u8>,
}

impl ClusterService {
    pub fn rebalancer(&self) -> Rebalancer {
        let Self { group, forwarder, blobs, reporter, .. } = self.clone();
        Rebalancer { world: reporter.world.clone(), group, forwarder, blobs }
    }
}

#[tonic::async_trait]
impl Cluster for ClusterService {
    type BackupStateStream = Pieces;
    type BackupSongsStream = Pieces;

    async fn status(
        &self,
        request: Request<ClusterStatusRequest>,
    ) -> Result<Response<ClusterStatusReply>, Status> {
        Ok(Response::new(match is_forwarded(&request) {
            true => self.own_status(),
            false => self.merged_status().await,
        }))
    }

    async fn inspect(
        &self,
        request: Request<InspectRequest>,
    ) -> Result<Response<InspectReply>, Status> {
        Ok(Response::new(match is_forwarded(&request) {
            true => self.inspect_here().await,
            false => self.inspect_all().await,
        }))
    }

    async fn transfer(
        &self,
        request: Request<TransferRequest>,
    ) -> Result<Response<TransferReply>, Status> {
        let forwarded = is_forwarded(&request);
        let to = request.into_inner().to;
        if forwarded {
            let leader = self.transfer_here(to).await?;
            return Ok(Response::new(TransferReply { leader }));
        }
        let deadline = Instant::now() + self.group.distance().extend_timeout(TRANSFER_TIMEOUT);
        let first = self.group.status().leader;
        let transferred = self.forwarder.at_leader(RequestKind::Read, deadline, |leader| async {
            // A follower may see the new leader before the old one's answer, and must not ask for a
            // second handover.
            if let (0, Some(first), Some(now)) = (to, first, self.group.status().leader)
                && now != first
            {
                return Ok(now);
            }
            match leader {
                Leader::Here => self.transfer_here(to).await,
                Leader::There(LeaderEndpoint { channel, .. }) => {
                    let request = self.forwarder.links().request(TransferRequest { to });
                    let reply = ClusterClient::new(channel).transfer(request).await;
                    reply.map(|reply| reply.into_inner().leader).map_err(|status| classify(&status))
                }
            }
        });
        let leader = transferred.await?;
        let request = request::current().map(display);
        tracing::info!(
            request,
            to,
            leader = place::of(leader),
            "leadership was handed over for an operator"
        );
        Ok(Response::new(TransferReply { leader }))
    }

    async fn replace(
        &self,
        request: Request<ReplaceRequest>,
    ) -> Result<Response<ReplaceReply>, Status> {
        let place = request.into_inner().node;
        replace::check_place(place)?;
        // Or a node that lags would name a holder that was replaced since.
        self.forwarder.catch_up(REPLACE_TIMEOUT).await?;
        let members = self.group.status().members;
        let latest = self.group.read(|shard| shard.replacement(place));
        let Some(holder) = replace::holder(place, latest, &members) else {
            let places: Vec<String> =
                members.iter().map(|member| member.place.to_string()).collect();
            let message = format!("there is no node {place}; the nodes are {}", places.join(", "));
            return Err(ApiError::NodeUnknown(message).into());
        };
        // Such a node gets its id and its certificate with a token, and never an id that was used.
        if self.group.read(|shard| shard.machine(holder.id).is_some()) {
            let message = format!(
                "node {place} was set up by --found or --join, so it can't be replaced; if its disk is lost, follow the advice of `jam cluster check`"
            );
            return Err(ApiError::Invalid(message).into());
        }
        // The leader refuses it if a node of this place is up.
        let op = Op::ReplaceNode(ReplaceNode { node: place, holder: holder.id });
        match self.forwarder.propose(op, REPLACE_TIMEOUT).await? {
            Outcome::Node(VACANT) => {
                let message =
                    format!("node {place} was removed; `jam cluster add {place}` adds it again");
                Err(ApiError::NodeUnknown(message).into())
            }
            Outcome::Node(replacement) => {
                let request = request::current().map(display);
                tracing::info!(
                    request,
                    node = place,
                    raft_id = replacement,
                    "a node id was assigned to a replacement node"
                );
                let then = if place::is_edge(replacement) { "serves as an edge" } else { "votes" };
                let state = format!(
                    "the cluster waits for a new node {place}: start jamd --id {place} with an \
                     empty data folder; it {then} once it has caught up"
                );
                Ok(Response::new(ReplaceReply { replacement, state }))
            }
            other => Err(ApiError::strange(&other).into()),
        }
    }

    async fn add(&self, request: Request<AddRequest>) -> Result<Response<AddReply>, Status> {
        let here = |asked| self.add_here(asked);
        self.at_leader(request, here, |mut leader, asked| async move { leader.add(asked).await })
            .await
    }

    async fn promote(
        &self,
        request: Request<PromoteRequest>,
    ) -> Result<Response<PromoteReply>, Status> {
        let here = |asked| self.promote_here(asked);
        self.at_leader(
            request,
            here,
            |mut leader, asked| async move { leader.promote(asked).await },
        )
        .await
    }

    async fn r#move(&self, request: Request<MoveRequest>) -> Result<Response<MoveReply>, Status> {
        let here = |asked| self.move_here(asked);
        self.at_leader(request, here, |mut leader, asked| async move { leader.r#move(asked).await })
            .await
    }

    async fn remove(
        &self,
        request: Request<RemoveRequest>,
    ) -> Result<Response<RemoveReply>, Status> {
        let (here, is_relayed) = (|asked| self.remove_here(asked), is_forwarded(&request));
        let mut reply = self
            .at_leader(request, here, |mut leader, asked| async move { leader.remove(asked).await })
            .await?;
        // If this fails, the leader catches up on it.
        if self.group.read(Shard::grows_by_tokens)
            && !is_relayed
            && let Ok(now) = self.rebalancer().rebalance_at_leader().await
        {
            reply.get_mut().voters = now.voters.into_iter().map(place::of).collect();
            reply.get_mut().voters.sort_unstable();
        }
        Ok(reply)
    }

    async fn drain(&self, request: Request<DrainRequest>) -> Result<Response<DrainReply>, Status> {
        let is_here = is_forwarded(&request) || request.get_ref().node == self.group.place();
        Ok(Response::new(match is_here {
            true => self.drain_here(request.into_inner()).await?,
            false => self.drain_there(request.into_inner()).await?,
        }))
    }

    async fn raise_level(
        &self,
        request: Request<RaiseLevelRequest>,
    ) -> Result<Response<RaiseLevelReply>, Status> {
        self.raise_at_leader(request).await
    }

    async fn hold_level(
        &self,
        request: Request<HoldLevelRequest>,
    ) -> Result<Response<HoldLevelReply>, Status> {
        self.hold_at_leader(request).await
    }

    async fn lost_songs(
        &self,
        request: Request<LostSongsRequest>,
    ) -> Result<Response<LostSongsReply>, Status> {
        let forwarded = is_forwarded(&request);
        let request = request.into_inner();
        Ok(Response::new(match forwarded {
            true => self.lost_songs_here(request).await?,
            false => self.lost_songs_at_leader(request).await?,
        }))
    }

    async fn snapshot(
        &self,
        _: Request<SnapshotRequest>,
    ) -> Result<Response<SnapshotReply>, Status> {
        let index = self.group.snapshot().await.map_err(ApiError::from)?;
        Ok(Response::new(SnapshotReply { index }))
    }

    async fn backup_state(
        &self,
        request: Request<BackupStateRequest>,
    ) -> Result<Response<Pieces>, Status> {
        self.expect_trusted(&Requester::of(request.extensions()))?;
        Ok(Response::new(match request.get_ref().whole_log {
            true => self.last_state().await?,
            false => self.current_state().await?,
        }))
    }

    async fn backup_songs(
        &self,
        request: Request<BackupSongsRequest>,
    ) -> Result<Response<Pieces>, Status> {
        self.expect_trusted(&Requester::of(request.extensions()))?;
        Ok(Response::new(self.songs(&request.get_ref().songs)?))
    }

    async fn note_backup(
        &self,
        request: Request<NoteBackupRequest>,
    ) -> Result<Response<NoteBackupReply>, Status> {
        self.expect_trusted(&Requester::of(request.extensions()))?;
        self.note_success().await?;
        Ok(Response::new(NoteBackupReply {}))
    }
}
