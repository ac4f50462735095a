//! Finds out which node leads and which nodes are up, by polling each directly, bypassing the
//! proxies.

use std::collections::BTreeSet;
use std::time::Duration;

use futures_util::future::join_all;
use jam_link::Options;
use jam_proto::wire::v1::cluster_client::ClusterClient;
use jam_proto::wire::v1::{ClusterStatusReply, ClusterStatusRequest};
use jam_world::World;
use tokio::sync::watch;
use tokio::time::{sleep, timeout};
use tonic::transport::Channel;

use crate::harness::reach;

const POLL_INTERVAL: Duration = Duration::from_millis(100);
const TIMEOUT: Duration = Duration::from_millis(400);

/// The state of the cluster at the last poll.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ClusterStatus {
    /// The node id of the leader, if there is one.
    pub leader: Option<u64>,
    /// The leader's term.
    pub term: u64,
    /// The ids of the nodes that answer.
    pub there: BTreeSet<u64>,
    /// The ids of the voters, according to the last leader.
    pub voters: BTreeSet<u64>,
}

/// Polls the nodes forever, and publishes each change. `addresses` are in the order of the node
/// ids.
pub async fn look_out(world: World, addresses: Vec<String>, sender: watch::Sender<ClusterStatus>) {
    let channel = |address: &String| reach::node(&world, address, Options::default());
    let channels: Vec<Channel> = addresses.iter().map(channel).collect();

    loop {
        let answers = join_all(channels.iter().map(|channel| ask(channel.clone()))).await;
        let mut status = combine(answers);
        sender.send_if_modified(|before| {
            if status.leader.is_none() {
                status.voters.clone_from(&before.voters);
            }
            let changed = *before != status;
            *before = status;
            changed
        });
        sleep(POLL_INTERVAL).await;
    }
}

/// Asks one node for its status. A node that fails or does not answer in time counts as down.
async fn ask(channel: Channel) -> Option<ClusterStatusReply> {
    let mut cluster = ClusterClient::new(channel);
    let asked = timeout(TIMEOUT, cluster.status(ClusterStatusRequest {})).await;
    asked.ok()?.ok().map(tonic::Response::into_inner)
}

/// Combines the nodes' answers. Of the nodes that claim to lead, the one with the highest term
/// counts.
fn combine(answers: Vec<Option<ClusterStatusReply>>) -> ClusterStatus {
    let mut status = ClusterStatus::default();
    for (node_id, answer) in (1..).zip(answers) {
        let Some(answer) = answer else { continue };
        status.there.insert(node_id);

        let claims_to_lead = answer.leader != 0 && answer.leader == answer.answered_by;
        if claims_to_lead && answer.term > status.term {
            status.leader = Some(node_id);
            status.term = answer.term;
            let voters = answer.nodes.iter().filter(|node| node.role != "learner");
            status.voters = voters.map(|node| node.place).collect();
        }
    }
    status
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_old_leader_does_not_count() {
        let answer = |answered_by, leader, term| {
            Some(ClusterStatusReply { answered_by, leader, term, ..ClusterStatusReply::default() })
        };
        let status = combine(vec![answer(1, 1, 3), None, answer(3, 3, 4)]);
        assert_eq!((status.leader, status.term), (Some(3), 4));
        assert_eq!(status.there, [1, 3].into());
        assert_eq!(combine(vec![answer(1, 2, 3)]).leader, None);
    }
}
