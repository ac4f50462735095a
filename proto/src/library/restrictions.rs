//! Which sources restrict a song besides its own.
//!
//! A song is restricted by the sources that it has left. A file can also be moved by a copy and a
//! deletion, so it is restricted like the older files of its recording while those are missing.
//!
//! That second part follows from the catalog, and is in no snapshot. Finding a song's relatives
//! decodes their tags, which is too slow for a list of all songs. So each item caches the result,
//! and the caches of readers see a new one as a change of the item.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::{Item, ItemId, Library, SOURCES_MAX, Source, SourceId};

impl Item {
    /// The other sources whose accounts and regions limit it now. They may be dropped or forgotten.
    pub fn restricted_by(&self) -> &[SourceId] {
        self.derived_restrictions.as_deref().unwrap_or(&self.earlier_sources)
    }

    /// The part of [`Self::restricted_by`] that stays when missing files return.
    pub fn earlier_sources(&self) -> &[SourceId] {
        &self.earlier_sources
    }
}

impl Library {
    /// Whether its source, or another one, limits an item to accounts or to regions.
    pub fn is_limited(&self, item: &Item) -> bool {
        item.source.iter().chain(item.restricted_by()).any(|id| self.is_source_limited(*id))
    }

    /// Brings [`Item::restricted_by`] up to date, which it was in `earlier`. The result does not
    /// depend on `earlier`, so an empty library will do.
    pub(crate) fn derive_restrictions(&mut self, earlier: &Self) {
        let mut pending = self.affected_since(earlier);
        while let Some(id) = pending.pop_first() {
            let files = self.files_of_recording(id);
            for (older_count, item) in files.iter().enumerate() {
                pending.remove(&item.id);
                self.restrict_like(item, &files[..older_count]);
            }
        }
    }

    /// Gives an item the restrictions of those of its older relatives that are missing.
    fn restrict_like(&mut self, item: &Item, older: &[Arc<Item>]) {
        let mut sources = BTreeSet::new();
        for original in older {
            let missed = self.missed_in(original).filter(|id| !self.is_exempt(item, *id));
            let missed = Vec::from_iter(missed);
            // Otherwise a retag, or another grouping of albums, could make the song public.
            if !missed.is_empty() {
                self.recordings.link(item.id, original.id);
            }
            sources.extend(missed);
        }

        let has_any = !sources.is_empty();
        sources.extend(&item.earlier_sources);
        let derived_restrictions = has_any.then(|| sources.into_iter().collect());
        if derived_restrictions != item.derived_restrictions {
            self.put(item.id, Some(Item { derived_restrictions, ..item.clone() }));
        }
    }

    /// The limited sources that an item was in, if its file is missing.
    fn missed_in(&self, item: &Item) -> impl Iterator<Item = SourceId> {
        let has_lost_file = item.is_missing && !item.is_set_aside();
        let sources = item.source.iter().chain(&item.earlier_sources).copied();
        sources.filter(move |id| has_lost_file && self.is_source_limited(*id))
    }

    /// Whether the files that are missing from a source have no effect on an item. A folder that
    /// was renamed or split has taken the restriction over, and an operator changes it there.
    fn is_exempt(&self, item: &Item, id: SourceId) -> bool {
        let is_dropped = self.source(id).is_some_and(|source| source.is_dropped);
        let names = std::iter::successors(item.source, |name| self.source(*name)?.predecessor);
        let has_taken_over = is_dropped && names.take(SOURCES_MAX).any(|name| name == id);
        item.source == Some(id) || has_taken_over || item.exempt_from.contains(&id)
    }

    /// One or more items of each recording whose restrictions may have changed.
    fn affected_since(&self, earlier: &Self) -> BTreeSet<ItemId> {
        let terms = |(id, source): (SourceId, &Source)| {
            (id, source.is_limited(), source.is_dropped, source.predecessor)
        };
        if self.all_sources().map(terms).ne(earlier.all_sources().map(terms)) {
            let matters = |item: &Item| {
                item.derived_restrictions.is_some() || self.missed_in(item).next().is_some()
            };
            return self.items().filter(|item| matters(item)).map(|item| item.id).collect();
        }

        let has_limits = self.all_sources().any(|(_, source)| source.is_limited());
        if has_limits { self.recordings_changed_since(earlier) } else { BTreeSet::new() }
    }

    fn is_source_limited(&self, id: SourceId) -> bool {
        self.source(id).is_some_and(Source::is_limited)
    }
}
