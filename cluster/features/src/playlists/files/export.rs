//! A playlist as M3U8, for `POST /web/export`.

use std::path::Path;

use jam_engine::error::api_error::ApiError;
use jam_import::m3u;
use jam_media::clean;
use serde::{Deserialize, Serialize};

use crate::playlists::reader::Reader;

/// The limit on `base` and `prefix`, which are repeated for each song.
const PREFIX_BYTES_MAX: usize = 300;

#[derive(Default, Deserialize)]
#[serde(default)]
pub struct ExportRequest {
    /// Its id, or `likes`.
    pub(super) playlist: String,
    /// The folder that is put before each path.
    pub(super) prefix: String,
    /// The URL of the cluster, for songs that have no path.
    pub(super) base: String,
    /// The caller's name, if they have no login.
    pub(super) user: String,
}

#[derive(Serialize)]
pub struct Exported {
    text: String,
    /// How many songs the caller can't play.
    left_out: usize,
}

pub(super) fn m3u(reader: &Reader, request: &ExportRequest) -> Result<Exported, ApiError> {
    if request.prefix.len().max(request.base.len()) > PREFIX_BYTES_MAX {
        let message = format!("`prefix` and `base` may have {PREFIX_BYTES_MAX} bytes each");
        return Err(ApiError::Limit(message));
    }

    let list = reader.filled(&reader.playlist(&request.playlist)?);
    let title = reader.describe_filled(&list).row.unwrap_or_default().title;
    let base = clean(request.base.trim_end_matches('/'));

    let mut lines = vec![m3u::header(&title)];
    let mut left_out = 0;
    for entry in list.entries.iter().map(|entry| reader.entry(&list, entry)) {
        let location = match m3u::track_without_file(&entry) {
            Some(track) => Some(format!("{base}/audio/{track}")),
            None => m3u::file_location(&entry, Path::new(&request.prefix)),
        };
        match location {
            Some(location) => lines.push(m3u::entry(&entry, &location)),
            None => left_out += 1,
        }
    }
    Ok(Exported { text: lines.join("\n") + "\n", left_out })
}
