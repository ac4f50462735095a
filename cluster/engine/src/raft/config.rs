//! The configuration that a Raft group is started with.

use std::collections::BTreeMap;
use std::path::PathBuf;

use super::addresses::Addresses;
use super::handle::{Levels, Timing};
use crate::net::credential::Credential;

/// One node's configuration of the group.
#[derive(Clone, Debug)]
pub struct GroupConfig {
    /// This node's `--id`.
    pub node_id: u64,
    /// Its data folder.
    pub data: PathBuf,
    /// The addresses at which it is reached.
    pub addresses: Addresses,
    /// The peer address of every node, this one included, by `--id`.
    pub peers: BTreeMap<u64, String>,
    /// The credential for calls to peers.
    pub credential: Credential,
    /// Raft's timeouts and limits.
    pub timing: Timing,
    /// The feature levels of this node.
    pub levels: Levels,
}
