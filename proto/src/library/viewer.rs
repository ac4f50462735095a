//! The library's access check. Search, counts, covers, queueing and downloads all use it.

use std::collections::BTreeSet;

use super::{Item, Limits, Regions, SourceId};
use crate::ids::PersonId;

/// What one caller may see of the library. [`Shard::viewer`](crate::shard::Shard::viewer) makes it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Viewer {
    pub(crate) person: Option<PersonId>,
    pub(crate) scope: Scope,
}

/// Everything that decides which items a viewer sees.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Scope {
    /// The sources that the viewer has access to. `None` stands for the shared uploads.
    pub(crate) sources: BTreeSet<Option<SourceId>>,
    /// The sources that are restricted to accounts other than the viewer's. The restriction stays
    /// with a song that has moved to another source.
    pub(crate) barred: BTreeSet<SourceId>,
    pub(crate) limits: Limits,
}

impl Scope {
    /// Whether the viewer has access to an item's sources. Regions and a room's rules are not
    /// checked.
    pub(crate) fn includes(&self, item: &Item) -> bool {
        self.sources.contains(&item.source)
            && !item.restricted_by().iter().any(|id| self.barred.contains(id))
    }
}

impl Viewer {
    /// The viewer's id, or `None` for somebody without a login.
    pub fn person(&self) -> Option<PersonId> {
        self.person
    }

    /// Whether an item may be shown to them.
    pub fn sees(&self, item: &Item) -> bool {
        !item.is_hidden && self.scope.includes(item) && self.scope.limits.on_item(item).is_none()
    }

    /// Whether they see the items of a source. `None` stands for the shared uploads.
    pub fn sees_source(&self, source: Option<SourceId>) -> bool {
        self.has_access_to(source) && self.scope.limits.on_source(source).is_none()
    }

    /// Whether they see an item's source, and meet the restrictions that it has from others.
    pub fn sees_sources_of(&self, item: &Item) -> bool {
        self.sees_source(item.source) && self.passes(item.restricted_by())
    }

    /// Whether they meet the restrictions of these sources, which a song has left.
    pub fn passes(&self, sources: &[SourceId]) -> bool {
        sources.iter().all(|id| {
            !self.scope.barred.contains(id) && self.scope.limits.on_source(Some(*id)).is_none()
        })
    }

    /// Whether they see the items that are limited to these regions.
    pub fn is_in(&self, regions: &Regions) -> bool {
        self.scope.limits.on_regions(regions).is_none()
    }

    /// The region of their account.
    pub fn region(&self) -> &Regions {
        &self.scope.limits.account
    }

    /// Viewers with the same scope see the same items, so it can be the key of a cache.
    pub fn scope(&self) -> &Scope {
        &self.scope
    }

    /// The same viewer, who sees at most this one source.
    #[must_use]
    pub fn within(mut self, source: Option<SourceId>) -> Self {
        self.scope.sources.retain(|other| *other == source);
        self
    }

    /// The same viewer without regions and a room's rules, for managing songs rather than hearing
    /// them.
    #[must_use]
    pub fn unlimited(&self) -> Self {
        let scope = Scope { limits: Limits::default(), ..self.scope.clone() };
        Self { person: self.person, scope }
    }

    pub(crate) fn has_access_to(&self, source: Option<SourceId>) -> bool {
        self.scope.sources.contains(&source)
    }
}
