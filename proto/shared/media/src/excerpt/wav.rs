//! Presents a song as a WAV file that is decoded on demand and can be read from any offset.

use super::Format;
use crate::block::Block;
use crate::header::{counted_frames, guarded};
use crate::{Decoder, Details, Limits, Refusal, Source, identify};

/// A block of 24-bit stereo is just below 256 KiB.
const BLOCK_FRAMES: u64 = 40 << 10;

/// A song as a WAV file. Mono and stereo of up to 24 bits are copied without loss.
pub struct Wav {
    decoder: Decoder,
    format: Format,
    header: Vec<u8>,
    /// The frame of the song with which the file starts.
    first_frame: u64,
    block: Option<Block>,
}

impl Wav {
    /// Opens a song from `start_secs` on.
    ///
    /// # Errors
    /// If Jam does not play the source, if reading fails, or if the file would exceed 2 GiB.
    pub fn open(source: Source, limits: Limits, start_secs: u32) -> Result<Self, Refusal> {
        guarded(source, |file| {
            let mut demux = identify::open(file.open())?;
            let format = Format::of(&demux);
            let end = counted_frames(&mut demux, limits)?;
            let first_frame = end.min(u64::from(start_secs) * u64::from(format.rate));

            let details = Details::of(demux.tags, &demux.fields);
            let header = format.header(end - first_frame, &details)?;
            let decoder = Decoder::open(file.open(), end, format.rate)?;
            Ok(Self { decoder, format, header, first_frame, block: None })
        })
    }

    /// The size of the file.
    pub fn bytes(&self) -> u64 {
        let data_bytes = self.format.data_bytes(self.decoder.frames() - self.first_frame);
        self.header.len() as u64 + data_bytes.next_multiple_of(2)
    }

    /// Returns the bytes from `offset` to the end of its block, or nothing at the end of the file.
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

        let block_bytes = self.format.data_bytes(BLOCK_FRAMES);
        let index = offset / block_bytes;
        let block = match self.block.take() {
            Some(block) if block.index == index => block,
            _ => Block { index, bytes: self.decode_block(index)? },
        };

        let block = self.block.insert(block);
        Ok(&block.bytes[(offset % block_bytes) as usize..])
    }

    /// Decodes the excerpt's block number `index`, and returns its samples in the format of the WAV
    /// file.
    fn decode_block(&mut self, index: u64) -> Result<Vec<u8>, Refusal> {
        let frame = self.first_frame + index * BLOCK_FRAMES;
        if self.decoder.position() != frame {
            self.decoder.seek(frame);
        }

        let mut samples = vec![0.0; 2 * BLOCK_FRAMES as usize];
        let read = self.decoder.read(&mut samples);
        if let Some(reason) = self.decoder.failure() {
            return Err(Refusal::Unreadable(reason.to_owned()));
        }

        let mut bytes = self.format.encode(&samples[..2 * read]);
        // The last block includes the padding of the `data` chunk.
        bytes.resize(bytes.len().next_multiple_of(2), 0);
        Ok(bytes)
    }
}
