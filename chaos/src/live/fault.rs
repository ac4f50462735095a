//! What can be broken in a real cluster.

mod told;

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};

use super::links::LinkCondition;
use super::machine::rot;
use crate::harness::attack::Attack;
use crate::harness::certificates::Flaw;
use crate::harness::clock_file::Harm;

/// Which nodes. Who leads is looked up when the fault begins.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "String", into = "String")]
pub enum Who {
    /// The one that leads; any one while nobody does.
    Leader,
    /// One that doesn't.
    Follower,
    /// Just as many as are more than half.
    Majority,
    /// Every one.
    All,
    /// The node of this place.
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
            place => match place.parse() {
                Ok(place) if place > 0 => Self::Node(place),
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
            Who::Node(place) => place.to_string(),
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
            Self::Node(place) => write!(out, "node {place}"),
        }
    }
}

/// Which bytes of a node are lost.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Direction {
    /// What it sends and what it is sent.
    Both,
    /// What it is sent.
    In,
    /// What it sends.
    Out,
}

/// Who is cut off from a node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Others {
    /// The other nodes.
    Nodes,
    /// Everybody who is no node.
    Clients,
    /// Everybody.
    All,
}

/// Something that breaks, and heals.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(tag = "kind", rename_all = "kebab-case", deny_unknown_fields)]
pub enum FaultKind {
    /// SIGKILL; started again when it heals.
    Kill {
        /// Whom.
        who: Who,
    },
    /// SIGSTOP, SIGCONT.
    Stop {
        /// Whom.
        who: Who,
    },
    /// No power: what was not synced is lost. Started again when it heals. Takes disks of the
    /// nodes' own.
    Power {
        /// Whose.
        who: Who,
    },
    /// Bytes are lost between a node and others.
    Cut {
        /// Whose.
        who: Who,
        /// Which ones.
        direction: Direction,
        /// Between it and whom.
        from: Others,
    },
    /// Two nodes don't reach each other; others reach both.
    Bridge,
    /// Each node reaches its neighbours in a ring only: of five each sees a majority, and no two
    /// see the same one.
    Ring,
    /// All links of a node are so, both ways.
    Links {
        /// Whose.
        who: Who,
        /// How each direction is.
        way: LinkCondition,
    },
    /// All connections of a node are reset, once.
    Reset {
        /// Whose.
        who: Who,
    },
    /// A node's connections vanish; those who had them don't hear of it.
    HalfOpen {
        /// Whose.
        who: Who,
    },
    /// No space is left. Takes disks of the nodes' own.
    DiskFull {
        /// On whose disk.
        who: Who,
    },
    /// Syncs fail with EIO. The process is killed when it heals.
    DiskError {
        /// Whose.
        who: Who,
    },
    /// Syncs take longer.
    SlowDisk {
        /// Whose.
        who: Who,
        /// By so much, ms.
        by_ms: u64,
    },
    /// A node is killed, and a file of it is damaged before it is started again. One that says that
    /// its disk lost data is replaced, as its operator would.
    Rot {
        /// Whose.
        who: Who,
        /// Which file.
        what: rot::FileKind,
        /// How.
        how: rot::How,
    },
    /// A node is killed, and its saved clock is harmed before it is started again.
    ClockFile {
        /// Whose.
        who: Who,
        /// How.
        harm: Harm,
    },
    /// A node's certificate is replaced by a wrong one. Takes nodes with certificates.
    Certificate {
        /// Whose.
        who: Who,
        /// What is wrong with it.
        flaw: Flaw,
        /// The node is killed, and started with it.
        #[serde(default)]
        restarts: bool,
    },
    /// The time of day jumps, and back again when it heals.
    WallClock {
        /// Whose.
        who: Who,
        /// By so much, s.
        by_s: f64,
        /// To and fro so many times before.
        #[serde(default)]
        strobes: u32,
    },
    /// One node after the other is stopped, as an operator does, and started.
    RollingRestart,
    /// A node's disk is lost; it gets another one and is replaced.
    Wipe {
        /// Whose.
        who: Who,
    },
    /// A node's data folder is copied while it runs, and a second process is started on the copy.
    CopiedFolder {
        /// Whose.
        who: Who,
        /// The second one does not reach the first one, so that only the other nodes can tell it.
        #[serde(default)]
        hidden: bool,
    },
    /// A node's disk goes away and the node is replaced; then a process is started on the old disk.
    Zombie {
        /// Whose.
        who: Who,
    },
    /// An operator removes a node, unless fewer than three voters would stay. When it heals, the
    /// node is added again.
    Leave {
        /// Which.
        who: Who,
    },
    /// An operator drains a node. When it heals, the node is killed and started.
    Drain {
        /// Which.
        who: Who,
    },
    /// A node is stopped, and is started with this build and every feature level when it heals.
    Upgrade {
        /// Which.
        who: Who,
    },
    /// A listener is killed, and joins again when it heals.
    ListenerCrash,
    /// A file in the song cache of a listener that plays is damaged.
    CacheRot {
        /// How.
        how: rot::How,
    },
    /// Somebody watches a room and takes nothing of what comes.
    StuckWatcher,
    /// A client attacks, in a process that goes behind all others.
    Attack {
        /// How.
        attack: Attack,
    },
}

impl FaultKind {
    /// What it is called in lists.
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

    /// What it is called where one is picked: an attack by its own name.
    pub fn word(&self) -> String {
        match self {
            Self::Attack { attack } => attack.name(),
            other => other.name().to_owned(),
        }
    }

    /// Whom it is about, if it is about nodes.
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

    /// It takes disks of the nodes' own, which take root.
    pub fn needs_volumes(&self) -> bool {
        matches!(self, Self::Power { .. } | Self::DiskFull { .. })
    }

    /// It takes strace.
    pub fn needs_strace(&self) -> bool {
        matches!(self, Self::DiskError { .. } | Self::SlowDisk { .. })
    }

    /// It takes libfaketime.
    pub fn needs_faketime(&self) -> bool {
        matches!(self, Self::WallClock { .. })
    }
}
