//! The part of a report that needs to know who heard what. Its answer still names nobody.

use std::collections::{BTreeMap, BTreeSet};

use jam_proto::author::Author;
use jam_proto::ids::RoomCode;
use jam_proto::library::ItemId;
use jam_proto::plays::{Listened, Month, Play};
use jam_proto::wire::log::v1::ItemDetails;
use jam_proto::wire::v1::{CountedSong, CountedSongs, PlayCounting};

use super::reader::{Heard, Reader};
use super::tally::{Listens, Tally};

/// Identifies a line of a report by its room and entry. A monthly count also needs its time and
/// song.
type LineKey<'a> = (&'a RoomCode, u64, Option<(u32, ItemId)>);

/// A song's index, and that of the first song of its recording.
#[derive(Clone, Copy)]
struct Indexes {
    song: usize,
    recording: usize,
}

impl Reader {
    /// Counts exactly the plays of `lines`, which have passed the report's checks.
    pub fn count_songs(&self, lines: &[Heard<'_>], rules: &PlayCounting) -> CountedSongs {
        let current = |id: ItemId| self.state.library().item(id).map_or(id, |item| item.id);
        let items: BTreeSet<ItemId> = lines.iter().map(|line| current(line.play.item)).collect();

        let mut songs = Vec::new();
        let mut by_isrc = BTreeMap::new();
        let mut by_item = BTreeMap::new();
        for (song, id) in items.into_iter().enumerate() {
            let details = self.details(id);
            let holder = holder(&details);
            let ItemDetails { title, artist, isrc, .. } = details;
            let code = jam_files::shares::isrc(&isrc);
            let recording = code.map_or(song, |code| *by_isrc.entry(code).or_insert(song));
            by_item.insert(id, Indexes { song, recording });
            let id = id.to_string();
            songs.push(CountedSong { id, title, artist, isrc, holder, ..CountedSong::default() });
        }
        let by_line: BTreeMap<LineKey<'_>, Indexes> = lines
            .iter()
            .map(|line| (line_key(line.room, &line.play), by_item[&current(line.play.item)]))
            .collect();

        let mut tally = Tally::new(rules, songs.len());
        for (listener, heard) in self.listens_by_listener(&by_line) {
            // The default author holds the plays of deleted people.
            if *listener == Author::default() {
                tally.add_forgotten(heard);
            } else {
                tally.add_listener(&heard);
            }
        }

        for (song, total) in songs.iter_mut().zip(tally.totals) {
            song.plays = total.plays;
            song.left_out = total.left_out;
            song.left_out_late = total.left_out_late;
            song.weight = total.weight;
        }
        CountedSongs { songs }
    }

    /// Splits the lines of a report into the plays of each listener.
    fn listens_by_listener<'a>(
        &'a self,
        by_line: &BTreeMap<LineKey<'a>, Indexes>,
    ) -> BTreeMap<&'a Author, Vec<Listens>> {
        let rooms: BTreeSet<&RoomCode> = by_line.keys().map(|(code, ..)| *code).collect();
        let mut by_listener = BTreeMap::<_, Vec<_>>::new();
        for code in rooms {
            for Listened { listener, play } in self.reported_in(code) {
                if play.counts()
                    && let Some(indexes) = by_line.get(&line_key(code, &play))
                {
                    by_listener.entry(listener).or_default().push(listens(&play, *indexes));
                }
            }
        }
        by_listener
    }

    pub fn details(&self, id: ItemId) -> ItemDetails {
        let deleted = || ItemDetails { title: self.song(id).title, ..ItemDetails::default() };
        self.state.library().item(id).map_or_else(deleted, |item| item.details())
    }
}

/// The rights holder of a song: its label, or else its artist.
pub(super) fn holder(song: &ItemDetails) -> String {
    let named = [song.label.trim(), song.artist.trim()].into_iter().find(|name| !name.is_empty());
    named.unwrap_or("(unknown)").to_owned()
}

fn line_key<'a>(code: &'a RoomCode, play: &Play) -> LineKey<'a> {
    let monthly = play.month().is_some().then_some((play.at_unix, play.item));
    (code, play.entry, monthly)
}

fn listens(play: &Play, Indexes { song, recording }: Indexes) -> Listens {
    let length_secs = |month: Month| Month(month.0 + 1).start_unix() - month.start_unix();
    let month_secs = play.month().map(length_secs);
    // A monthly count that began to arrive within its month may have come on any of its days.
    let late_from_unix = i64::from(play.at_unix) + month_secs.unwrap_or(1);
    Listens {
        song,
        recording,
        at_unix: play.at_unix.into(),
        month_secs,
        reported_unix: Some(i64::from(play.reported_unix)).filter(|unix| *unix >= late_from_unix),
        count: play.listeners.into(),
    }
}
