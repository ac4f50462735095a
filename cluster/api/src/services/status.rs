//! Who leads and who is alive, by what all members say.

use std::collections::BTreeMap;

use futures_util::future::join_all;
use jam_engine::group::forward::Asked;
use jam_engine::group::shard::Member;
use jam_engine::group::split;
use jam_proto::place;
use jam_proto::wire::v1::{ClusterStatusReply, NodeStatus};

use super::cluster::ClusterService;

impl ClusterService {
    /// What this node knows once it has asked the others. Every client begins with this call, so it
    /// waits for no edge: the leader says which of them are alive.
    pub(super) async fn merged_status(&self) -> ClusterStatusReply {
        let mut members = self.group.status().members;
        members.retain(|member| !member.is_edge() && !self.group.is_known_absent(member));
        self.status_from(&members).await
    }

    /// What this node knows once it has asked these members.
    pub(super) async fn status_from(&self, members: &[Member]) -> ClusterStatusReply {
        let own = self.own_status();
        let answers = join_all(members.iter().map(|member| self.ask(member))).await;
        merge(own, members, answers)
    }

    /// What this node knows without asking anybody.
    pub(super) fn own_status(&self) -> ClusterStatusReply {
        let status = self.group.status();
        // A leader that was not heard for long may lead no more, and nothing reaches it from here.
        // One without a lease does not lead now.
        let leader = status.leader.filter(|leader| match *leader == status.id {
            true => status.leads_with_lease,
            false => self.group.contact().is_live(),
        });
        let nodes = status.members.iter().map(|member| NodeStatus {
            id: member.id,
            address: member.addresses.clients.clone(),
            role: role(member, leader).to_owned(),
            applied: if member.id == status.id {
                status.applied
            } else {
                member.matched.filter(|_| member.is_edge()).unwrap_or(0).min(status.applied)
            },
            alive: member.id == status.id || (member.is_edge() && member.alive == Some(true)),
            place: member.place,
            is_drained: member.id == status.id
                && (*self.group.drained().borrow() || self.group.is_outdated()),
        });
        let split = split::warning(&self.group);
        ClusterStatusReply {
            cluster_id: self.cluster_id.clone(),
            leader: leader.unwrap_or(0),
            term: status.term,
            epoch: self.group.read(|shard| shard.epoch().epoch),
            level: self.group.read(|shard| shard.level().0),
            is_level_held: self.group.read(|shard| shard.is_level_held()),
            split_warning: split.text,
            is_replaced: split.is_replaced,
            answered_by: status.id,
            nodes: nodes.collect(),
        }
    }

    /// What `member` says of itself, if it is there.
    async fn ask(&self, member: &Member) -> Option<ClusterStatusReply> {
        if member.id == self.group.status().id {
            return Some(self.own_status());
        }
        match self.forwarder.ask(member).await {
            Asked::Answers(status) => Some(*status),
            Asked::Refuses | Asked::Silent => None,
        }
    }
}

/// Completes what this node knows with what the others say: the newest term knows the leader best.
fn merge(
    mut own: ClusterStatusReply,
    members: &[Member],
    answers: Vec<Option<ClusterStatusReply>>,
) -> ClusterStatusReply {
    // Those that say of themselves that they do not lead, and in which term they know that.
    let mut denies = BTreeMap::new();
    for (member, answer) in members.iter().zip(answers) {
        let Some(answer) = answer else { continue };
        if answer.leader != member.id {
            denies.insert(member.id, answer.term);
        }
        for edge in answer.nodes.iter().filter(|node| node.alive && place::is_edge(node.id)) {
            if let Some(node) = own.nodes.iter_mut().find(|node| node.id == edge.id && !node.alive)
            {
                (node.alive, node.applied) = (true, edge.applied);
            }
        }
        if let Some(node) = own.nodes.iter_mut().find(|node| node.id == member.id) {
            node.alive = true;
            let themselves = answer.nodes.iter().find(|node| node.id == member.id);
            node.applied = themselves.map_or(node.applied, |node| node.applied);
            node.is_drained = themselves.is_some_and(|node| node.is_drained);
        }
        if (answer.term, answer.leader != 0) > (own.term, own.leader != 0) {
            own.term = answer.term;
            own.leader = answer.leader;
        }
        own.epoch = own.epoch.max(answer.epoch);
        own.level = own.level.max(answer.level);
        if own.split_warning.is_empty() || (answer.is_replaced && !own.is_replaced) {
            own.split_warning = answer.split_warning;
            own.is_replaced = answer.is_replaced;
        }
    }
    // A leader that is known to be gone leads nobody, nor does one that says so itself: what is
    // left is an election.
    let is_gone = own.nodes.iter().any(|node| node.id == own.leader && !node.alive);
    if is_gone || denies.get(&own.leader).is_some_and(|term| *term >= own.term) {
        own.leader = 0;
    }
    for node in &mut own.nodes {
        if node.id == own.leader {
            node.role = "leader".to_owned();
        } else if node.role == "leader" {
            node.role = "voter".to_owned();
        }
    }
    own
}

fn role(member: &Member, leader: Option<u64>) -> &'static str {
    match member {
        member if leader == Some(member.id) => "leader",
        Member { voter: true, .. } => "voter",
        Member { voter: false, .. } => "learner",
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use jam_engine::raft::addresses::Addresses;

    fn member(id: u64) -> Member {
        Member {
            id,
            place: id,
            addresses: Addresses::one(format!("127.0.0.1:{id}")),
            voter: true,
            matched: None,
            alive: None,
        }
    }

    fn answer(by: u64, leader: u64, term: u64, applied: u64) -> ClusterStatusReply {
        let nodes = (1..=3).map(|id| NodeStatus {
            id,
            role: role(&member(id), Some(leader)).to_owned(),
            applied: if id == by { applied } else { 0 },
            alive: id == by,
            ..Default::default()
        });
        ClusterStatusReply {
            leader,
            term,
            answered_by: by,
            nodes: nodes.collect(),
            ..Default::default()
        }
    }

    #[test]
    fn a_split_that_one_member_has_noticed_is_in_the_status_of_all() {
        let noticed = ClusterStatusReply {
            split_warning: "Split.".to_owned(),
            is_replaced: true,
            ..answer(2, 2, 1, 0)
        };
        let answers = vec![Some(noticed), Some(answer(3, 2, 1, 0))];
        let merged = merge(answer(1, 2, 1, 0), &[member(2), member(3)], answers);
        assert_eq!(merged.split_warning, "Split.");
        assert!(merged.is_replaced);
    }

    #[test]
    fn the_newest_term_names_the_leader() {
        let members = [member(1), member(2), member(3)];
        let own = answer(1, 3, 4, 10);
        let answers = vec![Some(own.clone()), Some(answer(2, 2, 5, 12)), None];
        let merged = merge(own, &members, answers);
        assert_eq!((merged.leader, merged.term), (2, 5));
        let seen: Vec<_> = merged
            .nodes
            .iter()
            .map(|node| (node.role.as_str(), node.applied, node.alive))
            .collect();
        assert_eq!(seen, [("voter", 10, true), ("leader", 12, true), ("voter", 0, false)]);
    }

    #[test]
    fn a_leader_without_a_lease_is_none() {
        let members = [member(1), member(2), member(3)];
        let own = answer(1, 3, 4, 10);
        // It hears a majority no more, while its heartbeats still arrive.
        let leads_nobody = answer(3, 0, 4, 11);
        let merged =
            merge(own.clone(), &members, vec![Some(own.clone()), None, Some(leads_nobody)]);
        assert_eq!(merged.leader, 0);
        // What it said in an earlier term does not count.
        let earlier = answer(3, 0, 3, 9);
        let merged = merge(own.clone(), &members, vec![Some(own), None, Some(earlier)]);
        assert_eq!(merged.leader, 3);
    }

    #[test]
    fn a_dead_leader_is_none() {
        let members = [member(1), member(2), member(3)];
        let own = answer(1, 3, 4, 10);
        let merged = merge(own.clone(), &members, vec![Some(own), None, None]);
        assert_eq!(merged.leader, 0);
        assert!(merged.nodes.iter().all(|node| node.role == "voter"));
    }
}
