//! The reply to `POST /web/import`.

use std::ops::Not;

use jam_import::origins::Changes;
use jam_proto::wire::v1::{ImportedRecord, ListedSong, SaveSmartPlaylistRequest};
use serde::Serialize;

/// What importing a file would save.
#[derive(Default, Serialize)]
pub struct Preview {
    pub(super) songs: Vec<Song>,
    pub(super) lists: Vec<List>,
    pub(super) smart: Option<Smart>,
    pub(super) ratings: Option<Ratings>,
}

#[derive(Serialize)]
pub(super) struct Song {
    pub listed: ListedSong,
    /// `None` if the library lacks the song.
    pub found: Option<Found>,
    /// Whether the file seems to have question marks in place of some of its letters.
    pub has_lost_letters: bool,
}

/// A song as the library has it.
#[derive(Serialize)]
pub(super) struct Found {
    pub id: String,
    pub title: String,
    pub artist: String,
    /// Whether the caller has unliked it, so that an import must not like it.
    pub is_unliked: bool,
}

#[derive(Serialize)]
pub(super) struct List {
    pub name: String,
    /// Indexes into [`Preview::songs`].
    pub songs: Vec<usize>,
    pub earlier: Option<Earlier>,
    /// Whether the caller has a playlist of this name, whatever its songs are.
    pub has_namesake: bool,
    /// Whether the file says that these are the liked songs.
    #[serde(skip_serializing_if = "Not::not")]
    pub is_likes: bool,
    /// When each of `songs` was added, or 0.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub added_unix: Vec<i64>,
    /// Whether some of the file's dates are ambiguous, or no dates.
    #[serde(skip_serializing_if = "Not::not")]
    pub has_unread_dates: bool,
}

/// The playlist that an earlier import of a list has made.
#[derive(Serialize)]
pub(super) struct Earlier {
    pub id: String,
    /// The ids of the songs that it lacks, and that nobody has removed from it.
    pub add: Vec<String>,
}

#[derive(Serialize)]
pub(super) struct Smart {
    /// It names a playlist if it replaces the rules of one.
    pub request: SaveSmartPlaylistRequest,
    /// How many songs match the rules now.
    pub songs: usize,
    /// The file's keys that have no effect.
    pub unknown_keys: Vec<String>,
}

#[derive(Serialize)]
pub(super) struct Ratings {
    /// For `Ratings.Import`, in this order. They include what stays of earlier imports.
    pub records: Vec<ImportedRecord>,
    pub missing: Vec<Missing>,
    /// How many of the file's items are not missing.
    pub found: usize,
    /// Whether the caller has imported ratings before.
    pub replaces: bool,
    pub changes: Changes,
}

/// A starred, rated or played item that the library lacks.
#[derive(Serialize)]
pub(super) struct Missing {
    pub kind: &'static str,
    pub title: String,
    pub artist: String,
}
