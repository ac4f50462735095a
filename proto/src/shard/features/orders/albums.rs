//! Chooses one gain for an album that a room plays, even before all of its songs are measured. The
//! album may be part of the room's list, or a request.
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

/// A *run* is a sequence of adjacent songs from one album. A list's excerpt may end within a run of
/// this many songs, so the library's whole album is used for such a run.
const LONG_RUN: usize = 60;
/// Bounds the work for a folder of untagged songs that counts as one album.
const ALBUM_SONGS_MAX: usize = 1_000;

/// The list or the request that a row belongs to.
struct Section {
    /// None of its entries has a lower number.
    first_entry: u64,
    /// Its songs in play order, including those that were played.
    songs: Vec<SectionSong>,
}

struct SectionSong {
    row: RowId,
    item: ItemId,
}

impl Section {
    /// Returns `None` for a song that was requested by itself.
    fn of(order: &Order, row: &Row) -> Option<Self> {
        if matches!(row.id, RowId::List(_)) {
            let list = order.list.as_ref()?;
            let songs = list
                .playable()
                .map(|slot| SectionSong { row: RowId::List(slot.key), item: slot.item });
            return Some(Self { first_entry: list.id, songs: songs.collect() });
        }
        if row.group == 0 {
            return None;
        }

        let played = order.earlier.iter().chain(&order.history);
        let rows = played.chain(&order.current).chain(&order.requests);
        let group = rows.filter(|other| other.group == row.group);
        let songs =
            group.filter_map(|other| Some(SectionSong { row: other.id, item: other.item? }));
        Some(Self { first_entry: row.group, songs: songs.collect() })
    }
}

/// The song for a new entry of a row, at its album's gain if it has one.
pub(in crate::shard) fn levelled(
    core: &Core,
    song: Arc<Song>,
    row: &Row,
    order: &Order,
    room: &Room,
) -> Arc<Song> {
    match row.album_gain.or_else(|| album_gain(core, row, order, room)) {
        Some(gain) => core.with_album_gain(song, gain),
        None => song,
    }
}

/// The gain of the album that a row is played as part of. Returns `None` unless a neighbour of the
/// row is from the same album.
fn album_gain(core: &Core, row: &Row, order: &Order, room: &Room) -> Option<Gain> {
    if row.is_from_list {
        return last_album_gain(core, row, room);
    }

    // A book is heard only once, so an estimate would leave all of it too quiet.
    let item = core.library.item(row.item?).filter(|item| !core.library.is_spoken(item.id))?;
    let Section { first_entry, songs } = Section::of(order, row)?;
    let album = item.details().album_group()?;

    let (before, rest) = songs.split_at(songs.iter().position(|song| song.row == row.id)?);
    let mut run = run_in(core, album, before.iter().rev().map(|song| song.item));
    run.extend(run_in(core, album, rest.iter().map(|song| song.item)));
    if run.len() < 2 {
        return None;
    }
    if run.len() >= LONG_RUN {
        let present = core.library.items_in(album).filter(|item| !item.is_missing);
        run.extend(present.take(ALBUM_SONGS_MAX));
    }

    // If the run already has an entry, its gain is repeated.
    let is_of_run = |entry: &Entry| {
        let mut items = core.library.items_of(entry.track);
        entry.id.0 >= first_entry && items.any(|own| run.iter().any(|item| item.id == own.id))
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

/// The leading items that are from this album, up to [`LONG_RUN`] of them.
fn run_in(core: &Core, album: Group, items: impl Iterator<Item = ItemId>) -> Vec<&Arc<Item>> {
    let of_album = |id| core.library.item(id).filter(|item| core.library.is_in(album, item.id));
    items.map_while(of_album).take(LONG_RUN).collect()
}

/// Whether an entry's gain may be used for its whole album. A quiet song that somebody requested by
/// itself has a gain that is too high for the others.
fn may_lead_album(core: &Core, entry: &Entry) -> bool {
    entry.gain <= Gain::ESTIMATE_MAX || core.album_gain_in(entry).is_some()
}

/// A song's measured gain, or an estimate if it has no copy. Returns `None` if the song is silent.
fn expected_gain(core: &Core, item: &Item) -> Option<Gain> {
    if let Some(song) = item.current_track().and_then(|track| core.songs.get(&track)) {
        return song.own_gain;
    }
    let tagged = item.details().replay_gain.and_then(|tags| tags.album_gain.or(tags.track_gain));
    Some(tagged.map_or(Gain::ESTIMATE, Gain::estimated_from_tag))
}
