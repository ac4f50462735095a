//! Warns where the addresses in a member's flags differ from those in the membership.
//!
//! A member calls the others at the membership's addresses, and falls back to its flags only while
//! it hears no majority there. So a wrong `--peers` would otherwise go unnoticed.

use std::collections::BTreeMap;

use jam_proto::wire::peer::v1::HelloReply;

use super::{GroupConfig, Local};
use crate::group::shard::Group;
use crate::raft::addresses::Addresses;

impl Local {
    /// Logs where the flags and the membership differ, as soon as this node knows the membership.
    pub(super) async fn log_contradictions(config: GroupConfig, group: Group) {
        let mut statuses = group.status_changes();
        // A new member first replays the memberships from before it joined.
        let known =
            statuses.wait_for(|status| status.members.iter().any(|it| it.id == status.id)).await;
        // An error means that the group has ended.
        let Ok(mut members) = known.map(|status| status.members.clone()) else { return };
        members.retain(|member| !member.is_edge() || config.peers.contains_key(&member.node_id));
        let members =
            members.into_iter().map(|member| (member.node_id, member.addresses)).collect();
        let GroupConfig { node_id, addresses, peers, .. } = &config;
        for sentence in contradictions(*node_id, addresses, peers, &members) {
            tracing::warn!("{sentence}");
        }
    }

    /// Logs which peers do not answer.
    pub(super) fn log_silent(&self, answers: &BTreeMap<u64, Result<HelloReply, String>>) {
        let silent = silent(&self.config.peers, answers);
        tracing::info!(silent, "waiting for all the peers, to form a cluster");
    }
}

/// Describes each peer that did not answer: its node id, its address and the error.
fn silent(
    peers: &BTreeMap<u64, String>,
    answers: &BTreeMap<u64, Result<HelloReply, String>>,
) -> String {
    let silent = answers.iter().filter_map(|(node_id, answer)| {
        let why = answer.as_ref().err()?;
        let address = peers.get(node_id)?;
        Some(format!("node {node_id} at {address}: {why}"))
    });
    silent.collect::<Vec<_>>().join("; ")
}

/// Returns a warning for each address that differs. `members` maps node ids to the addresses in the
/// membership.
fn contradictions(
    own_node_id: u64,
    own: &Addresses,
    peers: &BTreeMap<u64, String>,
    members: &BTreeMap<u64, Addresses>,
) -> Vec<String> {
    let mut sentences = Vec::new();
    for (node_id, member) in members {
        if *node_id == own_node_id {
            if member != own {
                sentences.push(format!(
                    "the cluster knows this node at {member}, but it was started at {own}: it will notify the leader; until there is \
                     one, only nodes whose --peers name the new address find it"
                ));
            }
            continue;
        }

        match peers.get(node_id) {
            Some(address) if *address != member.peers => sentences.push(format!(
                "--peers says that node {node_id} is at {address}, but the cluster knows it at {}, where this node calls it: if node \
                 {node_id} has not moved, correct --peers; if it has, this node tries {address} while no majority answers",
                member.peers
            )),
            Some(_) => {}
            None => sentences.push(format!(
                "--peers does not name node {node_id}, which is a member of the cluster at {}",
                member.peers
            )),
        }
    }

    let non_members = peers.keys().filter(|node_id| !members.contains_key(node_id));
    sentences.extend(non_members.map(|node_id| {
        format!("--peers names node {node_id}, which is not a member of the cluster: it is ignored")
    }));
    sentences
}

#[cfg(test)]
mod tests {
    use super::*;

    fn at(address: &str) -> Addresses {
        Addresses::one(address.to_owned())
    }

    #[test]
    fn a_silent_peer_is_described_with_its_address_and_error() {
        let peers = BTreeMap::from([(2, "b:1".to_owned()), (3, "c:1".to_owned())]);
        let answers =
            BTreeMap::from([(2, Ok(HelloReply::default())), (3, Err("timed out".to_owned()))]);
        assert_eq!(silent(&peers, &answers), "node 3 at c:1: timed out");
    }

    #[test]
    fn each_difference_gives_a_warning() {
        let members = BTreeMap::from([(1, at("a:1")), (2, at("b:1")), (3, at("c:1"))]);
        let peers = |list: &[(u64, &str)]| -> BTreeMap<u64, String> {
            list.iter().map(|(node_id, address)| (*node_id, address.to_string())).collect()
        };
        let same = peers(&[(1, "a:1"), (2, "b:1"), (3, "c:1")]);
        assert_eq!(contradictions(1, &at("a:1"), &same, &members), [""; 0]);
        let other = peers(&[(1, "a:9"), (2, "b:9"), (4, "d:1")]);
        let warnings = contradictions(1, &at("a:9"), &other, &members);
        let prefixes = [
            "the cluster knows this node at a:1, but it was started at a:9",
            "--peers says that node 2 is at b:9, but the cluster knows it at b:1",
            "--peers does not name node 3",
            "--peers names node 4, which is not a member",
        ];
        assert_eq!(warnings.len(), prefixes.len(), "{warnings:?}");
        for (warning, prefix) in warnings.iter().zip(prefixes) {
            assert!(warning.starts_with(prefix), "{warning}");
        }
    }
}
