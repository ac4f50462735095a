//! A playlist as M3U8, for `POST /web/export`.

use std::collections::BTreeMap;
use std::path::Path;

use jam_engine::error::api_error::ApiError;
use jam_import::m3u::{self, Folders, Place};
use jam_media::clean;
use jam_proto::library::Selection;
use jam_proto::wire::v1::PlaylistEntry;
use serde::{Deserialize, Serialize};

use crate::changes::Changes;
use crate::playlists::reader::Reader;

/// The limit on `base` and on each folder, which are repeated for each song.
const PREFIX_BYTES_MAX: usize = 300;
/// Each ticket costs a signature. Further songs that need one are left out.
const TICKETS_MAX: usize = 2_000;

#[derive(Default, Deserialize)]
#[serde(default)]
pub struct ExportRequest {
    /// Its id, or `likes`.
    pub(super) playlist: String,
    /// The folder that is put before the paths of one source. It counts only without `folders`.
    pub(super) prefix: String,
    /// The folder of each source, by its name.
    pub(super) folders: Option<BTreeMap<String, String>>,
    /// The URL of the cluster, for songs that have no path.
    pub(super) base: String,
    /// The caller's name, if they have no login.
    pub(super) user: String,
}

#[derive(Default, Serialize)]
pub struct Exported {
    text: String,
    /// How many songs have no line.
    left_out: usize,
    left_out_names: Vec<String>,
    /// The sources of the playlist's files.
    sources: Vec<String>,
    /// Those of them that have no folder, so that their songs got URLs.
    unplaced_sources: Vec<String>,
    /// How many URLs have a ticket, and so expire.
    tickets: usize,
}

/// An export whose URLs have no tickets yet.
pub(super) struct Draft {
    title: String,
    lines: Vec<Line>,
    exported: Exported,
}

struct Line {
    entry: PlaylistEntry,
    /// `None` if the song is left out.
    location: Option<String>,
    /// If the location is a URL, the id that its ticket must name.
    ticket_for: Option<String>,
}

impl Draft {
    pub fn new(reader: &Reader, request: &ExportRequest) -> Result<Self, ApiError> {
        let named = request.folders.iter().flat_map(BTreeMap::values);
        if named.chain([&request.prefix, &request.base]).any(|text| text.len() > PREFIX_BYTES_MAX) {
            let message = format!("`prefix` and `base` may have {PREFIX_BYTES_MAX} bytes each");
            return Err(ApiError::oversized(message));
        }

        let list = reader.filled(&reader.playlist(&request.playlist)?);
        let title = reader.describe_filled(&list).row.unwrap_or_default().title;
        let entries: Vec<_> = list.entries.iter().map(|entry| reader.entry(&list, entry)).collect();

        let sources = m3u::sources(&entries);
        let folders = folders(reader, request, &sources);
        let unplaced = sources.iter().filter(|name| !folders.0.contains_key(*name));
        let unplaced_sources = unplaced.cloned().collect();

        let base = clean(request.base.trim_end_matches('/'));
        let lines = entries.into_iter().map(|entry| Line::new(entry, &folders, &base)).collect();
        let exported = Exported { sources, unplaced_sources, ..Exported::default() };
        Ok(Self { title, lines, exported })
    }

    /// Lets players without a login fetch the songs. A ticket has only the rights of its `token`.
    pub async fn add_tickets(&mut self, changes: &Changes, token: &[u8]) -> Result<(), ApiError> {
        for line in &mut self.lines {
            let Some(song) = &line.ticket_for else { continue };
            let url = line.location.take().unwrap_or_default();
            if self.exported.tickets < TICKETS_MAX {
                let ticket = changes.people.song_ticket(token, song).await?;
                line.location = Some(format!("{url}?ticket={ticket}"));
                self.exported.tickets += 1;
            }
        }
        Ok(())
    }

    pub fn finish(self) -> Exported {
        let mut text = m3u::header(&self.title) + "\n";
        let mut left_out_names = Vec::new();
        for Line { entry, location, .. } in &self.lines {
            match location {
                Some(location) => text.extend([m3u::entry(entry, location).as_str(), "\n"]),
                None => left_out_names.push(m3u::name(entry)),
            }
        }
        Exported { text, left_out: left_out_names.len(), left_out_names, ..self.exported }
    }
}

impl Line {
    fn new(entry: PlaylistEntry, folders: &Folders, base: &str) -> Self {
        match folders.place(&entry) {
            Place::File(path) => Self { entry, location: Some(path), ticket_for: None },
            Place::Upload(track) => Self {
                entry,
                location: Some(format!("{base}/audio/{track}")),
                ticket_for: Some(Selection::Track(track).to_string()),
            },
            Place::UnplacedSource(item) | Place::Item(item) => Self {
                entry,
                location: Some(format!("{base}/web/sound/{item}")),
                ticket_for: Some(item.to_string()),
            },
            Place::Nowhere => Self { entry, location: None, ticket_for: None },
        }
    }
}

fn folders(reader: &Reader, request: &ExportRequest, used: &[String]) -> Folders {
    if let Some(named) = &request.folders {
        return Folders(named.iter().map(|(name, path)| (name.clone(), path.into())).collect());
    }

    let all = reader.state.library().sources();
    let seen = all.filter(|(id, _)| reader.viewer.sees_source(Some(*id)));
    let names: Vec<_> = seen.map(|(_, source)| source.name.clone()).collect();

    let mut folders = Folders(BTreeMap::new());
    folders.add_unnamed(Path::new(&request.prefix), &names, used);
    folders
}
