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
use jam_proto::wire::v1::{IdentifyRequest, ListedSong};
use jam_world::system;
use prost::Message;
use serde_json::json;

use super::args::{ImportArgs, Which};
use super::service::Service;
use super::show::{playlist_json, summary};
use crate::common::catalog::PAGE_ROWS;

/// The tag and the length of a song in a request.
const FRAMING_BYTES: usize = 4;

/// The playlists of a file. Each has a name, which may be empty, and indexes of `songs`.
struct Lists {
    songs: Vec<ListedSong>,
    lists: Vec<(String, Vec<usize>)>,
}

impl Service<'_> {
    pub(super) async fn import(&mut self, args: &ImportArgs) -> Result<(), Failure> {
        let (shown, content) = (text::clean(&args.file.to_string_lossy()), read_file(&args.file)?);
        let all = parse(&args.file, &content, args.likes || args.name.is_some());
        let all = all.map_err(|why| {
            Failure::refused(ErrorCode::Invalid, format!("can't import {shown}: {why}"))
        })?;
        self.depend_on(&content);
        let known =
            self.find_songs(&all.songs, args.file.parent().unwrap_or(Path::new(""))).await?;
        let mut import = self.begin_import(&args.file).await?;
        let mut has_imported = false;
        for (title, songs) in all.lists {
            let mut ids = Vec::new();
            for (position, at) in (1..).zip(&songs) {
                match known[*at].as_str() {
                    "" => self.show_not_found(position, &all.songs[*at]),
                    id => ids.push(id.to_owned()),
                }
            }
            let (found, lacking) = (ids.len(), songs.len() - ids.len());
            let list = if ids.is_empty() {
                continue;
            } else if args.likes {
                self.set_likes(&ids, false).await?;
                self.find(&Which { playlist: LIKES.to_owned() }).await?
            } else {
                let name = args.name.clone().unwrap_or_else(|| name_for(&title, &args.file));
                self.import_list(&mut import, name, ids, lacking == 0).await?
            };
            let mut object = playlist_json(&list);
            (object["found"], object["not_found"]) = (found.into(), lacking.into());
            self.output.show(
                || object,
                || {
                    format!(
                        "found {found} of {}\n{}",
                        text::count(songs.len(), "song"),
                        summary(&list)
                    )
                },
            );
            has_imported = true;
        }
        let message = format!(
            "no song of {shown} is in the library, so nothing was imported; `jam library add PATH` uploads music"
        );
        if has_imported { Ok(()) } else { Err(Failure::refused(ErrorCode::NoSongs, message)) }
    }

    /// The id of each song; empty if the library lacks it.
    pub(super) async fn find_songs(
        &mut self,
        songs: &[ListedSong],
        folder: &Path,
    ) -> Result<Vec<String>, Failure> {
        let mut ids = vec![String::new(); songs.len()];
        for reading in [as_listed, from_tags] {
            let open = songs.iter().enumerate().filter(|(at, _)| ids[*at].is_empty());
            let open = open.filter_map(|(at, song)| Some((at, reading(song, folder)?)));
            let (positions, asked): (Vec<usize>, Vec<ListedSong>) =
                open.filter(|(_, song)| size(song) <= REQUEST_BYTES_MAX).unzip();
            for (at, id) in positions.into_iter().zip(self.identify(&asked).await?) {
                ids[at] = id;
            }
        }
        Ok(ids)
    }

    fn show_not_found(&self, position: usize, song: &ListedSong) {
        let mut object = json!(song);
        (object["type"], object["position"]) = ("not_found".into(), position.into());
        let title =
            [&song.title, &song.path].into_iter().find(|it| !it.is_empty()).unwrap_or(&song.isrc);
        self.output.show(
            || object,
            || format!("not found: {position:>4}  {}", text::song(title, &song.artist)),
        );
    }

    /// Each song fits into a request by itself.
    async fn identify(&mut self, songs: &[ListedSong]) -> Result<Vec<String>, Failure> {
        let mut ids = Vec::new();
        while ids.len() < songs.len() {
            let mut bytes = 0;
            let batch = songs[ids.len()..].iter().take(PAGE_ROWS as usize).take_while(|song| {
                bytes += size(song);
                bytes <= REQUEST_BYTES_MAX
            });
            let asked = IdentifyRequest { songs: batch.cloned().collect() };
            let found = self.ask(async |mut node| node.identify(asked.clone()).await).await?.ids;
            if found.len() != asked.songs.len() {
                return Err(malformed("the wrong number of songs"));
            }
            ids.extend(found);
        }
        Ok(ids)
    }
}

fn size(song: &ListedSong) -> usize {
    song.encoded_len() + FRAMING_BYTES
}

/// With `is_one`, the playlists of a table are not told apart.
fn parse(path: &Path, content: &str, is_one: bool) -> Result<Lists, String> {
    let all = if itunes::detect(content) {
        parse_itunes(content, is_one)?
    } else if let Some(format) = Format::detect(content).or_else(|| Format::of(path)) {
        let list = lists::parse(format, content).map_err(|error| error.to_string())?;
        let lists = vec![(list.title, (0..list.entries.len()).collect())];
        Lists { songs: list.entries.into_iter().map(listed).collect(), lists }
    } else if content.trim_end_matches('\0').contains('\0') {
        return Err(
            "it is not text; give an M3U, PLS, XSPF, iTunes XML or CSV file, and save a workbook as CSV first"
                .to_owned(),
        );
    } else {
        let (mut songs, mut lists) = (Vec::new(), BTreeMap::<String, Vec<usize>>::new());
        for row in table::parse(content).map_err(|error| error.to_string())? {
            let table::Song { title, artist, album, isrc, length_ms, playlist, .. } = row;
            let song = ListedSong {
                path: String::new(),
                isrc,
                artist,
                title,
                album,
                length_ms: length_ms.into(),
            };
            lists
                .entry(if is_one { String::new() } else { playlist })
                .or_default()
                .push(songs.len());
            songs.push(song);
        }
        Lists { songs, lists: lists.into_iter().collect() }
    };
    match all.lists.iter().map(|(_, songs)| songs.len()).max().unwrap_or(0) {
        0 => Err("it lists no songs".to_owned()),
        count if count > ENTRIES_MAX => {
            Err(format!("it has {count} songs, and a playlist may have {ENTRIES_MAX}; split it"))
        }
        _ => Ok(all),
    }
}

fn parse_itunes(content: &str, is_one: bool) -> Result<Lists, String> {
    let library = itunes::parse(content).map_err(|error| error.to_string())?;
    match library.playlists.len() {
        0 => return Err(
            "it has no playlist of yours; `jam import` reads its likes, ratings and play counts"
                .to_owned(),
        ),
        count @ 2.. if is_one => {
            return Err(format!(
                "it has {count} playlists; export one of them, or leave out --name and --likes"
            ));
        }
        _ => {}
    }
    // Only the tracks of playlists are looked up, each once.
    let (mut songs, mut indexes) = (Vec::new(), BTreeMap::new());
    let mut index = |track: usize| {
        *indexes.entry(track).or_insert_with(|| {
            songs.push(listed(library.tracks[track].entry.clone()));
            songs.len() - 1
        })
    };
    let lists = library
        .playlists
        .into_iter()
        .map(|it| (it.name, it.tracks.into_iter().map(&mut index).collect()))
        .collect();
    Ok(Lists { songs, lists })
}

pub(super) fn read_file(path: &Path) -> Result<String, Failure> {
    let (content, shown) =
        (File::open(path).and_then(lists::read_export), text::clean(&path.to_string_lossy()));
    content.map_err(|error| Failure::local(format!("can't read {shown}"), error))
}

pub(super) fn listed(entry: lists::Entry) -> ListedSong {
    let lists::Entry { location: path, title, artist, album, length_ms } = entry;
    ListedSong { path, isrc: String::new(), artist, title, album, length_ms: length_ms.into() }
}

pub(super) fn name_for(title: &str, file: &Path) -> String {
    let stem = file.file_stem().unwrap_or_default().to_string_lossy();
    let name = text::clean(if title.is_empty() { &stem } else { title });
    name.char_indices()
        .take_while(|(at, letter)| at + letter.len_utf8() <= NAME_BYTES_MAX)
        .map(|(_, letter)| letter)
        .collect()
}

/// With a plain path. That of a file on this machine is complete, so that "01.mp3" beside the list
/// is not taken for another album's.
fn as_listed(song: &ListedSong, folder: &Path) -> Option<ListedSong> {
    let spellings = location::spellings(&song.path);
    let local = spellings.iter().map(|path| folder.join(path)).find(|path| path.is_file());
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

/// Uploads have no path in the library, so their files are recognised by their tags.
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
