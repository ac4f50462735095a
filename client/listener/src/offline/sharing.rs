//! Gives a second login the downloads of the first, which keeps them too.

use std::path::Path;

use super::ledger::Ledger;
use super::store::Store;
use super::{lists, positions};
use crate::error::Failure;

/// Fills the folder `to`, which holds no downloads yet.
pub(crate) fn share(from: &Path, to: &Path) -> Result<(), Failure> {
    let store = Store::open(from)?;
    store.link_into(to, &[lists::FILE, positions::FILE], |other| Ledger::share(&store, other))
}
