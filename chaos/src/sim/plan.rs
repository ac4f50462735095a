//! What is going to happen in a run, drawn from its seed before it begins, so that it can be
//! printed, kept, and made smaller.

mod rot;
mod certificates;
mod changes;
mod clock_files;
mod random_fault;
mod edges;
mod store;
mod description;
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

/// Nodes of the cluster, unless its members change.
const NODES: u64 = 3;
/// No machine is suspended and woken in less, ms. Clocks are too far apart to tell a sleep of a
/// few.
const SLEEP_MS_MIN: u64 = 50;
/// Before the first fault: the cluster forms.
const QUIET_MS: u64 = 4_000;
/// When faults of all kinds end, of the whole run.
const SAFETY_SHARE: f64 = 0.45;
/// When the last node is healed.
const LIVENESS_SHARE: f64 = 0.62;

/// How rough it gets.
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

/// Everything of a run that was drawn before it began.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Plan {
    /// Of all draws.
    pub seed: u64,
    /// What it was drawn by.
    pub profile: Profile,
    /// Nodes of the cluster.
    #[serde(default = "usual_nodes")]
    pub nodes: u64,
    /// The highest feature level that a node allows until it is upgraded.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub level: Option<u32>,
    /// Length of the run, ms of simulated time.
    pub for_ms: u64,
    /// The shortest way of a message, ms.
    pub latency_ms_min: u64,
    /// The longest, ms; most take far less.
    pub latency_ms_max: u64,
    /// Raft's heartbeat, ms.
    pub heartbeat_ms: u64,
    /// Raft's election timeout, ms.
    pub election_ms: (u64, u64),
    /// Log entries between two snapshots.
    pub snapshot_every: u64,
    /// Log entries kept behind one.
    pub keep_entries: u64,
    /// When faults of all kinds end, but for what the last one left broken, ms.
    pub liveness_ms: u64,
    /// When nothing is broken any more, ms.
    pub healed_ms: u64,
    /// What breaks, by the time at which it does.
    pub faults: Vec<Fault>,
    /// Nodes know each other by certificates.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub tls: bool,
    /// Somebody logs in and out all the time, and the listeners are guests.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub people: bool,
    /// Somebody takes backups all the time, and restores each into a new cluster.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub backups: bool,
    /// A bug that is there on purpose.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub planted: Option<String>,
}

fn usual_nodes() -> u64 {
    NODES
}

/// Something that breaks, and heals.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Fault {
    /// When it breaks, ms.
    pub at_ms: u64,
    /// When it heals, ms.
    pub until_ms: u64,
    /// What.
    pub kind: FaultKind,
}

/// What can break.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum FaultKind {
    /// Processes are killed.
    Kill {
        /// Whose.
        nodes: BTreeSet<u64>,
    },
    /// Machines lose their power.
    Power {
        /// Which.
        nodes: BTreeSet<u64>,
    },
    /// A machine loses its power in the middle of its so many-th write from now.
    Fuse {
        /// Which.
        node: u64,
        /// Writes and syncs, from 1.
        writes: u64,
    },
    /// A node's disk is lost, and it gets a new one, and its place a new node.
    Wipe {
        /// Its place.
        node: u64,
    },
    /// Processes stand still, and their machines go on.
    Stop {
        /// The machines.
        hosts: BTreeSet<String>,
    },
    /// A machine sleeps.
    Sleep {
        /// Which.
        host: String,
    },
    /// Nothing gets from one host to another.
    Cut {
        /// From here.
        from: String,
        /// To there.
        to: String,
        /// And back.
        both: bool,
    },
    /// Nothing gets from a node to the other nodes or back, and all else reaches it as ever.
    CutFromPeers {
        /// Which.
        node: u64,
    },
    /// What two hosts send to each other comes late, all at once.
    Hold {
        /// One.
        one: String,
        /// The other.
        other: String,
    },
    /// Somebody sets a machine's time of day.
    Wall {
        /// Which.
        host: String,
        /// By how much, s.
        by_secs: i64,
    },
    /// A disk is slow.
    Slow {
        /// Whose.
        node: u64,
    },
    /// A disk fails from its so many-th write on, until the node is started again.
    DiskError {
        /// Whose.
        node: u64,
        /// Writes and syncs, from 1.
        writes: u64,
    },
    /// A disk is nearly full.
    Full {
        /// Whose.
        node: u64,
        /// What still fits.
        bytes: u64,
    },
    /// A byte goes bad in what a node keeps of songs: originals, or packs of segments.
    Rot {
        /// Whose.
        node: u64,
        /// Which file, of those that are there by then.
        pick: u64,
    },
    /// A node's saved clock is harmed, and the node, or every node, is killed and started with it.
    ClockFile {
        /// Whose.
        node: u64,
        /// How; none: what it held when the fault began is put back.
        harm: Option<Harm>,
        /// Every node is killed and started.
        all: bool,
    },
    /// A node's certificate is replaced by a wrong one.
    Certificate {
        /// Whose.
        node: u64,
        /// What is wrong with it.
        flaw: Flaw,
        /// The node is killed, and started with it.
        restarts: bool,
    },
    /// An operator removes a node. When it heals, the node is added again, with an empty folder.
    Leave {
        /// Which.
        node: u64,
    },
    /// A node is killed, and allows every feature level from then on.
    Upgrade {
        /// Which.
        node: u64,
    },
    /// The clients on a machine are killed, and others begin in their place.
    Churn {
        /// The name of the machine.
        client: String,
    },
}

/// Clients that edit, on each of their machines.
pub const CLIENTS: u64 = 2;
/// Machines of clients that edit.
pub const DESKS: u64 = 2;
/// Clients that watch, all on one machine: each machine costs time, whatever it does.
pub const WATCHERS: u64 = 3;
/// The machine of the clients that watch.
pub const WATCH: &str = "watch";
/// Clients that listen, each on a machine of its own.
pub const LISTENERS: u64 = 2;
/// The machine of those who are never broken: the host of the listeners' room, and the operator.
pub const OFFICE: &str = "office";

/// The name of a node's machine.
pub fn node_name(place: u64) -> String {
    format!("n{place}")
}

/// The name of a machine of clients that edit.
pub fn desk_name(number: u64) -> String {
    format!("desk{number}")
}

/// The name of a listener's machine.
pub fn listener_name(number: u64) -> String {
    format!("l{number}")
}

/// All machines of clients that can be broken.
fn clients() -> Vec<String> {
    let desks = (1..=DESKS).map(desk_name);
    desks.chain([WATCH.to_owned()]).chain((1..=LISTENERS).map(listener_name)).collect()
}

impl Plan {
    /// Draws a plan.
    pub fn new(seed: u64, profile: Profile, for_ms: u64) -> Self {
        Self::of_nodes(NODES, seed, profile, for_ms)
    }

    fn of_nodes(nodes: u64, seed: u64, profile: Profile, for_ms: u64) -> Self {
        let mut draws = Stream::new(seed, "plan");
        let tail_ms = match profile {
            Profile::Calm => 4,
            Profile::Rough => draws.within(6..=30) as u64,
            Profile::Hell => draws.within(6..=120) as u64,
        };
        let (heartbeat_ms, election_ms) = match profile {
            Profile::Calm => (30, (60, 95)),
            Profile::Rough => (60, (200, 320)),
            Profile::Hell => (100, (400, 700)),
        };
        let share = |share: f64| (for_ms as f64 * share) as u64;
        let mut plan = Self {
            seed,
            profile,
            nodes,
            level: None,
            for_ms,
            latency_ms_min: 1,
            latency_ms_max: tail_ms,
            heartbeat_ms,
            election_ms,
            snapshot_every: draws.within(20..=200) as u64,
            keep_entries: draws.within(0..=40) as u64,
            liveness_ms: share(SAFETY_SHARE),
            healed_ms: share(LIVENESS_SHARE),
            faults: Vec::new(),
            tls: false,
            people: seed.is_multiple_of(2),
            backups: false,
            planted: None,
        };
        let every_ms = match profile {
            Profile::Calm => 7_000,
            Profile::Rough => 2_500,
            Profile::Hell => 900,
        };
        let pause = |draws: &mut Stream| draws.within(every_ms / 4..=every_ms * 7 / 4) as u64;
        let mut at_ms = QUIET_MS + pause(&mut draws);
        while at_ms < plan.liveness_ms {
            let lasts_ms = draws.within(50..=every_ms * 2) as u64;
            let kind = FaultKind::draw(profile, nodes, &mut draws);
            let until_ms = (at_ms + lasts_ms).min(plan.liveness_ms);
            let can_be = match kind {
                // Who loses a second disk before the first one's node is replaced has lost what
                // only those two had.
                FaultKind::Wipe { .. } => plan.wiped().is_none(),
                FaultKind::Sleep { .. } => until_ms - at_ms >= SLEEP_MS_MIN,
                _ => true,
            };
            if can_be {
                plan.faults.push(Fault { at_ms, until_ms, kind });
            }
            at_ms += pause(&mut draws);
        }
        plan.rot_songs();
        plan.cut_from_peers();
        plan.harm_clock_files();
        plan.wipe_again();
        plan.flaw_certificates();
        // One node stays broken while the rest must go on.
        let drawn = draws.below(nodes) + 1;
        let left = BTreeSet::from([plan.wiped().unwrap_or(drawn)]);
        let kind = match draws.below(2) {
            0 => FaultKind::Power { nodes: left },
            _ => FaultKind::Kill { nodes: left },
        };
        plan.faults.push(Fault { at_ms: plan.liveness_ms, until_ms: plan.healed_ms, kind });
        plan
    }
}
