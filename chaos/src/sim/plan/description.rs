//! How a history describes a fault: the hosts that it affects, and a line of text.

use std::fmt;

use super::{FaultKind, node_name};

impl FaultKind {
    /// The names of the hosts that the fault affects, in a cluster with this many nodes.
    pub fn affects(&self, nodes: u64) -> Vec<String> {
        match self {
            Self::Stop { hosts } => hosts.iter().cloned().collect(),
            Self::Kill { nodes } | Self::Power { nodes } => {
                nodes.iter().map(|node| node_name(*node)).collect()
            }
            Self::Cut { from: one, to: other, .. } | Self::Hold { one, other } => {
                vec![one.clone(), other.clone()]
            }
            Self::Fuse { node, .. }
            | Self::CutFromPeers { node }
            | Self::Wipe { node }
            | Self::Leave { node }
            | Self::Upgrade { node }
            | Self::Slow { node }
            | Self::Full { node, .. }
            | Self::Rot { node, .. }
            | Self::ClockFile { node, all: false, .. }
            | Self::Certificate { node, .. }
            | Self::DiskError { node, .. } => vec![node_name(*node)],
            Self::ClockFile { all: true, .. } => (1..=nodes).map(node_name).collect(),
            Self::Sleep { host } | Self::Wall { host, .. } | Self::Churn { client: host } => {
                vec![host.clone()]
            }
        }
    }

    /// The hosts that the fault names itself. A restart of all nodes names none.
    pub(super) fn named_hosts(&self) -> Vec<String> {
        self.affects(0)
    }
}

impl fmt::Display for FaultKind {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let names = match self {
            Self::ClockFile { all: true, .. } => "all nodes".to_owned(),
            _ => self.named_hosts().join(", "),
        };

        match self {
            Self::Kill { .. } => write!(out, "{names}: killed"),
            Self::Power { .. } => write!(out, "{names}: no power"),
            Self::Fuse { writes, .. } => write!(out, "{names}: no power from write {writes} on"),
            Self::Wipe { .. } => write!(out, "{names}: the disk is lost"),
            Self::Leave { .. } => write!(out, "{names}: to be removed"),
            Self::Upgrade { .. } => write!(out, "{names}: upgraded"),
            Self::Cut { from, to, both: true } => {
                write!(out, "{from} and {to}: cut off from each other")
            }
            Self::Cut { from, to, both: false } => write!(out, "{from} to {to}: cut off"),
            Self::CutFromPeers { .. } => write!(out, "{names}: cut off from its peers"),
            Self::Hold { one, other } => write!(out, "{one} and {other}: messages held"),
            Self::Wall { by_secs, .. } => write!(out, "{names}: time of day set by {by_secs} s"),
            Self::Slow { .. } => write!(out, "{names}: the disk is slow"),
            Self::DiskError { writes, .. } => {
                write!(out, "{names}: the disk fails from write {writes} on")
            }
            Self::Stop { .. } => write!(out, "{names}: stopped"),
            Self::Sleep { .. } => write!(out, "{names}: asleep"),
            Self::Full { bytes, .. } => {
                write!(out, "{names}: the disk is full but for {bytes} bytes")
            }
            Self::Churn { .. } => write!(out, "{names}: killed and replaced"),
            Self::Rot { .. } => write!(out, "{names}: a song goes bad on the disk"),
            Self::Certificate { flaw, restarts, .. } => {
                let started = if *restarts { ", and started with it" } else { "" };
                write!(out, "{names}: a wrong certificate ({flaw:?}){started}")
            }
            Self::ClockFile { node, harm, .. } => {
                let what = match harm {
                    Some(harm) => format!("{harm:?}").to_lowercase(),
                    None => "put back".to_owned(),
                };
                write!(out, "{names}: restarted, with the clock file of n{node} {what}")
            }
        }
    }
}
