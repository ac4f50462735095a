//! Sources, their settings, and the batches of their scans.

mod duplicates;
mod files;
mod folders;
mod marks;
mod successors;
mod withdrawals;

use self::files::Audio;
use super::Catalog;
use crate::answer::{Id, Revised};
use crate::command::Rejection;
use crate::convert::Malformed;
use crate::denial::Denial;
use crate::ids::{PersonId, check_text};
use crate::library::{Item, ItemId, SOURCE_NAME_BYTES_MAX, SOURCES_MAX, Source, SourceId};
use crate::reject;
use crate::shard::Core;
use crate::shard::answers::Sender;
use crate::wire::log::v1 as log;

/// The item id of a scanned file that matches no existing item.
const NEW_ITEM: u32 = 0;

impl Catalog<'_> {
    /// Records which node reads a source and whether it is online. Creates the source if its name
    /// is new.
    pub(super) fn set_source(&mut self, set: &log::SetSource) -> Result<SourceId, Rejection> {
        check_text("the name of a source", SOURCE_NAME_BYTES_MAX, &set.name)
            .map_err(Malformed::from)?;
        let current_node =
            self.core.library.source_named(&set.name).map_or(0, |(_, source)| source.node);
        if let Some(expected) = set.if_node
            && expected != current_node
        {
            return Err(Rejection::Stale { number: expected, last: current_node });
        }

        let (id, source) = match self.core.library.source_named(&set.name) {
            Some((id, source)) if !source.is_forgotten => (id, source.clone()),
            _ if self.core.library.sources().count() >= SOURCES_MAX => {
                return Err(Denial::Full("sources", SOURCES_MAX).into());
            }
            Some((id, source)) => (id, Source { is_forgotten: false, ..source.clone() }),
            None => self.new_source(&set.name),
        };

        let source = Source {
            node: set.node,
            is_online: set.online,
            is_dropped: source.is_dropped && !set.online,
            is_restored: false,
            ..source
        };
        self.core.put_source(id, source);
        Ok(id)
    }

    /// Allocates an id for a new source, and returns it with the source. The caller stores it.
    fn new_source(&mut self, name: &str) -> (SourceId, Source) {
        // A folder that was not recognised as `NAME` becomes `NAME@2`, and may hold the same songs.
        // So it gets the same restrictions.
        let namesake =
            name.split_once('@').and_then(|(base, _)| self.core.library.source_named(base));
        let accounts = namesake.and_then(|(_, source)| source.accounts.clone());
        let regions = namesake.map(|(_, source)| source.regions.clone()).unwrap_or_default();

        self.core.library.last_source += 1;
        let id = SourceId(self.core.library.last_source);
        (id, Source { name: name.to_owned(), accounts, regions, ..Source::default() })
    }

    /// Applies one batch of a scan. Answers with the source's new count of batches, and the id of
    /// the first new item. The other new items have the following ids.
    pub(super) fn index_files(
        &mut self,
        batch: &log::IndexFiles,
    ) -> Result<Revised<Id>, Rejection> {
        // The whole batch is validated first, because a rejected change must change nothing.
        let (id, source) = self.core.expect_source(batch.source)?;
        if source.batches != batch.batches {
            return Err(Rejection::Stale { number: batch.batches, last: source.batches });
        }
        let mut files = Vec::with_capacity(batch.files.len());
        for file in &batch.files {
            files.push(self.core.rules.library.scanned_item(batch, file)?);
        }
        let new_items = files.iter().filter(|found| self.makes_new_item(found)).count();
        self.core.expect_space_for(new_items)?;

        let answer = Revised {
            revision: source.batches + 1,
            value: Id(u64::from(self.core.library.last_item) + 1),
        };
        self.core.put_source(id, Source { batches: answer.revision, ..source });
        let rules = &self.core.rules.library;
        rules.anchor_marks(self, batch);

        for missing in batch.missing.iter().copied().map(ItemId) {
            if self.core.library.item(missing).is_none_or(|item| item.source != Some(id)) {
                continue;
            }
            rules.lose_file(self, missing);
        }

        let arrivals = rules.arrivals_from_copied(self, batch);
        for found in files {
            if found.id == ItemId(NEW_ITEM) {
                let id = self.core.next_item_id();
                rules.add_item(self, Item { id, ..found });
            } else {
                rules.follow_or_succeed(self, found.id, &found);
            }
        }

        for swap in &batch.swaps {
            self.swap_files(ItemId(swap.item), ItemId(swap.other));
        }
        rules.apply_merges(self, batch);
        self.keep_copying(id, arrivals);
        Ok(answer)
    }

    fn makes_new_item(&self, found: &Item) -> bool {
        found.id == ItemId(NEW_ITEM) || self.core.rules.library.is_successor(self, found)
    }

    pub(in crate::shard) fn is_successor(&self, found: &Item) -> bool {
        self.item_with_source(found.id).is_some_and(|item| !self.is_same_file(&item, found))
    }

    /// Merges the pairs of items that the scan of an earlier release has found to be the same song.
    pub(in crate::shard) fn apply_merges(&mut self, batch: &log::IndexFiles) {
        for merge in &batch.merges {
            self.merge_items(ItemId(merge.keep), ItemId(merge.drop), Audio::Unknown);
        }
        // In these pairs, the copy of `keep` was compared with the file of `drop`.
        for merge in &batch.doubles {
            self.merge_items(ItemId(merge.keep), ItemId(merge.drop), Audio::Compared);
        }
    }

    /// Applies an operator's change to one source, to the budget for copies, or to both.
    pub(super) fn configure_library(
        &mut self,
        change: &log::ConfigureLibrary,
        sender: &Sender,
    ) -> Result<(), Rejection> {
        if !sender.operates {
            return Err(Denial::NeedsOperator.into());
        }

        // Source 0 stands for none.
        if change.source != 0 {
            self.configure_source(change)?;
        }
        for id in change.restore_items.iter().copied().map(ItemId) {
            // A hidden item without a source is somebody's private upload or episode.
            if self.core.library.item(id).is_some_and(|item| item.source.is_some()) {
                self.core.edit_item(id, |item| item.is_hidden = false);
            }
        }
        if let Some(bytes) = change.copy_budget_bytes {
            self.core.library.copy_budget_bytes = Some(bytes);
        }
        self.core.library.revision += 1;
        Ok(())
    }

    /// Changes who may use a source and whether all its songs are copied. It also forgets an
    /// offline source, or shows its hidden items again, if asked to.
    fn configure_source(&mut self, change: &log::ConfigureLibrary) -> Result<(), Rejection> {
        let (id, mut source) = self.core.expect_source(change.source)?;
        if change.forget && source.is_online {
            return Err(reject!(
                Invalid::source_online,
                "this source is online; restart its node without its --music or --subsonic flag first"
            ));
        }

        // A forgotten source can still be configured while it limits any item.
        let is_limited_by_source =
            |item: &Item| item.source == Some(id) || item.restricted_by().contains(&id);
        if source.is_forgotten
            && !change.forget
            && !self.core.library.items().any(|item| is_limited_by_source(item))
        {
            return Err(reject!(
                Invalid::no_source,
                "this source was renamed or forgotten; `jam library status` lists the sources"
            ));
        }

        if let Some(is_restricted) = change.restricted {
            let accounts = change.accounts.iter().map(|id| PersonId::from_wire(id));
            let accounts = accounts.collect::<Result<_, _>>().map_err(Malformed::from)?;
            source.accounts = is_restricted.then_some(accounts);
        }
        source.copies_all = change.copy_all.unwrap_or(source.copies_all);

        if change.forget {
            self.core.rules.library.forget_source(self, id, source);
            return Ok(());
        }

        self.core.put_source(id, source);
        if change.restore {
            // The items are read from a copy, because the loop changes the library.
            let before = self.core.library.clone();
            let items = before.items().filter(|item| item.source == Some(id));
            for hidden in items.filter(|item| item.is_hidden) {
                self.core.edit_item(hidden.id, |item| item.is_hidden = false);
            }
        }
        Ok(())
    }
}

impl Core {
    /// Returns the typed id and a copy of the source with this id, or a rejection if there is none.
    pub(in crate::shard) fn expect_source(&self, id: u32) -> Result<(SourceId, Source), Rejection> {
        let source = self.library.source(SourceId(id)).ok_or(Malformed::Missing("the source"))?;
        Ok((SourceId(id), source.clone()))
    }

    pub(in crate::shard) fn put_source(&mut self, id: SourceId, source: Source) {
        self.library.revision += 1;
        self.library.sources.insert(id, source);
    }
}

/// A file of a batch, with the id of the item that the scan has matched it to.
pub(in crate::shard) fn scanned_item(
    batch: &log::IndexFiles,
    file: &log::IndexedFile,
) -> Result<Item, Rejection> {
    let details = file.details.as_ref().ok_or(Malformed::Missing("the details"))?;
    let mut found = Item::new(ItemId(file.item), details.to_stored()?, batch.now_unix);
    found.source = Some(SourceId(batch.source));
    found.earlier_sources = batch.restricted_by.iter().copied().map(SourceId).collect();
    Ok(found)
}
