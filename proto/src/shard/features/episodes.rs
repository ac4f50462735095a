//! A person's episodes, and how spoken items stay out of shuffles.

use std::sync::Arc;

use super::export::Field;
use super::{Feature, Proposal};
use crate::author::{Author, User};
use crate::command::{Command, Rejection};
use crate::convert::Malformed;
use crate::denial::Denial;
use crate::event::Event;
use crate::ids::{EntryId, RoomCode, TrackId};
use crate::level::FeatureLevel;
use crate::library::{Item, ItemId, Member, Selection, Viewer};
use crate::people::Kind;
use crate::shard::answers::{Answer, Sender, key_of};
use crate::shard::{Applied, Shard, Times};
use crate::wire::log::v1 as log;

/// The most episodes that one person may keep.
const EPISODES_MAX: usize = 5_000;
/// The most episodes of a queue that keep their positions in a shuffle. Each takes an event.
const UNSHUFFLED_MAX: usize = 100;

/// Episodes have no state of their own: each is a hidden item of the library.
pub(in crate::shard) struct Episodes;

#[derive(Clone, Copy)]
pub(in crate::shard) enum Change<'a> {
    Keep(&'a log::KeepUpload),
    Remove(&'a log::RemoveItems),
}

impl Feature for Episodes {
    type Change<'a> = Change<'a>;

    const STORED_SINCE: FeatureLevel = FeatureLevel::LIBRARY;

    fn level(change: Self::Change<'_>) -> FeatureLevel {
        match change {
            Change::Keep(_) | Change::Remove(_) => FeatureLevel::LIBRARY,
        }
    }

    fn apply(shard: &mut Shard, change: Self::Change<'_>, proposal: Proposal<'_>) -> Applied {
        proposal.answer_once(shard, |shard, sender, _| match change {
            Change::Keep(keep) => keep_episode(shard, keep, sender),
            Change::Remove(remove) => Ok(remove_episodes(shard, remove, sender)),
        })
    }

    fn write(_: &Shard, _: &mut log::ShardSnapshot) {}

    fn read(_: &mut Shard, _: &log::ShardSnapshot) -> Result<(), Malformed> {
        Ok(())
    }

    fn rename_or_forget(shard: &mut Shard, was: &Author, now: &Author) {
        if now.is_forgotten() {
            episodes_of(shard, was).into_iter().for_each(|id| release_episode(shard, id));
        }
    }

    /// The node exports them page by page.
    fn export(_: &Shard, _: &User) -> Vec<Field> {
        Vec::new()
    }
}

impl Shard {
    /// The spoken item that a track is for a person: their own episode, else a shared one, else anybody's.
    pub fn spoken_item_of(&self, person: &Author, track: TrackId) -> Option<&Arc<Item>> {
        let spoken = self.library.items_of(track).filter(|item| self.library.is_spoken(item.id));
        spoken.min_by_key(|item| (!item.is_episode_of(person), item.is_hidden, !item.is_episode()))
    }

    /// What a cursor queues of a selection. Spoken items play only in order, and never as part of the whole library.
    pub fn members_to_play(
        &self,
        viewer: &Viewer,
        selection: Selection,
        is_shuffled: bool,
    ) -> Vec<Member<'_>> {
        self.members_to_play_with(viewer, selection, is_shuffled, false)
    }

    /// `waits` is as for [`Self::is_member`].
    pub(in crate::shard) fn members_to_play_with(
        &self,
        viewer: &Viewer,
        selection: Selection,
        is_shuffled: bool,
        waits: bool,
    ) -> Vec<Member<'_>> {
        let mut members = self.members_with(viewer, selection, !is_shuffled, waits);
        if selection == Selection::Library {
            members.retain(|member| !self.library.is_dropped(member.item));
        }
        if is_shuffled || selection == Selection::Library {
            members.retain(|member| !self.library.is_spoken(member.item.id));
        } else if let Selection::Group(show) = selection {
            let own = self.library.items_in(show).filter(|it| it.is_episode_for(viewer.person()));
            let mut own: Vec<_> = own.filter(|item| self.may_use(viewer, item)).collect();
            own.sort_by_cached_key(|item| {
                let details = item.details();
                (details.number, details.spoken.map(|spoken| spoken.published_unix))
            });
            members.extend(own.into_iter().map(|item| Member { key: item.id.0.into(), item }));
        }
        members
    }

    /// The waiting entries of a room that are spoken, with their indexes among the waiting ones.
    pub(super) fn waiting_episodes(&self, code: &RoomCode, times: Times) -> Vec<(usize, EntryId)> {
        let queue = self.room(code).map(|room| room.queue_at(times.effective_in(room)));
        let waiting = queue.unwrap_or_default().into_iter().skip(1).enumerate();
        waiting
            .filter(|(_, entry)| self.spoken_item_of(&entry.added_by, entry.track).is_some())
            .map(|(index, entry)| (index, entry.id))
            .take(UNSHUFFLED_MAX)
            .collect()
    }

    /// Moves the entries from [`Self::waiting_episodes`] back to their indexes after a shuffle.
    pub(super) fn unshuffle(
        &mut self,
        code: &RoomCode,
        episodes: &[(usize, EntryId)],
        by: &Author,
        times: Times,
    ) -> Vec<Event> {
        let room = self.room(code).filter(|_| !episodes.is_empty());
        let Some(room) = room else { return Vec::new() };
        let mut order: Vec<EntryId> =
            room.queue_at(times.effective_in(room)).iter().skip(1).map(|entry| entry.id).collect();
        order.retain(|id| episodes.iter().all(|(_, episode)| episode != id));
        for &(index, entry) in episodes {
            order.insert(index.min(order.len()), entry);
        }
        let mut events = Vec::new();
        for &(index, entry) in episodes.iter().rev() {
            let command = Command::Move { entry, before: order.get(index + 1).copied() };
            events.extend(self.edit(code, &command, by, times).unwrap_or_default());
        }
        events
    }
}

/// Answers with the item's id.
fn keep_episode(
    shard: &mut Shard,
    keep: &log::KeepUpload,
    sender: &Sender,
) -> Result<Answer, Rejection> {
    let track = TrackId::from_wire(&keep.track).map_err(Malformed::from)?;
    let details = keep.details.as_ref().ok_or(Malformed::Missing("the details"))?;
    let key = details.spoken.as_ref().ok_or(Malformed::Missing("the episode"))?.key;
    let show = details.album_group().ok_or(Malformed::Missing("the show"))?;
    if sender.kind == Some(Kind::Guest) || sender.author == Author::default() {
        return Err(Denial::NeedsAccount.into());
    }
    shard.expect_uploader(sender, track)?;
    let stored = details.to_stored()?;
    // A show's album key includes its owner, so this also finds an episode that they removed.
    let known = shard.library.items_in(show).find(|item| {
        let old = item.details();
        old.album_key == show.key && old.spoken.is_some_and(|spoken| spoken.key == key)
    });
    let known = known.cloned();
    if known.as_ref().is_none_or(|item| !item.is_episode())
        && episodes_of(shard, &sender.author).len() >= EPISODES_MAX
    {
        return Err(Denial::Full("episodes", EPISODES_MAX).into());
    }
    let (id, added_unix) = match known {
        Some(item) => (item.id, item.added_unix),
        None => (shard.expect_space_for(1).map(|()| shard.next_item_id())?, keep.now_unix),
    };
    shard.put_item(Item {
        track: Some(track),
        uploader: Some(sender.key()),
        is_hidden: true,
        ..Item::new(id, stored, added_unix)
    });
    Ok(Answer::of(id.0))
}

/// Items that are not the sender's episodes are left alone. Answers with the number of the others.
fn remove_episodes(shard: &mut Shard, remove: &log::RemoveItems, sender: &Sender) -> Answer {
    let mut removed = 0u64;
    for id in remove.items.iter().copied().map(ItemId) {
        if shard.library.item(id).is_some_and(|item| item.is_episode_of(&sender.author)) {
            release_episode(shard, id);
            removed += 1;
        }
    }
    Answer::of(removed)
}

fn episodes_of(shard: &Shard, person: &Author) -> Vec<ItemId> {
    let mut uploads = shard.library.uploads_of(&key_of(person));
    uploads.retain(|id| shard.library.item(*id).is_some_and(|item| item.is_episode()));
    uploads
}

/// The item stays for the plays that name it, without its notes and chapters.
fn release_episode(shard: &mut Shard, id: ItemId) {
    shard.edit_item(id, |item| {
        let mut details = item.details();
        if let Some(spoken) = &mut details.spoken {
            spoken.notes = String::new();
            spoken.chapters = Vec::new();
        }
        if let Ok(stored) = details.to_stored() {
            item.details = stored;
        }
        item.uploader = None;
    });
}
