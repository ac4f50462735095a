//! A person's episodes, and how spoken items stay out of shuffles.
//!
//! Episodes have no state of their own: each is a hidden item of the library. The node exports
//! them page by page.

use std::ops::Deref;

use super::{Rooms, View};
use crate::answer::Count;
use crate::author::Author;
use crate::command::{Command, Rejection};
use crate::convert::Malformed;
use crate::denial::Denial;
use crate::event::Event;
use crate::ids::{EntryId, PersonId, RoomCode, TrackId};
use crate::library::{Group, Item, ItemId};
use crate::people::Kind;
use crate::shard::answers::{Sender, key_of};
use crate::shard::{Core, Times};
use crate::wire::log::v1 as log;

/// The most episodes that one person may keep.
const EPISODES_MAX: usize = 5_000;
/// The most episodes of a queue that keep their positions in a shuffle. Each takes an event.
const UNSHUFFLED_MAX: usize = 100;

/// What episodes may ask of the rest of the shard.
pub(in crate::shard) trait Context: Deref<Target = Core> {
    fn next_item_id(&mut self) -> ItemId;

    fn put_item(&mut self, item: Item);

    fn add_upload(&mut self, person: PersonId, track: TrackId);
}

/// The parts that every new episode must have.
struct Kept<'a> {
    track: TrackId,
    details: &'a log::ItemDetails,
    key: u64,
    show: Group,
}

impl<'a> Kept<'a> {
    fn parse(keep: &'a log::KeepUpload) -> Result<Self, Malformed> {
        let track = TrackId::from_wire(&keep.track)?;
        let details = keep.details.as_ref().ok_or(Malformed::Missing("the details"))?;
        let key = details.spoken.as_ref().ok_or(Malformed::Missing("the episode"))?.key;
        let show = details.album_group().ok_or(Malformed::Missing("the show"))?;
        Ok(Self { track, details, key, show })
    }
}

/// A waiting entry of a spoken item.
pub(super) struct WaitingEpisode {
    /// Its index among the waiting entries of the queue.
    index: usize,
    entry: EntryId,
}

/// The waiting entries of a room that are spoken, in queue order.
pub(super) fn waiting_episodes(core: &Core, code: &RoomCode, times: Times) -> Vec<WaitingEpisode> {
    let queue = core.room(code).map(|room| room.queue_at(times.effective_in(room)));
    let waiting = queue.unwrap_or_default().into_iter().skip(1).enumerate();
    waiting
        .filter(|(_, entry)| core.spoken_item_of(&entry.added_by, entry.track).is_some())
        .map(|(index, entry)| WaitingEpisode { index, entry: entry.id })
        .take(UNSHUFFLED_MAX)
        .collect()
}

/// Moves the entries from [`waiting_episodes`] back to their indexes after a shuffle.
pub(super) fn unshuffle(
    cx: &mut dyn Rooms,
    code: &RoomCode,
    episodes: &[WaitingEpisode],
    by: &Author,
    times: Times,
) -> Vec<Event> {
    if episodes.is_empty() {
        return Vec::new();
    }
    let Some(room) = cx.room(code) else { return Vec::new() };

    // Work out the wanted order: the shuffled songs, with the episodes at their former indexes.
    let mut order: Vec<EntryId> =
        room.queue_at(times.effective_in(room)).iter().skip(1).map(|entry| entry.id).collect();
    order.retain(|id| episodes.iter().all(|episode| episode.entry != *id));
    for &WaitingEpisode { index, entry } in episodes {
        order.insert(index.min(order.len()), entry);
    }

    // The last episode moves first, so that each one goes before an entry that is already in place.
    let mut events = Vec::new();
    for &WaitingEpisode { index, entry } in episodes.iter().rev() {
        let command = Command::Move { entry, before: order.get(index + 1).copied() };
        // The shuffle stands even if the room refuses a move.
        events.extend(cx.edit(code, &command, by, times).unwrap_or_default());
    }
    events
}

/// Checks that the sender may keep their upload as an episode.
pub(in crate::shard) fn expect_may_keep(
    view: View<'_>,
    keep: &log::KeepUpload,
    sender: &Sender,
) -> Result<(), Rejection> {
    let track = Kept::parse(keep)?.track;
    if sender.kind == Some(Kind::Guest) || sender.author == Author::default() {
        return Err(Denial::NeedsAccount.into());
    }
    view.expect_uploader(sender, track)
}

/// Stores a track that a node has fetched as one of a person's episodes, and counts it against
/// their quota.
pub(super) fn keep_fetched(
    cx: &mut dyn Context,
    keep: &log::KeepUpload,
    owner: &Author,
) -> Result<(), Rejection> {
    let track = Kept::parse(keep)?.track;
    let bytes = cx.track(&track).ok_or(Rejection::TrackGone(track))?.bytes;
    let account = owner.id().and_then(|id| cx.people.get(id));
    let uploader = account.filter(|person| !person.uploads.contains(&track));
    if let Some(person) = uploader {
        cx.expect_upload_within_quota(person, bytes)?;
        cx.people.expect_space_for_upload()?;
    }
    let uploader = uploader.map(|person| person.id);

    keep_episode(cx, keep, owner)?;
    if let Some(person) = uploader {
        cx.add_upload(person, track);
    }
    Ok(())
}

/// Stores a track as one of a person's episodes, without checking their right to it. An episode
/// that they had before keeps its item.
pub(in crate::shard) fn keep_episode(
    cx: &mut dyn Context,
    keep: &log::KeepUpload,
    owner: &Author,
) -> Result<ItemId, Rejection> {
    let Kept { track, details, key, show } = Kept::parse(keep)?;
    let stored = details.to_stored()?;

    // A show's album key includes its owner, so this also finds an episode that they removed.
    let known = cx.library.items_in(show).find(|item| {
        let old = item.details();
        old.album_key == show.key && old.spoken.is_some_and(|spoken| spoken.key == key)
    });
    let known = known.cloned();

    let is_new = known.as_ref().is_none_or(|item| !item.is_episode());
    if is_new && episodes_of(cx, owner).len() >= EPISODES_MAX {
        return Err(Denial::Full("episodes", EPISODES_MAX).into());
    }

    let (id, added_unix) = match known {
        Some(item) => (item.id, item.added_unix),
        None => {
            cx.expect_space_for(1)?;
            (cx.next_item_id(), keep.now_unix)
        }
    };
    cx.put_item(Item {
        track: Some(track),
        uploader: Some(key_of(owner)),
        is_hidden: true,
        ..Item::new(id, stored, added_unix)
    });
    Ok(id)
}

/// Removes some of a person's episodes, and returns how many. Other items are left alone.
pub(in crate::shard) fn remove_episodes(
    cx: &mut dyn Context,
    remove: &log::RemoveItems,
    owner: &Author,
) -> Count {
    let mut removed = 0;
    for id in remove.items.iter().copied().map(ItemId) {
        if cx.library.item(id).is_some_and(|item| item.is_episode_of(owner)) {
            release_episode(cx, id);
            removed += 1;
        }
    }
    Count(removed)
}

/// Removes a person's episodes of one show, and returns how many.
pub(super) fn remove_show(cx: &mut dyn Context, show_key: u64, owner: &Author) -> Count {
    let mut episodes = episodes_of(cx, owner);
    episodes.retain(|id| {
        let spoken = cx.library.item(*id).and_then(|item| item.details().spoken);
        spoken.is_some_and(|spoken| spoken.show_key == show_key)
    });

    for id in &episodes {
        release_episode(cx, *id);
    }
    Count::of(episodes.len())
}

/// Releases the episodes of a forgotten person.
pub(in crate::shard) fn forget(cx: &mut dyn Context, person: &Author) {
    for id in episodes_of(cx, person) {
        release_episode(cx, id);
    }
}

fn episodes_of(core: &Core, person: &Author) -> Vec<ItemId> {
    let mut uploads = core.library.uploads_of(&key_of(person));
    uploads.retain(|id| core.library.item(*id).is_some_and(|item| item.is_episode()));
    uploads
}

/// Takes an episode from its owner. The item stays for the plays that refer to it, but loses its
/// notes and chapters.
fn release_episode(cx: &mut dyn Context, id: ItemId) {
    let Some(item) = cx.library.item(id) else { return };
    let mut item = Item::clone(item);

    let mut details = item.details();
    if let Some(spoken) = &mut details.spoken {
        spoken.notes = String::new();
        spoken.chapters = Vec::new();
    }
    // If the shortened details can't be stored, the item keeps its former ones.
    if let Ok(stored) = details.to_stored() {
        item.details = stored;
    }

    item.uploader = None;
    cx.put_item(item);
}
