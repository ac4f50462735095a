//! Checks that a node is down before it is replaced. The leader probes the node itself, regardless
//! of which node the operator contacted and of what other nodes report.

use std::time::Duration;

use jam_proto::error_code::ErrorCode;
use jam_proto::wire::log::v1::ReplaceNode;
use jam_proto::wire::v1::cluster_client::ClusterClient;
use jam_proto::wire::v1::{ClusterStatusReply, ClusterStatusRequest};
use tokio::time::timeout;

use super::Forwarder;
use crate::error::api_error::ApiError;
use crate::group::shard::Member;
use crate::net::peers::probe;

/// A node that does not report its status within this time counts as down.
const ASK_TIMEOUT: Duration = Duration::from_millis(500);

/// The result of asking a member for its status.
pub enum Asked {
    /// The member replied with its status.
    Answers(Box<ClusterStatusReply>),
    /// A node is running at the address, but rejects this node's credentials.
    Refuses,
    /// The member did not answer in time, or a different node answered at its address.
    Silent,
}

impl Forwarder {
    /// Asks another member for its status.
    pub async fn ask(&self, member: &Member) -> Asked {
        let address = self.group.peer_address(member);
        let Ok(channel) = self.links.to_member(&address, member.voter) else {
            return Asked::Silent;
        };
        let call = probe(|| async {
            let request = self.links.request(ClusterStatusRequest {});
            ClusterClient::new(channel.clone()).status(request).await
        });
        let limit = self.group.timeout_for(member.id, ASK_TIMEOUT);
        match timeout(limit, call).await {
            Ok(Ok(reply)) => {
                let status = reply.into_inner();
                let is_member =
                    status.answered_by == member.id && status.cluster_id == self.cluster_id;
                if is_member { Asked::Answers(Box::new(status)) } else { Asked::Silent }
            }
            Ok(Err(status)) => match ErrorCode::of(&status) {
                Some(ErrorCode::PeerToken | ErrorCode::Unauthenticated) => Asked::Refuses,
                _ => Asked::Silent,
            },
            Err(_) => Asked::Silent,
        }
    }

    /// Refuses to replace a node that is up.
    pub(super) async fn check_replaceable(&self, replace: &ReplaceNode) -> Result<(), ApiError> {
        let status = self.group.status();
        if status.leader != Some(status.id) {
            return Err(ApiError::NotLeader);
        }
        let node_id = replace.node;
        let mut found = self.group.read(|shard| shard.replacement(node_id)).is_some();
        for member in status.members.iter().filter(|member| member.node_id == node_id) {
            found = true;
            if member.id == status.id {
                return Err(still_up_error(member));
            }
            match self.ask(member).await {
                Asked::Silent => {}
                Asked::Refuses => return Err(refuses_calls_error(node_id)),
                Asked::Answers(_) => return Err(still_up_error(member)),
            }
        }
        if found {
            return Ok(());
        }
        let sentence = format!("there is no node {node_id}; `jam cluster status` lists them");
        Err(ApiError::NodeUnknown(sentence))
    }
}

fn still_up_error(member: &Member) -> ApiError {
    let Member { node_id, voter, .. } = member;
    let who = match *voter || member.is_edge() {
        true => format!("node {node_id} is up and healthy"),
        false => format!("the new node {node_id} is up and catching up"),
    };
    ApiError::bad_request(format!(
        "{who}; only a node whose disk was lost is replaced (stop it first)"
    ))
}

fn refuses_calls_error(node_id: u64) -> ApiError {
    ApiError::bad_request(format!(
        "node {node_id} is up and refuses the leader's calls: give both the same --peer-token-file, or stop it first"
    ))
}
