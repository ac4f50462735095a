//! The faults that a profile draws from.

use std::collections::BTreeSet;

use super::{FaultKind, Profile, clients, node_name};
use crate::history::seed::Stream;

impl FaultKind {
    pub(super) fn draw(profile: Profile, nodes: u64, draws: &mut Stream) -> Self {
        let node = draws.below(nodes) + 1;
        let other = (node + draws.below(nodes - 1)) % nodes + 1;
        let some = |draws: &mut Stream| match draws.below(6) {
            0 => (1..=nodes).collect(),
            1 => BTreeSet::from([node, other]),
            _ => BTreeSet::from([node]),
        };
        let client = |draws: &mut Stream| {
            let mut clients = clients();
            clients.swap_remove(draws.below(clients.len() as u64) as usize)
        };
        // Most links that break are between nodes.
        let peer = |draws: &mut Stream| {
            if draws.one_in(3) { client(draws) } else { node_name(other) }
        };
        let any = |draws: &mut Stream| {
            if draws.one_in(3) { client(draws) } else { node_name(node) }
        };
        let kinds = match profile {
            Profile::Calm => 4,
            Profile::Rough => 13,
            Profile::Hell => 15,
        };
        match draws.below(kinds) {
            0 => Self::Kill { nodes: some(draws) },
            1 | 2 => {
                let (one, other, both) = (node_name(node), peer(draws), !draws.one_in(3));
                let (from, to) = if draws.one_in(2) { (one, other) } else { (other, one) };
                Self::Cut { from, to, both }
            }
            3 => Self::Hold { one: node_name(node), other: peer(draws) },
            4 => Self::Power { nodes: some(draws) },
            5 => Self::Fuse { node, writes: draws.within(1..=60) as u64 },
            6 => Self::Wall { host: any(draws), by_secs: draws.within(-90_000..=90_000) },
            7 => Self::Slow { node },
            8 => Self::Wipe { node },
            9 if draws.one_in(3) => Self::Stop { hosts: BTreeSet::from([client(draws)]) },
            9 => Self::Stop { hosts: some(draws).into_iter().map(node_name).collect() },
            10 => Self::Sleep { host: any(draws) },
            11 => Self::Full { node, bytes: draws.below(200_000) },
            12 => Self::Churn { client: client(draws) },
            13 => Self::DiskError { node, writes: draws.within(1..=60) as u64 },
            _ => Self::Fuse { node, writes: draws.within(1..=8) as u64 },
        }
    }
}
