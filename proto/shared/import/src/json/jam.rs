//! The document of `jam me export`. Its ids mean nothing in another cluster, so songs are found by
//! their tags and paths.
//!
//! The history is left out. As imported play counts, it would count twice in the account that it
//! came from.

use std::collections::BTreeMap;

use jam_proto::wire::v1::{ImportedRecord, ListedSong};
use serde::Deserialize;

use super::{Collection, clean_text};
use crate::listing::List;
use crate::ratings::{Export, Marked, is_marked};

#[derive(Default, Deserialize)]
#[serde(default)]
pub(super) struct Document {
    /// The account's id. It is empty without a login.
    person: String,
    name: String,
    playlists: Vec<Playlist>,
    likes: Vec<Row>,
    follows: Vec<Row>,
    ratings: Vec<Row>,
}

/// A smart playlist has the songs that it had at the export.
#[derive(Default, Deserialize)]
#[serde(default)]
struct Playlist {
    #[serde(deserialize_with = "clean_text")]
    title: String,
    role: String,
    entries: Vec<Row>,
}

/// A song, an album or an artist.
#[derive(Default, Deserialize)]
#[serde(default)]
struct Row {
    r#type: String,
    id: String,
    #[serde(deserialize_with = "clean_text")]
    title: String,
    #[serde(deserialize_with = "clean_text")]
    artist: String,
    #[serde(deserialize_with = "clean_text")]
    album: String,
    #[serde(deserialize_with = "clean_text")]
    isrc: String,
    length_ms: u64,
    state: String,
    path: String,
    added_unix: i64,
    rating: u32,
    imported: Option<Counts>,
}

#[derive(Clone, Copy, Default, Deserialize)]
#[serde(default)]
struct Counts {
    plays: u32,
    played_unix: i64,
}

/// What the likes, the follows and the ratings say about one thing.
struct Opinion<'a> {
    row: &'a Row,
    record: ImportedRecord,
}

impl Document {
    pub fn into_collection(self) -> Collection {
        let mut all = Collection { marks: self.marks(), ..Collection::default() };

        // A playlist that the person only edits is somebody else's.
        for playlist in self.playlists.into_iter().filter(|playlist| playlist.role == "owner") {
            let songs = playlist.entries.iter().map(Row::song);
            all.lists.add(List { title: playlist.title, ..List::default() }, songs);
        }
        all.marks.playlists = all.lists.lists.len();

        let liked = self.likes.iter().filter(|row| row.r#type == "song");
        let dates = liked.clone().map(|row| row.added_unix).collect();
        all.lists.add(List::of_likes(dates), liked.map(Row::song));
        all
    }

    fn marks(&self) -> Export {
        let account = if self.person.is_empty() { &self.name } else { &self.person };
        let mut export = Export::of(&format!("jam {account}"));

        for Opinion { row, record } in self.opinions() {
            let title = row.title.clone();
            match row.r#type.as_str() {
                // Its earlier import must not count as dropped.
                "song" | "album" | "artist" if row.is_placeholder() => export.is_partial = true,
                "song" => export.add_song(row.song(), &row.id, record, None),
                _ if !is_marked(&record) => {}
                "album" => {
                    export.marked.push(Marked::album(title, row.artist.clone(), &row.id, record));
                }
                "artist" => export.marked.push(Marked::artist(title, record)),
                _ => {}
            }
        }
        export
    }

    /// Joins the likes and the follows with the ratings, in the order of the file.
    fn opinions(&self) -> Vec<Opinion<'_>> {
        let mut all = Vec::new();
        let mut index_by_id = BTreeMap::new();
        for row in self.likes.iter().chain(&self.follows) {
            let starred_unix = row.added_unix;
            let record = ImportedRecord { starred: true, starred_unix, ..Default::default() };
            index_by_id.insert([&row.r#type, &row.id], all.len());
            all.push(Opinion { row, record });
        }

        for row in &self.ratings {
            let index = *index_by_id.entry([&row.r#type, &row.id]).or_insert_with(|| {
                all.push(Opinion { row, record: ImportedRecord::default() });
                all.len() - 1
            });
            let counts = row.imported.unwrap_or_default();
            let record = &mut all[index].record;
            record.rating = row.rating.min(jam_proto::playlists::STARS_MAX);
            record.plays = counts.plays;
            record.played_unix = counts.played_unix;
        }
        all
    }
}

impl Row {
    fn song(&self) -> ListedSong {
        ListedSong {
            path: self.path.clone(),
            isrc: self.isrc.clone(),
            artist: self.artist.clone(),
            title: self.title.clone(),
            album: self.album.clone(),
            length_ms: self.length_ms,
        }
    }

    /// Whether it only has a title such as "Unavailable song".
    fn is_placeholder(&self) -> bool {
        matches!(self.state.as_str(), "missing" | "restricted") && self.length_ms == 0
    }
}
