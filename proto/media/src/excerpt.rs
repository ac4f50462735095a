//! Cuts one track out of a disc image, to the sample.

mod wav;

use std::io::Write;

use symphonia::core::codecs::audio::well_known::CODEC_ID_ALAC;
use symphonia::core::formats::well_known::{FORMAT_ID_AIFF, FORMAT_ID_FLAC, FORMAT_ID_WAVE};

pub use self::wav::Wav;
use crate::demux::Demux;
use crate::header::guarded;
use crate::refusal::unreadable;
use crate::{Decoder, Details, Limits, Refusal, Source, identify, inspect};

/// Cue sheets count in sectors of a CD.
pub const SECTORS_PER_SEC: u32 = 75;
const CHUNK_FRAMES: usize = 16 << 10;

/// Writes the sound from sector `start` up to sector `end` (0: the end of the song) as a WAV file
/// with these tags. Mono and stereo of up to 24 bits keep their samples. The same input gives the
/// same bytes.
///
/// # Errors
/// If Jam does not play the source, if it ends too early, or if reading or writing fails.
pub fn write_excerpt(
    source: Source,
    start: u32,
    end: u32,
    details: &Details,
    out: &mut impl Write,
) -> Result<(), Refusal> {
    excerpt(source, start, end, details, out)
}

/// Not generic, so that it is compiled with this crate's optimisation.
fn excerpt(
    source: Source,
    start: u32,
    end: u32,
    details: &Details,
    out: &mut dyn Write,
) -> Result<(), Refusal> {
    guarded(source, |file| {
        let demux = identify::open(file.open())?;
        let format = Format::of(&demux);
        let frame =
            |sector: u32| u64::from(sector) * u64::from(format.rate) / u64::from(SECTORS_PER_SEC);
        let is_exact = matches!(demux.format, FORMAT_ID_FLAC | FORMAT_ID_WAVE | FORMAT_ID_AIFF);
        let last = match (end, demux.track.num_frames) {
            (0, Some(frames)) if is_exact => frames,
            (0, _) => inspect(file.open(), Limits { secs_max: u64::MAX })?.frames,
            _ => frame(end),
        };
        let short = || Refusal::Truncated("it is shorter than its cue sheet says".to_owned());
        let frames =
            last.checked_sub(frame(start)).filter(|frames| *frames > 0).ok_or_else(short)?;
        out.write_all(&format.header(frames, details)?).map_err(unreadable)?;
        let mut decoder = Decoder::open(file.open(), last, format.rate)?;
        decoder.seek(frame(start));
        let mut samples = vec![0.0; 2 * CHUNK_FRAMES];
        while let read @ 1.. = decoder.read(&mut samples) {
            if decoder.ran_out() {
                return Err(short());
            }
            out.write_all(&format.encode(&samples[..2 * read])).map_err(unreadable)?;
        }
        let padding = frames * u64::from(format.frame_bytes()) % 2;
        out.write_all(&[0][..padding as usize]).map_err(unreadable)
    })
}

struct Format {
    rate: u32,
    channels: u16,
    sample_bytes: u16,
}

impl Format {
    fn of(demux: &Demux) -> Self {
        let params = &demux.params;
        let is_mono = params.channels.as_ref().is_some_and(|channels| channels.count() == 1);
        // MP4 headers do not reliably state the depth of ALAC.
        let is_deep =
            params.bits_per_sample.is_some_and(|bits| bits > 16) || params.codec == CODEC_ID_ALAC;
        Self {
            rate: demux.sample_rate(),
            channels: if is_mono { 1 } else { 2 },
            sample_bytes: if is_deep { 3 } else { 2 },
        }
    }

    fn frame_bytes(&self) -> u16 {
        self.channels * self.sample_bytes
    }

    /// Everything before the samples.
    fn header(&self, frames: u64, details: &Details) -> Result<Vec<u8>, Refusal> {
        let format: [&[u8]; 6] = [
            &1u16.to_le_bytes(),
            &self.channels.to_le_bytes(),
            &self.rate.to_le_bytes(),
            &self.rate.saturating_mul(self.frame_bytes().into()).to_le_bytes(),
            &self.frame_bytes().to_le_bytes(),
            &(8 * self.sample_bytes).to_le_bytes(),
        ];
        let chunks =
            [chunk(b"fmt ", &format.concat()), chunk(b"id3 ", &id3_tag(details, "0"))].concat();
        let data = frames.saturating_mul(self.frame_bytes().into());
        let all = i32::try_from(data.saturating_add(data % 2 + chunks.len() as u64 + 12))
            .map_err(|_| Refusal::OutOfBounds("a track of more than 2 GiB".to_owned()))?;
        Ok([
            &b"RIFF"[..],
            &all.to_le_bytes(),
            b"WAVE",
            &chunks,
            b"data",
            &(data as u32).to_le_bytes(),
        ]
        .concat())
    }

    fn encode(&self, stereo: &[f32]) -> Vec<u8> {
        let full = (1 << (8 * self.sample_bytes - 1)) as f32;
        let mut bytes = Vec::with_capacity(stereo.len() * 3);
        for sample in stereo.iter().step_by(usize::from(2 / self.channels)) {
            let value = (sample * full).round().clamp(-full, full - 1.0) as i32;
            bytes.extend_from_slice(&value.to_le_bytes()[..self.sample_bytes.into()]);
        }
        bytes
    }
}

fn chunk(name: &[u8; 4], body: &[u8]) -> Vec<u8> {
    [name, &(body.len() as u32).to_le_bytes(), body, &[0][..body.len() % 2]].concat()
}

/// An ID3v2.4 tag. It is written here because its bytes are part of the track's id, which must not
/// change with a library.
///
/// `unknown` is written for a missing track or disc number. Empty text leaves the frame out; the
/// ids of excerpts depend on "0".
pub(crate) fn id3_tag(details: &Details, unknown: &str) -> Vec<u8> {
    let number = |value: u32| if value == 0 { unknown.to_owned() } else { value.to_string() };
    let size = |bytes: usize| [21, 14, 7, 0].map(|shift| (bytes >> shift & 0x7f) as u8);
    let fields = [
        (b"TIT2", &details.title),
        (b"TPE1", &details.artist),
        (b"TALB", &details.album),
        (b"TPE2", &details.album_artist),
        (b"TRCK", &number(details.number)),
        (b"TPOS", &number(details.disc)),
        (b"TCON", &details.genres.join("\0")),
        (b"TDRC", &details.date),
        (b"TSRC", &details.isrc),
    ];
    let mut frames = Vec::new();
    for (name, text) in fields.into_iter().filter(|(_, text)| !text.is_empty()) {
        // No flags, and UTF-8.
        frames.extend([&name[..], &size(text.len() + 1), &[0, 0, 3], text.as_bytes()].concat());
    }
    // The format allows no tag without a frame.
    if frames.is_empty() {
        return frames;
    }
    [&b"ID3\x04\0\0"[..], &size(frames.len()), &frames].concat()
}

#[cfg(test)]
mod tests {
    use super::{Details, id3_tag};

    #[test]
    fn an_unknown_disc_can_be_left_out_of_a_tag() {
        let details = Details { number: 7, ..Details::default() };
        assert!(id3_tag(&details, "").ends_with(b"TRCK\0\0\0\x02\0\0\x037"));
        assert!(id3_tag(&details, "0").ends_with(b"TPOS\0\0\0\x02\0\0\x030"));
    }
}
