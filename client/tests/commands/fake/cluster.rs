//! The operator API of a fake node.

use jam_proto::level::FeatureLevel;
use jam_proto::wire::v1 as wire;
use tonic::{Code, Request, Response, Status};
use wire::cluster_server::Cluster;

use super::{CLUSTER_ID, FakeNode, Fault, not_faked, refusal};

type NoPieces = tokio_stream::Empty<Result<wire::BackupPiece, Status>>;

#[tonic::async_trait]
impl Cluster for FakeNode {
    type BackupStateStream = NoPieces;
    type BackupSongsStream = NoPieces;

    async fn status(
        &self,
        _: Request<wire::ClusterStatusRequest>,
    ) -> Result<Response<wire::ClusterStatusReply>, Status> {
        let node = wire::NodeStatus {
            id: 1,
            address: self.address(),
            role: "leader".into(),
            applied: 7,
            alive: true,
            place: 1,
            is_drained: false,
        };
        let fault = self.state().fault;
        let leader = if matches!(fault, Fault::NoQuorum | Fault::Elects(_)) { 0 } else { 1 };
        let other = |id: u64| wire::NodeStatus {
            id,
            address: "127.0.0.1:1".into(),
            role: "voter".into(),
            ..wire::NodeStatus::default()
        };
        // Either the majority is gone, or an election is in progress.
        let nodes = match fault {
            Fault::NoQuorum => vec![node, other(2), other(3)],
            _ => vec![node],
        };
        let reply = wire::ClusterStatusReply {
            cluster_id: CLUSTER_ID.to_vec(),
            leader,
            term: 1,
            epoch: 1,
            level: FeatureLevel::CURRENT.0,
            is_level_held: false,
            answered_by: 1,
            nodes,
            ..Default::default()
        };
        Ok(Response::new(reply))
    }

    async fn inspect(
        &self,
        _: Request<wire::InspectRequest>,
    ) -> Result<Response<wire::InspectReply>, Status> {
        Err(refusal(Code::PermissionDenied, "forbidden", "only an operator may do this"))
    }

    async fn transfer(
        &self,
        _: Request<wire::TransferRequest>,
    ) -> Result<Response<wire::TransferReply>, Status> {
        Ok(Response::new(wire::TransferReply { leader: 1 }))
    }

    async fn replace(
        &self,
        _: Request<wire::ReplaceRequest>,
    ) -> Result<Response<wire::ReplaceReply>, Status> {
        Ok(Response::new(wire::ReplaceReply { replacement: 4, state: "catching up".into() }))
    }

    async fn add(&self, _: Request<wire::AddRequest>) -> Result<Response<wire::AddReply>, Status> {
        Err(not_faked())
    }

    async fn promote(
        &self,
        _: Request<wire::PromoteRequest>,
    ) -> Result<Response<wire::PromoteReply>, Status> {
        Err(not_faked())
    }

    async fn r#move(
        &self,
        _: Request<wire::MoveRequest>,
    ) -> Result<Response<wire::MoveReply>, Status> {
        Err(not_faked())
    }

    async fn remove(
        &self,
        _: Request<wire::RemoveRequest>,
    ) -> Result<Response<wire::RemoveReply>, Status> {
        Err(not_faked())
    }

    async fn drain(
        &self,
        _: Request<wire::DrainRequest>,
    ) -> Result<Response<wire::DrainReply>, Status> {
        Err(not_faked())
    }

    async fn raise_level(
        &self,
        _: Request<wire::RaiseLevelRequest>,
    ) -> Result<Response<wire::RaiseLevelReply>, Status> {
        Ok(Response::new(wire::RaiseLevelReply { level: FeatureLevel::CURRENT.0 }))
    }

    async fn hold_level(
        &self,
        _: Request<wire::HoldLevelRequest>,
    ) -> Result<Response<wire::HoldLevelReply>, Status> {
        Err(not_faked())
    }

    async fn lost_songs(
        &self,
        request: Request<wire::LostSongsRequest>,
    ) -> Result<Response<wire::LostSongsReply>, Status> {
        let mark = request.into_inner().mark;
        let song = wire::LostSong {
            id: vec![9; 32],
            title: "gone".into(),
            marked: mark == [9; 32],
            ..Default::default()
        };
        Ok(Response::new(wire::LostSongsReply { songs: vec![song] }))
    }

    async fn snapshot(
        &self,
        _: Request<wire::SnapshotRequest>,
    ) -> Result<Response<wire::SnapshotReply>, Status> {
        Ok(Response::new(wire::SnapshotReply { index: 7 }))
    }

    async fn backup_state(
        &self,
        _: Request<wire::BackupStateRequest>,
    ) -> Result<Response<NoPieces>, Status> {
        Err(not_faked())
    }

    async fn backup_songs(
        &self,
        _: Request<wire::BackupSongsRequest>,
    ) -> Result<Response<NoPieces>, Status> {
        Err(not_faked())
    }

    async fn note_backup(
        &self,
        _: Request<wire::NoteBackupRequest>,
    ) -> Result<Response<wire::NoteBackupReply>, Status> {
        Err(not_faked())
    }
}
