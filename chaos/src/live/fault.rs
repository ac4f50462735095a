//! The kinds of fault that can be injected into a real cluster.

mod display;

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};

use super::links::LinkCondition;
use super::machine::rot;
use crate::harness::attack::Attack;
use crate::harness::certificates::Flaw;
use crate::harness::clock_file::Harm;

/// The nodes that a fault targets. The leader is looked up when the fault begins.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub enum Who {
    /// The leader, or any node while there is no leader.
    Leader,
    /// One node that is not the leader.
    Follower,
    /// The smallest majority of the nodes.
    Majority,
    /// Every node.
    All,
    /// The node with this node id.
    Node(u64),
}

impl FromStr for Who {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        Ok(match text {
            "leader" => Self::Leader,
            "follower" => Self::Follower,
            "majority" => Self::Majority,
            "all" => Self::All,
            number => match number.parse() {
                Ok(node_id) if node_id > 0 => Self::Node(node_id),
                _ => {
                    return Err(format!(
                        "'{text}' names no nodes; say leader, follower, majority, all, or a number"
                    ));
                }
            },
        })
    }
}

impl TryFrom<String> for Who {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        text.parse()
    }
}

impl From<Who> for String {
    fn from(who: Who) -> Self {
        match who {
            Who::Node(node_id) => node_id.to_string(),
            other => other.to_string(),
        }
    }
}

impl fmt::Display for Who {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Leader => out.write_str("leader"),
            Self::Follower => out.write_str("follower"),
            Self::Majority => out.write_str("majority"),
            Self::All => out.write_str("all"),
            Self::Node(node_id) => write!(out, "node {node_id}"),
        }
    }
}

/// Which of a node's traffic is dropped.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Direction {
    /// Both inbound and outbound traffic.
    Both,
    /// Inbound traffic.
    In,
    /// Outbound traffic.
    Out,
}

/// The peers that a node is cut off from.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Others {
    /// The other nodes.
    Nodes,
    /// Everything that is not a node.
    Clients,
    /// Both nodes and clients.
    All,
}

/// A fault, which is injected and later healed.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(tag = "kind", rename_all = "kebab-case", deny_unknown_fields)]
pub enum FaultKind {
    /// Sends SIGKILL. The node is restarted when the fault heals.
    Kill {
        /// The target nodes.
        who: Who,
    },
    /// Sends SIGSTOP, and SIGCONT when the fault heals.
    Stop {
        /// The target nodes.
        who: Who,
    },
    /// Cuts the power, which loses unsynced writes. The node is restarted when the fault heals.
    /// Each node needs a volume of its own.
    Power {
        /// The target nodes.
        who: Who,
    },
    /// Drops the traffic between a node and some of its peers.
    Cut {
        /// The target nodes.
        who: Who,
        /// Which traffic is dropped.
        direction: Direction,
        /// The peers that the node is cut off from.
        from: Others,
    },
    /// Two nodes don't reach each other, while the others reach both.
    Bridge,
    /// Each node reaches only its neighbours in a ring. With five nodes, each sees a majority, and
    /// no two see the same one.
    Ring,
    /// Degrades all links of a node in both directions.
    Links {
        /// The target nodes.
        who: Who,
        /// The condition of each direction.
        way: LinkCondition,
    },
    /// Resets all connections of a node, once.
    Reset {
        /// The target nodes.
        who: Who,
    },
    /// Closes a node's end of all its connections, without notifying the peers.
    HalfOpen {
        /// The target nodes.
        who: Who,
    },
    /// Fills the disk. Each node needs a volume of its own.
    DiskFull {
        /// The target nodes.
        who: Who,
    },
    /// Makes syncs fail with EIO. A node on a volume of its own is killed when the fault heals.
    DiskError {
        /// The target nodes.
        who: Who,
    },
    /// Delays syncs.
    SlowDisk {
        /// The target nodes.
        who: Who,
        /// The delay, in milliseconds.
        by_ms: u64,
    },
    /// Kills a node, and damages one of its files before the restart. If the node reports that its
    /// disk lost data, it is replaced, as its operator would do.
    Rot {
        /// The target nodes.
        who: Who,
        /// The kind of file.
        what: rot::FileKind,
        /// The kind of damage.
        how: rot::How,
    },
    /// Kills a node, and damages its saved clock before the restart.
    ClockFile {
        /// The target nodes.
        who: Who,
        /// The kind of damage.
        harm: Harm,
    },
    /// Replaces a node's certificate with a flawed one. The cluster must use TLS.
    Certificate {
        /// The target nodes.
        who: Who,
        /// What is wrong with the certificate.
        flaw: Flaw,
        /// Whether the node is killed and restarted with that certificate.
        #[serde(default)]
        restarts: bool,
    },
    /// Makes the wall clock jump, and jump back when the fault heals.
    WallClock {
        /// The target nodes.
        who: Who,
        /// The size of the jump, in seconds.
        by_s: f64,
        /// How often the clock jumps back and forth before the lasting jump.
        #[serde(default)]
        strobes: u32,
    },
    /// Stops and starts one node after the other, as an operator would.
    RollingRestart,
    /// Discards a node's disk. The node gets an empty one and is replaced.
    Wipe {
        /// The target nodes.
        who: Who,
    },
    /// Copies the data folder of a running node, and starts a second process on the copy.
    CopiedFolder {
        /// The target nodes.
        who: Who,
        /// Whether the second process is unable to reach the first, so that it can learn of the
        /// conflict only from the other nodes.
        #[serde(default)]
        hidden: bool,
    },
    /// Takes a node's disk away and replaces the node, then starts a process on the old disk.
    Zombie {
        /// The target nodes.
        who: Who,
    },
    /// An operator removes a node, unless fewer than three voters would remain. The node is added
    /// again when the fault heals.
    Leave {
        /// The target node.
        who: Who,
    },
    /// An operator drains a node. The node is killed and restarted when the fault heals.
    Drain {
        /// The target nodes.
        who: Who,
    },
    /// Stops a node. When the fault heals, it starts with this build and every feature level.
    Upgrade {
        /// The target nodes.
        who: Who,
    },
    /// Kills a listener, which joins again when the fault heals.
    ListenerCrash,
    /// Damages a file in the song cache of a running listener.
    CacheRot {
        /// The kind of damage.
        how: rot::How,
    },
    /// A client watches the rooms and never reads its streams.
    StuckWatcher,
    /// A client attacks from a process with the lowest priority.
    Attack {
        /// The kind of attack.
        attack: Attack,
    },
}

impl FaultKind {
    /// The name of this kind in scenario files and totals.
    pub fn name(&self) -> &'static str {
        match self {
            Self::Kill { .. } => "kill",
            Self::Stop { .. } => "stop",
            Self::Power { .. } => "power",
            Self::Cut { .. } => "cut",
            Self::Bridge => "bridge",
            Self::Ring => "ring",
            Self::Links { .. } => "links",
            Self::Reset { .. } => "reset",
            Self::HalfOpen { .. } => "half-open",
            Self::DiskFull { .. } => "disk-full",
            Self::DiskError { .. } => "disk-error",
            Self::SlowDisk { .. } => "slow-disk",
            Self::Rot { .. } => "rot",
            Self::ClockFile { .. } => "clock-file",
            Self::Certificate { .. } => "certificate",
            Self::WallClock { .. } => "wall-clock",
            Self::RollingRestart => "rolling-restart",
            Self::Wipe { .. } => "wipe",
            Self::CopiedFolder { .. } => "copied-folder",
            Self::Zombie { .. } => "zombie",
            Self::Leave { .. } => "leave",
            Self::Drain { .. } => "drain",
            Self::Upgrade { .. } => "upgrade",
            Self::ListenerCrash => "listener-crash",
            Self::CacheRot { .. } => "cache-rot",
            Self::StuckWatcher => "stuck-watcher",
            Self::Attack { .. } => "attack",
        }
    }

    /// The name that selects this fault in `--only`. An attack goes by the name of its own kind.
    pub fn word(&self) -> String {
        match self {
            Self::Attack { attack } => attack.name(),
            other => other.name().to_owned(),
        }
    }

    /// The nodes that it targets, or `None` if it has no target nodes.
    pub fn who(&self) -> Option<Who> {
        match self {
            Self::Kill { who }
            | Self::Stop { who }
            | Self::Power { who }
            | Self::Cut { who, .. }
            | Self::Links { who, .. }
            | Self::Reset { who }
            | Self::HalfOpen { who }
            | Self::DiskFull { who }
            | Self::DiskError { who }
            | Self::SlowDisk { who, .. }
            | Self::Rot { who, .. }
            | Self::ClockFile { who, .. }
            | Self::Certificate { who, .. }
            | Self::WallClock { who, .. }
            | Self::Wipe { who }
            | Self::CopiedFolder { who, .. }
            | Self::Leave { who }
            | Self::Drain { who }
            | Self::Upgrade { who }
            | Self::Zombie { who } => Some(*who),
            Self::Bridge => Some(Who::Follower),
            Self::Ring
            | Self::RollingRestart
            | Self::ListenerCrash
            | Self::CacheRot { .. }
            | Self::StuckWatcher
            | Self::Attack { .. } => None,
        }
    }

    /// Whether each node needs a volume of its own, which requires root.
    pub fn needs_volumes(&self) -> bool {
        matches!(self, Self::Power { .. } | Self::DiskFull { .. })
    }

    /// Whether it needs strace.
    pub fn needs_strace(&self) -> bool {
        matches!(self, Self::DiskError { .. } | Self::SlowDisk { .. })
    }

    /// Whether it needs libfaketime.
    pub fn needs_faketime(&self) -> bool {
        matches!(self, Self::WallClock { .. })
    }
}
