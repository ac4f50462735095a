//! What the accounts that share their listening have heard most. Nothing is cached, so turning
//! sharing off takes effect at once.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use jam_proto::ids::PersonId;
use jam_proto::library::{Group, ItemId};
use jam_proto::people::Person;
use jam_proto::wire::v1 as wire;

use crate::library::catalog::{group_row, is_listed};
use crate::library::rows;
use crate::playlists::reader::{Reader, page_size};

const PERIOD_SECS: i64 = 30 * 24 * 3600;
/// Albums are ranked by only this many top songs, since each song's tags must be decoded.
const SONGS_FOR_ALBUMS: usize = 2_000;

#[derive(Default)]
struct Tally {
    listeners: BTreeSet<PersonId>,
    plays: u64,
}

/// Ranks the songs of the last `PERIOD_SECS`, and the albums of the top songs.
pub(super) fn rank(reader: &Reader, limit: u32, now_unix: i64) -> wire::PopularMusic {
    let state = &reader.state;
    let limit = page_size(limit);
    let songs = ranked(count_songs(reader, now_unix - PERIOD_SECS));
    let songs = songs.iter().filter_map(|(id, tally)| Some((state.library().item(*id)?, tally)));

    let mut albums = BTreeMap::<Group, Tally>::new();
    for (item, tally) in songs.clone().take(SONGS_FOR_ALBUMS) {
        if let Some(album) = item.details().album_group() {
            let sum = albums.entry(album).or_default();
            sum.listeners.extend(tally.listeners.iter().copied());
            sum.plays += tally.plays;
        }
    }
    let albums = ranked(albums).into_iter().take(limit);

    let caller = reader.user.id().and_then(|id| state.people().get(id));
    wire::PopularMusic {
        songs: songs.take(limit).map(|(item, _)| rows::song(state, item)).collect(),
        albums: albums.filter_map(|(album, _)| group_row(state, &reader.viewer, album)).collect(),
        sharing: caller.is_some_and(|person| shares(reader, person)),
    }
}

fn shares(reader: &Reader, person: &Person) -> bool {
    let privacy = reader.state.plays().privacy(&person.author);
    privacy.history && privacy.listening_now
}

/// Tallies the shared plays since a time. The encodings of a song count as one.
fn count_songs(reader: &Reader, from_unix: i64) -> BTreeMap<ItemId, Tally> {
    let state = &reader.state;
    let library = state.library();
    let mut songs = BTreeMap::<ItemId, Tally>::new();
    // The encoding that stands for each song.
    let mut shown = BTreeMap::new();

    for person in state.people().iter().filter(|person| shares(reader, person)) {
        let rooms = state.plays().of(&person.author);
        let plays = rooms.into_iter().flat_map(|(_, history)| history.iter());
        for play in plays.filter(|play| play.counts() && i64::from(play.at_unix) >= from_unix) {
            let Ok(item) = state.song_for(&reader.viewer, play.item) else { continue };
            if reader.viewer.sees(item) && is_listed(item) && !library.is_spoken(item.id) {
                let id = *shown.entry(library.song_key(item.id)).or_insert(item.id);
                let tally = songs.entry(id).or_default();
                tally.listeners.insert(person.id);
                tally.plays += u64::from(play.listeners);
            }
        }
    }
    songs
}

/// Sorts by listeners first, so that one person's song on repeat does not outrank one that two
/// people heard.
fn ranked<Key>(tallies: BTreeMap<Key, Tally>) -> Vec<(Key, Tally)> {
    let mut all = Vec::from_iter(tallies);
    all.sort_by_key(|(_, tally)| Reverse((tally.listeners.len(), tally.plays)));
    all
}
