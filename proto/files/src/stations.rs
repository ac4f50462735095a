//! M3U and PLS files of radio stations: one station with its mirrors, or a collection.

use std::collections::{BTreeMap, BTreeSet};

use jam_media::decode_text;

use crate::lists::{self, Entry, Format, ListError};

/// The size limit of a file. A thousand stations with their logos' addresses take a quarter of it.
pub const FILE_BYTES_MAX: usize = 1 << 20;
/// How many bytes of a response are examined to detect a list.
const DETECT_BYTES: usize = 16;

/// The stations of a file.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct StationList {
    /// At least one, in the file's order.
    pub stations: Vec<Station>,
    /// The number of entries without an http or https address, such as local files.
    pub skipped: usize,
}

/// One station.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Station {
    /// Without control characters. Empty if the file gives none.
    pub name: String,
    /// At least one; the others are mirrors. Each starts with `http://` or `https://`, and is
    /// otherwise unchecked.
    pub addresses: Vec<String>,
}

/// Why a file gives no stations.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum StationListError {
    /// More than [`FILE_BYTES_MAX`].
    #[error("it is larger than {} MiB, the limit for a list of stations; split it", FILE_BYTES_MAX >> 20)]
    TooLarge,
    /// The playlist of an HLS stream.
    #[error(
        "it is an HLS stream, which Jam does not fetch; use the station's MP3, AAC or Ogg address, or pipe it from ffmpeg to `jam live`"
    )]
    Hls,
    /// A web page, XML or binary data.
    #[error("it is not an M3U or PLS file; look for the station's M3U, PLS or stream link")]
    OtherFormat,
    /// A list of songs, or an empty one.
    #[error(
        "it has no address that starts with http:// or https://; choose a station's M3U or PLS file"
    )]
    NoAddress,
}

/// Whether a server's answer is a list instead of sound, by its media type and its first bytes.
pub fn is_list(media_type: &str, start: &[u8]) -> bool {
    let text =
        decode_text(&start[..start.len().min(DETECT_BYTES)]).trim_start().to_ascii_lowercase();
    ["mpegurl", "scpls", "/pls"].iter().any(|part| media_type.contains(part))
        || ["#ext", "[playlist]", "http://", "https://"]
            .iter()
            .any(|prefix| text.starts_with(prefix))
}

/// Parses an M3U or PLS file in any encoding.
pub fn parse(bytes: &[u8]) -> Result<StationList, StationListError> {
    if bytes.len() > FILE_BYTES_MAX {
        return Err(StationListError::TooLarge);
    }
    let text = decode_text(bytes);
    if text.trim_start().starts_with('<') {
        return Err(StationListError::OtherFormat);
    }

    let format = if text.split(['\r', '\n']).any(is_pls_entry) { Format::Pls } else { Format::M3u };
    let list = lists::parse(format, &text).map_err(|error| match error {
        ListError::Stream => StationListError::Hls,
        _ => StationListError::OtherFormat,
    })?;

    let mut found = group(&list.entries, format);
    match found.stations.as_mut_slice() {
        [] => return Err(StationListError::NoAddress),
        [only] if only.name.is_empty() => only.name = list.title,
        _ => {}
    }
    Ok(found)
}

/// Whether a line is `FileN=…`. PLS is detected by these, because files that were edited by hand
/// often lack the `[playlist]` line.
fn is_pls_entry(line: &str) -> bool {
    let key = line.split_once('=').map_or("", |(key, _)| key).trim().to_ascii_lowercase();
    key.strip_prefix("file").is_some_and(|number| number.parse::<u64>().is_ok())
}

/// Groups entries into stations. Entries of the same name are mirrors if they are numbered, or in a
/// PLS file. A collection in M3U can have two stations of the same name.
fn group(entries: &[Entry], format: Format) -> StationList {
    let mut list = StationList::default();
    let mut seen = BTreeSet::new();
    // The index of each station that may have mirrors, by name.
    let mut mirrored = BTreeMap::new();

    for entry in entries {
        let Some(address) = address(&entry.location) else {
            list.skipped += 1;
            continue;
        };
        if !seen.insert(address.clone()) {
            continue;
        }

        let unnumbered = without_mirror_number(&entry.title);
        let has_mirrors =
            unnumbered.is_some() || (format == Format::Pls && !entry.title.is_empty());
        let name = unnumbered.unwrap_or_else(|| entry.title.clone());

        let next = list.stations.len();
        let at = if has_mirrors { *mirrored.entry(name.clone()).or_insert(next) } else { next };
        if at == next {
            list.stations.push(Station { name, addresses: Vec::new() });
        }
        list.stations[at].addresses.push(address);
    }
    list
}

/// The http or https address of a location. Some players write `icy://` for a Shoutcast server.
fn address(location: &str) -> Option<String> {
    let (scheme, rest) = location.trim_matches(['"', '\'']).trim().split_once("://")?;
    let scheme = match scheme.to_ascii_lowercase().as_str() {
        "http" | "icy" => "http",
        "https" => "https",
        _ => return None,
    };
    (!rest.is_empty() && !rest.contains(char::is_control)).then(|| format!("{scheme}://{rest}"))
}

/// Removes the number of a mirror from a title, or returns `None` if it has none. Shoutcast writes
/// `(#1 - 23/500) Name`, and others `Name (#1): about it`.
fn without_mirror_number(title: &str) -> Option<String> {
    let (before, rest) = title.split_once("(#")?;
    let (number, after) = rest.split_once(')')?;
    let is_number = number.chars().all(|letter| letter.is_ascii_digit() || " -/".contains(letter));
    is_number.then(|| format!("{}{after}", before.trim_end()).trim().to_owned())
}

#[cfg(test)]
mod tests;
