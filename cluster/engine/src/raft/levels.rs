//! Which feature level the members' builds allow.
//!
//! The decision is pure ([`decide`]); asking the members is not.

use std::time::Duration;

use futures_util::future::join_all;
use jam_proto::level::FeatureLevel;
use openraft::async_runtime::WatchReceiver;
use tonic::Status;

use super::handle::Handle;
use super::types::PeerNode;

/// The timeout of one member's response.
const ASK_TIMEOUT: Duration = Duration::from_millis(500);

/// The feature level that a member reports.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct MemberLevel {
    /// The `--id` of its jamd.
    pub node_id: u64,
    /// The highest level that it allows the cluster to rise to, or `None` if it does not respond.
    pub allowed: Option<FeatureLevel>,
}

/// Why the level can't rise.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Held {
    /// The level is already the highest that this build supports or the operator allows.
    #[error("the cluster is at feature level {0} already, the highest that its nodes allow")]
    AtTop(FeatureLevel),
    /// A member runs an older build, or was started with `--level-max`.
    #[error(
        "node {node_id} allows feature level {allowed} only: upgrade it, or start it without --level-max"
    )]
    Below {
        /// The `--id` of the node that holds the level down.
        node_id: u64,
        /// The highest level that it allows.
        allowed: FeatureLevel,
    },
    /// Members that don't answer may run an older build.
    #[error(
        "{} answer, and may run an older build: start each such node, or run `jam cluster feature-level raise --force` if it is permanently lost",
        silent_nodes(.0)
    )]
    Silent(Vec<u64>),
}

fn silent_nodes(node_ids: &[u64]) -> String {
    let list: Vec<String> = node_ids.iter().map(u64::to_string).collect();
    match list.len() {
        1 => format!("node {} does not", list[0]),
        _ => format!("nodes {} do not", list.join(", ")),
    }
}

/// Decides which level to rise to. A member that does not respond counts as old, unless the
/// operator forces the rise.
pub fn decide(
    in_force: FeatureLevel,
    members: &[MemberLevel],
    force: bool,
) -> Result<FeatureLevel, Held> {
    let answers = members.iter().filter_map(|member| Some((member.allowed?, member.node_id)));
    let Some((lowest, node_id)) = answers.min() else { return Err(Held::AtTop(in_force)) };
    let highest = members.iter().filter_map(|member| member.allowed).max();
    if highest.is_some_and(|highest| highest <= in_force) {
        return Err(Held::AtTop(in_force));
    }
    if lowest <= in_force {
        return Err(Held::Below { node_id, allowed: lowest });
    }
    let silent = members.iter().filter(|member| member.allowed.is_none());
    let silent: Vec<u64> = silent.map(|member| member.node_id).collect();
    if !silent.is_empty() && !force {
        return Err(Held::Silent(silent));
    }
    Ok(lowest)
}

impl Handle {
    /// Asks each member, this node included, which feature level it allows. Edges do not count, nor
    /// do personal machines that are away. Below the floor, nothing is served meanwhile, so only a
    /// voter is waited for.
    pub async fn member_levels(&self) -> Vec<MemberLevel> {
        let membership = self.raft.metrics().borrow_watched().membership_config.clone();
        let counted = membership.nodes().filter(|(id, _)| !jam_proto::node_id::is_edge(**id));
        let counted: Vec<_> = counted.collect();
        let membership = &membership;
        let is_below_floor = self.state.read().shard.level() < FeatureLevel::FLOOR;
        let asking = counted.into_iter().map(|(&id, node)| async move {
            let allowed = match self.own.node == Some(id) {
                true => Some(self.levels.allowed),
                false => self.ask_level(node).await.ok(),
            };
            let votes = membership.voter_ids().any(|it| it == id);
            let record = self.state.read().shard.machine(id).cloned();
            let may_be_away = (is_below_floor && !votes)
                || record.is_some_and(|it| it.is_personal && (it.is_away || !votes));
            (allowed.is_some() || !may_be_away)
                .then_some(MemberLevel { node_id: node.node_id, allowed })
        });
        join_all(asking).await.into_iter().flatten().collect()
    }

    /// Asks a member for its level. A node that responds from another data folder is not that
    /// member, so its response is rejected.
    async fn ask_level(&self, node: &PeerNode) -> Result<FeatureLevel, Status> {
        let answer = self.hello(&node.addresses.peers, ASK_TIMEOUT).await?;
        match answer.incarnation[..] == node.incarnation[..] {
            true => Ok(FeatureLevel(answer.level)),
            false => Err(Status::failed_precondition("another data folder answers")),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn members(allowed: [Option<u32>; 3]) -> Vec<MemberLevel> {
        let member = |(node_id, allowed): (u64, Option<u32>)| MemberLevel {
            node_id,
            allowed: allowed.map(FeatureLevel),
        };
        (1..).zip(allowed).map(member).collect()
    }

    #[test]
    fn every_member_must_allow_the_level() {
        let at = FeatureLevel(1);
        let below = |node_id, allowed| Err(Held::Below { node_id, allowed: FeatureLevel(allowed) });
        for (allowed, force, expected) in [
            ([Some(2), Some(2), Some(2)], false, Ok(FeatureLevel(2))),
            ([Some(3), Some(2), Some(4)], false, Ok(FeatureLevel(2))),
            ([Some(1), Some(1), Some(1)], false, Err(Held::AtTop(at))),
            ([Some(2), Some(1), Some(2)], false, below(2, 1)),
            ([Some(2), Some(0), None], true, below(2, 0)),
            ([Some(2), None, Some(2)], false, Err(Held::Silent(vec![2]))),
            ([Some(2), None, None], false, Err(Held::Silent(vec![2, 3]))),
            ([Some(2), None, Some(3)], true, Ok(FeatureLevel(2))),
        ] {
            assert_eq!(decide(at, &members(allowed), force), expected, "{allowed:?} {force}");
        }
    }

    #[test]
    fn the_error_message_says_what_to_do() {
        assert_eq!(
            Held::Silent(vec![2, 3]).to_string(),
            "nodes 2, 3 do not answer, and may run an older build: start each such node, or run `jam cluster feature-level raise --force` if it \
             is permanently lost"
        );
    }
}
