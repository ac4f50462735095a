//! The replaced rules by which a missing item lent its restrictions to its newer relatives.
//!
//! A loan was added to the borrower's earlier sources, and subtracted when the lender's file
//! returned.

use std::collections::BTreeSet;

use crate::level::FeatureLevel;
use crate::library::{Item, ItemId, Library, Source, SourceId};
use crate::shard::Core;
use crate::shard::library::Catalog;

pub(super) fn add_item(catalog: &mut Catalog<'_>, item: Item) {
    let id = item.id;
    catalog.core.put_item(item);
    borrow_from_missing_relatives(catalog, id);
}

pub(super) fn lose_file(catalog: &mut Catalog<'_>, id: ItemId) {
    let Some(item) = catalog.item_with_source(id) else { return };
    catalog.core.edit_item(item.id, |item| item.is_missing = true);
    if restrictions_of(&catalog.core.library, &item).is_empty() {
        return;
    }

    let library = catalog.core.library.clone();
    let newer = library.relatives(&item).into_iter().filter(|other| other.id > item.id);
    for other in newer.filter(|other| !other.is_missing) {
        lend(catalog, &item, other.id);
    }
}

pub(super) fn follow_or_succeed(catalog: &mut Catalog<'_>, id: ItemId, found: &Item) {
    let Some(old) = catalog.item_with_source(id) else { return };
    if !catalog.is_same_file(&old, found) {
        succeed(catalog, &old, found);
        return;
    }

    catalog.follow(&old, found);
    if old.is_missing {
        take_back(catalog.core, &old);
        borrow_from_missing_relatives(catalog, old.id);
    }
}

/// Replaces the recorded loans by derived restrictions. No item loses a restriction by this: what
/// the derived rule does not explain stays an earlier source.
pub(in crate::shard::replay) fn end_loans(core: &mut Core) {
    let before = core.library.clone();
    let loans = std::mem::take(&mut core.library.recordings.loans);
    for &(lender, borrower) in &loans {
        let Some(lender) = before.item(ItemId(lender)).filter(|it| it.is_missing) else { continue };
        let Some(borrower) = before.item(borrower) else { continue };
        let mut lent = restrictions_of(&before, lender);
        lent.retain(|id| borrower.source != Some(*id));

        // `--unrestrict-moved` emptied the earlier sources, and left the record of the loan.
        if borrower.earlier_sources.is_empty() {
            core.edit_item(borrower.id, |item| item.exempt_from = with(&item.exempt_from, lent));
        } else {
            core.edit_item(borrower.id, |item| subtract(item, &lent));
        }
    }
    core.library.derive_restrictions(&Library::default());

    let subtracted = core.library.clone();
    for (old, new) in subtracted.changed_since(&before).filter_map(|(old, new)| old.zip(new)) {
        let unexplained = old.earlier_sources.iter().filter(|id| !new.restricted_by().contains(id));
        let earlier_sources = with(&new.earlier_sources, unexplained.copied());
        core.edit_item(new.id, |item| item.earlier_sources = earlier_sources);
    }
    core.library.derive_restrictions(&subtracted);
}

fn succeed(catalog: &mut Catalog<'_>, old: &Item, found: &Item) {
    let earlier_sources = catalog.with_moved_file(old, found).earlier_sources;
    let id = catalog.succeed(old, &Item { earlier_sources, ..found.clone() });

    let library = &mut catalog.core.library;
    let lent = restrictions_of(library, old);
    if lent.is_empty() {
        borrow_from_missing_relatives(catalog, id);
    } else if lent.is_disjoint(&restrictions_of(library, found)) {
        library.recordings.loans.insert((old.id.0, id));
    }
}

fn borrow_from_missing_relatives(catalog: &mut Catalog<'_>, id: ItemId) {
    let has_limits = catalog.core.library.all_sources().any(|(_, source)| source.is_limited());
    if catalog.core.level < FeatureLevel::LATE_ARRIVALS || !has_limits {
        return;
    }

    let Some(item) = catalog.item_with_source(id) else { return };
    let relatives = catalog.core.library.relatives(&item).into_iter();
    let older = relatives.filter(|other| other.id < item.id);
    let missing: Vec<_> = older.filter(|other| other.is_missing).cloned().collect();
    for lender in missing {
        lend(catalog, &lender, id);
    }
}

fn lend(catalog: &mut Catalog<'_>, lender: &Item, borrower: ItemId) {
    let Some(borrower) = catalog.item_with_source(borrower) else { return };
    let lent = restrictions_of(&catalog.core.library, lender);
    if lent.is_empty() || lender.is_hidden {
        return;
    }

    let own = restrictions_of(&catalog.core.library, &borrower);
    // Where the two overlapped, the loan was not recorded, and so never ended.
    if own.is_disjoint(&lent) {
        catalog.core.library.recordings.loans.insert((lender.id.0, borrower.id));
    }
    let earlier_sources = with(&borrower.earlier_sources, lent.difference(&own).copied());
    catalog.core.edit_item(borrower.id, |item| item.earlier_sources = earlier_sources);
}

fn take_back(core: &mut Core, lender: &Item) {
    let lent = lender.source.iter().chain(&lender.earlier_sources).copied().collect();
    let own_loans = (lender.id.0, ItemId(0))..=(lender.id.0, ItemId(u32::MAX));
    for &(_, borrower) in core.library.recordings.loans.clone().range(own_loans) {
        core.library.recordings.loans.remove(&(lender.id.0, borrower));
        core.edit_item(borrower, |item| subtract(item, &lent));
    }
}

/// The sources that limit an item, which may include its own.
fn restrictions_of(library: &Library, item: &Item) -> BTreeSet<SourceId> {
    let is_limited = library.source_of(item).is_some_and(Source::is_limited);
    let own = if is_limited { item.source } else { None };
    item.earlier_sources.iter().copied().chain(own).collect()
}

fn subtract(item: &mut Item, lent: &BTreeSet<SourceId>) {
    let kept = item.earlier_sources.iter().filter(|id| !lent.contains(id));
    item.earlier_sources = kept.copied().collect();
}

/// The sorted union.
fn with(sources: &[SourceId], more: impl IntoIterator<Item = SourceId>) -> Box<[SourceId]> {
    BTreeSet::from_iter(sources.iter().copied().chain(more)).into_iter().collect()
}
