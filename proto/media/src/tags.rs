//! What a file says about itself.

use lofty::tag::ItemKey;
use symphonia::core::formats::{FormatReader, Track};
use symphonia::core::meta::well_known::{
    METADATA_ID_APEV1, METADATA_ID_APEV2, METADATA_ID_ID3V1, METADATA_ID_ID3V2, METADATA_ID_WAVE,
};
use symphonia::core::meta::{MetadataId, MetadataRevision, RawValue, StandardTag, Tag};

use crate::cover::Pictures;
use crate::fields::Fields;
use crate::id3::unswapped;

/// A song's tags, as far as Jam shows or sorts by them.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Tags {
    /// Title.
    pub title: Option<String>,
    /// Artist.
    pub artist: Option<String>,
    /// Who made the album, where that is another than the artist of each song.
    pub album_artist: Option<String>,
    /// Album.
    pub album: Option<String>,
    /// Number of the track on its disc.
    pub track_number: Option<u32>,
    /// Number of the disc.
    pub disc_number: Option<u32>,
    pub(crate) gapless: Option<Gapless>,
}

/// What iTunes notes about the encoder's delay, in a comment of its own named `iTunSMPB`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Gapless {
    pub(crate) delay: u64,
    /// The song's own frames.
    pub(crate) frames: u64,
}

/// Frames by which a decoder of MP3 lags. Symphonia adds them to the delay in a LAME tag, and
/// iTunes' comment leaves them out.
const MP3_DECODER_DELAY: u64 = 529;

impl Gapless {
    /// Stands in for a LAME tag. Symphonia reports the Xing tag of another encoder as a LAME tag
    /// with a delay and padding of 0.
    pub(crate) fn trim_mp3(self, track: &mut Track) {
        if track.delay.unwrap_or(0) == 0 {
            track.delay = u32::try_from(self.delay + MP3_DECODER_DELAY).ok();
            track.padding = None;
        }
    }
}

/// A title for a file without tags: its name without folders and extension.
pub fn title_from_file_name(name: &str) -> String {
    let base = name.rsplit(['/', '\\']).next().unwrap_or(name);
    let stem = match base.rfind('.') {
        Some(dot) if dot > 0 => &base[..dot],
        _ => base,
    };
    Some(clean(stem)).filter(|title| !title.is_empty()).unwrap_or_else(|| "Untitled".to_owned())
}

/// All that a file says about itself, and its pictures.
pub(crate) fn read(
    reader: &mut dyn FormatReader,
    around: &[MetadataRevision],
) -> (Tags, Pictures, Vec<Fields>) {
    let mut metadata = reader.metadata();
    // A later revision is of a tag that lies nearer to the sound; what is set first stays.
    let mut found: Vec<_> = std::iter::from_fn(|| metadata.pop()).collect();
    found.extend(metadata.current().cloned());
    found.extend_from_slice(around);
    found.sort_by_key(|revision| rank(revision.info.metadata));
    let mut tags = Tags::default();
    let mut pictures = Pictures::default();
    let mut all_fields = Vec::new();
    for revision in &found {
        let mut fields = Fields::of_revision(revision);
        if matches!(revision.info.metadata, METADATA_ID_ID3V1 | METADATA_ID_WAVE) {
            fields = fields.repaired();
            tags.take_text(&fields, |_, _| false);
        }
        tags.add(revision);
        tags.add_numbers(&fields);
        all_fields.push(fields);
        pictures.look_at(revision);
    }
    if tags.artist.is_none() {
        let listed = all_fields.iter().flat_map(|fields| fields.values(ItemKey::TrackArtists));
        tags.artist = Field::Artist.joined(listed.map(clean)).or_else(|| tags.album_artist.clone());
    }
    (tags, pictures, all_fields)
}

/// The container's own tags and ID3v2 go first. Then comes APE. ID3v1 has 30 letters of one byte,
/// and fills in what is still missing.
fn rank(kind: MetadataId) -> u8 {
    match kind {
        METADATA_ID_ID3V1 => 2,
        METADATA_ID_APEV1 | METADATA_ID_APEV2 => 1,
        _ => 0,
    }
}

impl Tags {
    /// Takes from a second reading of the ID3v2 tag what the demuxer lost or garbled.
    pub(crate) fn correct(&mut self, id3: &Fields) {
        let is_borrowed =
            self.artist == self.album_artist && id3.values(ItemKey::TrackArtist).next().is_none();
        // Of repeated frames, the demuxer has all and the second reading only the last.
        self.take_text(id3, |old, new| !old.ends_with(&format!(", {new}")));
        if is_borrowed {
            self.artist.clone_from(&self.album_artist);
        }
        self.add_numbers(id3);
    }

    /// Sets text that is missing, or that `replaces(old, new)` selects.
    fn take_text(&mut self, fields: &Fields, replaces: impl Fn(&str, &str) -> bool) {
        for (field, key, text) in [
            (Field::Title, ItemKey::TrackTitle, &mut self.title),
            (Field::Artist, ItemKey::TrackArtist, &mut self.artist),
            (Field::AlbumArtist, ItemKey::AlbumArtist, &mut self.album_artist),
            (Field::Album, ItemKey::AlbumTitle, &mut self.album),
        ] {
            if let Some(new) = field.joined(fields.values(key).map(clean))
                && text.as_ref().is_none_or(|old| replaces(old, &new))
            {
                *text = Some(new);
            }
        }
    }

    /// Adds numbers in the forms that the demuxer does not parse.
    fn add_numbers(&mut self, fields: &Fields) {
        let text = |key| fields.values(key).next().unwrap_or_default().trim();
        let number =
            |key| text(key).split(['/', ' ']).next().and_then(|n| n.parse().ok()).unwrap_or(0);
        set_number(&mut self.disc_number, number(ItemKey::DiscNumber));
        set_number(&mut self.track_number, number(ItemKey::TrackNumber));
        if self.track_number.is_none()
            && let Some((disc, track)) =
                vinyl_position(text(ItemKey::TrackNumber), self.disc_number)
        {
            (self.disc_number, self.track_number) = (Some(disc), Some(track));
        }
    }

    /// A title that stands outside of all tags, for a song that has none.
    pub(crate) fn add_title(&mut self, title: Option<&str>) {
        if self.title.is_none() {
            self.title = title.map(clean).filter(|title| !title.is_empty());
        }
    }

    /// Adds what is not known yet. Several values of one field are all of one tag.
    fn add(&mut self, revision: &MetadataRevision) {
        let per_track = revision.per_track.iter().flat_map(|track| &track.metadata.tags);
        let tags = || revision.media.tags.iter().chain(per_track.clone());
        let is_id3 = revision.info.metadata == METADATA_ID_ID3V2;
        let fields = [
            (Field::Title, &mut self.title),
            (Field::Artist, &mut self.artist),
            (Field::AlbumArtist, &mut self.album_artist),
            (Field::Album, &mut self.album),
        ];
        for (field, text) in fields {
            if text.is_none() {
                *text = field.joined(tags().flat_map(|tag| field.values(tag, is_id3)));
            }
        }
        for tag in tags() {
            match &tag.std {
                Some(StandardTag::TrackNumber(number)) => {
                    set_number(&mut self.track_number, *number)
                }
                Some(StandardTag::DiscNumber(number)) => set_number(&mut self.disc_number, *number),
                _ => {}
            }
            if self.gapless.is_none() {
                self.gapless = gapless(tag);
            }
        }
    }
}

/// A field of text.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Field {
    Title,
    Artist,
    AlbumArtist,
    Album,
}

impl Field {
    /// What a tag says of it.
    fn values(self, tag: &Tag, is_id3: bool) -> Vec<String> {
        // `ARTISTS` lists the names that the credit already has.
        if tag.raw.key.to_ascii_uppercase().ends_with("ARTISTS") {
            return Vec::new();
        }
        let unswapped = |text: &str| if is_id3 { unswapped(text) } else { text.to_owned() };
        let one = match (&tag.std, self) {
            (Some(StandardTag::TrackTitle(text)), Self::Title)
            | (Some(StandardTag::Artist(text)), Self::Artist)
            | (Some(StandardTag::AlbumArtist(text)), Self::AlbumArtist)
            | (Some(StandardTag::Album(text)), Self::Album) => Some(text),
            _ => None,
        };
        match (&tag.raw.value, one) {
            (_, Some(text)) => vec![clean(&unswapped(text))],
            // Symphonia gives several values a name only if they are tags of their own.
            (RawValue::StringList(list), None) if self.is_named(&tag.raw.key) => {
                list.iter().map(|text| clean(&unswapped(text))).collect()
            }
            // The author of an AIFF is no program.
            (RawValue::String(text), None) if self == Self::Artist && tag.raw.key == "AUTH" => {
                vec![clean(text)]
            }
            (RawValue::String(text), None) if self == Self::AlbumArtist && is_album_artist(tag) => {
                vec![clean(&unswapped(text))]
            }
            // In Matroska that is the title of a whole, but many write it so.
            (RawValue::String(text), None)
                if self == Self::Album && tag.raw.key.rsplit('@').next() == Some("ALBUM") =>
            {
                vec![clean(text)]
            }
            _ => Vec::new(),
        }
    }

    /// By the names of ID3v2.2, 2.3 and APE.
    fn is_named(self, key: &str) -> bool {
        let names: &[&str] = match self {
            Self::Title => &["TIT2", "TT2", "Title"],
            Self::Artist => &["TPE1", "TP1", "Artist"],
            Self::AlbumArtist => &["TPE2", "TP2", "Album Artist"],
            Self::Album => &["TALB", "TAL", "Album"],
        };
        names.iter().any(|name| name.eq_ignore_ascii_case(key))
    }

    fn joined(self, values: impl Iterator<Item = String>) -> Option<String> {
        let mut all: Vec<String> = Vec::new();
        for value in values.filter(|value| !value.is_empty()) {
            if !all.contains(&value) {
                all.push(value);
            }
        }
        (!all.is_empty()).then(|| all.join(", "))
    }
}

/// Whether a tag is that of an album's artist in one of the ways that programs write it, as a field
/// of its own or of free text.
fn is_album_artist(tag: &Tag) -> bool {
    let is_named = |name: &str| {
        let letters = name.chars().filter(|c| c.is_ascii_alphabetic());
        letters.map(|c| c.to_ascii_lowercase()).eq("albumartist".chars())
    };
    let fields = tag.raw.sub_fields.iter().flatten();
    let mut texts = fields.filter_map(|field| match &field.value {
        RawValue::String(text) => Some(text.as_str()),
        _ => None,
    });
    is_named(tag.raw.key.rsplit([':', '@']).next().unwrap_or_default()) || texts.any(is_named)
}

/// Text from a stranger, without what would garble a line: control characters, and marks that turn
/// its direction around or end it ([Unicode Bidirectional
/// Algorithm](https://www.unicode.org/reports/tr9/), 2).
pub fn clean(text: &str) -> String {
    let unfit = |c: char| {
        c.is_control()
            || matches!(c, '\u{61c}' | '\u{200e}' | '\u{200f}' | '\u{2028}'..='\u{202e}' | '\u{2066}'..='\u{2069}')
    };
    text.chars().map(|c| if unfit(c) { ' ' } else { c }).collect::<String>().trim().to_owned()
}

/// The disc and track of a position on a record, such as `B2`. Each side counts as a disc.
fn vinyl_position(text: &str, disc: Option<u32>) -> Option<(u32, u32)> {
    let mut letters = text.trim().split('/').next()?.chars();
    let side = letters.next()?.to_digit(36)?.checked_sub(9).filter(|side| *side > 0)?;
    let track = match letters.as_str().trim_start_matches([' ', '-', '.']) {
        "" => 1,
        number => number.parse().ok()?,
    };
    // Some sets start each record with side A.
    let before = if side <= 2 { disc.map_or(0, |disc| (disc - 1).saturating_mul(2)) } else { 0 };
    Some((before.saturating_add(side), track))
}

fn set_number(field: &mut Option<u32>, number: u64) {
    if field.is_none() {
        *field = u32::try_from(number).ok().filter(|number| *number > 0);
    }
}

/// ` 00000000 00000840 000001C0 00000000000A1234 …`: nothing, delay, padding, frames, in hex.
fn gapless(tag: &Tag) -> Option<Gapless> {
    let named = tag.raw.key.ends_with("iTunSMPB")
        || tag.raw.sub_fields.iter().flatten().any(|field| match &field.value {
            RawValue::String(text) => text.as_str() == "iTunSMPB",
            _ => false,
        });
    let RawValue::String(text) = &tag.raw.value else { return None };
    let mut fields = text.split_ascii_whitespace().skip(1);
    let mut next = || fields.next().and_then(|field| u64::from_str_radix(field, 16).ok());
    let (delay, _padding, frames) = (next()?, next()?, next()?);
    // A second of delay would be an error, or made to trip us.
    (named && frames > 0 && delay < 48_000).then_some(Gapless { delay, frames })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_file_name_makes_a_title() {
        assert_eq!(title_from_file_name("music/01 Morning.flac"), "01 Morning");
        assert_eq!(title_from_file_name("C:\\songs\\a.b.mp3"), "a.b");
        assert_eq!(title_from_file_name(".hidden"), ".hidden");
        assert_eq!(title_from_file_name(""), "Untitled");
        assert_eq!(title_from_file_name("a\u{202e}3pm.exe"), "a 3pm");
    }

    #[test]
    fn text_is_turned_the_right_way() {
        for text in ["Title", "夜に駆ける", "Кино", "Ünïcode — quotes “…”", "노래", ""]
        {
            assert_eq!(unswapped(text), text);
            // Half of all Hangul is Han the other way around: nobody can tell.
            if text == "노래" {
                continue;
            }
            let swapped: Vec<u16> = text.encode_utf16().map(u16::swap_bytes).collect();
            if let Ok(swapped) = String::from_utf16(&swapped) {
                assert_eq!(unswapped(&swapped), text);
            }
        }
    }
}
