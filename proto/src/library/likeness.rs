//! The one rule that says whether two files hold the same recording.
//!
//! A scan reads only headers, so every answer is a guess. Nothing that rests on it may be
//! irreversible: see [`super::recordings`].
//!
//! `apply` has no Unicode tables, so only the case and punctuation of ASCII are ignored here.

use super::SourceId;
use crate::wire::log::v1::{ItemDetails, ItemFile};

/// Encoders add padding, and rips differ in their gaps.
const LENGTH_TOLERANCE_MS: u32 = 2000;
/// A fingerprint covers all audio of a file up to this size.
const FINGERPRINTED_BYTES: u64 = 64 << 10;
/// What rippers call a track that they can't look up, without its number.
const PLACEHOLDER_TITLES: [&str; 11] = [
    "",
    "audiotrack",
    "faixa",
    "pista",
    "piste",
    "titel",
    "traccia",
    "track",
    "unknown",
    "unknowntitle",
    "untitled",
];

/// What a file is recognized by. Its texts are hashed.
#[derive(Clone, Copy, Debug)]
pub struct Likeness {
    sound: Option<u64>,
    /// The `sound` that its item had before its file was overwritten.
    former_sound: Option<u64>,
    /// Files with this `sound` have the same audio throughout, and not only at their start.
    is_sound_conclusive: bool,
    /// The artist, the album, the position on it and the title.
    names: u64,
    naming: Naming,
    /// The source and the path, without the extension.
    stem: Option<u64>,
    /// The source and the path.
    place: u64,
    release_track: Option<u64>,
    title: u64,
    /// The title may come from the name of the file.
    may_be_untitled: bool,
    /// The key of the first artist, if a tag names one.
    artist: Option<u64>,
    /// The first and the last word of that artist's name, apart from "The".
    artist_words: [u64; 2],
    disc: u32,
    number: u32,
    length_ms: u32,
    bytes: u64,
}

/// How well the names of a song tell it from others.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Naming {
    Distinct,
    /// It has neither an artist nor an album, or it is a part of a book, whose parts may agree in
    /// title and length.
    Vague,
    /// Such as "Track 01" by "Unknown Artist", which the next CD is called too.
    Placeholder,
}

impl Likeness {
    /// The number of [`Self::keys`].
    pub const KEYS: usize = 5;

    /// Describes a song of this source.
    pub fn new(source: SourceId, song: &ItemDetails) -> Self {
        let none = ItemFile::default();
        let file = song.file.as_ref().unwrap_or(&none);
        let source = source.0.to_le_bytes();
        let cue_start = file.cue_start.to_le_bytes();
        let cue_end = file.cue_end.to_le_bytes();
        let sound = hash(&[b"sound", &file.fingerprint.to_le_bytes(), &cue_start, &cue_end]);

        let stem = without_extension(&file.path);
        let file_name = stem.rsplit(|byte| *byte == b'/').next().unwrap_or_default();
        let title = fold(song.title.as_bytes());
        let album = fold(song.album.as_bytes());
        let credited = song.artists.first().map(|artist| artist.key);
        let artist = credited.unwrap_or(0).to_le_bytes();
        let disc = song.disc.max(1);
        let position = [disc.to_le_bytes(), song.number.to_le_bytes()].concat();
        let mbid = song.release_track_mbid.as_bytes();

        Self {
            sound: (file.fingerprint != 0).then_some(sound),
            former_sound: None,
            // The fingerprint of a FLAC file includes the checksum of all its samples.
            is_sound_conclusive: song.codec == "flac" || file.bytes <= FINGERPRINTED_BYTES,
            names: hash(&[b"names", &artist, &album, &position, &title]),
            naming: Naming::of(song),
            stem: (!stem.is_empty()).then(|| hash(&[b"stem", &source, stem, &cue_start])),
            place: hash(&[b"place", &source, &file.path]),
            release_track: (!mbid.is_empty()).then(|| hash(&[b"mbid", mbid])),
            title: hash(&[&title]),
            may_be_untitled: contains(&fold(file_name), &title),
            artist: if has_unknown_artist(song) { None } else { credited },
            artist_words: outer_words(&song.artist),
            disc,
            number: song.number,
            length_ms: song.length_ms,
            bytes: file.bytes,
        }
    }

    pub(super) fn with_former_sound(self, former_sound: Option<u64>) -> Self {
        Self { former_sound, ..self }
    }

    /// Whether a song has only the names that a ripper gives to a CD that it does not know.
    pub fn has_placeholder_names(song: &ItemDetails) -> bool {
        let mut title = fold(song.title.as_bytes());
        title.retain(|byte| !byte.is_ascii_digit());
        has_unknown_artist(song) && PLACEHOLDER_TITLES.iter().any(|known| known.as_bytes() == title)
    }

    /// Two files of one recording share one of these, which are in the order of their strength.
    pub fn keys(&self) -> [Option<u64>; Self::KEYS] {
        let names = (self.naming == Naming::Distinct).then_some(self.names);
        [self.sound, self.former_sound, self.release_track, names, self.stem]
    }

    /// Identifies the file's audio.
    pub fn sound(&self) -> Option<u64> {
        self.sound
    }

    /// Identifies the file's source and path.
    pub fn place(&self) -> u64 {
        self.place
    }

    /// Whether the two files seem to hold the same recording.
    pub fn is_same_recording(&self, other: &Self) -> bool {
        if self.has_sound_of(other) {
            // Songs of one length that begin with silence can share a fingerprint.
            return self.is_sound_conclusive
                || (self.title == other.title && !self.has_unrelated_artist(other))
                || !self.has_other_artist(other);
        }
        let had_one_sound = self.has_or_had_sound_of(other) || other.has_or_had_sound_of(self);
        if had_one_sound && !self.has_unrelated_artist(other) {
            return true;
        }
        if self.has_other_artist(other) || !self.has_length_of(other) {
            return false;
        }

        let same_release_track =
            self.release_track.is_some() && self.release_track == other.release_track;
        let same_names = self.naming == Naming::Distinct && self.names == other.names;
        same_release_track || same_names || self.has_stem_of(other)
    }

    /// Whether `later`, at the same path, is this file after an edit or after it was completed.
    pub fn is_rewritten_as(&self, later: &Self) -> bool {
        if self.place != later.place {
            return false;
        }

        // A file whose tags are at its end has none until it is complete.
        let is_completed =
            self.may_be_untitled && self.artist.is_none() && self.bytes < later.bytes;
        let is_named = self.naming != Naming::Placeholder;
        self.is_same_recording(later) || (is_named && (self.names == later.names || is_completed))
    }

    /// Whether two files that were once recognized as one recording may still be that. Other names
    /// may be a correction of the spelling, or show that the file was tagged as the wrong song.
    pub(super) fn may_still_be(&self, other: &Self) -> bool {
        let same_position = self.disc == other.disc && self.number == other.number;
        let is_either_untagged = [self, other].iter().any(|file| file.is_untagged());
        (self.title == other.title && !self.has_unrelated_artist(other))
            || (same_position && !self.has_other_artist(other))
            || is_either_untagged
    }

    /// Whether `other` has this file's audio, or the audio that this file has overwritten.
    pub(crate) fn has_or_had_sound_of(&self, other: &Self) -> bool {
        other.sound.is_some() && [self.sound, self.former_sound].contains(&other.sound)
    }

    fn has_sound_of(&self, other: &Self) -> bool {
        self.sound.is_some() && self.sound == other.sound
    }

    fn has_length_of(&self, other: &Self) -> bool {
        self.length_ms.abs_diff(other.length_ms) <= LENGTH_TOLERANCE_MS
    }

    fn has_other_artist(&self, other: &Self) -> bool {
        self.artist.zip(other.artist).is_some_and(|(ours, theirs)| ours != theirs)
    }

    /// "Owls" may be a spelling of "The Owls", "Owls Trio" or "Night Owls".
    fn has_unrelated_artist(&self, other: &Self) -> bool {
        let shares_word =
            |one: &Self, other: &Self| other.artist_words.contains(&one.artist_words[0]);
        self.has_other_artist(other) && !shares_word(self, other) && !shares_word(other, self)
    }

    /// Whether one file seems to be converted from the other, as `a.flac` from `a.wav`.
    fn has_stem_of(&self, other: &Self) -> bool {
        if self.stem.is_none() || self.stem != other.stem {
            return false;
        }

        let may_be_next_rip = self.place == other.place
            && [self, other].iter().any(|file| file.naming == Naming::Placeholder);
        let titles_agree = self.title == other.title || self.is_untagged() || other.is_untagged();
        titles_agree && !may_be_next_rip
    }

    fn is_untagged(&self) -> bool {
        self.artist.is_none() && (self.may_be_untitled || self.naming == Naming::Placeholder)
    }
}

impl Naming {
    fn of(song: &ItemDetails) -> Self {
        if Likeness::has_placeholder_names(song) {
            Self::Placeholder
        } else if song.spoken.is_some() || (song.artists.is_empty() && song.album.is_empty()) {
            Self::Vague
        } else {
            Self::Distinct
        }
    }
}

fn has_unknown_artist(song: &ItemDetails) -> bool {
    let artist = fold(song.artist.as_bytes());
    song.lacks_artist_tag || matches!(&artist[..], b"" | b"unknown" | b"unknownartist")
}

fn outer_words(name: &str) -> [u64; 2] {
    let words = name.split_ascii_whitespace().map(|word| fold(word.as_bytes()));
    let words: Vec<_> = words.filter(|word| word != b"the").collect();
    [words.first(), words.last()].map(|word| word.map_or(0, |word| hash(&[word])))
}

fn without_extension(path: &[u8]) -> &[u8] {
    match path.iter().rposition(|byte| matches!(byte, b'.' | b'/')) {
        Some(dot) if path[dot] == b'.' => &path[..dot],
        _ => path,
    }
}

/// Keeps the letters and digits, with those of ASCII in lower case.
fn fold(text: &[u8]) -> Vec<u8> {
    let kept = text.iter().filter(|byte| !byte.is_ascii() || byte.is_ascii_alphanumeric());
    kept.map(u8::to_ascii_lowercase).collect()
}

fn contains(text: &[u8], part: &[u8]) -> bool {
    part.is_empty() || text.windows(part.len()).any(|window| window == part)
}

/// Snapshots store some of these hashes, so the function must not change.
pub(super) fn hash(parts: &[&[u8]]) -> u64 {
    let mut hasher = blake3::Hasher::new();
    for part in parts {
        hasher.update(&(part.len() as u32).to_le_bytes()).update(part);
    }
    let hash = hasher.finalize();
    u64::from_le_bytes(std::array::from_fn(|at| hash.as_bytes()[at]))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::wire::log::v1::Credit;

    /// A file of ten seconds. `tags` are the artist and the title; an untagged file has no artist.
    fn file(path: &str, fingerprint: u64, [artist, title]: [&str; 2]) -> Likeness {
        let key = hash(&[artist.as_bytes()]);
        let file =
            ItemFile { path: path.into(), fingerprint, bytes: 1 << 20, ..ItemFile::default() };
        let song = ItemDetails {
            title: title.to_owned(),
            artist: artist.to_owned(),
            artists: vec![Credit { key, ..Credit::default() }],
            album: "Greatest Hits".to_owned(),
            number: 1,
            length_ms: 10_000,
            file: Some(file),
            ..ItemDetails::default()
        };
        Likeness::new(SourceId(1), &song)
    }

    #[test]
    fn other_audio_is_the_same_recording_only_by_the_same_artist() {
        let intro = file("Owls/01 Intro.flac", 1, ["Owls", "Intro"]);
        assert!(intro.is_same_recording(&file("phone/1.mp3", 2, ["Owls", "INTRO!"])));
        assert!(!intro.is_same_recording(&file("Elm/01 Intro.flac", 2, ["Elm", "Intro"])));
        assert!(!intro.is_same_recording(&file("Owls/01 Intro.mp3", 2, ["Elm", "Intro"])));

        let overwritten = file("Owls/01 Intro.flac", 2, ["Elm", "Intro"]);
        assert!(!intro.is_rewritten_as(&Likeness { bytes: 2 << 20, ..overwritten }));
    }

    #[test]
    fn a_file_that_turns_out_to_be_by_another_artist_stands_in_no_more() {
        let intro = file("Owls/01 Intro.flac", 1, ["Owls", "Intro"]);
        assert!(intro.may_still_be(&file("phone/1.mp3", 2, ["The Owls", "Intro"])));
        assert!(!intro.may_still_be(&file("phone/1.mp3", 2, ["Elm", "Intro"])));
    }

    #[test]
    fn a_shared_start_is_not_enough_for_another_artist() {
        let quiet = file("a.mp3", 1, ["Owls", "Dusk"]);
        assert!(quiet.is_same_recording(&file("b.mp3", 1, ["Night Owls", "Dusk"])));
        assert!(quiet.is_same_recording(&file("c.mp3", 1, ["", "c"])));
        assert!(!quiet.is_same_recording(&file("d.mp3", 1, ["Elm", "Sap"])));
        assert!(!quiet.is_same_recording(&file("e.mp3", 1, ["Elm", "Dusk"])));
    }

    #[test]
    fn the_next_rip_under_the_same_names_is_another_recording() {
        let names = ["Unknown Artist", "Track 01"];
        let first = file("Unknown/01.wav", 1, names);
        let next = file("Unknown/01.wav", 2, names);
        assert!(!first.is_same_recording(&next) && !first.is_rewritten_as(&next));
        assert!(first.is_same_recording(&file("Unknown/01.flac", 3, ["Owls", "Dusk"])));
    }
}
