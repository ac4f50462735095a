//! Finds the leader from outside the cluster.

use std::time::Duration;

use anyhow::Context;
use jam_link::{Address, Options, connect};
use jam_proto::wire::v1::cluster_client::ClusterClient;
use jam_proto::wire::v1::{ClusterStatusReply, ClusterStatusRequest};
use jam_world::World;
use tokio::task::JoinSet;
use tokio::time::timeout;

/// A node that does not answer within this time is ignored. Before it answers, a node queries the
/// others for up to half a second.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(2);

/// Which nodes to ask.
#[derive(clap::Args)]
pub struct Leader {
    /// The nodes
    #[arg(required = true, value_name = "HOST:PORT")]
    nodes: Vec<String>,
}

impl Leader {
    /// The leader's index in the list of nodes.
    ///
    /// # Errors
    /// If the newest term that any node knows has no leader, or if the leader itself does not
    /// answer.
    pub async fn find(&self) -> anyhow::Result<usize> {
        let mut asked = JoinSet::new();
        for (index, address) in self.nodes.iter().cloned().enumerate() {
            asked.spawn(async move {
                // A node that is down or slow is ignored.
                let answer = timeout(ANSWER_TIMEOUT, ask(address)).await.ok()?.ok()?;
                Some((index, answer))
            });
        }
        let answers: Vec<_> = asked.join_all().await.into_iter().flatten().collect();

        let newest = answers.iter().map(|(_, answer)| answer.term).max();
        let leads = |answer: &ClusterStatusReply| {
            Some(answer.term) == newest && answer.leader == answer.answered_by
        };
        let leader = answers.iter().find(|(_, answer)| leads(answer));
        leader.map(|(index, _)| *index).context("none of these nodes leads now")
    }
}

async fn ask(address: String) -> anyhow::Result<ClusterStatusReply> {
    let channel = connect(&World::real(), &Address::parse(&address)?, Options::default()).await?;
    Ok(ClusterClient::new(channel).status(ClusterStatusRequest {}).await?.into_inner())
}
