//! Addresses that the membership does not have yet, because changing it takes a quorum.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Mutex, MutexGuard, PoisonError};

/// In memory only.
#[derive(Debug, Default)]
pub struct Whereabouts(Mutex<Known>);

#[derive(Debug, Default)]
pub struct Known {
    /// Where nodes reach this one now.
    pub own: Option<String>,
    /// From mDNS or a join token. Anybody may be there, so this node only says there where it is.
    pub hints: BTreeSet<String>,
    /// By node id: where a caller with that node's certificate said that it is.
    pub claims: BTreeMap<u64, String>,
}

impl Whereabouts {
    pub fn lock(&self) -> MutexGuard<'_, Known> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
