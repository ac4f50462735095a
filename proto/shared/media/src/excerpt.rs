//! Extracts one track from a disc image, with sample accuracy.

mod wav;

use std::io::Write;

use symphonia::core::codecs::audio::well_known::CODEC_ID_ALAC;
use symphonia::core::formats::well_known::{FORMAT_ID_AIFF, FORMAT_ID_FLAC, FORMAT_ID_WAVE};

pub use self::wav::Wav;
use crate::demux::Demux;
use crate::header::guarded;
use crate::refusal::unreadable;
use crate::{Decoder, Details, Limits, Refusal, Source, identify, inspect};

/// Cue sheets count time in CD sectors.
pub const SECTORS_PER_SEC: u32 = 75;
/// The frames that are decoded and written at a time.
const CHUNK_FRAMES: usize = 16 << 10;
/// The format tag of integer PCM in a WAV file.
const WAVE_FORMAT_PCM: u16 = 1;

/// Writes the audio from sector `start` up to sector `end` as a WAV file with these tags. An `end`
/// of 0 means the end of the song. Mono and stereo of up to 24 bits are copied without loss. The
/// same input always gives the same bytes.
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

/// This function is not generic, so that it is compiled at this crate's optimization level.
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
        let frame_of =
            |sector: u32| u64::from(sector) * u64::from(format.rate) / u64::from(SECTORS_PER_SEC);
        let too_short = || Refusal::Truncated("it is shorter than its cue sheet says".to_owned());

        let declares_exact_length =
            matches!(demux.format, FORMAT_ID_FLAC | FORMAT_ID_WAVE | FORMAT_ID_AIFF);
        let start_frame = frame_of(start);
        let end_frame = match (end, demux.track.num_frames) {
            (0, Some(frames)) if declares_exact_length => frames,
            (0, _) => inspect(file.open(), Limits { secs_max: u64::MAX })?.frames,
            _ => frame_of(end),
        };
        if end_frame <= start_frame {
            return Err(too_short());
        }

        let frames = end_frame - start_frame;
        let header = format.header(frames, details)?;
        out.write_all(&header).map_err(unreadable)?;

        let mut decoder = Decoder::open(file.open(), end_frame, format.rate)?;
        decoder.seek(start_frame);
        let mut samples = vec![0.0; 2 * CHUNK_FRAMES];
        while let read @ 1.. = decoder.read(&mut samples) {
            if decoder.is_exhausted() {
                return Err(too_short());
            }
            out.write_all(&format.encode(&samples[..2 * read])).map_err(unreadable)?;
        }

        // A RIFF chunk is padded to an even size.
        if !format.data_bytes(frames).is_multiple_of(2) {
            out.write_all(&[0]).map_err(unreadable)?;
        }
        Ok(())
    })
}

/// The sample format of a WAV file that is written.
struct Format {
    rate: u32,
    channels: u16,
    sample_bytes: u16,
}

impl Format {
    fn of(demux: &Demux) -> Self {
        let params = &demux.params;
        let is_mono = params.channels.as_ref().is_some_and(|channels| channels.count() == 1);
        // MP4 headers do not reliably state the bit depth of ALAC.
        let needs_24_bits =
            params.bits_per_sample.is_some_and(|bits| bits > 16) || params.codec == CODEC_ID_ALAC;

        Self {
            rate: demux.sample_rate(),
            channels: if is_mono { 1 } else { 2 },
            sample_bytes: if needs_24_bits { 3 } else { 2 },
        }
    }

    fn frame_bytes(&self) -> u16 {
        self.channels * self.sample_bytes
    }

    /// The size of the samples of this many frames.
    fn data_bytes(&self, frames: u64) -> u64 {
        frames.saturating_mul(self.frame_bytes().into())
    }

    /// Builds the part of the file that precedes the samples.
    fn header(&self, frames: u64, details: &Details) -> Result<Vec<u8>, Refusal> {
        /// `WAVE`, and the name and size of the `data` chunk.
        const OTHER_HEADER_BYTES: u64 = 12;

        let bytes_per_sec = self.rate.saturating_mul(self.frame_bytes().into());
        let format_fields: [&[u8]; 6] = [
            &WAVE_FORMAT_PCM.to_le_bytes(),
            &self.channels.to_le_bytes(),
            &self.rate.to_le_bytes(),
            &bytes_per_sec.to_le_bytes(),
            &self.frame_bytes().to_le_bytes(),
            &(8 * self.sample_bytes).to_le_bytes(),
        ];
        let chunks =
            [chunk(b"fmt ", &format_fields.concat()), chunk(b"id3 ", &id3_tag(details, "0"))]
                .concat();

        let data_bytes = self.data_bytes(frames);
        let padding_bytes = data_bytes % 2;
        let riff_bytes =
            data_bytes.saturating_add(padding_bytes + chunks.len() as u64 + OTHER_HEADER_BYTES);
        let riff_bytes = i32::try_from(riff_bytes)
            .map_err(|_| Refusal::OutOfBounds("a track of more than 2 GiB".to_owned()))?;

        let mut header = b"RIFF".to_vec();
        header.extend(riff_bytes.to_le_bytes());
        header.extend(b"WAVE");
        header.extend(chunks);
        header.extend(b"data");
        header.extend((data_bytes as u32).to_le_bytes());
        Ok(header)
    }

    /// Converts interleaved stereo to PCM in this format. For mono, it takes the left channel.
    fn encode(&self, stereo: &[f32]) -> Vec<u8> {
        let full_scale = (1 << (8 * self.sample_bytes - 1)) as f32;
        let mut bytes = Vec::with_capacity(stereo.len() * 3);
        for sample in stereo.iter().step_by(usize::from(2 / self.channels)) {
            let value = (sample * full_scale).round().clamp(-full_scale, full_scale - 1.0) as i32;
            bytes.extend_from_slice(&value.to_le_bytes()[..self.sample_bytes.into()]);
        }
        bytes
    }
}

/// Builds a RIFF chunk, padded to an even size.
fn chunk(name: &[u8; 4], body: &[u8]) -> Vec<u8> {
    [name, &(body.len() as u32).to_le_bytes(), body, &[0][..body.len() % 2]].concat()
}

/// Builds an ID3v2.4 tag. No library is used for this, because the bytes are part of the track's id
/// and must never change.
///
/// `unknown` is written for a missing track or disc number. If it is empty, the frame is omitted.
/// The ids of excerpts depend on it being "0".
pub(crate) fn id3_tag(details: &Details, unknown: &str) -> Vec<u8> {
    let number = |value: u32| if value == 0 { unknown.to_owned() } else { value.to_string() };
    let syncsafe = |size: usize| [21, 14, 7, 0].map(|shift| (size >> shift & 0x7f) as u8);
    let advisory = if details.explicit { "ITUNESADVISORY\u{0}1" } else { "" }.to_owned();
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
        (b"TXXX", &advisory),
    ];

    let mut frames = Vec::new();
    for (name, text) in fields.into_iter().filter(|(_, text)| !text.is_empty()) {
        // The three bytes are two of flags, all clear, and the code for UTF-8.
        frames.extend([&name[..], &syncsafe(text.len() + 1), &[0, 0, 3], text.as_bytes()].concat());
    }

    // The format does not allow a tag without frames.
    if frames.is_empty() {
        return frames;
    }
    [&b"ID3\x04\0\0"[..], &syncsafe(frames.len()), &frames].concat()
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
