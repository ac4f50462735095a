//! The songs of a room's queue, or of its evening.

use std::collections::BTreeMap;

use jam_engine::error::api_error::ApiError;
use jam_proto::event::Entry;
use jam_proto::ids::{RoomCode, TrackId};
use jam_proto::library::ItemId;
use jam_proto::limits::{HISTORY_ENTRIES_MAX, OPERATION_BYTES_MAX};
use jam_proto::order::Row;
use jam_proto::playing::{Ability, Kind, listed};
use jam_proto::playlists::BATCH_MAX;
use jam_proto::reject;
use jam_proto::time::{Flicks, SharedTime};
use jam_proto::wire::log::v1::SongList;

use super::reader::Reader;
use crate::library::members::Members;

/// A break of this length between two plays ends an evening.
const BREAK_SECS: u32 = 6 * 3600;
/// This leaves space for the playlist's name and description.
const SONGS_BYTES_MAX: usize = OPERATION_BYTES_MAX - (4 << 10);
/// The most that an item and a track take in an encoded operation.
const ITEM_BYTES_MAX: usize = 4;
const TRACK_BYTES_MAX: usize = 34;

/// A song of a room's order.
#[derive(Clone, Copy)]
struct Song {
    item: Option<ItemId>,
    /// Only a song with a queue entry has one.
    track: Option<TrackId>,
}

/// A play in a room. Plays sort by time.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct RoomPlay<T> {
    at_unix: u32,
    entry: u64,
    song: T,
}

/// The songs for a new playlist: those that a room has played this evening, or else those that it
/// will play.
pub(super) fn of(
    reader: &Reader,
    room: &str,
    is_evening: bool,
    now: SharedTime,
) -> Result<SongList, ApiError> {
    let code = RoomCode::parse(room)?;
    reader.state.may_enter(reader.user.id(), &code)?;
    let room = reader
        .state
        .guest_access()
        .room_seen_by(reader.state.core(), reader.user.id(), &code)
        .ok_or_else(|| ApiError::RoomUnknown(code.clone()))?;
    let now = now.max(room.last_effective());

    let mut songs = SongList { room: code.to_string(), ..SongList::default() };
    if is_evening {
        let current = room.at(now);
        let has_begun = current.playing || current.position > Flicks::ZERO;
        let begun = if has_begun { current.entry } else { None };
        let history = Vec::from_iter(room.history_at(now).into_iter().chain(begun));

        // Announcements and the parts of interrupted songs also fill the history. A play names the
        // first of those parts.
        let live = reader.state.live();
        let first_of = |entry: &Entry| live.first_entry(&code, entry.id).0;
        let mut evening = Vec::from_iter(history.iter().map(first_of));
        let older = fit_to_evening(&mut evening, room_plays(reader, &code));

        let continued = live.continued_entries(&room, now);
        let is_wanted =
            |entry: &Entry| evening.contains(&first_of(entry)) && !continued.contains(&entry.id);
        songs.entries = song_ids(history.into_iter().filter(is_wanted));
        songs.items =
            older.into_iter().filter_map(|id| reader.usable(id)).map(|item| item.id.0).collect();
    } else if let Some(rows) = ordered_rows(reader, &code, now) {
        add_rows(reader, &rows, &mut songs);
    } else {
        songs.entries = song_ids(room.queue_head_at(now, BATCH_MAX).into_iter());
    }

    if songs.entries.is_empty() && songs.items.is_empty() {
        let rejection = if is_evening {
            reject!(
                NoSongs::nothing_played,
                "this room has played nothing yet; save its queue instead"
            )
        } else {
            reject!(
                NoSongs::empty_queue,
                "this room's queue is empty; --evening saves what it has played"
            )
        };
        return Err(rejection.into());
    }
    Ok(songs)
}

/// The plays of a room's queue entries, as far as the caller is shown them.
fn room_plays(reader: &Reader, code: &RoomCode) -> Vec<RoomPlay<ItemId>> {
    let state = &reader.state;
    let plays =
        state.guest_access().plays_seen_by(state.core(), state.plays(), reader.user.id(), code);
    let of_entries = plays.iter().filter(|play| play.entry != 0);
    of_entries
        .map(|play| RoomPlay { at_unix: play.at_unix, entry: play.entry, song: play.item })
        .collect()
}

fn song_ids(entries: impl Iterator<Item = Entry>) -> Vec<u64> {
    listed(entries).map(|entry| entry.id.0).collect()
}

/// How many songs a room has from its current one on.
pub(super) fn count(reader: &Reader, room: &str, now: SharedTime) -> usize {
    let rows = RoomCode::parse(room).ok().and_then(|code| ordered_rows(reader, &code, now));
    rows.map_or(0, |rows| rows.len())
}

/// The songs of a room's order from the current one on, or `None` if the room has only its queue.
fn ordered_rows(reader: &Reader, code: &RoomCode, now: SharedTime) -> Option<Vec<Song>> {
    let state = &reader.state;
    let room = state.room(code)?;
    state.orders().stored_order(code)?;
    let order = state.orders().order_at(state.view(), code, now)?;

    let queue = room.queue_at(now.max(room.last_effective()));
    let tracks: BTreeMap<_, _> =
        queue.iter().map(|entry| (order.row_of(entry.id), entry.track)).collect();
    let song = |row: &Row| Song { item: row.item, track: tracks.get(&Some(row.id)).copied() };

    let first = order.current.iter().chain(&order.requests);
    let first = first.filter(|row| Kind::added_by(&row.by).allows(Ability::List));
    let mut songs: Vec<Song> = first.map(song).collect();
    if let Some(whole) = order.list().map(|list| Members::default().whole(state, code, list)) {
        songs.extend(order.next_in(&whole).into_iter().map(|slot| song(&whole.row(slot))));
    }
    songs.extend(order.picks.iter().map(song));
    Some(songs)
}

/// Adds as many songs as one operation holds, without those that the caller may neither see nor
/// hear.
fn add_rows(reader: &Reader, rows: &[Song], songs: &mut SongList) {
    for &Song { item, track } in rows {
        let bytes = ITEM_BYTES_MAX * songs.items.len() + TRACK_BYTES_MAX * songs.tracks.len();
        if songs.items.len() >= BATCH_MAX || bytes > SONGS_BYTES_MAX {
            return;
        }

        if let Some(item) = item.and_then(|id| reader.usable(id)) {
            songs.items.push(item.id.0);
        } else if let Some(track) = track {
            songs.items.push(0);
            songs.tracks.push(track.to_wire());
        }
    }
}

/// Cuts earlier days from a room's history, and returns the evening's songs that have dropped out
/// of it. The history has no times and a fixed length, so the plays say where the evening begins.
fn fit_to_evening<T: Copy + Ord>(history: &mut Vec<u64>, mut plays: Vec<RoomPlay<T>>) -> Vec<T> {
    plays.sort_unstable();
    let last_break =
        plays.windows(2).rposition(|pair| pair[1].at_unix - pair[0].at_unix >= BREAK_SECS);
    let (before, evening) = plays.split_at(last_break.map_or(0, |at| at + 1));

    // A history that reaches back before the break has the whole evening.
    let is_before_break = |entry: &u64| before.iter().any(|play| play.entry == *entry);
    if let Some(last) = history.iter().rposition(is_before_break) {
        history.drain(..=last);
        return Vec::new();
    }

    let is_full = history.len() >= HISTORY_ENTRIES_MAX;
    let dropped = evening.iter().take_while(|play| is_full && !history.contains(&play.entry));
    let mut older: Vec<T> = dropped.map(|play| play.song).collect();
    let excess = (older.len() + history.len()).saturating_sub(BATCH_MAX);
    older.split_off(excess)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A song every three minutes, and a day's break before entry 11.
    fn evening(history: std::ops::RangeInclusive<u64>) -> Vec<u64> {
        let play = |entry: u64| {
            let break_secs = if entry > 10 { 86_400 } else { 0 };
            RoomPlay { at_unix: entry as u32 * 180 + break_secs, entry, song: entry }
        };
        let plays = (1..=*history.end()).map(play).collect();
        let mut history: Vec<u64> = history.collect();
        [fit_to_evening(&mut history, plays), history].concat()
    }

    #[test]
    fn an_evening_begins_after_the_last_break_whatever_the_history_holds() {
        assert_eq!(evening(1..=3), [1, 2, 3]);
        assert_eq!(evening(1..=12), [11, 12]);
        assert_eq!(evening(51..=150), (11..=150).collect::<Vec<_>>());
    }
}
