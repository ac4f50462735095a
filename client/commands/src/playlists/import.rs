//! `jam playlist import`: reads a list, has the cluster identify its songs, and reports the rest.

use std::collections::BTreeMap;
use std::fs::File;
use std::path::Path;

use jam_files::lists::{self, Format, itunes};
use jam_files::{location, table};
use jam_listener::error::{Failure, malformed};
use jam_listener::print::text;
use jam_proto::error_code::ErrorCode;
use jam_proto::limits::REQUEST_BYTES_MAX;
use jam_proto::playlists::{ENTRIES_MAX, LIKES, NAME_BYTES_MAX};
use jam_proto::wire::v1::{IdentifyRequest, ListedSong, Playlist};
use jam_world::system;
use prost::Message;
use serde_json::json;

use super::args::{ImportArgs, Which};
use super::service::Service;
use super::show::{playlist_json, summary};
use crate::common::catalog::PAGE_ROWS;

/// The bytes that a song's Protobuf tag and length take in a request.
const FRAMING_BYTES: usize = 4;

/// The playlists of a file, and the songs that they refer to.
struct Lists {
    songs: Vec<ListedSong>,
    lists: Vec<List>,
}

struct List {
    /// The name in the file, which may be empty.
    title: String,
    /// Indexes into [`Lists::songs`].
    songs: Vec<usize>,
}

impl Service<'_> {
    /// Imports the lists of a file as playlists, or as likes, and reports the songs that the
    /// library lacks. It fails if the library has none of them.
    pub(super) async fn import(&mut self, args: &ImportArgs) -> Result<(), Failure> {
        let path = text::clean(&args.file.to_string_lossy());
        let content = read_file(&args.file)?;
        let as_one_list = args.likes || args.name.is_some();
        let parsed = parse(&args.file, &content, as_one_list).map_err(|why| {
            Failure::refused(ErrorCode::Invalid, format!("can't import {path}: {why}"))
        })?;
        self.depend_on(&content);

        let folder = args.file.parent().unwrap_or(Path::new(""));
        let song_ids = self.find_songs(&parsed.songs, folder).await?;

        let mut import = self.begin_import(&args.file).await?;
        let mut has_imported = false;
        for List { title, songs } in parsed.lists {
            let mut ids = Vec::new();
            for (position, index) in (1..).zip(&songs) {
                match song_ids[*index].as_str() {
                    "" => self.show_not_found(position, &parsed.songs[*index]),
                    id => ids.push(id.to_owned()),
                }
            }
            if ids.is_empty() {
                continue;
            }

            let found = ids.len();
            let list = if args.likes {
                let undo = false;
                self.set_likes(&ids, undo).await?;
                self.find(&Which { playlist: LIKES.to_owned() }).await?
            } else {
                let name = args.name.clone().unwrap_or_else(|| name_for(&title, &args.file));
                let is_complete = found == songs.len();
                self.import_list(&mut import, name, ids, is_complete).await?
            };
            self.show_imported(&list, found, songs.len());
            has_imported = true;
        }

        if !has_imported {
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
                    && encoded_size(&query) <= REQUEST_BYTES_MAX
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

/// As many of the first songs as fit into one request.
fn first_batch(songs: &[ListedSong]) -> Vec<ListedSong> {
    let mut batch = Vec::new();
    let mut bytes = 0;
    for song in songs.iter().take(PAGE_ROWS as usize) {
        bytes += encoded_size(song);
        if bytes > REQUEST_BYTES_MAX {
            break;
        }
        batch.push(song.clone());
    }
    batch
}

fn encoded_size(song: &ListedSong) -> usize {
    song.encoded_len() + FRAMING_BYTES
}

/// Detects the format and parses the file. With `as_one_list`, the playlists of a CSV file are
/// merged, and an iTunes library may have only one.
fn parse(path: &Path, content: &str, as_one_list: bool) -> Result<Lists, String> {
    let parsed = if itunes::detect(content) {
        parse_itunes(content, as_one_list)?
    } else if let Some(format) = Format::detect(content).or_else(|| Format::of(path)) {
        let list = lists::parse(format, content).map_err(|error| error.to_string())?;
        let lists = vec![List { title: list.title, songs: (0..list.entries.len()).collect() }];
        Lists { songs: list.entries.into_iter().map(listed).collect(), lists }
    } else if content.trim_end_matches('\0').contains('\0') {
        return Err(
            "it is not text; give an M3U, PLS, XSPF, iTunes XML or CSV file, and save a workbook as CSV first"
                .to_owned(),
        );
    } else {
        parse_table(content, as_one_list)?
    };

    let longest = parsed.lists.iter().map(|list| list.songs.len()).max().unwrap_or(0);
    match longest {
        0 => Err("it lists no songs".to_owned()),
        count if count > ENTRIES_MAX => {
            Err(format!("it has {count} songs, and a playlist may have {ENTRIES_MAX}; split it"))
        }
        _ => Ok(parsed),
    }
}

/// Parses a table of songs, and groups them by their playlist column unless `as_one_list` is set.
fn parse_table(content: &str, as_one_list: bool) -> Result<Lists, String> {
    let mut songs = Vec::new();
    let mut by_title = BTreeMap::<String, Vec<usize>>::new();
    for row in table::parse(content).map_err(|error| error.to_string())? {
        let table::Song { title, artist, album, isrc, length_ms, playlist, .. } = row;
        let list_title = if as_one_list { String::new() } else { playlist };
        by_title.entry(list_title).or_default().push(songs.len());
        songs.push(ListedSong {
            path: String::new(),
            isrc,
            artist,
            title,
            album,
            length_ms: length_ms.into(),
        });
    }

    let lists = by_title.into_iter().map(|(title, songs)| List { title, songs }).collect();
    Ok(Lists { songs, lists })
}

/// Parses the playlists of an iTunes library. With `as_one_list`, it must have only one.
fn parse_itunes(content: &str, as_one_list: bool) -> Result<Lists, String> {
    let library = itunes::parse(content).map_err(|error| error.to_string())?;
    match library.playlists.len() {
        0 => return Err(
            "it has no playlist of yours; `jam import` reads its likes, ratings and play counts"
                .to_owned(),
        ),
        count @ 2.. if as_one_list => {
            return Err(format!(
                "it has {count} playlists; export one of them, or leave out --name and --likes"
            ));
        }
        _ => {}
    }

    // Only the tracks of playlists are looked up, each once.
    let mut songs = Vec::new();
    let mut index_by_track = BTreeMap::new();
    let mut lists = Vec::new();
    for playlist in library.playlists {
        let mut indexes = Vec::new();
        for track in playlist.tracks {
            let index = index_by_track.entry(track).or_insert_with(|| {
                songs.push(listed(library.tracks[track].entry.clone()));
                songs.len() - 1
            });
            indexes.push(*index);
        }
        lists.push(List { title: playlist.name, songs: indexes });
    }
    Ok(Lists { songs, lists })
}

pub(super) fn read_file(path: &Path) -> Result<String, Failure> {
    let content = File::open(path).and_then(lists::read_export);
    let name = text::clean(&path.to_string_lossy());
    content.map_err(|error| Failure::local(format!("can't read {name}"), error))
}

pub(super) fn listed(entry: lists::Entry) -> ListedSong {
    let lists::Entry { location: path, title, artist, album, length_ms } = entry;
    ListedSong { path, isrc: String::new(), artist, title, album, length_ms: length_ms.into() }
}

/// The name of an imported playlist: its title, or else the file's name, cut to the allowed length.
pub(super) fn name_for(title: &str, file: &Path) -> String {
    let stem = file.file_stem().unwrap_or_default().to_string_lossy();
    let name = text::clean(if title.is_empty() { &stem } else { title });
    name.char_indices()
        .take_while(|(offset, letter)| offset + letter.len_utf8() <= NAME_BYTES_MAX)
        .map(|(_, letter)| letter)
        .collect()
}

/// The song as it is listed, with its location turned into a plain path. A file on this machine
/// gets its absolute path, so that "01.mp3" beside the list is not taken for that of another album.
fn as_listed(song: &ListedSong, folder: &Path) -> Option<ListedSong> {
    let spellings = location::spellings(&song.path);
    let local = spellings.iter().map(|path| folder.join(path)).find(|path| path.is_file());
    // Removing quotes, `file:` and percent escapes shortens a path, so the shortest is the
    // plainest.
    let decoded = || {
        spellings
            .iter()
            .rev()
            .filter(|path| path.to_str().is_some())
            .min_by_key(|path| path.as_os_str().len())
            .cloned()
    };

    let path =
        local.and_then(|path| system::real_path(&path).ok()).or_else(decoded).unwrap_or_default();
    Some(ListedSong { path: path.to_string_lossy().into_owned(), ..song.clone() })
}

/// The song as the tags of its file describe it, or `None` if they can't be read. Uploads have no
/// path in the library, so they are recognised by their tags.
fn from_tags(song: &ListedSong, folder: &Path) -> Option<ListedSong> {
    let path = location::spellings(&song.path)
        .iter()
        .map(|path| folder.join(path))
        .find(|path| path.is_file())?;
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
