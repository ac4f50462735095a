//! Commits a change of a member's addresses, on the leader.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use jam_proto::wire::peer::v1::{ReaddressReply, ReaddressRequest};
use openraft::ChangeMembers;
use openraft::async_runtime::WatchReceiver;
use tonic::Status;

use super::addresses::Addresses;
use super::handle::Handle;
use super::types::PeerNode;
use crate::disk::identity::Id;
use crate::error::api_error::ApiError;

/// How long a node may take to respond at its new address.
const ASK_TIMEOUT: Duration = Duration::from_secs(1);

impl Handle {
    /// Commits a member's new addresses, if this node leads and the member responds there. A wrong
    /// address would cut it off.
    pub async fn readdress(
        self: &Arc<Self>,
        request: &ReaddressRequest,
    ) -> Result<ReaddressReply, Status> {
        let metrics = self.raft.metrics().borrow_watched().clone();
        let membership = metrics.membership_config.membership();
        if !metrics.state.is_leader() {
            let leader = metrics.current_leader.and_then(|id| membership.get_node(&id));
            let leader_address = leader.map(|node| node.addresses.peers.clone());
            return Ok(ReaddressReply {
                leader_address: leader_address.unwrap_or_default(),
                ..ReaddressReply::default()
            });
        }

        let known = membership.get_node(&request.node);
        let verified = known.filter(|node| {
            Id::from_wire(&request.cluster) == self.own.cluster
                && node.incarnation[..] == request.incarnation[..]
        });
        let Some(known) = verified else {
            return Err(Status::failed_precondition("this is not a member of the cluster"));
        };

        let waits = |what: &str| {
            let waiting_for = what.to_owned();
            Ok(ReaddressReply { waiting_for, ..ReaddressReply::default() })
        };
        if membership.get_joint_config().len() > 1 {
            return waits("a change of members that is under way");
        }

        let addresses = Addresses::advertised(&request.client_address, &request.address);
        let done = ReaddressReply { done: true, ..ReaddressReply::default() };
        if known.addresses == addresses {
            return Ok(done);
        }
        if self.own.node != Some(request.node) {
            self.check_reachable(&addresses.peers, known).await?;
        }

        tracing::info!(node = known.node_id, ?addresses, "a node's address has changed");
        let node = PeerNode { addresses, ..known.clone() };
        self.change(ChangeMembers::SetNodes(BTreeMap::from([(request.node, node)]))).await?;
        Ok(done)
    }

    /// Commits `address` as the address of the member `id`, at an operator's request. The member
    /// must advertise that address itself, or it would ask the leader to change it back.
    pub async fn move_member(
        self: &Arc<Self>,
        id: u64,
        address: &str,
    ) -> Result<Addresses, ApiError> {
        let changed = || ApiError::Unavailable("the members changed meanwhile".to_owned());
        let PeerNode { node_id, incarnation, .. } = self.node(id).ok_or_else(changed)?;
        let answer = self.hello(address, ASK_TIMEOUT).await.map_err(|status| {
            ApiError::NodeSilent(format!(
                "the leader reaches no node at {address} ({}); start node {node_id} there first, with its data folder",
                status.message()
            ))
        })?;

        if answer.incarnation[..] != incarnation[..] {
            return Err(ApiError::bad_request(format!(
                "the node at {address} does not have the data folder of node {node_id}; check the address"
            )));
        }
        if answer.address != address {
            return Err(ApiError::bad_request(format!(
                "node {node_id} answers at {address}, but does not advertise that as its address; start it with this build, and with \
                 {node_id}={address} in --peers"
            )));
        }

        let addresses = Addresses::advertised(&answer.client_address, address);
        let request = ReaddressRequest {
            cluster: answer.cluster,
            node: id,
            incarnation: answer.incarnation,
            address: answer.address,
            client_address: answer.client_address,
        };
        // A change that failed may still have been appended to the log.
        match self.readdress(&request).await.map_err(|_| ApiError::Unknown)? {
            ReaddressReply { done: true, .. } => Ok(addresses),
            ReaddressReply { waiting_for, .. } if waiting_for.is_empty() => {
                Err(ApiError::NotLeader)
            }
            reply => {
                Err(ApiError::Unavailable(format!("the leader waits for {}", reply.waiting_for)))
            }
        }
    }

    async fn check_reachable(&self, address: &str, node: &PeerNode) -> Result<(), Status> {
        match self.hello(address, ASK_TIMEOUT).await {
            Ok(answer) if answer.incarnation[..] == node.incarnation[..] => Ok(()),
            Ok(_) => Err(Status::failed_precondition(format!(
                "another node answers at {address}; check --peer-advertise, --advertise and --peers"
            ))),
            Err(status) => Err(Status::failed_precondition(format!(
                "the leader does not reach this node at {address}: {}",
                status.message()
            ))),
        }
    }
}
