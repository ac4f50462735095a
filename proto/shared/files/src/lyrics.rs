//! Lyrics as LRC or plain text, from a file beside a song or from its tags.
//!
//! LRC has no standard, so no line is an error: anything that is neither a time stamp nor a known
//! header is text.

use std::ffi::OsString;
use std::path::{Path, PathBuf};

use jam_media::{Refusal, Source, clean};

use crate::names::{caseless, stem_key};

/// The size limit of a file, of its text in UTF-8, and of its lines with all repeats.
pub const BYTES_MAX: usize = 256 << 10;
/// The limit on lines, counting all repeats.
pub const LINES_MAX: usize = 10_000;
/// Bounds the search for the end of a stamp.
const STAMP_BYTES_MAX: usize = 24;
/// With more untimed lines than this for each timed one, the stamps are only remarks.
const UNTIMED_RATIO_MAX: usize = 4;
const HEADERS: &[&str] = &[
    "al", "album", "ar", "artist", "au", "author", "by", "encoding", "hash", "id", "kana", "la",
    "lang", "language", "length", "lr", "offset", "re", "sign", "ti", "title", "tool", "total",
    "ve",
];

/// The lyrics of a song. Without lines, it has none.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Lyrics {
    /// The lines have times, and are sorted by them.
    pub is_synced: bool,
    /// Lines with the same time keep the order of the file.
    pub lines: Vec<Line>,
}

/// One line.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Line {
    /// From the start of the song, with the file's offset applied.
    pub start_ms: u32,
    /// Without control characters. Empty: a pause, or the end of a verse.
    pub text: String,
}

/// Why a text is not lyrics.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum LyricsError {
    /// It exceeds [`BYTES_MAX`] or [`LINES_MAX`].
    #[error("lyrics may have {} KiB and {LINES_MAX} lines; shorten them", BYTES_MAX >> 10)]
    TooLong,
    /// It is binary data.
    #[error("the lyrics are not text; save them as UTF-8")]
    NotText,
}

/// A line as it is written.
struct Row {
    stamps: Vec<u32>,
    text: String,
}

/// A lyrics file of a song. The preferred one sorts first.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Sidecar {
    /// The song's name without its extension comes first, then its whole name, then a translation.
    name_rank: usize,
    /// The index in [`sidecars`]. Other spellings come last.
    spelling_rank: usize,
    path: PathBuf,
}

/// Where the lyrics of a song's file may be, the preferred path first.
pub fn sidecars(song: &Path) -> [PathBuf; 4] {
    let mut appended = song.as_os_str().to_owned();
    appended.push(".lrc");
    let with = |extension| song.with_extension(extension);
    [with("lrc"), with("LRC"), with("Lrc"), appended.into()]
}

/// The lyrics files of a song among the names in its folder, the preferred one first.
///
/// Unlike [`sidecars`], this ignores letter case and Unicode form, and allows a language, as in
/// `Song.en.lrc`.
pub fn sidecars_among(song: &Path, names: &[OsString]) -> Vec<PathBuf> {
    let own = song.file_name().unwrap_or_default();
    let stem = stem_key(own);
    let whole = caseless(&own.to_string_lossy());
    let exact = sidecars(song);
    let is_language =
        |code: &str| code.len() == 2 && code.bytes().all(|byte| byte.is_ascii_lowercase());

    let mut found = Vec::new();
    for name in names {
        let extension = Path::new(name).extension().unwrap_or_default();
        if !extension.eq_ignore_ascii_case("lrc") {
            continue;
        }

        let key = stem_key(name);
        let is_translation =
            key.rsplit_once('.').is_some_and(|(base, code)| base == stem && is_language(code));
        let forms = [key == stem, key == whole, is_translation];
        let Some(name_rank) = forms.iter().position(|is_match| *is_match) else { continue };

        let path = song.with_file_name(name);
        let spelling_rank = exact.iter().position(|known| *known == path).unwrap_or(exact.len());
        found.push(Sidecar { name_rank, spelling_rank, path });
    }

    found.sort();
    found.into_iter().map(|sidecar| sidecar.path).collect()
}

impl Lyrics {
    /// Reads LRC or plain text.
    pub fn parse(text: &str) -> Result<Self, LyricsError> {
        if text.len() > BYTES_MAX {
            return Err(LyricsError::TooLong);
        }
        if text.trim_matches('\0').contains('\0') {
            return Err(LyricsError::NotText);
        }

        let mut offset_ms = 0;
        let rows: Vec<_> = with_newlines(text)
            .lines()
            .filter_map(|line| Row::parse(line, &mut offset_ms))
            .collect();
        let is_synced = is_synced(&rows);
        let mut lines = if is_synced { timed(&rows, offset_ms)? } else { plain(rows) };

        // Merge consecutive pauses, and drop one at the start.
        lines.dedup_by(|line, before| line.text.is_empty() && before.text.is_empty());
        if lines.first().is_some_and(|line| line.text.is_empty()) {
            lines.remove(0);
        }

        if lines.len() > LINES_MAX {
            return Err(LyricsError::TooLong);
        }
        Ok(Self { is_synced: is_synced && !lines.is_empty(), lines })
    }

    /// The best lyrics in a song's tags. Tags that are not valid lyrics are skipped.
    pub fn of_tags(song: Source) -> Result<Self, Refusal> {
        let texts = jam_media::read_lyrics(song)?;
        Ok(texts.iter().filter_map(|text| Self::parse(text).ok()).fold(Self::default(), Self::or))
    }

    /// Returns `self`, unless it is empty or only `other` is synchronised.
    #[must_use]
    pub fn or(self, other: Self) -> Self {
        if self.lines.is_empty() || other.is_synced && !self.is_synced { other } else { self }
    }

    /// The part for one track of an album in a single file. Lyrics without times can't be divided.
    #[must_use]
    pub fn excerpt(self, span_ms: std::ops::Range<u32>) -> Self {
        let Self { is_synced, mut lines } = self;
        lines.retain(|line| is_synced && span_ms.contains(&line.start_ms));
        for line in &mut lines {
            line.start_ms -= span_ms.start;
        }

        if lines.iter().all(|line| line.text.is_empty()) {
            return Self::default();
        }
        Self { is_synced, lines }
    }
}

impl Row {
    /// Parses a line, and stores an `offset` header in `offset_ms`. Returns `None` for a line that
    /// has a header and no stamp.
    fn parse(line: &str, offset_ms: &mut i32) -> Option<Self> {
        let line = clean(line);
        let mut rest = line.as_str();
        let mut stamps = Vec::new();
        let mut has_header = false;

        while let Some((tag, after)) = rest.strip_prefix('[').and_then(|open| open.split_once(']'))
        {
            let (name, value) = tag.split_once(':').unwrap_or_default();
            let name = name.trim().to_ascii_lowercase();
            match stamp(tag) {
                Some(ms) => stamps.push(ms),
                None if HEADERS.contains(&name.as_str()) => {
                    has_header = true;
                    if name == "offset" {
                        let value = value.replace(' ', "");
                        *offset_ms = value.trim_end_matches("ms").parse().unwrap_or(0f64) as i32;
                    }
                }
                None => break,
            }
            rest = after.trim_start();
        }

        if has_header && stamps.is_empty() {
            return None;
        }
        let rest = if stamps.is_empty() { rest } else { without_voice(rest) };
        Some(Self { stamps, text: without_stamps(rest) })
    }
}

/// Removes the mark of a duet's singer: `v1:` and `bg:`, or Walaoke's `M:`, `F:` and `D:`.
fn without_voice(text: &str) -> &str {
    let is_voice = |mark: &str| {
        matches!(mark, "M" | "F" | "D" | "bg")
            || mark.strip_prefix(['v', 'V']).is_some_and(|number| number.parse::<u16>().is_ok())
    };
    text.split_once(':').filter(|(mark, _)| is_voice(mark)).map_or(text, |(_, sung)| sung)
}

/// Unifies line breaks, and restores them in LRC that lost them all.
fn with_newlines(text: &str) -> String {
    let text = text.replace("\r\n", "\n").replace(['\r', '\u{2028}'], "\n").replace('\u{feff}', "");
    if text.trim().contains('\n') {
        return text;
    }

    let mut restored = String::new();
    let mut follows_text = false;
    for (at, letter) in text.char_indices() {
        if follows_text && letter == '[' && after_stamp(&text[at..]).is_some() {
            restored.push('\n');
        }
        if letter != ' ' {
            follows_text = letter != ']';
        }
        restored.push(letter);
    }
    restored
}

/// Converts `mm:ss`, `mm:ss.f` with any number of decimals, `mm:ss:ff` or `hh:mm:ss.f` to
/// milliseconds. A negative time is 0.
fn stamp(tag: &str) -> Option<u32> {
    let tag = tag.trim();
    if tag.len() > STAMP_BYTES_MAX || !tag.contains(':') {
        return None;
    }

    let parts: Vec<_> = tag.trim_start_matches('-').split([':', '.', ',']).map(str::trim).collect();
    if !parts.iter().all(|part| part.bytes().all(|byte| byte.is_ascii_digit())) {
        return None;
    }
    let (whole, fraction) = match parts.len() {
        2 => (&parts[..], ""),
        count @ (3 | 4) => (&parts[..count - 1], parts[count - 1]),
        _ => return None,
    };

    let secs = whole
        .iter()
        .try_fold(0u32, |sum, part| sum.checked_mul(60)?.checked_add(part.parse().ok()?))?;
    // The fraction is padded or cut to three digits.
    let fraction_ms: u32 = format!("{fraction:0<3.3}").parse().ok()?;
    let ms = secs.checked_mul(1000)?.checked_add(fraction_ms)?;
    Some(if tag.starts_with('-') { 0 } else { ms })
}

/// What follows the stamp that `text` starts with, in either kind of brackets.
fn after_stamp(text: &str) -> Option<&str> {
    let text = text.strip_prefix(['[', '<'])?;
    let end = text.bytes().take(STAMP_BYTES_MAX).position(|byte| matches!(byte, b']' | b'>'))?;
    stamp(&text[..end]).map(|_| &text[end + 1..])
}

/// Removes the stamps of single words.
fn without_stamps(mut rest: &str) -> String {
    let mut text = String::new();
    while let Some(letter) = rest.chars().next() {
        rest = match after_stamp(rest) {
            Some(after) if text.ends_with(' ') => after.trim_start(),
            Some(after) => after,
            None => {
                text.push(letter);
                &rest[letter.len_utf8()..]
            }
        };
    }
    text.trim().to_owned()
}

/// Whether the stamps are real times. Some programs give every line of plain lyrics the time 0.
fn is_synced(rows: &[Row]) -> bool {
    let timed = rows.iter().filter(|row| !row.stamps.is_empty()).count();
    let untimed = rows.iter().filter(|row| row.stamps.is_empty() && !row.text.is_empty()).count();
    let has_times = rows.iter().flat_map(|row| &row.stamps).any(|ms| *ms > 0);
    has_times && untimed <= timed * UNTIMED_RATIO_MAX || (timed, untimed) == (1, 0)
}

/// Makes one line for each stamp, in order of time. A row without a stamp gets those of the row
/// above it. A positive offset makes lines come sooner.
fn timed(rows: &[Row], offset_ms: i32) -> Result<Vec<Line>, LyricsError> {
    let mut lines = Vec::new();
    let mut stamps: &[u32] = &[];
    let mut bytes = 0;
    for row in rows {
        if !row.stamps.is_empty() {
            stamps = &row.stamps;
        } else if row.text.is_empty() || row.text.starts_with(['[', '#']) {
            continue;
        }

        bytes += row.text.len().saturating_mul(stamps.len()).min(BYTES_MAX + 1);
        if bytes > BYTES_MAX || lines.len() + stamps.len() > LINES_MAX {
            return Err(LyricsError::TooLong);
        }
        lines.extend(stamps.iter().map(|&start_ms| Line { start_ms, text: row.text.clone() }));
    }

    // Drop duplicates, and pauses at the same time as a text.
    lines.sort_by_key(|line| (line.start_ms, line.text.is_empty()));
    lines.dedup_by(|line, before| {
        line.start_ms == before.start_ms && (line.text.is_empty() || line.text == before.text)
    });

    for line in &mut lines {
        line.start_ms = line.start_ms.saturating_add_signed(offset_ms.saturating_neg());
    }
    Ok(lines)
}

/// Makes untimed lines, without the empty ones at the end.
fn plain(rows: Vec<Row>) -> Vec<Line> {
    let end = rows.iter().rposition(|row| !row.text.is_empty()).map_or(0, |last| last + 1);
    rows.into_iter().take(end).map(|row| Line { start_ms: 0, text: row.text }).collect()
}

#[cfg(test)]
mod tests;
