//! The replicated catalog of songs.
//!
//! An *item* is a song in the catalog: a stable id, its tags, and where its file is. A *track* is
//! verified bytes on a majority of the nodes. An item gets a track, its *copy*, when somebody wants
//! to hear it. Albums, artists and genres are the sets of items that share a key. The proposer
//! computes those keys, so applying the log needs no Unicode tables.

mod albums;
mod cursor;
mod ids;
mod item;
mod limits;
mod moves;
mod positions;
pub mod radio;
mod regions;
mod spoken;
mod unreachable;
mod viewer;
mod wire;

use std::collections::BTreeSet;
use std::sync::Arc;

use imbl::ordmap::DiffItem;
use imbl::{OrdMap, OrdSet};

pub use self::cursor::{Cursor, Member, RoomLibrary, in_play_order};
pub(crate) use self::cursor::{RoomLibraries, shuffle_rank};
pub use self::ids::{Group, GroupKind, ItemId, PlaylistId, Selection, SourceId};
pub use self::item::{Item, ItemState};
pub(crate) use self::limits::Limits;
pub use self::positions::Positions;
pub(crate) use self::regions::AccountRegions;
pub use self::regions::Regions;
pub use self::viewer::{Scope, Viewer};
use crate::author::Author;
use crate::ids::{PersonId, RoomCode, TrackId};
use crate::wire::log::v1::ItemDetails;

/// Items in the catalog, missing and hidden ones included.
pub const ITEMS_MAX: usize = 2_000_000;
/// Music folders of all nodes.
pub const SOURCES_MAX: usize = 64;
/// The name of a source.
pub const SOURCE_NAME_BYTES_MAX: usize = 100;
/// The encoded details of one item.
pub const DETAILS_BYTES_MAX: usize = 16 << 10;
/// The name of the lyrics that an uploader stored with a track.
pub const ATTACHED_LYRICS: &str = "lyrics";
/// The name of the lyrics that were copied from a track's source.
pub const SOURCE_LYRICS: &str = "source-lyrics";
const COPY_BUDGET_BYTES_DEFAULT: u64 = 10 << 30;
/// Renames of an album or an artist that its old id survives. This also ends a cycle of renames.
const RENAMES_MAX: usize = 16;

/// Sources, items, and what rooms take from them. A clone shares all of it.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Library {
    pub(crate) sources: OrdMap<SourceId, Source>,
    items: OrdMap<ItemId, Arc<Item>>,
    pub(crate) last_item: u32,
    pub(crate) last_source: u32,
    pub(crate) item_aliases: OrdMap<ItemId, ItemId>,
    group_aliases: OrdMap<u64, u64>,
    pub(crate) copy_budget_bytes: Option<u64>,
    pub(crate) rooms: RoomLibraries,
    pub(crate) radio: radio::Radio,
    pub(crate) account_regions: AccountRegions,
    pub(crate) revision: u64,
    /// One set for each [`GroupKind`].
    groups: [OrdSet<(u64, ItemId)>; 3],
    by_track: OrdSet<(TrackId, ItemId)>,
    by_uploader: OrdSet<(Author, ItemId)>,
    spoken: OrdSet<ItemId>,
    unreachable: OrdSet<ItemId>,
    pub(crate) albums: albums::Albums,
    pub(crate) positions: Positions,
    /// How often a person's playlists and likes name an item. Those rebuild it when a snapshot is
    /// read.
    pub(crate) holds: OrdMap<(ItemId, Option<PersonId>), usize>,
}

/// A music folder.
#[derive(Clone, Debug, Default, PartialEq)]
#[non_exhaustive]
pub struct Source {
    /// Unique in the cluster.
    pub name: String,
    /// The `--id` of the node that reads it.
    pub node: u64,
    /// Whether that node could read it at the last check.
    pub is_online: bool,
    /// Whether its songs are copied before anybody asks for them.
    pub copies_all: bool,
    /// The accounts that see it besides operators; `None`: all.
    pub accounts: Option<BTreeSet<PersonId>>,
    /// How many batches of its scans were applied.
    pub batches: u64,
    /// Its node runs without it, which is a choice and no outage.
    pub is_dropped: bool,
    /// Only its restriction remains, and the entries of songs that may return.
    pub is_forgotten: bool,
    /// It comes from a backup, and no node has claimed it since.
    pub is_restored: bool,
    /// A hash of the folder's path on its node; 0: unknown.
    pub location: u64,
    /// The source that its folder was before it was renamed or split.
    pub predecessor: Option<SourceId>,
    /// Where its songs are available.
    pub regions: Regions,
}

impl Library {
    /// Rises with each change of an item or a source.
    pub fn revision(&self) -> u64 {
        self.revision
    }

    /// All sources that are not forgotten, by id.
    pub fn sources(&self) -> impl Iterator<Item = (SourceId, &Source)> {
        self.all_sources().filter(|(_, source)| !source.is_forgotten)
    }

    /// One source.
    pub fn source(&self, id: SourceId) -> Option<&Source> {
        self.sources.get(&id)
    }

    /// The source of this name, which may be forgotten.
    pub fn source_named(&self, name: &str) -> Option<(SourceId, &Source)> {
        self.all_sources().find(|(_, source)| source.name == name)
    }

    /// An item, also by an id that it had before a merge.
    pub fn item(&self, id: ItemId) -> Option<&Arc<Item>> {
        let mut ids = std::iter::successors(Some(id), |id| self.item_aliases.get(id).copied());
        ids.find_map(|id| self.items.get(&id))
    }

    /// All items by id, which is the order in which they were added.
    pub fn items(&self) -> impl DoubleEndedIterator<Item = &Arc<Item>> {
        self.items.values()
    }

    /// How many items count towards [`ITEMS_MAX`].
    pub fn item_count(&self) -> usize {
        self.items.len()
    }

    /// The items that differ from those of an earlier clone, each as it was and as it is. What the
    /// two share is not visited.
    pub fn changed_since<'a>(
        &'a self,
        earlier: &'a Self,
    ) -> impl Iterator<Item = (Option<&'a Arc<Item>>, Option<&'a Arc<Item>>)> {
        earlier.items.diff(&self.items).map(|change| match change {
            DiffItem::Add(_, new) => (None, Some(new)),
            DiffItem::Update { old, new } => (Some(old.1), Some(new.1)),
            DiffItem::Remove(_, old) => (Some(old), None),
        })
    }

    /// The group as it is called now, after any renames.
    pub fn resolve(&self, group: Group) -> Group {
        let keys =
            std::iter::successors(Some(group.key), |key| self.group_aliases.get(key).copied());
        let mut groups = keys.take(RENAMES_MAX).map(|key| Group { key, ..group });
        groups.find(|group| self.ids_in(*group).next().is_some()).unwrap_or(group)
    }

    /// The items of an album, an artist or a genre, by id.
    pub fn items_in(&self, group: Group) -> impl Iterator<Item = &Arc<Item>> {
        self.ids_in(self.resolve(group)).filter_map(|id| self.items.get(&id))
    }

    pub(crate) fn is_in(&self, group: Group, id: ItemId) -> bool {
        self.groups[group.kind as usize].contains(&(group.key, id))
    }

    /// The items whose copy this track is. Identical files share one.
    pub fn items_of(&self, track: TrackId) -> impl Iterator<Item = &Arc<Item>> {
        let all = (track, ItemId::MIN)..=(track, ItemId::MAX);
        self.by_track.range(all).filter_map(|(_, id)| self.items.get(id))
    }

    /// The items that have a copy, by track.
    pub fn copies(&self) -> impl Iterator<Item = (TrackId, &Arc<Item>)> {
        self.by_track.iter().filter_map(|(track, id)| Some((*track, self.items.get(id)?)))
    }

    /// The items that playlists and likes name. Some come twice.
    pub fn held(&self) -> impl Iterator<Item = &Arc<Item>> {
        self.holds.keys().filter_map(|(id, _)| self.item(*id))
    }

    /// Whether a playlist or somebody's likes name an item.
    pub fn is_held(&self, id: ItemId) -> bool {
        self.holds.range((id, None)..).next().is_some_and(|((held, _), _)| *held == id)
    }

    /// What the copies of songs from sources may take on each node.
    pub fn copy_budget_bytes(&self) -> u64 {
        self.copy_budget_bytes.unwrap_or(COPY_BUDGET_BYTES_DEFAULT)
    }

    /// Whether the budget was set, and is not the default.
    #[doc(hidden)]
    pub fn has_copy_budget(&self) -> bool {
        self.copy_budget_bytes.is_some()
    }

    /// What a room takes from the library.
    pub fn room(&self, code: &RoomCode) -> Option<&RoomLibrary> {
        self.rooms.get(code)
    }

    /// The state of recommendations.
    pub fn radio(&self) -> &radio::Radio {
        &self.radio
    }

    /// The accounts that have a region.
    pub fn account_regions(&self) -> impl Iterator<Item = (PersonId, &Regions)> {
        self.account_regions.iter()
    }

    /// The cursors of all rooms.
    pub fn cursors(&self) -> impl Iterator<Item = (&RoomCode, &Cursor)> {
        self.rooms.cursors()
    }

    pub(crate) fn uploads_of(&self, uploader: &Author) -> Vec<ItemId> {
        let all = (uploader.clone(), ItemId::MIN)..=(uploader.clone(), ItemId::MAX);
        self.by_uploader.range(all).map(|(_, id)| *id).collect()
    }

    /// The track that an item keeps from being collected.
    pub(crate) fn pinned_by(&self, id: ItemId) -> Option<TrackId> {
        self.items
            .get(&id)
            .filter(|it| !it.is_hidden || it.is_set_aside() || it.is_episode() || self.is_held(id))?
            .track
    }

    /// Adds, replaces or deletes an item, and keeps the indexes true.
    pub(crate) fn put(&mut self, id: ItemId, new: Option<Item>) {
        self.revision += 1;
        let new = new.map(Arc::new);
        let old = match &new {
            Some(new) => self.items.insert(id, new.clone()),
            None => self.items.remove(&id),
        };
        if let Some(old) = &old {
            old.track.map(|track| self.by_track.remove(&(track, id)));
            old.uploader.clone().map(|uploader| self.by_uploader.remove(&(uploader, id)));
        }
        if let Some(new) = &new {
            self.by_track.extend(new.track.map(|track| (track, id)));
            self.by_uploader.extend(new.uploader.clone().map(|uploader| (uploader, id)));
        }
        if old.as_ref().map(|it| &it.details) != new.as_ref().map(|it| &it.details) {
            let sound = |item: &Option<Arc<Item>>| item.as_ref().map(|it| it.details().sound());
            if self.radio.is_analyzed(id) && sound(&old) != sound(&new) {
                self.radio.features.remove(&id);
            }
            let [was, is] = [old, new].map(|item| item.map(|it| it.details()).unwrap_or_default());
            match is.spoken {
                Some(_) => self.spoken.insert(id),
                None => self.spoken.remove(&id),
            };
            self.albums.update(id, &was, &is);
            self.regroup(id, &was, &is);
        }
    }

    /// An album or an artist that loses its last item to another one was renamed, and its id leads
    /// there.
    fn regroup(&mut self, id: ItemId, old: &ItemDetails, new: &ItemDetails) {
        let (was, is) = (old.groups(), new.groups());
        let joined = || is.iter().filter(|group| !was.contains(group));
        for group in joined() {
            self.groups[group.kind as usize].insert((group.key, id));
        }
        for left in was.iter().filter(|group| !is.contains(group)) {
            self.groups[left.kind as usize].remove(&(left.key, id));
            let renamed =
                || joined().copied().find(|it| it.kind == left.kind && it.kind != GroupKind::Genre);
            if self.ids_in(*left).next().is_none()
                && let Some(heir) = albums::first_part(*left, old, new).or_else(renamed)
            {
                self.group_aliases.insert(left.key, heir.key);
            }
        }
    }

    fn ids_in(&self, Group { kind, key }: Group) -> impl Iterator<Item = ItemId> {
        self.groups[kind as usize].range((key, ItemId::MIN)..=(key, ItemId::MAX)).map(|(_, id)| *id)
    }
}
