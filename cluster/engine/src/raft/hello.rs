//! Queries other members with the `Hello` call.

use std::collections::BTreeSet;
use std::time::Duration;

use futures_util::future::join_all;
use jam_proto::wire::peer::v1::{HelloReply, HelloRequest};
use tokio::time::timeout;
use tonic::Status;

use super::handle::Handle;
use super::link::Traffic;
use super::status::Member;

/// A member that could take over as the leader responds well within this time.
const DRAINED_TIMEOUT: Duration = Duration::from_millis(200);

impl Handle {
    /// Sends `Hello` to the node at `address`, whichever node that is.
    pub(super) async fn hello(&self, address: &str, ttl: Duration) -> Result<HelloReply, Status> {
        let incarnation = self.own.incarnation.0.to_vec().into();
        let hello =
            HelloRequest { node_id: self.own.node_id, incarnation, ..HelloRequest::default() };
        let mut client = self.links.client(address, Traffic::Quick)?;
        let asked = timeout(ttl, client.hello(self.links.request(hello, ttl))).await;
        Ok(asked.map_err(|_| Status::deadline_exceeded("no answer"))??.into_inner())
    }

    /// Returns the ids of those `members` that report that they are drained.
    pub async fn drained_among(&self, members: &[Member]) -> BTreeSet<u64> {
        let asking = members.iter().map(|member| async {
            let ttl = self.timeout_for(member.id, DRAINED_TIMEOUT);
            let answer = self.hello(&member.addresses.peers, ttl).await.ok()?;
            (answer.node == member.id && answer.is_drained).then_some(member.id)
        });
        join_all(asking).await.into_iter().flatten().collect()
    }
}
