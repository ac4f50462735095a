//! The rest of a song as a WAV file that is decoded as it is read, from any offset.

use super::Format;
use crate::header::{counted_frames, guarded};
use crate::{Decoder, Details, Limits, Refusal, Source, identify};

/// At 24 bits, just below 256 KiB.
const BLOCK_FRAMES: u64 = 40 << 10;

/// A song as a WAV file. Mono and stereo of up to 24 bits keep their samples.
pub struct Wav {
    decoder: Decoder,
    format: Format,
    header: Vec<u8>,
    first_frame: u64,
    /// The block that was read last, with its index.
    block: Option<(u64, Vec<u8>)>,
}

impl Wav {
    /// Opens a song from `start_secs` on.
    ///
    /// # Errors
    /// If Jam does not play the source, if reading fails, or if the file would have more than 2
    /// GiB.
    pub fn open(source: Source, limits: Limits, start_secs: u32) -> Result<Self, Refusal> {
        guarded(source, |file| {
            let mut demux = identify::open(file.open())?;
            let (format, end) = (Format::of(&demux), counted_frames(&mut demux, limits)?);
            let first_frame = end.min(u64::from(start_secs) * u64::from(format.rate));
            let header =
                format.header(end - first_frame, &Details::of(demux.tags, &demux.fields))?;
            let decoder = Decoder::open(file.open(), end, format.rate)?;
            Ok(Self { decoder, format, header, first_frame, block: None })
        })
    }

    /// The size of the file.
    pub fn bytes(&self) -> u64 {
        let data =
            (self.decoder.frames() - self.first_frame) * u64::from(self.format.frame_bytes());
        self.header.len() as u64 + data.next_multiple_of(2)
    }

    /// The bytes from `offset` to the end of its block; none at the end of the file.
    ///
    /// # Errors
    /// If the song can't be read.
    pub fn read_at(&mut self, offset: u64) -> Result<&[u8], Refusal> {
        if offset >= self.bytes() {
            return Ok(&[]);
        }
        let Some(offset) = offset.checked_sub(self.header.len() as u64) else {
            return Ok(&self.header[offset as usize..]);
        };
        let block_bytes = BLOCK_FRAMES * u64::from(self.format.frame_bytes());
        let index = offset / block_bytes;
        let block = match self.block.take() {
            Some(block) if block.0 == index => block,
            _ => (index, self.decode_block(self.first_frame + index * BLOCK_FRAMES)?),
        };
        Ok(&self.block.insert(block).1[(offset % block_bytes) as usize..])
    }

    fn decode_block(&mut self, frame: u64) -> Result<Vec<u8>, Refusal> {
        if self.decoder.position() != frame {
            self.decoder.seek(frame);
        }
        let mut samples = vec![0.0; 2 * BLOCK_FRAMES as usize];
        let read = self.decoder.read(&mut samples);
        let mut bytes = self.format.encode(&samples[..2 * read]);
        bytes.resize(bytes.len().next_multiple_of(2), 0);
        self.decoder.failure().map_or(Ok(bytes), |why| Err(Refusal::Unreadable(why.to_owned())))
    }
}
