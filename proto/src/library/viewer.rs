//! The library's access check. Search, counts, covers, queueing and bytes all ask here.

use std::collections::BTreeSet;

use super::{Item, SourceId};
use crate::ids::PersonId;

/// What one caller may see of the library. [`Shard::viewer`](crate::shard::Shard::viewer) makes it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Viewer {
    pub(crate) person: Option<PersonId>,
    /// `None` stands for the shared uploads.
    pub(crate) sources: BTreeSet<Option<SourceId>>,
}

impl Viewer {
    /// `None`: somebody without a login.
    pub fn person(&self) -> Option<PersonId> {
        self.person
    }

    /// Whether an item may be shown to them.
    pub fn sees(&self, item: &Item) -> bool {
        !item.is_hidden && self.sees_source(item.source)
    }

    /// Whether they see the items of a source; `None`: the shared uploads.
    pub fn sees_source(&self, source: Option<SourceId>) -> bool {
        self.sources.contains(&source)
    }

    /// The sources that they see. Viewers with the same scope see the same items, so it can be the key of a cache.
    pub fn scope(&self) -> &BTreeSet<Option<SourceId>> {
        &self.sources
    }
}
