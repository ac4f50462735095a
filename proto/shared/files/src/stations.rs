//! Lists of radio stations: one station with its mirrors, or a collection.

mod markup;
mod titles;

use std::collections::{BTreeMap, BTreeSet};

use jam_media::decode_text;

use crate::lists::{self, Entry, Format, List, ListError};
pub use titles::readable;

/// The size limit of a file. A thousand stations with their logos' addresses take a quarter of it.
pub const FILE_BYTES_MAX: usize = 1 << 20;
/// How many bytes of a response are examined to detect a list.
const DETECT_BYTES: usize = 16;
/// How many relative addresses of a list are resolved. Each may grow by the length of its base.
const RELATIVE_MAX: usize = 64;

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
    /// More than [`FILE_BYTES_MAX`], and not the playlist of an HLS stream.
    #[error("it is larger than {} MiB, the limit for a list of stations; split it", FILE_BYTES_MAX >> 20)]
    TooLarge,
    /// The playlist of an HLS stream.
    #[error(
        "it is the playlist of an HLS stream, not a list of stations; save the address that it came from"
    )]
    Hls,
    /// A web page, other XML or binary data.
    #[error(
        "it is not an M3U, PLS, XSPF or ASX file; look for one of those, or for the stream's link"
    )]
    OtherFormat,
    /// A list of songs, or an empty one.
    #[error(
        "it has no address that starts with http:// or https://; choose another of the station's lists"
    )]
    NoAddress,
}

/// Whether a server's answer is a list instead of sound, by its media type and its first bytes.
pub fn is_list(media_type: &str, start: &[u8]) -> bool {
    let text =
        decode_text(&start[..start.len().min(DETECT_BYTES)]).trim_start().to_ascii_lowercase();
    ["mpegurl", "scpls", "/pls", "xspf", "asx"].iter().any(|part| media_type.contains(part))
        || ["#ext", "[playlist]", "[reference]", "<asx", "http://", "https://"]
            .iter()
            .any(|prefix| text.starts_with(prefix))
}

/// Parses a list in any encoding. Relative addresses are skipped.
pub fn parse(bytes: &[u8]) -> Result<StationList, StationListError> {
    parse_served(bytes, |_| None)
}

/// As [`parse`], for a list that a server has sent. `resolve` makes a relative address
/// absolute, if it can.
pub fn parse_served(
    bytes: &[u8],
    resolve: impl Fn(&str) -> Option<String>,
) -> Result<StationList, StationListError> {
    if bytes.len() > FILE_BYTES_MAX {
        let mut lines = bytes.split(|byte| matches!(byte, b'\r' | b'\n'));
        let is_hls = lines.any(|line| line.trim_ascii_start().starts_with(b"#EXT-X-"));
        return Err(if is_hls { StationListError::Hls } else { StationListError::TooLarge });
    }

    let text = decode_text(bytes);
    let is_markup = text.trim_start().starts_with('<');
    let is_pls = text.split(['\r', '\n']).any(is_pls_entry);
    let mut elements = BTreeMap::new();
    let mut list = if is_markup {
        let markup = markup::parse(&text).ok_or(StationListError::OtherFormat)?;
        elements = markup.elements;
        markup.list
    } else if let Some(list) = references(&text) {
        list
    } else {
        let format = if is_pls { Format::Pls } else { Format::M3u };
        lists::parse(format, &text).map_err(|error| match error {
            ListError::Stream => StationListError::Hls,
            _ => StationListError::OtherFormat,
        })?
    };

    for entry in &mut list.entries {
        entry.title = readable(&entry.title);
    }
    let is_relative =
        |entry: &&mut Entry| !entry.location.is_empty() && address(&entry.location).is_none();
    for entry in list.entries.iter_mut().filter(is_relative).take(RELATIVE_MAX) {
        entry.location = resolve(&entry.location).unwrap_or_default();
    }

    // Servers list their mirrors under one name in any format but M3U.
    let is_one_station = (is_markup || is_pls) && has_one_name(&list.entries);
    let mut found = group(&list.entries, &elements, is_one_station);
    match found.stations.as_mut_slice() {
        [] => return Err(StationListError::NoAddress),
        [only] if only.name.is_empty() => only.name = readable(&list.title),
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

/// Reads a `[Reference]` file of Windows Media, or an `[InternetShortcut]`. Returns `None` for any
/// other text.
fn references(text: &str) -> Option<List> {
    let mut lines = text.trim_start().split(['\r', '\n']);
    let prefix = match lines.next()?.trim().to_ascii_lowercase().as_str() {
        "[reference]" => "ref",
        "[internetshortcut]" => "url",
        _ => return None,
    };

    let mut list = List::default();
    for (key, value) in lines.filter_map(|line| line.split_once('=')) {
        if key.trim().to_ascii_lowercase().starts_with(prefix) {
            list.entries.push(Entry { location: value.trim().to_owned(), ..Entry::default() });
        }
    }
    Some(list)
}

/// Whether all entries that have an address and a name have the same name.
fn has_one_name(entries: &[Entry]) -> bool {
    let mut names = entries
        .iter()
        .filter(|entry| !entry.title.is_empty() && address(&entry.location).is_some())
        .map(|entry| without_mirror_number(&entry.title).unwrap_or_else(|| entry.title.clone()));
    let first = names.next();
    names.all(|name| first.as_ref() == Some(&name))
}

/// What the mirrors of one station have in common.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Mirrors {
    Name(String),
    Element(usize),
}

/// Groups entries into stations. Entries are mirrors if they are in the same one of `elements`. So
/// are entries of the same name, if they are numbered or the file `is_one_station`. Otherwise they
/// stay separate, because a collection can have several stations of one name.
fn group(
    entries: &[Entry],
    elements: &BTreeMap<usize, usize>,
    is_one_station: bool,
) -> StationList {
    let mut list = StationList::default();
    let mut seen = BTreeSet::new();
    // The index of each station that may have mirrors.
    let mut mirrored = BTreeMap::new();

    for (index, entry) in entries.iter().enumerate() {
        let Some(address) = address(&entry.location) else {
            list.skipped += 1;
            continue;
        };
        if !seen.insert(address.clone()) {
            continue;
        }

        let unnumbered = without_mirror_number(&entry.title);
        let is_numbered = unnumbered.is_some();
        let name = unnumbered.unwrap_or_else(|| entry.title.clone());
        let mirrors = if is_numbered || (is_one_station && !name.is_empty()) {
            Some(Mirrors::Name(name.clone()))
        } else {
            elements.get(&index).copied().map(Mirrors::Element)
        };

        let next = list.stations.len();
        let at = mirrors.map_or(next, |mirrors| *mirrored.entry(mirrors).or_insert(next));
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
