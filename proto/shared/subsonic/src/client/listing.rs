//! Lists all songs of a server.
//!
//! The albums come first, then the pages of an empty search. Each album that the search left
//! incomplete is then read by itself, which covers servers without an empty search, and pages that
//! shift while they are read.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use super::Client;
use super::answer::{flag, id, list, number};
use super::error::Error;
use super::personal::Named;
use super::records::{Song, credited, names};

/// The protocol's maximum page size. Servers may send fewer records, so only a page without
/// anything new is the last.
const PAGE_SIZE: &str = "500";
/// This limit ends a listing whose server invents pages for ever.
const RECORDS_MAX: usize = 2_000_000;

/// A listing in progress.
#[derive(Default)]
pub struct Listing {
    phase: Phase,
    /// The offset of the current phase's next page.
    offset: usize,
    /// The albums by id. After the search, only those that have yet to be read remain.
    albums: BTreeMap<String, Album>,
    /// The ids of the songs that have been listed.
    seen: BTreeSet<String>,
    personal_albums: Vec<Named>,
    /// Whether the server repeated a page of albums instead of sending an empty one, and no search
    /// has made up for that.
    may_lack_albums: bool,
}

#[derive(Clone, Copy, Default)]
enum Phase {
    /// Reads the pages of the album list.
    #[default]
    Albums,
    /// Reads the pages of an empty search.
    Search,
    /// Reads each album whose songs the search did not all list.
    IncompleteAlbums,
}

/// The fields of an album that complete the records of its songs.
struct Album {
    artist: String,
    artists: Vec<String>,
    cover: String,
    is_compilation: bool,
    /// How many of its songs have not been listed yet.
    unseen_songs: u64,
}

impl Album {
    fn read(album: &Value) -> Self {
        Self {
            artist: credited(album),
            artists: names(&album["artists"]),
            cover: id(&album["coverArt"]).unwrap_or_default(),
            is_compilation: flag(&album["isCompilation"]),
            // An album that states no count is always read by itself.
            unseen_songs: album.get("songCount").map_or(u64::MAX, number).max(1),
        }
    }
}

impl Listing {
    /// Makes one request, and returns the songs that are new, which may be none. Returns `None`
    /// when the listing is complete.
    ///
    /// After an error, the next call repeats the request.
    pub async fn advance(&mut self, client: &Client) -> Result<Option<Vec<Song>>, Error> {
        if self.albums.len().max(self.seen.len()) > RECORDS_MAX {
            return Err(Error::TooLarge(format!("{RECORDS_MAX} songs")));
        }

        match self.phase {
            Phase::Albums => self.list_albums(client).await.map(|()| Some(Vec::new())),
            Phase::Search => self.search(client).await.map(Some),
            Phase::IncompleteAlbums => self.read_album(client).await,
        }
    }

    /// The albums listed so far that the account has starred or rated.
    pub fn personal_albums(&self) -> &[Named] {
        &self.personal_albums
    }

    /// Reads the next page of albums. A page without a new album ends this phase.
    async fn list_albums(&mut self, client: &Client) -> Result<(), Error> {
        let offset = self.offset.to_string();
        let query = [("type", "alphabeticalByName"), ("size", PAGE_SIZE), ("offset", &offset)];
        let answer = client.fetch("getAlbumList2", &query, "albumList2").await;
        let answer = empty_if_not_found(answer)?;
        let page = list(&answer["album"]);

        let personal = page.iter().filter_map(Named::read);
        self.personal_albums.extend(personal.filter(|album| !self.albums.contains_key(&album.id)));

        let albums_before = self.albums.len();
        for album in page {
            if let Some(album_id) = id(&album["id"]) {
                self.albums.insert(album_id, Album::read(album));
            }
        }
        self.offset += page.len();

        if self.albums.len() == albums_before {
            self.phase = Phase::Search;
            self.offset = 0;
            self.may_lack_albums = !page.is_empty();
        }
        Ok(())
    }

    /// Reads the next page of the empty search, and returns its new songs. A page without any ends
    /// this phase, and leaves only the incomplete albums to read.
    async fn search(&mut self, client: &Client) -> Result<Vec<Song>, Error> {
        let offset = self.offset.to_string();
        let query = [
            ("query", ""),
            ("artistCount", "0"),
            ("albumCount", "0"),
            ("songCount", PAGE_SIZE),
            ("songOffset", &offset),
        ];
        let answer = match client.fetch("search3", &query, "searchResult3").await {
            // The server has no empty search.
            Err(error) if self.offset == 0 && error.is_refusal() => Value::Null,
            answer => empty_if_not_found(answer)?,
        };
        let page = list(&answer["song"]);

        let songs_before = self.seen.len();
        let songs = self.take_new(page, None);
        self.offset += page.len();

        if self.seen.len() == songs_before {
            // A search that found songs and ended with an empty page has listed all songs.
            if songs_before > 0 && page.is_empty() {
                self.may_lack_albums = false;
            }
            self.albums.retain(|_, album| album.unseen_songs > 0);
            self.phase = Phase::IncompleteAlbums;
        }
        Ok(songs)
    }

    async fn read_album(&mut self, client: &Client) -> Result<Option<Vec<Song>>, Error> {
        let Some(id) = self.albums.keys().next().cloned() else {
            return if self.may_lack_albums { Err(Error::NoPaging) } else { Ok(None) };
        };

        let answer = client.fetch("getAlbum", &[("id", &id)], "album").await;
        let album = empty_if_not_found(answer)?;
        let songs = self.take_new(list(&album["song"]), Some(&id));
        self.albums.remove(&id);
        Ok(Some(songs))
    }

    /// Returns the songs of a page that have not been listed before, completed from their albums.
    /// `album_id` is the album that the page belongs to, if any.
    fn take_new(&mut self, page: &[Value], album_id: Option<&str>) -> Vec<Song> {
        let mut songs = Vec::new();
        for record in page {
            let Some(song_id) = id(&record["id"]) else { continue };
            let is_new = self.seen.insert(song_id);
            if is_new {
                songs.extend(Song::read(record));
            }
        }

        for song in &mut songs {
            fill_if_empty(&mut song.album_id, album_id.unwrap_or_default());
            if let Some(album) = self.albums.get_mut(&song.album_id) {
                album.unseen_songs = album.unseen_songs.saturating_sub(1);
                song.is_compilation = album.is_compilation;
                fill_if_empty(&mut song.album_artist, &album.artist);
                if song.album_artists.is_empty() {
                    song.album_artists.clone_from(&album.artists);
                }
                fill_if_empty(&mut song.cover, &album.cover);
            }
        }
        songs
    }
}

fn fill_if_empty(field: &mut String, default: &str) {
    if field.is_empty() {
        field.push_str(default);
    }
}

/// Some servers answer "not found" past the last page.
fn empty_if_not_found(answer: Result<Value, Error>) -> Result<Value, Error> {
    match answer {
        Err(Error::NotFound) => Ok(Value::Null),
        other => other,
    }
}
