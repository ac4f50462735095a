//! The plan of a run: its settings and its faults. A plan is drawn from the seed before the run
//! begins, so that it can be printed, saved and shrunk.
//!
//! Each group of special faults has a module and a random stream of its own, so that adding or
//! changing one leaves the other faults of a seed as they are.

mod certificates;
mod changes;
mod clock_files;
mod description;
mod edges;
mod peer_cut;
mod random_fault;
mod rot;
mod store;
mod wipes;

use std::collections::BTreeSet;

use clap::ValueEnum;
use serde::{Deserialize, Serialize};

pub use self::changes::Change;
pub(crate) use self::edges::EDGES_MAX;
pub(crate) use self::store::STORE;
use crate::harness::certificates::Flaw;
use crate::harness::clock_file::Harm;
use crate::history::seed::Stream;

/// The number of voters, unless the plan changes the members.
const NODES: u64 = 3;
/// The shortest suspend. Clocks differ too much to detect one of a few milliseconds.
const SLEEP_MS_MIN: u64 = 50;
/// The time without faults at the start of a run, in which the cluster forms.
const QUIET_MS: u64 = 4_000;
/// The fraction of the run after which the random faults end.
const SAFETY_SHARE: f64 = 0.45;
/// The fraction of the run after which the last node is healed.
const LIVENESS_SHARE: f64 = 0.62;

/// How frequent and how severe the faults are.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, ValueEnum)]
#[serde(rename_all = "snake_case")]
pub enum Profile {
    /// A data centre on a good day: short links, a crash or a cut now and then.
    Calm,
    /// A bad day: power cuts, sleeping machines, lost disks, links with long tails.
    Rough,
    /// All of it at once, all the time.
    Hell,
}

/// Everything that is decided before a run begins. All times are in simulated milliseconds.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Plan {
    /// The seed of all random streams.
    pub seed: u64,
    /// The profile from which the plan was drawn.
    pub profile: Profile,
    /// The number of voters.
    #[serde(default = "usual_nodes")]
    pub nodes: u64,
    /// The highest feature level that a node allows until it is upgraded.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub level: Option<u32>,
    /// The length of the run.
    pub for_ms: u64,
    /// The minimum latency of a message.
    pub latency_ms_min: u64,
    /// The maximum latency of a message. Most take far less.
    pub latency_ms_max: u64,
    /// Raft's heartbeat interval.
    pub heartbeat_ms: u64,
    /// The minimum and the maximum of Raft's election timeout.
    pub election_ms: (u64, u64),
    /// The number of log entries between two snapshots.
    pub snapshot_every: u64,
    /// The number of log entries that are kept behind a snapshot.
    pub keep_entries: u64,
    /// When the random faults end. From then on, one node is down and the others must make
    /// progress.
    pub liveness_ms: u64,
    /// When the last fault has healed.
    pub healed_ms: u64,
    /// The faults, ordered by their start.
    pub faults: Vec<Fault>,
    /// Nodes authenticate each other by certificates.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub tls: bool,
    /// A user logs in and out all the time, and the listeners are guests.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub people: bool,
    /// An operator takes backups all the time, and restores each into a new cluster.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub backups: bool,
    /// The name of a deliberate bug, which the checkers must find.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub planted: Option<String>,
}

fn usual_nodes() -> u64 {
    NODES
}

/// A fault, and the time for which it lasts.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Fault {
    /// When the fault begins.
    pub at_ms: u64,
    /// When the fault heals.
    pub until_ms: u64,
    /// What fails.
    pub kind: FaultKind,
}

/// What a fault does. Nodes are named by their node id, and hosts by their machine's name.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum FaultKind {
    /// The processes of nodes are killed.
    Kill {
        /// The affected nodes.
        nodes: BTreeSet<u64>,
    },
    /// The machines of nodes lose power.
    Power {
        /// The affected nodes.
        nodes: BTreeSet<u64>,
    },
    /// A node's machine loses power in the middle of a later write.
    Fuse {
        /// The affected node.
        node: u64,
        /// The write or sync at which the power fails, counted from 1.
        writes: u64,
    },
    /// A node's disk is lost. The node gets an empty one, and the operator replaces it in the
    /// cluster.
    Wipe {
        /// The affected node.
        node: u64,
    },
    /// Processes are stopped, as by SIGSTOP, while their machines keep running.
    Stop {
        /// The affected machines.
        hosts: BTreeSet<String>,
    },
    /// A machine is suspended.
    Sleep {
        /// The affected machine.
        host: String,
    },
    /// Messages from one host to another are dropped.
    Cut {
        /// The sender.
        from: String,
        /// The receiver.
        to: String,
        /// Messages in the opposite direction are dropped too.
        both: bool,
    },
    /// Messages between a node and the other nodes are dropped. Clients can still reach it.
    CutFromPeers {
        /// The affected node.
        node: u64,
    },
    /// Messages between two hosts are delayed, and arrive all at once when the fault heals.
    Hold {
        /// One of the hosts.
        one: String,
        /// The other host.
        other: String,
    },
    /// A machine's wall clock jumps.
    Wall {
        /// The affected machine.
        host: String,
        /// The size of the jump, which is negative for one backward.
        by_secs: i64,
    },
    /// A node's disk is slow.
    Slow {
        /// The affected node.
        node: u64,
    },
    /// A node's disk returns I/O errors, from a later operation on and until the fault heals.
    DiskError {
        /// The affected node.
        node: u64,
        /// The first operation that fails, counted from 1.
        writes: u64,
    },
    /// A node's disk is nearly full.
    Full {
        /// The affected node.
        node: u64,
        /// The free space that is left.
        bytes: u64,
    },
    /// A byte is corrupted in one of a node's songs, either in an original or in a pack of
    /// segments.
    Rot {
        /// The affected node.
        node: u64,
        /// Chooses among the files that exist at that time.
        pick: u64,
    },
    /// When the fault ends, a node is killed, its saved clock is damaged, and it is restarted.
    ClockFile {
        /// The node whose clock file is damaged.
        node: u64,
        /// The damage. With `None`, the file is rolled back to the start of the fault.
        harm: Option<Harm>,
        /// All other nodes are killed and restarted too.
        all: bool,
    },
    /// A node's certificate is replaced by a flawed one.
    Certificate {
        /// The affected node.
        node: u64,
        /// What is wrong with the certificate.
        flaw: Flaw,
        /// The node is killed, and restarted with the flawed certificate.
        restarts: bool,
    },
    /// An operator removes a node. When the fault heals, the node is added again with an empty
    /// folder.
    Leave {
        /// The affected node.
        node: u64,
    },
    /// A node is killed, and allows every feature level from then on.
    Upgrade {
        /// The affected node.
        node: u64,
    },
    /// The clients on a machine are killed, and new ones start when the fault heals.
    Churn {
        /// The name of the machine.
        client: String,
    },
}

/// The number of editing clients on each of their machines.
pub const CLIENTS: u64 = 2;
/// The number of machines with editing clients. These machines are called desks.
pub const DESKS: u64 = 2;
/// The number of watching clients. They share one machine, because even an idle machine slows the
/// simulation.
pub const WATCHERS: u64 = 3;
/// The name of the watching clients' machine.
pub const WATCH: &str = "watch";
/// The number of listeners, each of which has its own machine.
pub const LISTENERS: u64 = 2;
/// The name of the machine that no fault affects. It runs the host of the listeners' room, and the
/// operator.
pub const OFFICE: &str = "office";

/// The name of a node's machine.
pub fn node_name(node_id: u64) -> String {
    format!("n{node_id}")
}

/// The name of a machine with editing clients.
pub fn desk_name(number: u64) -> String {
    format!("desk{number}")
}

/// The name of a listener's machine.
pub fn listener_name(number: u64) -> String {
    format!("l{number}")
}

/// The names of all client machines that a fault can affect.
fn client_machines() -> Vec<String> {
    let desks = (1..=DESKS).map(desk_name);
    desks.chain([WATCH.to_owned()]).chain((1..=LISTENERS).map(listener_name)).collect()
}

impl Plan {
    /// Draws a plan for a cluster of three nodes.
    pub fn new(seed: u64, profile: Profile, for_ms: u64) -> Self {
        Self::with_voters(NODES, seed, profile, for_ms)
    }

    fn with_voters(voters: u64, seed: u64, profile: Profile, for_ms: u64) -> Self {
        let mut draws = Stream::new(seed, "plan");
        let mut plan = Self::without_faults(voters, seed, profile, for_ms, &mut draws);

        plan.add_random_faults(&mut draws);
        plan.add_song_corruption();
        plan.add_peer_cut();
        plan.add_clock_file_faults();
        plan.add_second_wipe();
        plan.add_certificate_faults();
        plan.add_liveness_fault(&mut draws);
        plan
    }

    /// Draws the settings of the network and of Raft.
    fn without_faults(
        voters: u64,
        seed: u64,
        profile: Profile,
        for_ms: u64,
        draws: &mut Stream,
    ) -> Self {
        let latency_ms_max = match profile {
            Profile::Calm => 4,
            Profile::Rough => draws.within(6..=30) as u64,
            Profile::Hell => draws.within(6..=120) as u64,
        };
        let (heartbeat_ms, election_ms) = match profile {
            Profile::Calm => (30, (60, 95)),
            Profile::Rough => (60, (200, 320)),
            Profile::Hell => (100, (400, 700)),
        };

        let share_of_run_ms = |share: f64| (for_ms as f64 * share) as u64;
        Self {
            seed,
            profile,
            nodes: voters,
            level: None,
            for_ms,
            latency_ms_min: 1,
            latency_ms_max,
            heartbeat_ms,
            election_ms,
            snapshot_every: draws.within(20..=200) as u64,
            keep_entries: draws.within(0..=40) as u64,
            liveness_ms: share_of_run_ms(SAFETY_SHARE),
            healed_ms: share_of_run_ms(LIVENESS_SHARE),
            faults: Vec::new(),
            tls: false,
            people: seed.is_multiple_of(2),
            backups: false,
            planted: None,
        }
    }

    /// Fills the safety phase with faults of random kinds, which may overlap.
    fn add_random_faults(&mut self, draws: &mut Stream) {
        let mean_gap_ms = match self.profile {
            Profile::Calm => 7_000,
            Profile::Rough => 2_500,
            Profile::Hell => 900,
        };
        let draw_gap_ms =
            |draws: &mut Stream| draws.within(mean_gap_ms / 4..=mean_gap_ms * 7 / 4) as u64;

        let mut at_ms = QUIET_MS + draw_gap_ms(draws);
        while at_ms < self.liveness_ms {
            let duration_ms = draws.within(50..=mean_gap_ms * 2) as u64;
            let mut kind = FaultKind::draw(self.profile, self.nodes, draws);
            // A node whose date is a day ahead refuses guests, and the jumps of a run add up.
            if self.people
                && let FaultKind::Wall { by_secs, .. } = &mut kind
            {
                *by_secs /= 12;
            }
            let until_ms = (at_ms + duration_ms).min(self.liveness_ms);

            let is_allowed = match kind {
                // Losing a second disk before the first one's node is replaced would lose the data
                // that only those two had.
                FaultKind::Wipe { .. } => self.wiped_node().is_none(),
                FaultKind::Sleep { .. } => until_ms - at_ms >= SLEEP_MS_MIN,
                _ => true,
            };
            if is_allowed {
                self.faults.push(Fault { at_ms, until_ms, kind });
            }
            at_ms += draw_gap_ms(draws);
        }
    }

    /// Keeps one node down during the liveness phase, in which the others must make progress. If a
    /// node's disk is wiped, it is that node.
    fn add_liveness_fault(&mut self, draws: &mut Stream) {
        let random_voter = self.draw_voter(draws);
        let nodes = BTreeSet::from([self.wiped_node().unwrap_or(random_voter)]);
        let kind =
            if draws.one_in(2) { FaultKind::Power { nodes } } else { FaultKind::Kill { nodes } };
        self.faults.push(Fault { at_ms: self.liveness_ms, until_ms: self.healed_ms, kind });
    }

    /// Draws the node id of a voter.
    fn draw_voter(&self, draws: &mut Stream) -> u64 {
        draws.below(self.nodes) + 1
    }

    /// Draws a time between the forming of the cluster and the liveness phase.
    fn draw_fault_start_ms(&self, draws: &mut Stream) -> u64 {
        QUIET_MS + draws.below(self.liveness_ms.saturating_sub(QUIET_MS).max(1))
    }

    /// Draws the end of a fault that begins at `at_ms`. The fault lasts for at least a millisecond,
    /// and otherwise ends by the liveness phase.
    fn draw_fault_end_ms(&self, at_ms: u64, duration_ms_max: u64, draws: &mut Stream) -> u64 {
        let earliest_ms = at_ms + 1;
        (earliest_ms + draws.below(duration_ms_max)).min(self.liveness_ms).max(earliest_ms)
    }

    fn sort_faults(&mut self) {
        self.faults.sort_by_key(|fault| fault.at_ms);
    }
}
