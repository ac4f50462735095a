//! Playlist files for the web app: what importing one would save, and the export as M3U8.
//!
//! A preview changes nothing. The page saves it with the calls that `jam` uses, so rights, limits
//! and retries are the same for both.

mod content;
mod export;
mod preview;
mod saved;

use std::sync::Arc;

use jam_engine::error::api_error::ApiError;
use jam_engine::refuse;
use jam_import::lists::{first_batch, fits_request, found_ids, with_plain_path};
use jam_import::names;
use jam_import::ratings::{Export, Marked, Subject};
use jam_people::Requester;
use jam_proto::error_code::ErrorCode;
use jam_proto::wire::v1::catalog_server::Catalog;
use jam_proto::wire::v1::playlists_server::Playlists;
use jam_proto::wire::v1::{GetRequest, IdentifyRequest, ListedSong, Row, SearchRequest};
use tonic::metadata::MetadataMap;
use tonic::{Extensions, Request, Status};

use self::content::Content;
pub use self::export::{ExportRequest, Exported};
pub use self::preview::Preview;
use super::PlaylistService;
use super::reader::Reader;
use crate::library::catalog::CatalogService;

/// Reads and writes playlist files on behalf of one caller.
pub struct PlaylistFiles {
    pub playlists: Arc<PlaylistService>,
    pub catalog: Arc<CatalogService>,
    /// Those of the caller's request.
    pub extensions: Extensions,
}

/// A file to import.
pub struct ImportFile {
    /// Its name, after the folders that were dropped with it. Nothing is opened under this path.
    pub path: String,
    pub bytes: Vec<u8>,
    /// The caller's name, if they have no login.
    pub user: String,
}

impl PlaylistFiles {
    /// Refuses a caller who could not save an import, and counts the file against their rate limit.
    pub fn admit_import(&self) -> Result<(), ApiError> {
        let who = Requester::of(&self.extensions);
        if who.is_guest()? {
            return Err(refuse!(
                Forbidden::needs_account,
                "playlists and likes need an account; ask the host for one"
            ));
        }
        self.playlists.changes.people.limits.library.take(who.person())
    }

    /// Parses a file, and looks up all that it names.
    pub async fn preview(&self, file: ImportFile) -> Result<Preview, Status> {
        let ImportFile { path, bytes, user } = file;
        let changes = &self.playlists.changes;
        let name = path.clone();
        let content = changes.compute(move || Content::parse(&name, bytes)).await?;
        let content = content.map_err(|why| ApiError::phrased(ErrorCode::Invalid, why))?;

        let (lists, marks) = match content {
            Content::Songs { lists, marks } => (lists, marks),
            Content::Smart(list) => {
                let reader = self.reader(&user).await;
                let smart = changes.compute(move || saved::smart(&reader, list, &path)).await??;
                return Ok(Preview { smart: Some(smart), ..Preview::default() });
            }
        };

        let ids = self.find_songs(&lists.songs, &path).await?;
        let matches = self.match_marks(&marks).await?;
        let reader = self.reader(&user).await;
        let describe = move || Preview {
            ratings: saved::ratings(&reader, &marks, &matches),
            ..saved::lists(&reader, lists, &ids, &path)
        };
        Ok(changes.compute(describe).await?)
    }

    /// With the caller's access `token`, the URLs of songs get tickets.
    pub async fn export(
        &self,
        request: ExportRequest,
        token: Option<&[u8]>,
    ) -> Result<Exported, ApiError> {
        let changes = &self.playlists.changes;
        let person = Requester::of(&self.extensions).person();
        changes.people.limits.account.take(person)?;

        let reader = self.reader(&request.user).await;
        let mut draft = changes.compute(move || export::Draft::new(&reader, &request)).await??;
        if let Some(token) = token
            && person.is_some()
        {
            draft.add_tickets(changes, token).await?;
        }
        Ok(draft.finish())
    }

    /// Returns the id of each song, which is empty if the library lacks the song.
    async fn find_songs(&self, songs: &[ListedSong], file: &str) -> Result<Vec<String>, Status> {
        let mut ids = vec![String::new(); songs.len()];

        // The first pass uses the file's folder, which tells "01.mp3" from that of other albums.
        for is_first_pass in [true, false] {
            let mut indexes = Vec::new();
            let mut queries = Vec::new();
            for (index, song) in songs.iter().enumerate() {
                let plain = with_plain_path(song);
                let query = if is_first_pass { content::beside(file, plain) } else { Some(plain) };
                if ids[index].is_empty()
                    && let Some(query) = query.filter(fits_request)
                {
                    indexes.push(index);
                    queries.push(query);
                }
            }

            let found = self.identify(&queries).await?;
            for (index, id) in indexes.into_iter().zip(found) {
                ids[index] = id;
            }
        }
        Ok(ids)
    }

    /// Asks in batches, so that the imports of other people get their turns.
    async fn identify(&self, songs: &[ListedSong]) -> Result<Vec<String>, Status> {
        let mut ids = Vec::new();
        while ids.len() < songs.len() {
            let request = IdentifyRequest { songs: first_batch(&songs[ids.len()..]) };
            ids.extend(self.playlists.identify(self.call(request)).await?.into_inner().ids);
        }
        Ok(ids)
    }

    /// The id that each marked song, album or artist matches, or an empty one.
    async fn match_marks(&self, export: &Export) -> Result<Vec<String>, Status> {
        let song_ids = self.find_songs(&export.songs, "").await?;
        let mut ids = Vec::new();
        for marked in &export.marked {
            ids.push(self.id_of(marked, &song_ids).await?);
        }
        Ok(ids)
    }

    async fn id_of(&self, marked: &Marked, song_ids: &[String]) -> Result<String, Status> {
        let Marked { subject, title, artist, .. } = marked;
        Ok(match subject {
            Subject::Song(index) => song_ids[*index].clone(),
            Subject::Album(songs) if songs.is_empty() => {
                let found = self.search(names::album_words(title, artist), "album").await?;
                names::album_named(title, artist, &found)
            }
            Subject::Album(songs) => {
                let ids = found_ids(songs, song_ids);
                let request = self.call(GetRequest { ids, room: String::new() });
                names::album_of(title, &self.catalog.get(request).await?.get_ref().rows)
            }
            Subject::Artist => {
                let found = self.search(names::artist_words(title), "artist").await?;
                names::artist_named(title, &found)
            }
        })
    }

    async fn search(&self, words: String, kind: &str) -> Result<Vec<Row>, Status> {
        let request = SearchRequest { words, r#type: kind.to_owned(), ..Default::default() };
        Ok(self.catalog.search(self.call(request)).await?.into_inner().rows)
    }

    async fn reader(&self, user: &str) -> Reader {
        let state = self.playlists.changes.read().await;
        Reader::new(state, &self.playlists.smart, &Requester::of(&self.extensions), user)
    }

    fn call<T>(&self, message: T) -> Request<T> {
        Request::from_parts(MetadataMap::new(), self.extensions.clone(), message)
    }
}
