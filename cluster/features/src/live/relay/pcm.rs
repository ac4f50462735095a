//! Decodes chunks for the pages that have no working Opus decoder.

use jam_proto::live::chunk::{self, FRAMES, PACKET_FRAMES, PACKETS};
use jam_proto::wire::v1::LiveChunk;
use opusic_c::{Channels, Decoder, ErrorCode, SampleRate};

use super::buffer::Fetched;

/// 240 ms, as for the segments of songs. A decoder has converged by then.
const PREROLL_PACKETS: usize = 12;
/// Stereo, 16 bits.
const FRAME_BYTES: usize = 4;

/// The answer for a page, with each chunk as interleaved little-endian samples.
pub fn write(fetched: &Fetched) -> Vec<u8> {
    let mut body = Vec::new();
    let mut previous = fetched.previous.as_ref();
    for kept in &fetched.chunks {
        let pcm = kept.pcm.get_or_init(|| {
            decode(previous.map(|previous| &previous.chunk), &kept.chunk).unwrap_or_else(|error| {
                tracing::debug!(?error, "a chunk of live sound can't be decoded, so it is silence");
                vec![0; FRAMES * FRAME_BYTES]
            })
        });
        chunk::write_for_page(&kept.chunk, std::slice::from_ref(pcm), &mut body);
        previous = Some(kept);
    }
    body
}

/// Decodes a chunk, with the end of the previous one as preroll.
fn decode(previous: Option<&LiveChunk>, chunk: &LiveChunk) -> Result<Vec<u8>, ErrorCode> {
    let mut decoder = Decoder::new(Channels::Stereo, SampleRate::Hz48000)?;
    let mut samples = [0; 2 * PACKET_FRAMES];
    let uses_fec = false;
    for packet in previous.iter().flat_map(|chunk| &chunk.packets).skip(PACKETS - PREROLL_PACKETS) {
        decoder.decode_to_slice(packet, &mut samples, uses_fec)?;
    }

    let mut pcm = Vec::with_capacity(FRAMES * FRAME_BYTES);
    for packet in &chunk.packets {
        decoder.decode_to_slice(packet, &mut samples, uses_fec)?;
        pcm.extend(samples.iter().copied().flat_map(u16::to_le_bytes));
    }
    Ok(pcm)
}
