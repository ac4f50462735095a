//! Decides from the peers' reports whether this node must stop. It does no I/O.

use super::callers::{PROCESSES_MAX, Word};
use crate::disk::identity::Id;

/// Why a node must stop.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Unfit {
    /// Another node has replaced this one in the membership.
    #[error(
        "node {node_id} was replaced: another data folder votes in its place. Its data folder must never be used again: move it away. \
         If the other one is lost too, run `jam --servers … cluster replace {node_id}` and start jamd with an empty folder"
    )]
    Replaced {
        /// This node's Raft id.
        node: u64,
        /// This node's `--id`.
        node_id: u64,
        /// The Raft id of the replacement.
        by: u64,
    },
    /// An operator has removed this node from the cluster.
    #[error(
        "node {node_id} was removed from its cluster. Its data folder must never be used again: move it away. To bring the node \
         back, run `jam --servers … cluster add {node_id}` and start jamd with an empty folder"
    )]
    Removed {
        /// This node's `--id`.
        node_id: u64,
    },
    /// An operator has removed this node from a cluster that grows by tokens.
    #[error(
        "node {node_id} was removed from its cluster, and its data must never be used again. To join again, get a new token with \
         `jam cluster invite` and pass it to --join; the old data is then kept aside"
    )]
    RemovedMachine {
        /// This node's `--id`.
        node_id: u64,
    },
    /// Another process runs with the same data folder.
    #[error(
        "another process, which started earlier, runs as node {}{}: this data folder or that one is a copy of the other. \
         Remove the copy; only one of them may ever run",
        jam_proto::node_id::of(*.node),
        address_suffix(.address)
    )]
    Copied {
        /// This node's Raft id.
        node: u64,
        /// The address at which the other process answered, if it did.
        address: Option<String>,
    },
}

fn address_suffix(address: &Option<String>) -> String {
    address.as_ref().map(|address| format!(" at {address}")).unwrap_or_default()
}

/// Everything that peers have reported about this process since it started.
#[derive(Clone, Debug, Default)]
pub struct Evidence {
    /// The highest Raft id that votes under this node id, according to members that no longer know
    /// this data folder.
    holder: u64,
    /// Whether a member has reported that the log removed this node id, and that the node has left
    /// the membership. This is final.
    is_removed: bool,
    /// The most recently reported other processes of the same data folder.
    others: Vec<Rival>,
}

#[derive(Clone, Debug)]
struct Rival {
    other: Id,
    stays: bool,
    ends: bool,
    address: Option<String>,
}

impl Evidence {
    /// Records a report that the Raft id `node` votes under this node's id, and that this data
    /// folder no longer belongs to a member.
    pub fn held_by(&mut self, node: u64) {
        self.holder = self.holder.max(node);
    }

    /// Records a member's report of whether this node was removed.
    pub fn removed(&mut self, is_removed: bool) {
        self.is_removed |= is_removed;
    }

    /// Records a member's verdict concerning another process.
    pub fn record_verdict(&mut self, verdict: Word) {
        match verdict {
            Word::Stays(other) => self.rival(other).stays = true,
            Word::Ends(other) => self.rival(other).ends = true,
            Word::Alone | Word::Unsettled(_) => {}
        }
    }

    /// Records that another process of this data folder answered at `address`.
    pub fn met(&mut self, other: Id, address: &str) {
        self.rival(other).address = Some(address.to_owned());
    }

    /// Returns the processes against which this one was told to stay. Each call includes them as an
    /// acknowledgement.
    pub fn stays_over(&self) -> Vec<Id> {
        self.others.iter().filter(|rival| rival.stays).map(|rival| rival.other).collect()
    }

    fn rival(&mut self, other: Id) -> &mut Rival {
        let known = self.others.iter().position(|rival| rival.other == other);
        let rival = match known {
            Some(at) => self.others.remove(at),
            None => Rival { other, stays: false, ends: false, address: None },
        };
        if self.others.len() >= PROCESSES_MAX {
            self.others.remove(0);
        }
        self.others.push(rival);
        self.others.last_mut().expect("it was pushed")
    }

    /// Decides whether the process `own`, with the Raft id `node` and the node id `node_id`, must
    /// stop. `None` means that it continues.
    ///
    /// A member's report is only as recent as its log. Raft ids increase, so only a higher id
    /// counts as a replacement.
    ///
    /// Members may disagree about which of two processes started earlier. A process that is told to
    /// stop knows that the other one was told to stay (see [`super::callers`]). If both received
    /// both verdicts, the smaller process id stays. So exactly one of them stops.
    pub fn conclude(&self, own: Id, node: u64, node_id: u64) -> Option<Unfit> {
        if self.holder > node {
            return Some(Unfit::Replaced { node, node_id, by: self.holder });
        }
        if self.is_removed {
            return Some(Unfit::Removed { node_id });
        }
        let must_end = |rival: &&Rival| rival.ends && (!rival.stays || own > rival.other);
        let rival = self.others.iter().find(must_end)?;
        Some(Unfit::Copied { node, address: rival.address.clone() })
    }
}

#[cfg(test)]
mod tests {
    use super::super::callers::{Callers, Process};
    use super::*;

    const LOW: Id = Id([1; 16]);
    const HIGH: Id = Id([2; 16]);

    #[test]
    fn a_node_stops_only_on_conclusive_evidence() {
        #[derive(Clone, Copy)]
        enum Report {
            Holder(u64),
            Word(Word),
        }
        use Report::{Holder, Word as Says};
        let copied = || Some(Unfit::Copied { node: 3, address: None });
        let replaced = |by| Some(Unfit::Replaced { node: 3, node_id: 3, by });
        for (own, reports, concluded) in [
            // Neither silence nor an undecided verdict stops the process.
            (LOW, vec![], None),
            (LOW, vec![Holder(0)], None),
            (LOW, vec![Says(Word::Alone)], None),
            (LOW, vec![Says(Word::Unsettled(HIGH))], None),
            // A lagging member reports this node's predecessor.
            (LOW, vec![Holder(2)], None),
            (LOW, vec![Holder(0), Holder(101), Holder(0)], replaced(101)),
            (LOW, vec![Holder(102), Holder(101), Says(Word::Ends(HIGH))], replaced(102)),
            (LOW, vec![Says(Word::Stays(HIGH))], None),
            (LOW, vec![Says(Word::Ends(HIGH))], copied()),
            (HIGH, vec![Says(Word::Ends(LOW)), Says(Word::Unsettled(LOW))], copied()),
            // Members disagree.
            (LOW, vec![Says(Word::Ends(HIGH)), Says(Word::Stays(HIGH))], None),
            (HIGH, vec![Says(Word::Stays(LOW)), Says(Word::Ends(LOW))], copied()),
            // The process wins against one rival and loses against another.
            (LOW, vec![Says(Word::Stays(HIGH)), Says(Word::Ends(Id([3; 16])))], copied()),
        ] {
            let mut evidence = Evidence::default();
            let mut text = String::new();
            for report in reports {
                match report {
                    Holder(node) => evidence.held_by(node),
                    Says(verdict) => evidence.record_verdict(verdict),
                }
                text += match report {
                    Holder(node) => format!("held by {node}; "),
                    Says(verdict) => format!("{verdict:?}; "),
                }
                .as_str();
            }
            assert_eq!(evidence.conclude(own, 3, 3), concluded, "{own}: {text}");
        }
    }

    #[test]
    fn the_error_message_says_what_to_do() {
        let mut evidence = Evidence::default();
        evidence.record_verdict(Word::Ends(HIGH));
        evidence.met(HIGH, "127.0.0.1:7703");
        let message = evidence.conclude(LOW, 3, 3).expect("it ends").to_string();
        assert!(
            message.contains("runs as node 3 at 127.0.0.1:7703: ")
                && message.contains("Remove the copy")
        );
        evidence.held_by(101);
        let message = evidence.conclude(LOW, 3, 3).expect("it ends").to_string();
        assert!(
            message.contains("node 3 was replaced") && message.contains("cluster replace 3"),
            "{message}"
        );
    }

    /// Simulates two processes of one data folder and some members. Requests and replies get lost,
    /// members restart, and the ages that they see are wrong.
    struct Simulation {
        rng_state: u64,
        members: Vec<Callers>,
        processes: Vec<(Id, Evidence)>,
    }

    impl Simulation {
        fn new(seed: u64) -> Self {
            let mut simulation = Self {
                rng_state: seed.wrapping_mul(0x9e37_79b9_7f4a_7c15),
                members: vec![],
                processes: vec![],
            };
            for _ in 0..1 + simulation.draw(3) {
                simulation.members.push(Callers::default());
            }
            for id in [LOW, HIGH] {
                simulation.processes.push((id, Evidence::default()));
            }
            simulation
        }

        /// Returns a random number below `end`, using SplitMix64.
        fn draw(&mut self, end: u64) -> u64 {
            self.rng_state = self.rng_state.wrapping_add(0x9e37_79b9_7f4a_7c15);
            let mixed =
                (self.rng_state ^ (self.rng_state >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
            let mixed = (mixed ^ (mixed >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
            (mixed ^ (mixed >> 31)) % end
        }

        fn call(&mut self, from: usize, to: usize, lost: bool, age_ms: u64, now_ms: i64) {
            let (id, evidence) = &mut self.processes[from];
            let process = Process { id: *id, age_ms, stays_over: evidence.stays_over() };
            let verdict = self.members[to].record_call(Id([9; 16]), process, now_ms);
            if !lost {
                evidence.record_verdict(verdict);
            }
        }

        fn ended(&self) -> Vec<usize> {
            let ends = |at: &usize| {
                let (id, evidence) = &self.processes[*at];
                evidence.conclude(*id, 3, 3).is_some()
            };
            (0..2).filter(ends).collect()
        }
    }

    #[test]
    fn one_of_two_processes_ends_and_never_both() {
        for seed in 0..20_000 {
            let mut simulation = Simulation::new(seed);
            let mut now_ms = 100_000;
            for _ in 0..simulation.draw(30) {
                now_ms += 10;
                let running: Vec<usize> =
                    (0..2).filter(|at| !simulation.ended().contains(at)).collect();
                assert!(!running.is_empty(), "both ended by seed {seed}");
                let from = running[simulation.draw(running.len() as u64) as usize];
                let to = simulation.draw(simulation.members.len() as u64) as usize;
                if simulation.draw(10) == 0 {
                    simulation.members[to] = Callers::default();
                }
                let lost = simulation.draw(3) == 0;
                let age_ms = simulation.draw(1000);
                simulation.call(from, to, lost, age_ms, now_ms);
            }
            // From now on nothing fails, and each running process calls every member.
            for _ in 0..8 {
                for from in 0..2 {
                    for to in 0..simulation.members.len() {
                        now_ms += 10;
                        if !simulation.ended().contains(&from) {
                            simulation.call(from, to, false, 2000 - 1000 * from as u64, now_ms);
                        }
                    }
                }
            }
            assert_eq!(simulation.ended().len(), 1, "by seed {seed}");
        }
    }
}
