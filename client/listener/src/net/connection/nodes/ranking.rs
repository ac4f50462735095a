//! The order in which one listener prefers the nodes. It is stable, and differs between listeners.

use std::collections::BTreeMap;
use std::time::Duration;

use jam_link::Address;
use jam_proto::node_id;
use tokio::time::Instant;

/// A node that failed or was outdated comes last for this long.
const SHUN_FOR: Duration = Duration::from_secs(10);

/// How well a node suits this listener; best first.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Fit {
    /// The edge that the listener was pointed at.
    Entry,
    /// An edge if the listener was pointed at one, otherwise a voter.
    SameKind,
    OtherKind,
    /// The leader, if the listener was pointed at an edge.
    LastResort,
}

/// What is known of one address.
#[derive(Clone, Debug)]
pub struct Ranked {
    pub address: Address,
    /// The node's Raft id, if it is known.
    pub id: Option<u64>,
    pub(crate) fit: Fit,
    pub is_shunned: bool,
}

impl Ranked {
    pub(crate) fn is_edge(&self) -> bool {
        self.id.is_some_and(node_id::is_edge)
    }

    /// Compares the ids too, because a node may have several addresses.
    pub fn is_same_node(&self, other: &Self) -> bool {
        self.address == other.address || (self.id.is_some() && self.id == other.id)
    }
}

#[derive(Default)]
pub(super) struct Ranking {
    /// The edge that the listener was pointed at, if any.
    pub entry: Option<Address>,
    /// The id and address of the leader that was named last.
    pub leader: Option<(u64, Address)>,
    pub ids: BTreeMap<Address, u64>,
    pub failed: BTreeMap<Address, Instant>,
    tie_breakers: BTreeMap<Address, u32>,
}

impl Ranking {
    pub fn describe(&self, address: &Address) -> Ranked {
        let id = self.ids.get(address).copied();
        let leads = self.leader.as_ref().is_some_and(|(leader, _)| Some(*leader) == id);
        let fit = match (&self.entry, id.is_some_and(node_id::is_edge)) {
            (Some(entry), true) if entry == address => Fit::Entry,
            (Some(_), true) | (None, false) => Fit::SameKind,
            (Some(_), false) if leads => Fit::LastResort,
            _ => Fit::OtherKind,
        };
        let is_shunned = self.failed.get(address).is_some_and(|at| at.elapsed() < SHUN_FOR);
        Ranked { address: address.clone(), id, fit, is_shunned }
    }

    /// Sorts the nodes, best first. `home` stays first until it is shunned.
    pub fn sort(&mut self, all: &[Address], home: Option<&Address>) -> Vec<Ranked> {
        let mut ranked: Vec<Ranked> = all.iter().map(|address| self.describe(address)).collect();
        ranked.sort_by_cached_key(|node| {
            let tie = *self.tie_breakers.entry(node.address.clone()).or_insert_with(rand::random);
            let failed = self.failed.get(&node.address).copied();
            (node.is_shunned, home != Some(&node.address), node.fit, failed, tie)
        });
        ranked
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn listeners_of_an_edge_spread_over_the_other_edges_and_spare_the_leader() {
        let ids = [1, 2, 100_000_103, 100_000_304, 100_000_505];
        let all = ids.map(|id| Address::parse(&format!("n{id}:1")).expect("an address"));
        let order = |_| {
            let mut ranking = Ranking {
                entry: Some(all[3].clone()),
                leader: Some((1, all[0].clone())),
                ids: all.iter().cloned().zip(ids).collect(),
                ..Ranking::default()
            };
            ranking.sort(&all, None).iter().filter_map(|node| node.id.map(node_id::of)).collect()
        };
        let orders: BTreeSet<Vec<u64>> = (0..100).map(order).collect();
        assert_eq!(orders, BTreeSet::from([vec![4, 3, 5, 2, 1], vec![4, 5, 3, 2, 1]]));
    }
}
