//! Applies changes of the library itself, and keeps tracks pinned while its items need them.

mod access;
mod albums;
mod copies;
mod erasure;
mod limits;
mod provisional;
mod retags;
pub(in crate::shard) mod sources;
mod stand_ins;
mod uploads;

use super::Core;
use super::answers::{Answer, IntoAnswer as _, Proposal, key_of};
use super::features::deferred::DeferredTracks;
use super::features::evenings::Evenings;
use super::features::guest_access::GuestAccess;
use super::features::orders::RoomOrders;
use super::features::{Features, View};
use super::rooms::RoomEditor;
use crate::author::Author;
use crate::command::Rejection;
use crate::convert::Malformed;
use crate::library::{ITEMS_MAX, Item, ItemId, Library};
use crate::playlists::Playlists;
use crate::plays::Plays;
use crate::reject;
use crate::time::SharedTime;
use crate::wire::log::v1 as log;

/// Mutable access to the catalog, and to the features that refer to its items and sources.
pub(super) struct Catalog<'a> {
    pub core: &'a mut Core,
    orders: &'a mut RoomOrders,
    evenings: &'a mut Evenings,
    guest_access: &'a mut GuestAccess,
    pub playlists: &'a mut Playlists,
    deferred: &'a mut DeferredTracks,
    plays: &'a Plays,
}

/// A change of the library itself.
#[derive(Clone, Copy)]
pub(super) enum Change<'a> {
    SetSource(&'a log::SetSource),
    Folder(&'a log::FolderChange),
    IndexFiles(&'a log::IndexFiles),
    Configure(&'a log::ConfigureLibrary),
    RegroupItems(&'a log::RegroupItems),
    SetCopy(&'a log::SetCopy),
    EvictCopies(&'a log::EvictCopies),
    KeepUpload(&'a log::KeepUpload),
    RemoveItems(&'a log::RemoveItems),
    /// A `LibraryChange` without a kind.
    Missing,
}

impl<'a> Catalog<'a> {
    pub fn new(core: &'a mut Core, features: &'a mut Features) -> Self {
        let Features { orders, evenings, guest_access, playlists, deferred, plays, .. } = features;
        Self { core, orders, evenings, guest_access, playlists, deferred, plays }
    }

    /// Applies a change to the library. Changes that may alter the tags of songs also update the
    /// rooms that have those songs.
    pub fn apply(
        &mut self,
        change: Change<'_>,
        proposal: Proposal<'_>,
    ) -> Result<Answer, Rejection> {
        let Proposal { sender, times, applied, .. } = proposal;
        let answer = match change {
            Change::SetSource(set) => self.set_source(set)?.into_answer(),
            Change::Folder(change) => self.change_folder(change, sender, times, applied)?,
            Change::Configure(configure) => {
                self.configure_library(configure, sender)?.into_answer()
            }

            Change::IndexFiles(batch) => {
                let swapped = batch.swaps.iter().flat_map(|swap| [swap.item, swap.other]);
                let items = batch.files.iter().map(|file| file.item).chain(swapped).map(ItemId);
                let indexed =
                    self.with_retags(items, times, applied, |catalog| catalog.index_files(batch))?;
                indexed.into_answer()
            }
            Change::RegroupItems(batch) => {
                let items = batch.items.iter().map(|new| ItemId(new.item));
                let outdated = self
                    .with_retags(items, times, applied, |catalog| catalog.regroup_items(batch))?;
                outdated.into_answer()
            }

            Change::SetCopy(copy) => self.set_copy(copy, times)?.into_answer(),
            Change::EvictCopies(evict) => self.evict_copies(evict, times, applied).into_answer(),
            Change::KeepUpload(keep) => self.keep_upload(keep, sender)?.into_answer(),
            Change::RemoveItems(remove) => self.remove_items(remove, sender)?.into_answer(),
            Change::Missing => return Err(Malformed::Missing("the change").into()),
        };
        Ok(answer)
    }

    fn view(&self) -> View<'_> {
        View {
            core: self.core,
            guest_access: self.guest_access,
            playlists: self.playlists,
            deferred: self.deferred,
        }
    }

    fn room_editor(&mut self) -> RoomEditor<'_> {
        let Self { core, orders, evenings, guest_access, playlists, deferred, plays } = self;
        RoomEditor { core, orders, evenings, guest_access, playlists, deferred, plays }
    }
}

impl Core {
    /// Restores the library from a snapshot, and pins the tracks that its items need.
    pub(super) fn read_library(&mut self, wire: &log::LibrarySnapshot) -> Result<(), Malformed> {
        self.library = Library::from_wire(wire)?;
        self.rules.library.derive_restrictions(&mut self.library, &Library::default());
        self.library.revision = wire.revision;

        for (track, item) in self.library.copies() {
            if !self.tracks.contains_key(&track) {
                return Err(Malformed::Missing("the track of an item"));
            }
            if self.library.pinned_by(item.id).is_some() {
                self.uses.pin(track);
            }
        }
        Ok(())
    }

    /// Removes a forgotten person from the library. The songs that they shared stay, without their
    /// name.
    pub(super) fn forget_in_library(&mut self, person: &Author) {
        for id in self.library.uploads_of(&key_of(person)) {
            self.edit_item(id, |item| item.uploader = None);
        }

        let Some(person_id) = person.id() else { return };
        for (id, mut source) in self.library.sources.clone() {
            let Some(accounts) = &mut source.accounts else { continue };
            if accounts.remove(&person_id) {
                self.library.sources.insert(id, source);
            }
        }
    }

    /// Checks that the library has space and unused ids for this many new items.
    pub(super) fn expect_space_for(&self, items: usize) -> Result<(), Rejection> {
        let has_ids = u32::try_from(self.library.last_item as usize + items).is_ok();
        if has_ids && self.library.item_count() + items <= ITEMS_MAX {
            return Ok(());
        }

        Err(reject!(
            Limit::library_full,
            "the library is at its limit of {ITEMS_MAX} songs; index a smaller folder",
            limit = ITEMS_MAX
        ))
    }

    pub(super) fn next_item_id(&mut self) -> ItemId {
        self.library.last_item += 1;
        ItemId(self.library.last_item)
    }

    pub(super) fn put_item(&mut self, item: Item) {
        let id = item.id;
        self.keeping_pins(id, |library| library.put(id, Some(item)));
    }

    pub(super) fn edit_item(&mut self, id: ItemId, edit: impl FnOnce(&mut Item)) {
        let Some(mut item) = self.library.item(id).map(|item| Item::clone(item)) else { return };
        edit(&mut item);
        self.put_item(item);
    }

    /// Records that an item's copy is wanted, which keeps it from being evicted or deferred soon.
    pub(super) fn mark_item_used(&mut self, id: ItemId, aged: SharedTime) {
        self.edit_item(id, |item| item.used = aged);
    }

    pub(super) fn delete_item(&mut self, id: ItemId) {
        self.library.set_unreachable(id, false);
        self.keeping_pins(id, |library| library.put(id, None));
    }

    /// Every change of an item goes through here, so that a track is pinned exactly while an item
    /// needs it.
    fn keeping_pins(&mut self, id: ItemId, change: impl FnOnce(&mut Library)) {
        let before = self.library.pinned_by(id);
        change(&mut self.library);

        // Pinning comes first, so that a track that stays pinned is never marked as unused.
        if let Some(track) = self.library.pinned_by(id) {
            self.uses.pin(track);
        }
        if let Some(track) = before {
            self.uses.unpin(track, self.aged(self.last_stamp));
        }
    }
}
