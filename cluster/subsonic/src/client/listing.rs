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

/// The protocol's maximum. Servers may send fewer, so only a page without anything new is the last.
const PAGE: &str = "500";
/// Ends a listing whose server invents pages for ever.
const RECORDS_MAX: usize = 2_000_000;

/// A listing in progress.
#[derive(Default)]
pub struct Listing {
    phase: Phase,
    offset: usize,
    albums: BTreeMap<String, Album>,
    seen: BTreeSet<String>,
    personal_albums: Vec<Named>,
    /// Albums came again instead of an empty page, and no search has made up for that.
    may_lack_albums: bool,
}

#[derive(Clone, Copy, Default)]
enum Phase {
    #[default]
    Albums,
    Search,
    Rest,
}

struct Album {
    artist: String,
    artists: Vec<String>,
    cover: String,
    is_compilation: bool,
    unseen_songs: u64,
}

impl Listing {
    /// Makes one request, and returns the songs that are new, which may be none. `None`: the
    /// listing is complete.
    ///
    /// After an error, the next call repeats the request.
    pub async fn advance(&mut self, client: &Client) -> Result<Option<Vec<Song>>, Error> {
        if self.albums.len().max(self.seen.len()) > RECORDS_MAX {
            return Err(Error::TooLarge(format!("{RECORDS_MAX} songs")));
        }
        match self.phase {
            Phase::Albums => self.list_albums(client).await.map(|()| Some(Vec::new())),
            Phase::Search => self.search(client).await.map(Some),
            Phase::Rest => self.read_album(client).await,
        }
    }

    /// The albums listed so far that the account has starred or rated.
    pub fn personal_albums(&self) -> &[Named] {
        &self.personal_albums
    }

    async fn list_albums(&mut self, client: &Client) -> Result<(), Error> {
        let (offset, known) = (self.offset.to_string(), self.albums.len());
        let query = [("type", "alphabeticalByName"), ("size", PAGE), ("offset", &offset)];
        let page = or_empty(client.fetch("getAlbumList2", &query, "albumList2").await)?;
        let page = list(&page["album"]);
        let personal = page.iter().filter_map(Named::read);
        self.personal_albums.extend(personal.filter(|it| !self.albums.contains_key(&it.id)));
        self.albums.extend(page.iter().filter_map(|it| {
            let album = Album {
                artist: credited(it),
                artists: names(&it["artists"]),
                cover: id(&it["coverArt"]).unwrap_or_default(),
                is_compilation: flag(&it["isCompilation"]),
                unseen_songs: it.get("songCount").map_or(u64::MAX, number).max(1),
            };
            Some((id(&it["id"])?, album))
        }));
        self.offset += page.len();
        if self.albums.len() == known {
            (self.phase, self.offset) = (Phase::Search, 0);
            self.may_lack_albums = !page.is_empty();
        }
        Ok(())
    }

    async fn search(&mut self, client: &Client) -> Result<Vec<Song>, Error> {
        let (offset, known) = (self.offset.to_string(), self.seen.len());
        let query = [
            ("query", ""),
            ("artistCount", "0"),
            ("albumCount", "0"),
            ("songCount", PAGE),
            ("songOffset", &offset),
        ];
        let page = match client.fetch("search3", &query, "searchResult3").await {
            Err(error) if self.offset == 0 && error.is_refusal() => Value::Null,
            page => or_empty(page)?,
        };
        let page = list(&page["song"]);
        let songs = self.take_new(page, None);
        self.offset += page.len();
        if self.seen.len() == known {
            self.may_lack_albums &= known == 0 || !page.is_empty();
            self.albums.retain(|_, album| album.unseen_songs > 0);
            self.phase = Phase::Rest;
        }
        Ok(songs)
    }

    async fn read_album(&mut self, client: &Client) -> Result<Option<Vec<Song>>, Error> {
        let Some(id) = self.albums.keys().next().cloned() else {
            return if self.may_lack_albums { Err(Error::NoPaging) } else { Ok(None) };
        };
        let album = or_empty(client.fetch("getAlbum", &[("id", &id)], "album").await)?;
        let songs = self.take_new(list(&album["song"]), Some(&id));
        self.albums.remove(&id);
        Ok(Some(songs))
    }

    fn take_new(&mut self, page: &[Value], album_id: Option<&str>) -> Vec<Song> {
        let new = page.iter().filter(|it| id(&it["id"]).is_some_and(|id| self.seen.insert(id)));
        let mut songs: Vec<_> = new.filter_map(Song::read).collect();
        for song in &mut songs {
            fill(&mut song.album_id, album_id.unwrap_or_default());
            if let Some(album) = self.albums.get_mut(&song.album_id) {
                album.unseen_songs = album.unseen_songs.saturating_sub(1);
                song.is_compilation = album.is_compilation;
                fill(&mut song.album_artist, &album.artist);
                if song.album_artists.is_empty() {
                    song.album_artists.clone_from(&album.artists);
                }
                fill(&mut song.cover, &album.cover);
            }
        }
        songs
    }
}

fn fill(field: &mut String, default: &str) {
    if field.is_empty() {
        field.push_str(default);
    }
}

/// Some servers answer "not found" past the last page.
fn or_empty(page: Result<Value, Error>) -> Result<Value, Error> {
    page.or_else(|error| if error == Error::NotFound { Ok(Value::Null) } else { Err(error) })
}
