//! The text fields of a file's tags, under lofty's format-independent keys.
//!
//! Lofty parses ID3v2 and MP4 tags, where the demuxer loses bytes of old code pages, frames and
//! repeated values. Other tags are plain names and values, which the demuxer has read already.

use std::collections::BTreeSet;
use std::io::{self, Cursor, Read, Seek, SeekFrom};
use std::panic::{AssertUnwindSafe, catch_unwind};

use lofty::TextEncoding;
use lofty::config::{ParseOptions, ParsingMode};
use lofty::file::AudioFile;
use lofty::id3::v2::{Frame, Id3v2Tag};
use lofty::iff::{aiff::AiffFile, wav::WavFile};
use lofty::mp4::{AtomData, AtomIdent, Ilst, Mp4File};
use lofty::mpeg::MpegFile;
use lofty::tag::{ItemKey, Tag, TagType};
use symphonia::core::meta::{self, MetadataRevision, RawValue};

use crate::text::CodePage;
use crate::{Source, aiff, id3, riff};

/// Fields that are kept of one tag.
const FIELDS_MAX: usize = 500;
/// Calls to `read` that lofty may make. It bounds the time that a tag of millions of frames takes.
const READS_MAX: u32 = 30_000;

/// The fields of one tag, in their order.
#[derive(Clone, Debug, Default)]
pub(crate) struct Fields(Vec<(ItemKey, String)>);

impl Fields {
    /// All values of a field.
    pub(crate) fn values(&self, key: ItemKey) -> impl Iterator<Item = &str> {
        self.0.iter().filter(move |field| field.0 == key).map(|field| field.1.as_str())
    }

    /// The file's ID3v2 tag; empty if it has none that can be read.
    pub(crate) fn of_id3(source: &mut Source) -> Self {
        guarded(|| {
            let tag = read_id3(source)?;
            let legacy: BTreeSet<String> = (&tag)
                .into_iter()
                .filter_map(latin1_text)
                .flat_map(|text| text.split('\0'))
                .filter(|text| !text.is_ascii())
                .take(FIELDS_MAX)
                .map(str::to_owned)
                .collect();
            let page = CodePage::of(legacy.iter().map(String::as_str));
            let mut fields = Self::of_tag(&tag.into());
            for (_, text) in fields.0.iter_mut().filter(|(_, text)| !text.is_ascii()) {
                *text =
                    if legacy.contains(text) { page.repair(text) } else { id3::unswapped(text) };
            }
            Some(fields)
        })
    }

    /// The tag of an MP4 file.
    pub(crate) fn of_mp4(source: &mut Source) -> Self {
        guarded(|| {
            let tag = parse::<Mp4File>(source)?.remove_ilst()?;
            let bpm = mp4_bpm(&tag);
            let mut fields = Self::of_tag(&tag.into());
            fields.0.extend(bpm.map(|bpm| (ItemKey::IntegerBpm, bpm)));
            Some(fields)
        })
    }

    /// A tag that the demuxer has read.
    pub(crate) fn of_revision(revision: &MetadataRevision) -> Self {
        let per_track = revision.per_track.iter().flat_map(|track| &track.metadata.tags);
        let tags = revision.media.tags.iter().chain(per_track);
        let fields = tags.filter_map(|tag| Some((key_of(tag)?, tag))).flat_map(|(key, tag)| {
            let values = match &tag.raw.value {
                RawValue::String(text) => std::slice::from_ref(&**text),
                RawValue::StringList(list) => list.as_slice(),
                _ => &[],
            };
            values.iter().map(move |value| (key, value.clone()))
        });
        Self(fields.take(FIELDS_MAX).collect())
    }

    /// Decodes the fields again, if they were read as Latin-1.
    pub(crate) fn repaired(mut self) -> Self {
        let page = CodePage::of(self.0.iter().map(|field| field.1.as_str()));
        self.0.iter_mut().for_each(|field| field.1 = page.repair(&field.1));
        self
    }

    fn of_tag(tag: &Tag) -> Self {
        let texts = tag.items().filter_map(|item| Some((item.key(), item.value().text()?)));
        let values = texts
            .flat_map(|(key, text)| text.split('\0').map(move |value| (key, value.to_owned())));
        Self(values.take(FIELDS_MAX).collect())
    }
}

/// Lofty's format-independent tag leaves out integers. Taggers write 0 for an unknown tempo.
fn mp4_bpm(tag: &Ilst) -> Option<String> {
    match tag.get(&AtomIdent::Fourcc(*b"tmpo"))?.data().next()? {
        AtomData::SignedInteger(bpm @ 1..) => Some(bpm.to_string()),
        AtomData::UnsignedInteger(bpm @ 1..) => Some(bpm.to_string()),
        _ => None,
    }
}

/// Converters carry names from one tag format into another, so all formats' names are tried.
fn key_of(tag: &meta::Tag) -> Option<ItemKey> {
    let name = match (tag.raw.key.as_str(), tag.raw.sub_fields.as_deref()) {
        ("TXXX" | "TXX", Some([description, ..])) => &description.value.to_string(),
        (name, _) => name.rsplit([':', '@']).next()?,
    };
    match name {
        // These also hold the totals, which is what lofty maps them to.
        "TRCK" | "TRK" | "Track" | "TRACK" | "PART_NUMBER" => Some(ItemKey::TrackNumber),
        "TPOS" | "TPA" | "Disc" | "DISC" => Some(ItemKey::DiscNumber),
        "DATE_RELEASED" | "DATE_RECORDED" | "WM/Year" | "TYER" => Some(ItemKey::RecordingDate),
        _ if name.eq_ignore_ascii_case("EXPLICIT") => Some(ItemKey::ParentalAdvisory),
        _ if is_lyrics(name) => Some(ItemKey::Lyrics),
        _ => [TagType::VorbisComments, TagType::Id3v2, TagType::Ape, TagType::RiffInfo]
            .into_iter()
            .find_map(|format| ItemKey::from_key(format, name)),
    }
}

/// Also with the language that ffmpeg appends, as in `lyrics-eng`.
fn is_lyrics(name: &str) -> bool {
    let name = name.split('-').next().unwrap_or_default();
    let known = ["LYRICS", "SYNCEDLYRICS", "UNSYNCED LYRICS", "WM/Lyrics"];
    known.iter().any(|known| name.eq_ignore_ascii_case(known))
}

fn latin1_text<'a>(frame: &'a Frame<'static>) -> Option<&'a str> {
    match frame {
        Frame::Text(frame) if frame.encoding == TextEncoding::Latin1 => Some(&frame.value),
        Frame::UserText(frame) if frame.encoding == TextEncoding::Latin1 => Some(&frame.content),
        _ => None,
    }
}

pub(crate) fn read_id3(source: &mut Source) -> Option<Id3v2Tag> {
    let mut head = [0; 12];
    source.rewind().and_then(|()| source.read_exact(&mut head)).ok()?;
    if riff::is_wave(&head) {
        return parse::<WavFile>(source)?.remove_id3v2();
    }
    if aiff::is_aiff(&head) {
        return parse::<AiffFile>(source)?.remove_id3v2();
    }
    // Lofty gets the tag and filler, so that nothing behind the tag can make it fail.
    const FILLER_BYTES: usize = 256;
    let size = id3::tag_bytes(head.first_chunk()?).filter(|size| *size <= id3::TAG_BYTES_MAX)?;
    let mut tag = vec![1; size as usize + FILLER_BYTES];
    source.rewind().and_then(|()| source.read_exact(&mut tag[..size as usize])).ok()?;
    let length = tag.len() as u64;
    parse::<MpegFile>(&mut crate::source(Cursor::new(tag), length))?.remove_id3v2()
}

fn parse<F: AudioFile>(source: &mut Source) -> Option<F> {
    let options = ParseOptions::new()
        .read_properties(false)
        .read_cover_art(false)
        .parsing_mode(ParsingMode::Relaxed);
    source.rewind().ok()?;
    F::read_from(&mut Bounded { source, reads_left: READS_MAX }, options).ok()
}

/// A tag that makes the parser panic does not make the song unplayable.
fn guarded(read: impl FnOnce() -> Option<Fields>) -> Fields {
    catch_unwind(AssertUnwindSafe(read)).ok().flatten().unwrap_or_default()
}

struct Bounded<'a> {
    source: &'a mut Source,
    reads_left: u32,
}

impl Read for Bounded<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        self.reads_left = self.reads_left.checked_sub(1).ok_or(io::ErrorKind::InvalidData)?;
        self.source.read(buffer)
    }
}

impl Seek for Bounded<'_> {
    fn seek(&mut self, to: SeekFrom) -> io::Result<u64> {
        self.source.seek(to)
    }
}
