//! A person's top songs, artists and genres.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use jam_engine::error::api_error::ApiError;
use jam_proto::library::ItemId;
use jam_proto::wire::v1::{self as wire, Link, Row, TopRow};

use super::reader::{Heard, Reader, is_in, limit, months, period};
use crate::library::encodings::listed_id;

const TOP_LIMIT_DEFAULT: u32 = 10;

#[derive(Default)]
struct Sum {
    plays: u64,
    heard_ms: u64,
}

impl Reader {
    /// Sums the caller's plays of a period by song, artist and genre.
    pub fn stats(&self, asked: &wire::PlayStatsRequest) -> Result<wire::PlayStats, ApiError> {
        let period = period(asked.from_unix, asked.to_unix)?;
        let heard: Vec<_> =
            self.own().filter(|heard| heard.play.counts() && is_in(&period, &heard.play)).collect();

        let mut sums = BTreeMap::<ItemId, Sum>::new();
        let mut shown = BTreeMap::<u32, ItemId>::new();
        for Heard { play, .. } in &heard {
            // The encodings of a song count as one, with the items that they have replaced.
            let library = self.state.library();
            let id = library.item(play.item).map_or(play.item, |item| item.id);
            let id = *shown.entry(library.song_key(listed_id(library, id))).or_insert(id);
            let sum = sums.entry(id).or_default();
            sum.plays += u64::from(play.listeners);
            sum.heard_ms += play.heard_ms;
        }

        let songs = sums.into_iter().map(|(id, sum)| TopRow {
            row: Some(self.song(id)),
            plays: sum.plays,
            seconds: sum.heard_ms / 1000,
        });
        let songs: Vec<TopRow> = songs.collect();
        let limit = limit(asked.limit, TOP_LIMIT_DEFAULT);
        Ok(wire::PlayStats {
            plays: songs.iter().map(|song| song.plays).sum(),
            seconds: songs.iter().map(|song| song.seconds).sum(),
            artists: top(grouped(&songs, "artist", artists), limit),
            genres: top(grouped(&songs, "genre", |song| song.genres.clone()), limit),
            songs: top(songs, limit),
            months: months(&heard),
        })
    }
}

/// A song outside the library has its artist as text only.
fn artists(song: &Row) -> Vec<Link> {
    if song.artists.is_empty() && !song.artist.is_empty() {
        return vec![Link { id: String::new(), name: song.artist.clone() }];
    }
    song.artists.clone()
}

/// Sums the songs by the id of each artist or genre. A name without an id joins the group of that
/// name.
fn grouped(songs: &[TopRow], kind: &str, links: fn(&Row) -> Vec<Link>) -> Vec<TopRow> {
    let linked = || {
        songs.iter().flat_map(|song| song.row.iter().flat_map(links).map(move |link| (link, song)))
    };
    let known = linked().filter(|(link, _)| !link.id.is_empty());
    let ids: BTreeMap<_, _> = known.map(|(link, _)| (link.name.to_lowercase(), link.id)).collect();

    let mut groups = BTreeMap::new();
    for (Link { id, name }, song) in linked() {
        let folded = name.to_lowercase();
        let id = if id.is_empty() { ids.get(&folded).cloned() } else { Some(id) };
        // A group's key is its id, or else its name.
        let key = id.clone().ok_or(folded);
        let group = groups.entry(key).or_insert_with(|| {
            let row = Row {
                r#type: kind.into(),
                id: id.unwrap_or_default(),
                title: name,
                ..Row::default()
            };
            TopRow { row: Some(row), plays: 0, seconds: 0 }
        });
        group.plays += song.plays;
        group.seconds += song.seconds;
    }
    groups.into_values().collect()
}

fn top(mut rows: Vec<TopRow>, limit: usize) -> Vec<TopRow> {
    rows.sort_by_key(|row| Reverse((row.plays, row.seconds)));
    rows.truncate(limit);
    rows
}
