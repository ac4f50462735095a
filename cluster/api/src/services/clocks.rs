//! Reports this node's shared time to a new leader that can't continue its own.

use std::sync::Arc;

use jam_engine::group::shard::Group;
use jam_engine::time::clock::NodeClock;
use jam_proto::wire::peer::v1::clocks_server::Clocks;
use jam_proto::wire::peer::v1::{ReadClockReply, ReadClockRequest};
use tonic::{Request, Response, Status};

/// The `Clocks` service.
pub struct ClocksService {
    /// Checks that the caller is a member.
    pub group: Group,
    /// The clock that is read.
    pub clock: Arc<NodeClock>,
}

#[tonic::async_trait]
impl Clocks for ClocksService {
    async fn read(
        &self,
        request: Request<ReadClockRequest>,
    ) -> Result<Response<ReadClockReply>, Status> {
        self.group.admit(request.metadata())?;
        Ok(Response::new(self.clock.reported()))
    }
}
