//! Probes the leader's clock over a dedicated connection, and disciplines this node's clock to it.
//! [`jam_proto::sync::clock_follower`] decides when to probe and how to weigh the replies.

use std::sync::Arc;

use jam_link::ProbeStream;
use jam_proto::sync::clock_follower::{Burst, LeaderBurst, LeaderClock};
use jam_proto::wire::v1::TimeProbe;
use jam_proto::wire::v1::time_client::TimeClient;
use tokio::time::{Instant, sleep};
use tonic::Status;

use super::clock::{Learned, NodeClock};
use crate::error::api_error::ApiError;
use crate::group::shard::{Group, GroupStatus, Member};
use crate::metrics::Metrics;
use crate::net::peers::NodeChannels;

/// The task that follows the leader's clock.
pub struct Follower {
    /// The Raft group, which names the leader.
    pub group: Group,
    /// The clock to discipline.
    pub clock: Arc<NodeClock>,
    /// Opens channels to other nodes, and adds the token to requests.
    pub links: Arc<NodeChannels>,
    /// Records the round-trip times.
    pub metrics: Arc<Metrics>,
    /// This cluster's id.
    pub cluster_id: Vec<u8>,
}

impl Follower {
    /// Runs for as long as the node does.
    pub async fn run(self) {
        let mut statuses = self.group.status_changes();
        let mut known = LeaderClock::default();
        // An error means that the group has stopped.
        while statuses.has_changed().is_ok() {
            let status = statuses.borrow_and_update().clone();
            let Some(leader) = other_leader(&status) else {
                // The condition of the loop notices a group that has stopped.
                let _ = statuses.changed().await;
                continue;
            };
            let followed = self.follow(leader, &mut known);
            let failed = tokio::select! {
                failed = followed => failed,
                _ = statuses.wait_for(|now| now.leader != status.leader) => continue,
            };
            if let Err(status) = failed {
                self.links.credential().log_refusal(&leader.addresses.peers, &status);
                tracing::debug!(leader = leader.node_id, %status, "can't reach the leader's clock");
            }
            sleep(LeaderClock::RETRY_PAUSE).await;
        }
    }

    /// Probes the leader's clock in bursts, and adjusts this node's clock after each. Returns only
    /// when the connection fails.
    async fn follow(&self, leader: &Member, known: &mut LeaderClock) -> Result<(), Status> {
        let mut client = TimeClient::new(self.links.for_probes(&leader.addresses.peers)?);
        let opened = ProbeStream::open(self.clock.machine(), |probes| {
            let request = self.links.request(probes);
            async move { client.sync(request).await }
        });
        let mut probes = opened.await?;
        loop {
            let Some(burst) = self.burst(leader, &mut probes).await? else {
                sleep(LeaderClock::OPENING_PAUSE).await;
                continue;
            };
            if self.clock.learn(&burst, known) == Learned::StoodStill {
                tracing::warn!(
                    leader = leader.node_id,
                    "this node's or the leader's clock was paused; measuring again"
                );
            }
            self.clock.note_leader(burst.last.is_in_outage);
            sleep(known.pause()).await;
        }
    }

    /// Sends one burst of probes. Returns `None` if that node is not the reference, or not yet.
    async fn burst(
        &self,
        leader: &Member,
        probes: &mut ProbeStream,
    ) -> Result<Option<Burst>, Status> {
        let mut burst = LeaderBurst::default();
        loop {
            let probe = TimeProbe { immediate: true, ..TimeProbe::default() };
            let began = Instant::now();
            let (probe, reply) = probes.exchange(probe, LeaderClock::REPLY_TIMEOUT).await?;
            if reply.cluster_id != self.cluster_id || reply.node != leader.id {
                return Err(ApiError::OtherCluster.into());
            }
            self.metrics.round_trip(leader.node_id, began.elapsed());
            if !burst.take(probe, reply) {
                return Ok(burst.measured());
            }
        }
    }
}

fn other_leader(status: &GroupStatus) -> Option<&Member> {
    let leader = status.leader.filter(|leader| *leader != status.id)?;
    status.members.iter().find(|member| member.id == leader)
}
