//! Which nodes are asked for the time: one source and one spare, and more only while there is no
//! source.

use std::collections::BTreeSet;
use std::time::Duration;

use jam_link::Address;
use tokio::time::Instant;

use crate::net::connection::nodes::Ranked;

/// After this long without a source, all voters are asked: the spare may be cut off, or name an
/// address that can't be reached.
const ASK_ALL_AFTER: Duration = Duration::from_millis(500);

#[derive(Default)]
pub(super) struct Choice {
    /// The edge whose time is to be used, or `None` to use the leader's.
    pub edge: Option<Address>,
    spare: Option<Address>,
    /// An edge that suits better than the home node, and is probed until the listener can return to
    /// it.
    pub candidate: Option<Address>,
    searching_since: Option<Instant>,
}

/// What the choice depends on.
pub(super) struct Situation<'a> {
    /// The known nodes, best first.
    pub nodes: &'a [Ranked],
    /// The node whose time is used, if it answers.
    pub source: Option<&'a Ranked>,
    /// The leader that was named last.
    pub leader: Option<&'a Ranked>,
    pub has_time: bool,
}

impl Choice {
    /// Updates the choice, and returns the addresses to probe.
    pub fn update(&mut self, situation: &Situation<'_>) -> BTreeSet<Address> {
        let &Situation { nodes, source, leader, has_time } = situation;
        let Some(home) = nodes.first() else { return BTreeSet::new() };

        // The time comes from the home node if that is a usable edge, and otherwise from the
        // leader.
        let is_usable =
            !home.is_shunned || source.is_none_or(|source| source.address == home.address);
        let edge = (home.is_edge() && is_usable).then_some(home);
        let source = source.filter(|source| !source.is_edge() || source.address == home.address);
        let primary = edge.or(source).or(leader);

        let is_eligible = |node: &&Ranked| {
            let mut excluded = primary.into_iter().chain(edge.and(leader));
            !node.is_shunned && !excluded.any(|other| other.is_same_node(node))
        };
        let kept = nodes.iter().find(|node| Some(&node.address) == self.spare.as_ref());
        let kept = kept.filter(|node| node.is_edge() == edge.is_some());
        let spare = [home].into_iter().chain(kept).chain(nodes).find(is_eligible);
        // A slow edge is recognized by comparison, so the leader is better than no spare.
        let spare = spare.or(edge.and(leader).filter(|leader| !leader.is_shunned));
        let candidate =
            nodes.iter().find(|node| node.is_edge() && !node.is_shunned && node.fit < home.fit);

        let since = self.searching_since.unwrap_or_else(Instant::now);
        self.searching_since = source.is_none().then_some(since);
        let is_stuck = since.elapsed() >= ASK_ALL_AFTER
            || (!has_time && primary.is_none_or(|node| node.is_shunned));
        let asks_all = source.is_none() && is_stuck && edge.is_none_or(|edge| edge.is_shunned);
        let voters = nodes.iter().filter(|node| asks_all && !node.is_edge());

        let address = |node: &Ranked| node.address.clone();
        self.edge = edge.map(address);
        self.spare = spare.map(address);
        self.candidate = candidate.map(address);

        [primary, source, spare, candidate]
            .into_iter()
            .flatten()
            .chain(voters)
            .map(address)
            .collect()
    }
}
