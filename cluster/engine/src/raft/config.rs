//! What a group is started with.

use std::collections::BTreeMap;
use std::path::PathBuf;

use super::addresses::Addresses;
use super::handle::{Levels, Timing};
use crate::net::credential::Credential;

/// Of one node.
#[derive(Clone, Debug)]
pub struct GroupConfig {
    /// This node's `--id`.
    pub place: u64,
    /// Its data folder.
    pub data: PathBuf,
    /// Where it is reached.
    pub addresses: Addresses,
    /// All places and where nodes reach them, this one included.
    pub peers: BTreeMap<u64, String>,
    /// What calls to the peers carry.
    pub credential: Credential,
    /// Raft's numbers.
    pub timing: Timing,
    /// The feature levels of this node.
    pub levels: Levels,
}
