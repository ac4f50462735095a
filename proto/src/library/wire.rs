//! The library in snapshots. The features that are stored in it write and read their own fields:
//! see `shard/features.rs`.

use std::collections::BTreeSet;
use std::sync::Arc;

use prost::Message;

use super::{Item, ItemId, Library, Regions, Source, SourceId};
use crate::author::Author;
use crate::convert::{Malformed, instant};
use crate::ids::{PersonId, TrackId};
use crate::wire::log::v1 as log;

impl Library {
    pub(crate) fn to_wire(&self) -> log::LibrarySnapshot {
        let item_alias =
            |(from, to): (&ItemId, &ItemId)| log::Alias { from: from.0.into(), to: to.0.into() };
        let mut snapshot = log::LibrarySnapshot {
            sources: self.all_sources().map(|(id, source)| source.to_wire(id)).collect(),
            items: self.items().map(|item| item.to_wire()).collect(),
            last_item: self.last_item,
            last_source: self.last_source,
            item_aliases: self.item_aliases.iter().map(item_alias).collect(),
            group_aliases: self
                .group_aliases
                .iter()
                .map(|(&from, &to)| log::Alias { from, to })
                .collect(),
            copy_budget_bytes: self.copy_budget_bytes,
            revision: self.revision,
            unreachable: self.unreachable_items().map(|id| id.0).collect(),
            anchors: self.anchors.values().map(|anchor| log::Anchor::clone(anchor)).collect(),
            ..Default::default()
        };
        self.recordings.write(&mut snapshot);
        snapshot
    }

    /// Restores the library from a snapshot. Items are added one by one, which rebuilds the
    /// indexes.
    pub(crate) fn from_wire(wire: &log::LibrarySnapshot) -> Result<Self, Malformed> {
        let mut library = Self {
            last_item: wire.last_item,
            last_source: wire.last_source,
            group_aliases: wire.group_aliases.iter().map(|alias| (alias.from, alias.to)).collect(),
            copy_budget_bytes: wire.copy_budget_bytes,
            unreachable: wire.unreachable.iter().copied().map(ItemId).collect(),
            ..Self::default()
        };

        for source in &wire.sources {
            library.sources.insert(SourceId(source.id), Source::from_wire(source)?);
        }
        for item in &wire.items {
            library.put(ItemId(item.id), Some(Item::from_wire(item)?));
        }

        library.recordings.read(wire);
        for anchor in &wire.anchors {
            library.anchors.insert(anchor.key, Arc::new(anchor.clone()));
        }

        for alias in &wire.item_aliases {
            let from = ItemId(alias.from as u32);
            let to = ItemId(alias.to as u32);

            // `Library::item` would follow a cycle for ever.
            let mut chain =
                std::iter::successors(Some(to), |id| library.item_aliases.get(id).copied());
            if chain.any(|id| id == from) {
                return Err(Malformed::Contradiction("the aliases of items form a cycle"));
            }
            library.item_aliases.insert(from, to);
        }

        // `put` has raised the revision, so it is restored last.
        Ok(Self { revision: wire.revision, ..library })
    }
}

impl Source {
    fn to_wire(&self, id: SourceId) -> log::StoredSource {
        log::StoredSource {
            id: id.0,
            name: self.name.clone(),
            node: self.node,
            online: self.is_online,
            copy_all: self.copies_all,
            restricted: self.accounts.is_some(),
            accounts: self.accounts.iter().flatten().map(|id| id.to_wire()).collect(),
            batches: self.batches,
            dropped: self.is_dropped,
            forgotten: self.is_forgotten,
            restored: self.is_restored,
            location: self.location,
            predecessor: self.predecessor.map_or(0, |id| id.0),
            regions: self.regions.to_wire(),
        }
    }

    fn from_wire(wire: &log::StoredSource) -> Result<Self, Malformed> {
        let accounts: BTreeSet<_> =
            wire.accounts.iter().map(|id| PersonId::from_wire(id)).collect::<Result<_, _>>()?;
        Ok(Self {
            name: wire.name.clone(),
            node: wire.node,
            is_online: wire.online,
            copies_all: wire.copy_all,
            accounts: wire.restricted.then_some(accounts),
            batches: wire.batches,
            is_dropped: wire.dropped,
            is_forgotten: wire.forgotten,
            is_restored: wire.restored,
            location: wire.location,
            predecessor: (wire.predecessor != 0).then_some(SourceId(wire.predecessor)),
            regions: Regions::from_wire(&wire.regions),
        })
    }
}

impl Item {
    fn to_wire(&self) -> log::StoredItem {
        log::StoredItem {
            id: self.id.0,
            source: self.source.map_or(0, |source| source.0),
            details: self.details.clone(),
            added_unix: self.added_unix,
            missing: self.is_missing,
            hidden: self.is_hidden,
            track: self.track.map(TrackId::to_wire).unwrap_or_default(),
            used: self.used.0,
            restricted_by: self.earlier_sources.iter().map(|id| id.0).collect(),
            exempt_from: self.exempt_from.iter().map(|id| id.0).collect(),
            copy_state: self.copy_state.into(),
            edition: self.edition,
            former_places: self.former_places.to_vec(),
            former_sound: self.former_sound.unwrap_or(0),
            regions: self.regions.to_wire(),
            uploader_id: self.uploader.as_ref().map(Author::id_to_wire).unwrap_or_default(),
            uploader: self.uploader.as_ref().map(Author::to_string).unwrap_or_default(),
        }
    }

    fn from_wire(wire: &log::StoredItem) -> Result<Self, Malformed> {
        let details = log::ItemDetails::decode(&wire.details[..])
            .map_err(|source| Malformed::Undecodable { what: "the details of an item", source })?;
        let has_uploader = !wire.uploader_id.is_empty() || !wire.uploader.is_empty();

        Ok(Self {
            id: ItemId(wire.id),
            source: (wire.source != 0).then_some(SourceId(wire.source)),
            added_unix: wire.added_unix,
            is_missing: wire.missing,
            is_hidden: wire.hidden,
            earlier_sources: wire.restricted_by.iter().copied().map(SourceId).collect(),
            exempt_from: wire.exempt_from.iter().copied().map(SourceId).collect(),
            derived_restrictions: None,
            copy_state: wire.copy_state(),
            edition: wire.edition,
            former_places: wire.former_places.as_slice().into(),
            former_sound: Some(wire.former_sound).filter(|sound| *sound != 0),
            regions: Regions::from_wire(&wire.regions),
            is_explicit: details.explicit,
            track: TrackId::optional(&wire.track)?,
            used: instant("the last use of a copy", wire.used)?,
            uploader: has_uploader
                .then(|| Author::from_wire(&wire.uploader_id, &wire.uploader))
                .transpose()?,
            details: wire.details.clone(),
        })
    }
}
