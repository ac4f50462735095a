//! The songs of a room's queue, or of its evening.

use std::collections::BTreeMap;

use jam_engine::error::api_error::ApiError;
use jam_proto::command::Rejection;
use jam_proto::error_code::ErrorCode;
use jam_proto::event::Entry;
use jam_proto::ids::{RoomCode, TrackId};
use jam_proto::library::ItemId;
use jam_proto::limits::{HISTORY_ENTRIES_MAX, OPERATION_BYTES_MAX};
use jam_proto::order::Row;
use jam_proto::playing::{Ability, Kind, listed};
use jam_proto::playlists::BATCH_MAX;
use jam_proto::time::{Flicks, SharedTime};
use jam_proto::wire::log::v1::SongList;

use super::reader::Reader;
use crate::library::members::Members;

/// So long a time between two plays ends an evening.
const BREAK_SECS: u32 = 6 * 3600;
/// Leaves space for the playlist's name and description. An item takes up to 4 bytes, and a track
/// 34.
const SONGS_BYTES_MAX: usize = OPERATION_BYTES_MAX - (4 << 10);

type Song = (Option<ItemId>, Option<TrackId>);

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
        let sounding = room.at(now);
        let begun = sounding.entry.filter(|_| sounding.playing || sounding.position > Flicks::ZERO);
        songs.entries = song_ids(room.history_at(now).into_iter().chain(begun));
        let mut plays = reader.state.guest_access().plays_seen_by(
            reader.state.core(),
            reader.state.plays(),
            reader.user.id(),
            &code,
        );
        plays.retain(|play| play.entry != 0);
        let older = fit_to_evening(
            &mut songs.entries,
            plays.iter().map(|it| (it.at_unix, it.entry, it.item)).collect(),
        );
        songs.items =
            older.into_iter().filter_map(|id| reader.usable(id)).map(|item| item.id.0).collect();
    } else if let Some(rows) = ordered_rows(reader, &code, now) {
        add_rows(reader, &rows, &mut songs);
    } else {
        songs.entries = song_ids(room.queue_head_at(now, BATCH_MAX).into_iter());
    }
    if songs.entries.is_empty() && songs.items.is_empty() {
        let message = match is_evening {
            true => "this room has played nothing yet; save its queue instead",
            false => "this room's queue is empty; --evening saves what it has played",
        };
        return Err(Rejection::other(ErrorCode::NoSongs, message).into());
    }
    Ok(songs)
}

fn song_ids(entries: impl Iterator<Item = Entry>) -> Vec<u64> {
    listed(entries).map(|entry| entry.id.0).collect()
}

/// How many songs a room has from its current one on.
pub(super) fn count(reader: &Reader, room: &str, now: SharedTime) -> usize {
    let rows = RoomCode::parse(room).ok().and_then(|code| ordered_rows(reader, &code, now));
    rows.map_or(0, |rows| rows.len())
}

/// The item and the queued track of each song from the current one on. `None`: the room has only
/// its queue.
fn ordered_rows(reader: &Reader, code: &RoomCode, now: SharedTime) -> Option<Vec<Song>> {
    let (state, room) = (&reader.state, reader.state.room(code)?);
    let order = state
        .orders()
        .stored_order(code)
        .and_then(|_| state.orders().order_at(state.view(), code, now))?;
    let queue = room.queue_at(now.max(room.last_effective()));
    let tracks: BTreeMap<_, _> = queue.iter().map(|it| (order.row_of(it.id), it.track)).collect();
    let song = |row: &Row| (row.item, tracks.get(&Some(row.id)).copied());
    let first = order.current.iter().chain(&order.requests);
    let first = first.filter(|row| Kind::added_by(&row.by).allows(Ability::List));
    let mut songs: Vec<Song> = first.map(song).collect();
    if let Some(whole) = order.list().map(|list| Members::default().whole(state, code, list)) {
        songs.extend(order.next_in(&whole).into_iter().map(|slot| song(&whole.row(slot))));
    }
    songs.extend(order.picks.iter().map(song));
    Some(songs)
}

/// As many as one operation holds, without those that the caller may neither see nor hear.
fn add_rows(reader: &Reader, rows: &[Song], songs: &mut SongList) {
    for &(item, track) in rows {
        if songs.items.len() >= BATCH_MAX
            || 4 * songs.items.len() + 34 * songs.tracks.len() > SONGS_BYTES_MAX
        {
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

/// A room's history has no times and a fixed length, so its plays (time, entry, song) say where the
/// evening begins. Cuts earlier days from the history, and returns the evening's songs that have
/// dropped out of it.
fn fit_to_evening<T: Copy + Ord>(history: &mut Vec<u64>, mut plays: Vec<(u32, u64, T)>) -> Vec<T> {
    plays.sort_unstable();
    let start = plays
        .windows(2)
        .rposition(|pair| pair[1].0 - pair[0].0 >= BREAK_SECS)
        .map_or(0, |at| at + 1);
    let (before, evening) = plays.split_at(start);
    if let Some(last) = history.iter().rposition(|entry| before.iter().any(|play| play.1 == *entry))
    {
        history.drain(..=last);
        return Vec::new();
    }
    let dropped = evening
        .iter()
        .take_while(|play| history.len() >= HISTORY_ENTRIES_MAX && !history.contains(&play.1));
    let mut older: Vec<T> = dropped.map(|play| play.2).collect();
    older.split_off((older.len() + history.len()).saturating_sub(BATCH_MAX))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A song every three minutes, and a day's break before entry 11.
    fn evening(history: std::ops::RangeInclusive<u64>) -> Vec<u64> {
        let play = |entry: u64| (entry as u32 * 180 + u32::from(entry > 10) * 86_400, entry, entry);
        let (plays, mut history) = ((1..=*history.end()).map(play).collect(), history.collect());
        [fit_to_evening(&mut history, plays), history].concat()
    }

    #[test]
    fn an_evening_begins_after_the_last_break_whatever_the_history_holds() {
        assert_eq!(evening(1..=3), [1, 2, 3]);
        assert_eq!(evening(1..=12), [11, 12]);
        assert_eq!(evening(51..=150), (11..=150).collect::<Vec<_>>());
    }
}
