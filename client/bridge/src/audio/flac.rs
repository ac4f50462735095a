//! FLAC (RFC 9639), one frame for each block.

use std::io;

use crc::{CRC_8_SMBUS, CRC_16_UMTS, Crc};
use flacenc::bitsink::MemSink;
use flacenc::component::{BitRepr, StreamInfo};
use flacenc::error::Verify;
use flacenc::source::{Fill, FrameBuf};

use super::{BLOCK_FRAMES, CHANNELS, RATE};

static HEADER_CRC: Crc<u8> = Crc::<u8>::new(&CRC_8_SMBUS);
static FRAME_CRC: Crc<u16> = Crc::<u16>::new(&CRC_16_UMTS);
/// Frame numbers have 31 bits, which last 16 months.
const NUMBER_MASK: u32 = u32::MAX >> 1;

/// The signature and STREAMINFO, with the frame sizes, length and checksum unknown.
pub(crate) fn header() -> Vec<u8> {
    let block = (BLOCK_FRAMES as u16).to_be_bytes();
    let format = u64::from(RATE) << 44 | (CHANNELS as u64 - 1) << 41 | (16 - 1) << 36;
    [&b"fLaC\x80\0\0\x22"[..], &block, &block, &[0; 6], &format.to_be_bytes(), &[0; 16]].concat()
}

pub(super) fn encoder() -> io::Result<impl FnMut(&[u8]) -> io::Result<Vec<u8>>> {
    let mut config = flacenc::config::Encoder::default();
    // Fixed predictors alone are cheaper for both sides, and a LAN has room for the difference.
    config.subframe_coding.use_lpc = false;
    let config = config.into_verified().map_err(|(_, error)| failed(error))?;
    let info = StreamInfo::new(RATE as usize, CHANNELS, 16).map_err(failed)?;
    let mut samples = FrameBuf::with_size(CHANNELS, BLOCK_FRAMES).map_err(failed)?;
    let mut number = 0;
    Ok(move |block: &[u8]| {
        samples.fill_le_bytes(block, 2).map_err(failed)?;
        let frame = flacenc::encode_fixed_size_frame(&config, &samples, number as usize, &info);
        number = (number + 1) & NUMBER_MASK;
        let mut bytes = MemSink::<u8>::new();
        frame.map_err(failed)?.write(&mut bytes).map_err(failed)?;
        Ok(bytes.into_inner())
    })
}

fn failed(error: impl std::fmt::Display) -> io::Error {
    io::Error::other(error.to_string())
}

/// One of the encoder's frames for a player of the stream.
///
/// Players take the frame number for the position, so each player's frames count from zero. They also wait for a number of
/// bytes before they decode, so silence is sent uncompressed.
pub(crate) fn reframe(frame: &[u8], number: u32) -> Vec<u8> {
    const LEFT_RIGHT_16_BITS: u8 = 0x18;
    const VERBATIM: u8 = 0x02;
    // Four fixed bytes, the number, two bytes of block size, and a checksum.
    let number_end = 4 + frame[4].leading_ones().max(1) as usize;
    let subframes = &frame[number_end + 3..frame.len() - 2];
    let silent = subframes.iter().all(|byte| *byte == 0);
    let mut out = frame[..3].to_vec();
    out.push(if silent { LEFT_RIGHT_16_BITS } else { frame[3] });
    out.extend(coded_number(number & NUMBER_MASK));
    out.extend_from_slice(&frame[number_end..number_end + 2]);
    out.push(HEADER_CRC.checksum(&out));
    if silent {
        for _ in 0..CHANNELS {
            out.push(VERBATIM);
            out.extend_from_slice(&[0; BLOCK_FRAMES * 2]);
        }
    } else {
        out.extend_from_slice(subframes);
    }
    out.extend(FRAME_CRC.checksum(&out).to_be_bytes());
    out
}

/// UTF-8, extended to 31 bits.
pub(crate) fn coded_number(number: u32) -> Vec<u8> {
    if number < 0x80 {
        return vec![number as u8];
    }
    let following = (number.ilog2() - 1) / 5;
    let first = !(0x7f >> following) | (number >> (6 * following)) as u8;
    let rest = (0..following).rev().map(|index| 0x80 | ((number >> (6 * index)) as u8 & 0x3f));
    std::iter::once(first).chain(rest).collect()
}
