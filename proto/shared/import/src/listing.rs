//! What every format of playlists is read into.

use jam_files::lists;
use jam_proto::wire::v1::ListedSong;

/// The playlists of a file, and the songs that they refer to.
#[derive(Default)]
pub struct Lists {
    pub songs: Vec<ListedSong>,
    /// The liked songs, if the file names any, are the last.
    pub lists: Vec<List>,
    /// Whether a JSON file also has albums, artists, ratings or play counts.
    pub has_other_marks: bool,
}

#[derive(Default)]
pub struct List {
    /// The name in the file, which may be empty.
    pub title: String,
    /// Indexes into [`Lists::songs`].
    pub songs: Vec<usize>,
    /// When each of them was added, or 0. It is empty if the file has no dates.
    pub added_unix: Vec<i64>,
    /// How many dates in the file are ambiguous, or no dates.
    pub unread_dates: usize,
    /// Whether the file says that these are the liked songs.
    pub is_likes: bool,
}

impl Lists {
    /// Adds a list with these songs, unless there are none.
    pub(crate) fn add(&mut self, list: List, songs: impl IntoIterator<Item = ListedSong>) {
        let first = self.songs.len();
        self.songs.extend(songs);
        if self.songs.len() > first {
            self.lists.push(List { songs: (first..self.songs.len()).collect(), ..list });
        }
    }
}

impl List {
    pub(crate) fn of_likes(added_unix: Vec<i64>) -> Self {
        Self { title: "Liked songs".to_owned(), added_unix, is_likes: true, ..Self::default() }
    }
}

pub(crate) fn listed(entry: lists::Entry) -> ListedSong {
    let lists::Entry { location: path, title, artist, album, length_ms } = entry;
    ListedSong { path, isrc: String::new(), artist, title, album, length_ms: length_ms.into() }
}
