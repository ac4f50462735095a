//! `jam playlist import`: reads a list, has the cluster identify its songs, and reports the rest.

use std::fs::File;
use std::path::{Path, PathBuf};

use jam_files::{lists, location};
use jam_import::lists::{
    Wanted, first_batch, fits_request, found_ids, has_lost_letters, name_for, parse, row_key,
    with_plain_path,
};
use jam_listener::error::{Failure, malformed};
use jam_listener::print::text;
use jam_proto::error_code::ErrorCode;
use jam_proto::wire::v1::{IdentifyRequest, ListedSong, Playlist};
use jam_world::system;
use serde_json::json;

use super::args::ImportArgs;
use super::service::Service;
use super::show::{playlist_json, summary};

impl Service<'_> {
    /// Imports the lists of a file as playlists, or as likes, and reports the songs that the
    /// library lacks. It fails if the library has none of them.
    pub(super) async fn import(&mut self, args: &ImportArgs) -> Result<(), Failure> {
        let path = text::clean(&args.file.to_string_lossy());
        let content = read_file(&args.file)?;
        let wanted = match args.name {
            Some(_) => Wanted::OnePlaylist,
            None if args.likes => Wanted::Likes,
            None => Wanted::All,
        };
        let parsed = parse(&args.file, &content, wanted).map_err(|why| {
            Failure::refused(ErrorCode::Invalid, format!("can't import {path}: {why}"))
        })?;
        self.depend_on(&content);

        let folder = args.file.parent().unwrap_or(Path::new(""));
        let song_ids = self.find_songs(&parsed.songs, folder).await?;

        let mut import = self.begin_import(&args.file).await?;
        let playlists = parsed.lists.iter().filter(|list| !list.is_likes);
        let names = playlists.map(|list| name_for(&list.title, &args.file)).collect();
        let deleted = self.deleted_lists(&import, names).await?;

        let mut has_imported = false;
        for list in &parsed.lists {
            let name = args.name.clone().unwrap_or_else(|| name_for(&list.title, &args.file));
            if !list.is_likes && deleted.contains(&name) {
                self.output.warn(&format!(
                    "left out the playlist '{name}', which you have deleted; `jam playlist restore` brings it back"
                ));
                continue;
            }

            for (position, index) in (1..).zip(&list.songs) {
                if song_ids[*index].is_empty() {
                    self.show_not_found(position, &parsed.songs[*index]);
                }
            }
            let ids = found_ids(&list.songs, &song_ids);
            if ids.is_empty() {
                continue;
            }

            let found = ids.len();
            let saved = if args.likes || (list.is_likes && args.name.is_none()) {
                self.import_likes(&import, list, &song_ids).await?
            } else {
                let is_complete = found == list.songs.len();
                let rows = list.songs.iter().filter(|index| !song_ids[**index].is_empty());
                let keys: Vec<_> = rows.map(|index| row_key(&parsed.songs[*index])).collect();
                self.import_list(&mut import, name, ids, &keys, is_complete).await?
            };
            self.show_imported(&saved, found, list.songs.len());
            has_imported = true;
        }
        if parsed.has_other_marks {
            self.output
                .remark("the file also has albums, artists or ratings; use `jam import` for those");
        }

        let is_damaged = parsed
            .songs
            .iter()
            .zip(&song_ids)
            .any(|(song, id)| id.is_empty() && has_lost_letters(song));
        if is_damaged {
            self.output.warn(&format!(
                "{path} seems to have lost letters, which are now '?'; import the original file, or save that as \"CSV UTF-8\""
            ));
        }

        if !has_imported && deleted.is_empty() {
            let message = format!(
                "no song of {path} is in the library, so nothing was imported; `jam library add PATH` uploads music"
            );
            return Err(Failure::refused(ErrorCode::NoSongs, message));
        }
        Ok(())
    }

    /// Returns the id of each song, which is empty if the library lacks the song. Relative paths
    /// start at `folder`.
    pub(super) async fn find_songs(
        &mut self,
        songs: &[ListedSong],
        folder: &Path,
    ) -> Result<Vec<String>, Failure> {
        let mut ids = vec![String::new(); songs.len()];

        // The second pass tries the tags of the songs that the first did not find.
        for to_query in [as_listed, from_tags] {
            let mut indexes = Vec::new();
            let mut queries = Vec::new();
            for (index, song) in songs.iter().enumerate() {
                if ids[index].is_empty()
                    && let Some(query) = to_query(song, folder)
                    && fits_request(&query)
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

    fn show_imported(&self, list: &Playlist, found: usize, listed: usize) {
        let mut object = playlist_json(list);
        object["found"] = found.into();
        object["not_found"] = (listed - found).into();
        self.output.show(
            || object,
            || format!("found {found} of {}\n{}", text::count(listed, "song"), summary(list)),
        );
    }

    fn show_not_found(&self, position: usize, song: &ListedSong) {
        let mut object = json!(song);
        object["type"] = "not_found".into();
        object["position"] = position.into();

        let title = [&song.title, &song.path]
            .into_iter()
            .find(|name| !name.is_empty())
            .unwrap_or(&song.isrc);
        self.output.show(
            || object,
            || format!("not found: {position:>4}  {}", text::song(title, &song.artist)),
        );
    }

    /// Asks for the ids of songs, in batches. Each song must fit into a request by itself.
    async fn identify(&mut self, songs: &[ListedSong]) -> Result<Vec<String>, Failure> {
        let mut ids = Vec::new();
        while ids.len() < songs.len() {
            let request = IdentifyRequest { songs: first_batch(&songs[ids.len()..]) };
            let found = self.ask(async |mut node| node.identify(request.clone()).await).await?.ids;
            if found.len() != request.songs.len() {
                return Err(malformed("the wrong number of songs"));
            }
            ids.extend(found);
        }
        Ok(ids)
    }
}

pub(super) fn read_file(path: &Path) -> Result<String, Failure> {
    let content = File::open(path).and_then(lists::read_export);
    let name = text::clean(&path.to_string_lossy());
    content.map_err(|error| Failure::local(format!("can't read {name}"), error))
}

/// The song as it is listed, with its location turned into a plain path. A file on this machine
/// gets its absolute path, so that "01.mp3" beside the list is not taken for that of another album.
fn as_listed(song: &ListedSong, folder: &Path) -> Option<ListedSong> {
    let local = local_file(song, folder).and_then(|path| system::real_path(&path).ok());
    Some(match local {
        Some(path) => ListedSong { path: path.to_string_lossy().into_owned(), ..song.clone() },
        None => with_plain_path(song),
    })
}

fn local_file(song: &ListedSong, folder: &Path) -> Option<PathBuf> {
    let spellings = location::spellings(&song.path);
    spellings.iter().map(|path| folder.join(path)).find(|path| path.is_file())
}

/// The song as the tags of its file describe it, or `None` if they can't be read. Uploads have no
/// path in the library, so they are recognised by their tags.
fn from_tags(song: &ListedSong, folder: &Path) -> Option<ListedSong> {
    let path = local_file(song, folder)?;
    let file = File::open(&path).ok()?;
    let bytes = file.metadata().ok()?.len();
    let limits = jam_media::Limits { secs_max: jam_proto::limits::SONG_SECS_MAX };
    let header = jam_media::read_header(jam_media::source(file, bytes), limits).ok()?;

    let jam_media::Details { title, artist, album, isrc, .. } = header.details;
    let title =
        if title.is_empty() { path.file_stem()?.to_string_lossy().into_owned() } else { title };
    Some(ListedSong {
        path: String::new(),
        isrc,
        artist,
        title,
        album,
        length_ms: header.length_ms.into(),
    })
}
