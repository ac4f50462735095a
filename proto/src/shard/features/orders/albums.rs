//! Chooses the one gain of an album that a room plays from its list or was asked for, before all of
//! its songs are measured.
//!
//! The album's first entry gets the lowest gain of its songs, in which an estimate stands for each
//! song without a copy. All later entries repeat that gain. It is read from the room, so it needs
//! no state of its own to survive a restart.

use std::sync::Arc;

use super::songs;
use crate::event::{Entry, Song};
use crate::library::{Group, Item, ItemId};
use crate::loudness::Gain;
use crate::order::{Order, Row, RowId};
use crate::room::Room;
use crate::shard::Core;

/// A list's excerpt may end within a run of this many songs, so the library's whole album stands
/// for such a run.
const LONG_RUN: usize = 60;
/// Bounds the work for a folder of untagged songs that counts as one album.
const ALBUM_SONGS_MAX: usize = 1_000;

/// The list or the request that a row belongs to.
struct Section {
    /// None of its entries has a lower number.
    first_entry: u64,
    /// In play order, also those that were played.
    songs: Vec<(RowId, ItemId)>,
}

impl Section {
    fn of(order: &Order, row: &Row) -> Option<Self> {
        if row.id.key().is_some() {
            let list = order.list.as_ref()?;
            let songs = list.playable().map(|slot| (RowId::List(slot.key), slot.item));
            return Some(Self { first_entry: list.id, songs: songs.collect() });
        }
        let played = order.earlier.iter().chain(&order.history);
        let rows = played.chain(&order.current).chain(&order.requests);
        let songs =
            rows.filter(|it| it.group == row.group).filter_map(|it| Some((it.id, it.item?)));
        (row.group != 0).then(|| Self { first_entry: row.group, songs: songs.collect() })
    }
}

/// The song for a new entry of a row.
pub(super) fn levelled(
    core: &Core,
    song: Arc<Song>,
    row: &Row,
    order: &Order,
    room: &Room,
) -> Arc<Song> {
    if !core.keeps_album_gains() {
        return song;
    }
    match row.album_gain.or_else(|| album_gain(core, row, order, room)) {
        Some(gain) => core.with_album_gain(song, gain),
        None => song,
    }
}

/// `None` unless a neighbour of the row is from its album. A book is heard once, so an estimate
/// would leave all of it too quiet.
fn album_gain(core: &Core, row: &Row, order: &Order, room: &Room) -> Option<Gain> {
    if row.is_from_list {
        return last_album_gain(core, row, room);
    }
    let item = core.library.item(row.item?).filter(|it| !core.library.is_spoken(it.id))?;
    let Section { first_entry, songs } = Section::of(order, row)?;
    let album = item.details().album_group()?;
    let (before, rest) = songs.split_at(songs.iter().position(|(id, _)| *id == row.id)?);
    let mut run = run_in(core, album, before.iter().rev().map(|(_, item)| *item));
    run.extend(run_in(core, album, rest.iter().map(|(_, item)| *item)));
    if run.len() < 2 {
        return None;
    }
    if run.len() >= LONG_RUN {
        let present = core.library.items_in(album).filter(|it| !it.is_missing);
        run.extend(present.take(ALBUM_SONGS_MAX));
    }

    let is_of_run = |entry: &Entry| {
        entry.id.0 >= first_entry && run.iter().any(|item| item.track == Some(entry.track))
    };
    let entries = room.history().cloned().chain(room.queue_at(room.last_effective()));
    let entries = entries.filter(|entry| is_of_run(entry) && may_lead_album(core, entry));
    let first = entries.min_by_key(|entry| entry.id).map(|entry| entry.gain);
    first.or_else(|| run.iter().filter_map(|item| expected_gain(core, item)).min())
}

/// A row that has outlasted its list has no neighbours, so it repeats the album gain of its song's
/// last entry.
fn last_album_gain(core: &Core, row: &Row, room: &Room) -> Option<Gain> {
    let track = songs::track_of(core, row)?;
    let entries = room.history().cloned().chain(room.queue_at(room.last_effective()));
    let last = entries.filter(|entry| entry.track == track).max_by_key(|entry| entry.id)?;
    core.album_gain_in(&last.song)
}

/// The first of `items`, as far as they are from this album.
fn run_in(core: &Core, album: Group, items: impl Iterator<Item = ItemId>) -> Vec<&Arc<Item>> {
    let of_album = |id| core.library.item(id).filter(|it| core.library.is_in(album, it.id));
    items.map_while(of_album).take(LONG_RUN).collect()
}

/// A quiet song that somebody requested by itself has a gain that is too high for the others.
fn may_lead_album(core: &Core, entry: &Entry) -> bool {
    entry.gain <= Gain::ESTIMATE_MAX || core.album_gain_in(entry).is_some()
}

/// `None`: the song is silent.
fn expected_gain(core: &Core, item: &Item) -> Option<Gain> {
    if let Some(song) = item.current_track().and_then(|track| core.songs.get(&track)) {
        return song.own_gain;
    }
    let tagged = item.details().replay_gain.and_then(|it| it.album_gain.or(it.track_gain));
    Some(tagged.map_or(Gain::ESTIMATE, Gain::estimated_from_tag))
}
