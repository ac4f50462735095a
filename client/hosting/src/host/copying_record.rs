//! Which sources are copied only because of a party. It is part of the saved state.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

/// The settings that this machine has changed. Sources are identified by name.
#[derive(Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Record {
    /// Other machines have come, and the party has not ended since.
    pub is_active: bool,
    /// Copied only because of the party.
    pub enabled: BTreeSet<String>,
    /// Copied again at the next party.
    pub suspended: BTreeSet<String>,
}

impl Record {
    /// Marks each recorded source as both enabled and suspended. After a restore, its setting may
    /// date from during a party, or from between two.
    pub fn mark_uncertain(&mut self) {
        self.enabled.append(&mut self.suspended);
        self.suspended.clone_from(&self.enabled);
        self.is_active |= !self.enabled.is_empty();
    }
}
