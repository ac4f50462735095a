//! Draws the ordinary faults of a plan. A rougher profile has more kinds of them.

use std::collections::BTreeSet;

use super::{FaultKind, Profile, client_machines, node_name};
use crate::history::seed::Stream;

/// The largest jump of a wall clock, which is 25 hours.
const WALL_JUMP_SECS_MAX: i64 = 90_000;
/// The most free space that a nearly full disk has.
const FREE_BYTES_MAX: u64 = 200_000;
/// A power cut or a disk error strikes within this many writes.
const WRITES_MAX: i64 = 60;
/// In the roughest profile, some more power cuts strike within this many writes.
const EARLY_WRITES_MAX: i64 = 8;

impl FaultKind {
    /// Draws a fault for a cluster with this many voters.
    pub(super) fn draw(profile: Profile, voters: u64, draws: &mut Stream) -> Self {
        // The two nodes are always different.
        let node = draws.below(voters) + 1;
        let other_node = (node + draws.below(voters - 1)) % voters + 1;
        let draw_nodes = |draws: &mut Stream| match draws.below(6) {
            0 => (1..=voters).collect(),
            1 => BTreeSet::from([node, other_node]),
            _ => BTreeSet::from([node]),
        };

        // A profile uses only this many of the numbers in the table below.
        let choices = match profile {
            Profile::Calm => 4,
            Profile::Rough => 13,
            Profile::Hell => 15,
        };
        match draws.below(choices) {
            0 => Self::Kill { nodes: draw_nodes(draws) },
            1 | 2 => draw_cut(node, other_node, draws),
            3 => Self::Hold { one: node_name(node), other: node_or_client(other_node, draws) },
            4 => Self::Power { nodes: draw_nodes(draws) },
            5 => Self::Fuse { node, writes: draws.within(1..=WRITES_MAX) as u64 },
            6 => Self::Wall {
                host: node_or_client(node, draws),
                by_secs: draws.within(-WALL_JUMP_SECS_MAX..=WALL_JUMP_SECS_MAX),
            },
            7 => Self::Slow { node },
            8 => Self::Wipe { node },
            9 if draws.one_in(3) => Self::Stop { hosts: BTreeSet::from([draw_client(draws)]) },
            9 => Self::Stop { hosts: draw_nodes(draws).into_iter().map(node_name).collect() },
            10 => Self::Sleep { host: node_or_client(node, draws) },
            11 => Self::Full { node, bytes: draws.below(FREE_BYTES_MAX) },
            12 => Self::Churn { client: draw_client(draws) },
            13 => Self::DiskError { node, writes: draws.within(1..=WRITES_MAX) as u64 },
            _ => Self::Fuse { node, writes: draws.within(1..=EARLY_WRITES_MAX) as u64 },
        }
    }
}

/// Draws a cut between `node` and either `other_node` or a client. One in three cuts is one-way.
fn draw_cut(node: u64, other_node: u64, draws: &mut Stream) -> FaultKind {
    let one = node_name(node);
    let other = node_or_client(other_node, draws);
    let both = !draws.one_in(3);

    if draws.one_in(2) {
        FaultKind::Cut { from: one, to: other, both }
    } else {
        FaultKind::Cut { from: other, to: one, both }
    }
}

/// The name of the node's machine or, one time in three, of a random client machine. So most faults
/// affect nodes.
fn node_or_client(node: u64, draws: &mut Stream) -> String {
    if draws.one_in(3) { draw_client(draws) } else { node_name(node) }
}

fn draw_client(draws: &mut Stream) -> String {
    let mut machines = client_machines();
    let index = draws.below(machines.len() as u64) as usize;
    machines.swap_remove(index)
}
