//! Reads the lyrics in a song's tags.

use lofty::TextEncoding;
use lofty::id3::v2::{
    Frame, FrameFlags, SyncTextContentType, SynchronizedTextFrame, TimestampFormat,
};
use lofty::tag::ItemKey;
use symphonia::core::formats::well_known::FORMAT_ID_ISOMP4;

use crate::fields::{Fields, read_id3};
use crate::header::guarded;
use crate::text::{TextDecoder, latin1_bytes};
use crate::{Refusal, Source, identify};

const NEWLINES: [char; 2] = ['\r', '\n'];
/// The lowest sample rate of MPEG-1. MP3 frames at lower rates have half as many samples.
const MPEG_1_RATE_MIN: u32 = 32_000;

/// Returns each version of the lyrics in a song's tags as LRC or plain text, the most trusted
/// first. The text is not cleaned.
///
/// # Errors
/// If it is not a song, or if reading fails.
pub fn read_lyrics(source: Source) -> Result<Vec<String>, Refusal> {
    guarded(source, |file| {
        let mut demux = identify::open(file.open())?;
        if demux.format == FORMAT_ID_ISOMP4 {
            demux.fields.insert(0, Fields::of_mp4(&mut file.open()));
        }

        let id3 = read_id3(&mut file.open()).unwrap_or_default();
        let sample_rate = demux.sample_rate();
        let mut texts: Vec<_> = (&id3)
            .into_iter()
            .filter_map(|frame| lyrics_in_frame(frame, sample_rate, &mut demux.text_decoder))
            .collect();

        for fields in &demux.fields {
            for key in [ItemKey::Lyrics, ItemKey::UnsyncLyrics] {
                let values: Vec<_> = fields.values(key).map(str::to_owned).collect();
                // Several values are either versions or single lines.
                if values.iter().any(|value| value.contains(NEWLINES)) {
                    texts.extend(values);
                } else if !values.is_empty() {
                    texts.push(values.join("\n"));
                }
            }
        }
        Ok(texts)
    })
}

/// The lyrics in an ID3 frame, if it is a `USLT` frame (plain) or a `SYLT` frame (synchronized).
fn lyrics_in_frame(
    frame: &Frame<'_>,
    sample_rate: u32,
    decoder: &mut TextDecoder,
) -> Option<String> {
    let (encoding, text) = match frame {
        Frame::UnsynchronizedText(uslt) => (uslt.encoding, uslt.content.to_string()),
        Frame::Binary(binary) if frame.id_str() == "SYLT" => {
            let mut data = binary.data.to_vec();
            // Lofty refuses a blank language.
            data.get_mut(1..4)?.copy_from_slice(b"XXX");
            let sylt = SynchronizedTextFrame::parse(&data, FrameFlags::default()).ok()?;
            (sylt.encoding, to_lrc(&sylt, sample_rate)?)
        }
        _ => return None,
    };

    if encoding != TextEncoding::Latin1 {
        return Some(text);
    }

    let bytes = latin1_bytes(&text)?;
    decoder.add(&bytes);
    Some(decoder.decode(&bytes))
}

/// Converts synchronized lyrics to LRC. If newlines mark where lines begin, the entries are
/// syllables. Otherwise each entry is a line.
fn to_lrc(sylt: &SynchronizedTextFrame<'_>, sample_rate: u32) -> Option<String> {
    use SyncTextContentType::{Lyrics, Other, TextTranscription};
    if !matches!(sylt.content_type, Lyrics | Other | TextTranscription) {
        return None;
    }

    let has_syllables = sylt.content.iter().any(|(_, text)| text.trim_matches(NEWLINES) != text);
    let frame_samples = if sample_rate < MPEG_1_RATE_MIN { 576 } else { 1152 };

    let mut lrc = String::new();
    for (time, text) in &sylt.content {
        let ms = match sylt.timestamp_format {
            TimestampFormat::MS => u64::from(*time),
            TimestampFormat::MPEG => {
                u64::from(*time) * frame_samples * 1000 / u64::from(sample_rate.max(1))
            }
        };

        let starts_line = !has_syllables
            || lrc.is_empty()
            || lrc.ends_with(NEWLINES)
            || text.starts_with(NEWLINES);
        if starts_line {
            lrc += &format!("\n[{}:{:02}.{:03}]", ms / 60_000, ms / 1000 % 60, ms % 1000);
        }

        // An entry that is only a newline is kept, so that the next syllable starts a line with its
        // own time.
        let words = text.trim_start_matches(NEWLINES);
        lrc += if words.is_empty() { text.as_str() } else { words };
    }
    Some(lrc)
}
