//! Addresses that the membership does not have yet, because changing it takes a quorum.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Mutex, MutexGuard, PoisonError};

use crate::net::sightings::Sightings;

/// Addresses that were learned outside the log. They are kept in memory only.
#[derive(Debug, Default)]
pub struct AddressHints(Mutex<Known>);

#[derive(Debug, Default)]
pub struct Known {
    /// The current peer address of this node.
    pub own: Option<String>,
    /// Addresses from mDNS or a join token. Anyone may be listening there, so this node only
    /// announces its own address to them.
    pub hints: BTreeSet<String>,
    /// By `--id`, the address that a caller with that node's certificate claimed to have.
    pub claims: BTreeMap<u64, String>,
    /// Addresses from mDNS at which a recovered or restored copy of this cluster may run.
    pub copies: Vec<String>,
    /// Where such a copy, or the cluster that this one was made from, was met.
    pub(crate) sightings: Sightings,
}

impl AddressHints {
    pub fn lock(&self) -> MutexGuard<'_, Known> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
