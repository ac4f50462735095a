//! Where the library meets tracks, people and rooms.

mod access;
mod albums;
mod copies;
mod sources;
mod uploads;

use super::answers::{Answer, key_of};
use super::{Applied, Outcome, Shard, Times};
use crate::author::{Author, User};
use crate::command::Rejection;
use crate::convert::Malformed;
use crate::error_code::ErrorCode;
use crate::ids::RoomCode;
use crate::library::{ITEMS_MAX, Item, ItemId, Library};
use crate::order::Orders;
use crate::wire::log::v1 as log;
use log::library_change::Kind;

impl Shard {
    /// The catalog.
    pub fn library(&self) -> &Library {
        &self.library
    }

    pub(super) fn change_library(&mut self, change: &log::LibraryChange, times: Times) -> Applied {
        if let Some(Kind::SetDeferred(set)) = &change.kind {
            return Applied::only(self.set_deferred(set, times).unwrap_or(Outcome::Nothing));
        }
        if let Some(Kind::SetLyrics(set)) = &change.kind {
            return self.set_lyrics(set).unwrap_or_else(|_| Applied::only(Outcome::Nothing));
        }
        let mut applied =
            self.answer_once(change.caller.as_ref(), times, |shard, sender, applied| match change
                .kind
                .as_ref()
                .ok_or(Malformed::Missing("the change"))?
            {
                Kind::SetSource(set) => shard.set_source(set),
                Kind::Folder(change) => shard.change_folder(change, sender, times, applied),
                Kind::IndexFiles(batch) => shard.index_files(batch),
                Kind::Configure(configure) => shard.configure_library(configure, sender),
                Kind::SetRegions(set) => shard.set_regions(set, sender, times, applied),
                Kind::RegroupItems(batch) => shard.regroup_items(batch),
                Kind::SetLyrics(_) | Kind::SetDeferred(_) => unreachable!("it is applied above"),
                Kind::SetCopy(copy) => shard.set_copy(copy, times),
                Kind::EvictCopies(evict) => Ok(shard.evict_copies(evict, times, applied)),
                Kind::KeepUpload(keep) => shard.keep_upload(keep, sender),
                Kind::RemoveItems(remove) => shard.remove_items(remove, sender),
                Kind::CreateAppPassword(new) => {
                    shard.people.create_app_password(sender.author.id(), new).map(Answer::of)
                }
                Kind::RevokeAppPassword(id) => {
                    shard.people.revoke_app_password(sender.author.id(), *id).map(Answer::of)
                }
                Kind::KeepEpisode(keep) => shard.keep_episode(keep, sender),
                Kind::RemoveEpisodes(remove) => Ok(shard.remove_episodes(remove, sender)),
                Kind::SetPosition(set) => shard.set_position(set, sender, times),
                Kind::ResumeEntry(resume) => shard.resume_entry(resume, times, applied),
                Kind::QueueItem(queue) => shard.queue_item(queue, sender, times, applied),
                Kind::Refill(refill) => shard.refill(refill, times, applied),
                Kind::ChangeOrder(change) => shard.change_order(change, sender, times, applied),
                Kind::ChangeParty(change) => shard.change_party(change, sender, times, applied),
                Kind::ChangeRoom(change) => {
                    shard.change_room_and_radio(change, sender, times, applied)
                }
                Kind::OpenSources(open) => shard.open_sources(open, sender, times, applied),
                Kind::PickSong(pick) => shard.pick_song(pick, sender, times, applied),
                Kind::StoreMixes(store) => shard.store_mixes(store, sender),
                Kind::SetFeatures(set) => shard.set_features(set),
            });
        self.settle_all_picks(&mut applied, times);
        applied
    }

    pub(super) fn write_library(&self) -> log::LibrarySnapshot {
        let orders = self.orders.to_wire();
        let cleared = self.cleared.to_wire();
        let removed = self.removed.to_wire();
        log::LibrarySnapshot { orders, cleared, removed, ..self.library.to_wire() }
    }

    pub(super) fn read_library(&mut self, wire: &log::LibrarySnapshot) -> Result<(), Malformed> {
        self.library = Library::from_wire(wire)?;
        self.orders = Orders::from_wire(&wire.orders)?;
        self.cleared = Orders::from_wire(&wire.cleared)?;
        self.removed = Orders::from_wire(&wire.removed)?;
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

    /// A person has another name, or is forgotten. What they shared stays in the library, without their name.
    pub(super) fn rename_in_library(&mut self, was: &Author, now: &Author) {
        self.library.radio.rename(was, now);
        let keeps_songs = self.owns_requests();
        for orders in [&mut self.orders, &mut self.cleared, &mut self.removed] {
            orders.rename(was, now, keeps_songs);
        }
        let own = self.library.cursors().filter(|(_, cursor)| cursor.by == *was);
        for code in own.map(|(code, _)| code.clone()).collect::<Vec<RoomCode>>() {
            self.edit_room_library(&code, |room| {
                room.cursors.retain(|cursor| cursor.by != *was || !now.is_forgotten());
                room.cursors
                    .iter_mut()
                    .filter(|it| it.by == *was)
                    .for_each(|it| it.by = now.clone());
            });
        }
        if !now.is_forgotten() {
            return;
        }
        if let Some(id) = was.id() {
            self.library.account_regions.remove(&id);
        }
        self.forget_episodes(was);
        self.evenings.forget(&User::of(was));
        self.wishes.forget(&User::of(was));
        for id in self.library.uploads_of(&key_of(was)) {
            self.edit_item(id, |item| item.uploader = None);
        }
        for (id, mut source) in self.library.sources.clone() {
            if source.accounts.as_mut().zip(was.id()).is_some_and(|(all, id)| all.remove(&id)) {
                self.library.sources.insert(id, source);
            }
        }
    }

    pub(super) fn expect_space_for(&self, items: usize) -> Result<(), Rejection> {
        let has_ids = u32::try_from(self.library.last_item as usize + items).is_ok();
        if has_ids && self.library.item_count() + items <= ITEMS_MAX {
            return Ok(());
        }
        let message =
            format!("the library is at its limit of {ITEMS_MAX} songs; index a smaller folder");
        Err(Rejection::other(ErrorCode::Limit, message))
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

    fn delete_item(&mut self, id: ItemId) {
        self.keeping_pins(id, |library| library.put(id, None));
    }

    /// Every change of an item goes through here, so that a track is pinned exactly while an item needs it.
    fn keeping_pins(&mut self, id: ItemId, change: impl FnOnce(&mut Library)) {
        let before = self.library.pinned_by(id);
        change(&mut self.library);
        if let Some(track) = self.library.pinned_by(id) {
            self.uses.pin(track);
        }
        if let Some(track) = before {
            self.uses.unpin(track, self.aged(self.last_stamp));
        }
    }
}
