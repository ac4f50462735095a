//! Opus, and its Ogg container (RFC 7845).

use std::io;

use ogg::{PacketWriteEndInfo, PacketWriter};
use opusic_c::{Application, Bitrate, Channels, Encoder, ErrorCode, SampleRate};

use super::{BLOCK_FRAMES, CHANNELS, RATE};

const BITS_PER_SECOND: u32 = 192_000;
const PACKET_BYTES_MAX: usize = 1275;
/// A decoder that joins a running encoder needs 80 ms to converge.
const PRE_SKIP_FRAMES: u16 = 3840;
const PAGE_PACKETS: u64 = 5;

pub(super) fn encoder() -> io::Result<impl FnMut(&[u8]) -> io::Result<Vec<u8>>> {
    let failed = |code: ErrorCode| io::Error::other(format!("libopus: {code:?}"));
    let mut encoder =
        Encoder::new(Channels::Stereo, SampleRate::Hz48000, Application::Audio).map_err(failed)?;
    encoder.set_bitrate(Bitrate::Value(BITS_PER_SECOND)).map_err(failed)?;
    // Players buffer bytes, so silence must not shrink.
    encoder.set_vbr(false).map_err(failed)?;

    Ok(move |block: &[u8]| {
        let samples: Vec<_> = block.as_chunks().0.iter().copied().map(u16::from_le_bytes).collect();
        let mut packet = [0; PACKET_BYTES_MAX];
        let length = encoder.encode_to_slice(&samples, &mut packet).map_err(failed)?;
        Ok(packet[..length].to_vec())
    })
}

/// One player's Ogg stream, which starts at position zero whenever it joins.
pub(crate) struct Ogg {
    writer: PacketWriter<'static, Vec<u8>>,
    serial: u32,
    packets: u64,
}

impl Ogg {
    /// The stream and its header pages.
    pub fn start(title: &str) -> io::Result<(Self, Vec<u8>)> {
        let mut writer = PacketWriter::new(Vec::new());
        let serial = rand::random();

        let skip = PRE_SKIP_FRAMES.to_le_bytes();
        let rate = RATE.to_le_bytes();
        let head = [&b"OpusHead\x01"[..], &[CHANNELS as u8], &skip, &rate, &[0; 3]].concat();
        let title = format!("TITLE={title}");
        let length = (title.len() as u32).to_le_bytes();
        let tags = [&b"OpusTags\x03\0\0\0Jam\x01\0\0\0"[..], &length, title.as_bytes()].concat();

        for packet in [head, tags] {
            writer.write_packet(packet, serial, PacketWriteEndInfo::EndPage, 0)?;
        }
        let pages = std::mem::take(writer.inner_mut());
        Ok((Self { writer, serial, packets: 0 }, pages))
    }

    /// The page that this packet completes, or nothing.
    pub fn push(&mut self, packet: &[u8]) -> io::Result<Vec<u8>> {
        self.packets += 1;
        let end = match self.packets % PAGE_PACKETS {
            0 => PacketWriteEndInfo::EndPage,
            _ => PacketWriteEndInfo::NormalPacket,
        };

        let position = self.packets * BLOCK_FRAMES as u64;
        self.writer.write_packet(packet.to_vec(), self.serial, end, position)?;
        Ok(std::mem::take(self.writer.inner_mut()))
    }
}
