//! Cue sheets: the titles and positions of the tracks in a disc image.
//!
//! A track runs from its `INDEX 01` to that of the next one, so a gap belongs to the track before
//! it. The first track of a file starts with the file, so the tracks together are all of its sound.

use std::ffi::{OsStr, OsString};
use std::path::Path;

use jam_media::{Artist, Details, Header, Refusal, SECTORS_PER_SEC, clean};

use crate::error::ListError;
use crate::location::fold_among;
use crate::names::{is_audio_extension, is_companion};

/// The limit on the tracks, and on the files, of a sheet. A CD has up to 99, an audio book more.
const TRACKS_MAX: usize = 999;
/// Lines are limited because each track gets a copy of the album's fields.
const LINE_BYTES_MAX: usize = 4096;

/// A cue sheet.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Sheet {
    /// Its files that have audio tracks, in order.
    pub files: Vec<File>,
}

/// A file that a sheet describes.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct File {
    /// Its path as written.
    pub name: String,
    /// Its tracks, in order.
    pub tracks: Vec<Track>,
}

/// A part of a file.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Track {
    /// Its start, in 1/75 s.
    pub start: u32,
    /// Its end, in 1/75 s; 0 is the end of the file.
    pub end: u32,
    /// The tags that the sheet gives for the track and the album.
    pub details: Details,
}

impl File {
    /// Whether it holds several tracks.
    pub fn is_image(&self) -> bool {
        self.tracks.len() > 1
    }

    /// Finds it among the files of the sheet's folder. Rips are often compressed or renamed after
    /// the sheet was written, so other letter case, another extension and the sheet's own name are
    /// tried. A match must be unambiguous.
    pub fn find<'a>(&self, sheet_name: &OsStr, siblings: &'a [OsString]) -> Option<&'a OsString> {
        let name = self.base_name();
        let fold = fold_among(siblings);
        let stem = |name: &OsStr| fold(Path::new(name).file_stem().unwrap_or_default());
        let only = |key: &dyn Fn(&OsStr) -> String, wanted: String| {
            let fits = |other: &&OsString| !is_companion(other) && key(other) == wanted;
            let mut found: Vec<_> = siblings.iter().filter(fits).collect();
            // Checksums and the like share the image's name, and have any extension.
            if found.len() > 1 {
                found.retain(|other| Path::new(other).extension().is_some_and(is_audio_extension));
            }
            if found.len() == 1 { found.pop() } else { None }
        };

        let exact = siblings.iter().find(|other| *other == name);
        let by_name = exact.or_else(|| only(&fold, fold(name))).or_else(|| only(&stem, stem(name)));
        if by_name.is_some() || !self.is_image() {
            return by_name;
        }

        // The sheet is called `Album.flac.cue` or `Album.cue`.
        only(&fold, stem(sheet_name)).or_else(|| only(&stem, stem(sheet_name)))
    }

    /// Orders the descriptions that several sheets give of the file `found`; the lowest applies. A
    /// sheet that was corrected has the file's present name.
    pub fn rank_for(&self, found: &OsStr) -> (bool, bool) {
        (!self.is_image(), self.base_name() != found)
    }

    /// Whether the sheet's names are to be used, given whether the file has an album tag. A track
    /// that fills a side of a record has a file to itself, whose own tags come first.
    pub fn names_its_songs(&self, has_album_tag: bool) -> bool {
        let has_titles = self.tracks.iter().all(|track| !track.details.title.is_empty());
        self.is_image() || (has_titles && !has_album_tag)
    }

    fn base_name(&self) -> &OsStr {
        OsStr::new(self.name.rsplit(['/', '\\']).next().unwrap_or_default())
    }
}

impl Track {
    /// Whether the track reaches past the length of an MP3, which may be only an estimate.
    pub fn doubts_length_of(&self, image: &Header) -> bool {
        image.codec == "mp3" && milliseconds(self.start.max(self.end)) >= image.length_ms
    }

    /// The track, ending with the image if its sheet goes on beyond that.
    #[must_use]
    pub fn within(&self, image: &Header) -> Self {
        let end = if milliseconds(self.end) < image.length_ms { self.end } else { 0 };
        Self { end, ..self.clone() }
    }

    /// The track as a song of its own. The image's tags fill in what the sheet does not say about
    /// the album.
    ///
    /// # Errors
    /// If the image ends before the track starts.
    pub fn header(&self, image: &Header) -> Result<Header, Refusal> {
        let end = if self.end == 0 { image.length_ms } else { milliseconds(self.end) };
        let length_ms = end.min(image.length_ms).saturating_sub(milliseconds(self.start));
        if length_ms == 0 {
            return Err(Refusal::Truncated("it is shorter than its cue sheet says".to_owned()));
        }

        let parts = [image.fingerprint, self.start.into(), self.end.into()].map(u64::to_le_bytes);
        let mut hash = [0; 8];
        blake3::Hasher::new().update(parts.as_flattened()).finalize_xof().fill(&mut hash);
        let is_whole_file = (self.start, self.end) == (0, 0);
        let fingerprint = if is_whole_file { image.fingerprint } else { u64::from_le_bytes(hash) };

        let details = self.merged(&image.details);
        Ok(Header { details, length_ms, fingerprint, codec: image.codec.clone(), ..*image })
    }

    /// The track's details, with the gaps filled from the tags of the `image`, which is the file
    /// that holds all tracks.
    fn merged(&self, image: &Details) -> Details {
        fn or<T: Clone + Default + PartialEq>(own: &T, other: &T) -> T {
            if *own == T::default() { other.clone() } else { own.clone() }
        }

        let own = &self.details;
        Details {
            title: or(&own.title, &format!("Track {}", own.number)),
            artist: or(&own.artist, &image.artist),
            artists: or(&own.artists, &image.artists),
            album: or(&own.album, &or(&image.album, &image.title)),
            album_artist: or(&own.album_artist, &image.album_artist),
            album_artists: or(&own.album_artists, &image.album_artists),
            genres: or(&own.genres, &image.genres),
            disc: or(&own.disc, &image.disc),
            date: or(&own.date, &image.date),
            compilation: image.compilation,
            explicit: image.explicit,
            sort_album: image.sort_album.clone(),
            label: image.label.clone(),
            release_mbid: image.release_mbid.clone(),
            ..own.clone()
        }
    }
}

/// Parses a sheet. Unknown commands and data tracks are ignored.
///
/// # Errors
/// If a track has no valid position, or there are more than 999.
pub fn parse(text: &str) -> Result<Sheet, ListError> {
    let mut parser = Parser::default();
    let mut last_line = 1;
    let invalid = |line, why: &str| ListError::Syntax { line, why: why.to_owned() };

    for (number, line) in (1..).zip(text.lines().flat_map(|line| line.split('\r'))) {
        // Ignore byte order marks, and the NUL or Ctrl-Z with which old programs end text.
        let line = line.trim_matches(['\u{feff}', '\0', '\x1a']);
        parser.line(line).map_err(|why| invalid(number, why))?;
        if parser.tracks.max(parser.files.len()) > TRACKS_MAX {
            return Err(ListError::TooLong(TRACKS_MAX));
        }
        last_line = number;
    }

    parser.finish_track().map_err(|why| invalid(last_line, why))?;
    parser.files.retain(|file| !file.tracks.is_empty());
    Ok(Sheet { files: parser.files })
}

#[derive(Default)]
struct Parser {
    files: Vec<File>,
    album: Details,
    tracks: usize,
    track: Option<OpenTrack>,
    /// The position of the last `INDEX 01`.
    previous: Option<Position>,
}

/// The track whose lines are being read.
struct OpenTrack {
    details: Details,
    is_audio: bool,
    /// The position of its `INDEX 01`. A track's gap may be in one file and its start in the next.
    start: Option<Position>,
}

/// A point in the sound of a sheet. Positions are ordered by file, and then by sector.
#[derive(Clone, Copy, PartialEq, PartialOrd)]
struct Position {
    /// An index into `Parser::files`.
    file: usize,
    sector: u32,
}

impl Parser {
    /// Applies one line of the sheet. Of a track's indexes, only `INDEX 01` counts, which is where
    /// the track starts.
    fn line(&mut self, line: &str) -> Result<(), &'static str> {
        if line.len() > LINE_BYTES_MAX {
            return Err("the line is longer than 4096 bytes");
        }

        let (command, rest) = first_word(line);
        match command.to_ascii_uppercase().as_str() {
            "FILE" => {
                self.files.push(File { name: file_name(rest).to_owned(), tracks: Vec::new() })
            }
            "TRACK" => self.start_track(rest)?,
            "INDEX" => {
                let (number, time) = first_word(rest);
                if number.parse() == Ok(1u32) {
                    self.set_start(time)?;
                }
            }
            "REM" => {
                let (name, value) = first_word(rest);
                self.field(&format!("REM {}", name.to_ascii_uppercase()), value);
            }
            name => self.field(name, rest),
        }
        Ok(())
    }

    /// Handles `TRACK NUMBER TYPE`.
    fn start_track(&mut self, arguments: &str) -> Result<(), &'static str> {
        self.finish_track()?;

        let (number, kind) = first_word(arguments);
        let number = number.parse().map_err(|_| "TRACK needs a number")?;
        let is_audio = kind.is_empty() || kind.eq_ignore_ascii_case("AUDIO");
        let details = Details { number, ..self.album.clone() };
        self.track = Some(OpenTrack { details, is_audio, start: None });
        self.tracks += 1;
        Ok(())
    }

    /// Handles `INDEX 01 TIME`.
    fn set_start(&mut self, time: &str) -> Result<(), &'static str> {
        let track = self.track.as_mut().ok_or("INDEX must follow a TRACK")?;
        if !track.is_audio {
            return Ok(());
        }

        let file = self.files.len().checked_sub(1).ok_or("the track has no FILE")?;
        let sector = sectors(time).ok_or("the time must be MM:SS:FF")?;
        track.start = Some(Position { file, sector });
        if track.start <= self.previous {
            return Err("the track must start after the one before it");
        }
        self.previous = track.start;
        Ok(())
    }

    /// Sets a tag of the open track, or of the album before the first track.
    fn field(&mut self, name: &str, value: &str) {
        let value = clean(quoted(value).unwrap_or(value));
        let is_album = self.track.is_none();
        let details = self.track.as_mut().map_or(&mut self.album, |track| &mut track.details);

        match name {
            _ if value.is_empty() => {}
            "TITLE" if is_album => details.album = value,
            "TITLE" => details.title = value,
            "PERFORMER" => {
                details.artists = vec![Artist { name: value.clone(), ..Artist::default() }];
                if is_album {
                    details.album_artists = details.artists.clone();
                    details.album_artist = value.clone();
                }
                details.artist = value;
            }
            // Rippers write zeros for a disc without codes.
            "ISRC" if value.contains(|c| c != '0') => details.isrc = value,
            "REM GENRE" => details.genres = vec![value],
            "REM DATE" => details.date = Details::date_in(&value),
            "REM DISCNUMBER" => details.disc = value.parse().unwrap_or(0),
            _ => {}
        }
    }

    fn finish_track(&mut self) -> Result<(), &'static str> {
        let Some(track) = self.track.take().filter(|track| track.is_audio) else { return Ok(()) };
        let Position { file, sector } =
            track.start.ok_or("the track that ends here has no INDEX 01")?;

        let tracks = &mut self.files[file].tracks;
        let start = if tracks.is_empty() { 0 } else { sector };
        if let Some(before) = tracks.last_mut() {
            before.end = start;
        }
        tracks.push(Track { start, end: 0, details: track.details });
        Ok(())
    }
}

fn first_word(text: &str) -> (&str, &str) {
    let text = text.trim();
    text.split_once(char::is_whitespace).map_or((text, ""), |(word, rest)| (word, rest.trim()))
}

/// The text between quotation marks. There are no escapes: the last quotation mark ends it.
fn quoted(text: &str) -> Option<&str> {
    let rest = text.strip_prefix('"')?;
    Some(rest.rsplit_once('"').map_or(rest, |(within, _)| within))
}

/// The name in `NAME TYPE`.
fn file_name(text: &str) -> &str {
    let bare = text.rsplit_once(char::is_whitespace).filter(|(_, kind)| !kind.contains('.'));
    quoted(text).unwrap_or(bare.map_or(text, |(name, _)| name.trim()))
}

/// Converts `MM:SS:FF` to sectors.
fn sectors(time: &str) -> Option<u32> {
    let parts: Option<Vec<u32>> = time.split(':').map(|part| part.parse().ok()).collect();
    // Sheets of mixes are often typed in hundredths, which players accept.
    let [minutes @ 0..10_000, seconds @ 0..60, sectors @ 0..100] = parts?[..] else { return None };
    Some((minutes * 60 + seconds) * SECTORS_PER_SEC + sectors)
}

pub(crate) fn milliseconds(sectors: u32) -> u32 {
    u32::try_from(u64::from(sectors) * 1000 / u64::from(SECTORS_PER_SEC)).unwrap_or(u32::MAX)
}

#[cfg(test)]
mod tests;
