//! What a machine knows about the others.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

/// The public key of an authority: an uncompressed point of P-256.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Key(#[serde(with = "hex")] pub Vec<u8>);

/// Facts from the log, by node id. None of them is ever taken back, so it does not matter in which
/// order a machine learns them.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Roster {
    /// The machines that have an authority of their own.
    pub keys: BTreeMap<u64, Key>,
    /// The machines that are members, or once were.
    pub members: BTreeSet<u64>,
    /// The machines that an operator has removed.
    pub removed: BTreeSet<u64>,
}

impl Roster {
    /// All that either roster knows.
    #[must_use]
    pub fn merged(mut self, other: Self) -> Self {
        self.keys.extend(other.keys);
        self.members.extend(other.members);
        self.removed.extend(other.removed);
        self
    }
}
