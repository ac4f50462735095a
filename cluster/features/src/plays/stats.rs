//! A person's top songs, artists and genres.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use jam_engine::error::api_error::ApiError;
use jam_proto::library::ItemId;
use jam_proto::wire::v1::{self as wire, Link, Row, TopRow};

use super::reader::{Reader, is_in, limit, months, period};

impl Reader {
    pub fn stats(&self, asked: &wire::PlayStatsRequest) -> Result<wire::PlayStats, ApiError> {
        let period = period(asked.from_unix, asked.to_unix)?;
        let heard: Vec<_> =
            self.own().filter(|(_, it)| it.counts() && is_in(&period, it)).collect();
        let mut sums = BTreeMap::<ItemId, (u64, u64)>::new();
        let mut shown = BTreeMap::<u32, ItemId>::new();
        for (_, play) in &heard {
            // Items that were merged since count as one, and so do the encodings of a song.
            let id = self.state.library().item(play.item).map_or(play.item, |item| item.id);
            let id = *shown.entry(self.state.library().song_key(id)).or_insert(id);
            let (plays, ms) = sums.entry(id).or_default();
            *plays += u64::from(play.listeners);
            *ms += play.heard_ms;
        }
        let row =
            |(id, (plays, ms))| TopRow { row: Some(self.song(id)), plays, seconds: ms / 1000 };
        let songs: Vec<TopRow> = sums.into_iter().map(row).collect();
        let limit = limit(asked.limit, 10);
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
    match song.artists.is_empty() && !song.artist.is_empty() {
        true => vec![Link { id: String::new(), name: song.artist.clone() }],
        false => song.artists.clone(),
    }
}

/// Sums by id. A name without an id joins the group of that name.
fn grouped(songs: &[TopRow], kind: &str, links: fn(&Row) -> Vec<Link>) -> Vec<TopRow> {
    let linked =
        || songs.iter().flat_map(|song| song.row.iter().flat_map(links).map(move |it| (it, song)));
    let known = linked().filter(|(link, _)| !link.id.is_empty());
    let ids: BTreeMap<_, _> = known.map(|(link, _)| (link.name.to_lowercase(), link.id)).collect();
    let mut groups = BTreeMap::new();
    for (Link { id, name }, song) in linked() {
        let folded = name.to_lowercase();
        let id = Some(id).filter(|id| !id.is_empty()).or_else(|| ids.get(&folded).cloned());
        let group = groups.entry(id.clone().ok_or(folded)).or_insert_with(|| {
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
