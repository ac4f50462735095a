//! Chunks of live sound: their grid in shared time, their limits, and their encoding for the web
//! app.
//!
//! The grid is absolute, so a sender that restarts, or a node that takes a station over, needs no
//! log entry to continue a stream.

use crate::convert::{Malformed, check_count, cut_tag};
use crate::limits::TAG_BYTES_MAX;
use crate::time::{Flicks, SharedTime};
use crate::wire::v1::LiveChunk;

/// Frames per second.
pub const SAMPLE_RATE: u32 = 48_000;
/// The frames of one Opus packet: 20 ms.
pub const PACKET_FRAMES: usize = 960;
/// The packets of a chunk.
pub const PACKETS: usize = 25;
/// The frames of a chunk.
pub const FRAMES: usize = PACKETS * PACKET_FRAMES;
/// How long a chunk sounds.
pub const LENGTH: Flicks = Flicks::from_millis(500);
/// The most bytes in all packets of a chunk: 320 kbit/s.
pub const BYTES_MAX: usize = 20_000;
/// The most chunks in one push, so that it stays within the limit of a request.
pub const PUSHED_MAX: usize = 3;
/// The most chunks in one answer to a listener.
pub const FETCHED_MAX: usize = 8;

/// When the first frame of a chunk is due.
pub const fn due(number: i64) -> SharedTime {
    SharedTime(number.saturating_mul(LENGTH.0))
}

/// The number of the chunk that sounds at `time`.
pub const fn number_at(time: SharedTime) -> i64 {
    time.0.div_euclid(LENGTH.0)
}

/// Makes any text valid as a chunk's title or as a sender's error message.
pub fn clean_text(text: &str) -> String {
    cut_tag(text.replace(char::is_control, " ").trim().to_owned())
}

/// Checks a chunk's title or a sender's error message.
pub fn check_text(text: &str) -> Result<(), Malformed> {
    check_count("the length of a stream's text", text.len(), TAG_BYTES_MAX)?;
    if text.contains(char::is_control) {
        return Err(Malformed::Contradiction("a stream's text has control characters"));
    }
    Ok(())
}

/// Checks a chunk's size and title, and that its packets fill exactly its length.
pub fn check(chunk: &LiveChunk) -> Result<(), Malformed> {
    check_text(&chunk.title)?;
    check_count("the size of a chunk", chunk.packets.iter().map(Vec::len).sum(), BYTES_MAX)?;

    let is_whole = |packet: &Vec<u8>| packet_frames(packet) == Some(PACKET_FRAMES);
    if chunk.packets.len() != PACKETS || !chunk.packets.iter().all(is_whole) {
        return Err(Malformed::Contradiction("a chunk is not 25 Opus packets of 20 ms"));
    }
    Ok(())
}

/// The frames that an Opus packet decodes to, by its table of contents (RFC 6716, section 3.1).
fn packet_frames(packet: &[u8]) -> Option<usize> {
    let toc = *packet.first()?;
    let config = usize::from(toc >> 3);
    let opus_frame_length = match config {
        // SILK: 10, 20, 40 or 60 ms.
        0..12 => [480, 960, 1920, 2880][config % 4],
        // Hybrid: 10 or 20 ms.
        12..16 => 480 << (config % 2),
        // CELT: 2.5, 5, 10 or 20 ms.
        _ => 120 << (config % 4),
    };

    // The two lowest bits say how many Opus frames follow, or that the next byte has the count.
    let opus_frame_count = match toc & 3 {
        0 => 1,
        1 | 2 => 2,
        _ => usize::from(packet.get(1)? & 0x3f),
    };
    Some(opus_frame_length * opus_frame_count)
}

/// Appends a validated chunk to a response for the web app.
///
/// The chunk's number comes first, as a little-endian `i64`. Its title and each of `parts` follow,
/// each prefixed with its length in bytes as a little-endian `u32`. The parts are the chunk's
/// packets, or its decoded frames as a single part.
pub fn write_for_page(chunk: &LiveChunk, parts: &[Vec<u8>], out: &mut Vec<u8>) {
    out.extend(chunk.number.to_le_bytes());
    for bytes in [chunk.title.as_bytes()].into_iter().chain(parts.iter().map(Vec::as_slice)) {
        out.extend((bytes.len() as u32).to_le_bytes());
        out.extend_from_slice(bytes);
    }
}

#[cfg(test)]
mod tests {
    use proptest::collection::vec;
    use proptest::prelude::*;

    use super::*;

    /// 20 ms of stereo silence, as libopus encodes it.
    const SILENCE: [u8; 3] = [0xfc, 0xff, 0xfe];

    fn silent() -> LiveChunk {
        LiveChunk { packets: vec![SILENCE.to_vec(); PACKETS], ..LiveChunk::default() }
    }

    #[test]
    fn a_chunk_must_fill_half_a_second_within_the_limits() {
        assert_eq!(check(&silent()), Ok(()));

        let with_first = |packet: Vec<u8>| {
            let mut chunk = silent();
            chunk.packets[0] = packet;
            check(&chunk).is_ok()
        };
        assert!(with_first(vec![0xf5, 0, 0]), "two frames of 10 ms");
        assert!(with_first(vec![0xe7, 8]), "eight frames of 2.5 ms");
        assert!(!with_first(vec![0xfd, 0, 0]), "40 ms");
        assert!(!with_first(vec![0xff]), "no count");
        assert!(!with_first(Vec::new()));
        assert!(!with_first(vec![0xfc; BYTES_MAX]));

        assert!(check(&LiveChunk::default()).is_err());
        assert!(check(&LiveChunk { title: "\u{1b}[2J".to_owned(), ..silent() }).is_err());
    }

    #[test]
    fn each_part_for_a_page_is_prefixed_with_its_length() {
        let chunk = LiveChunk { number: 258, title: "A".to_owned(), ..LiveChunk::default() };
        let mut out = Vec::new();
        write_for_page(&chunk, &[vec![7, 8]], &mut out);
        assert_eq!(out, [2, 1, 0, 0, 0, 0, 0, 0, 1, 0, 0, 0, b'A', 2, 0, 0, 0, 7, 8]);
    }

    proptest! {
        #[test]
        fn every_instant_falls_within_its_chunk(flicks in -(1_i64 << 60)..1 << 60) {
            let time = SharedTime(flicks);
            prop_assert!(due(number_at(time)) <= time && time < due(number_at(time) + 1));
        }

        #[test]
        fn a_cleaned_text_passes(letters in vec(any::<char>(), 0..400)) {
            prop_assert!(check_text(&clean_text(&String::from_iter(letters))).is_ok());
        }

        #[test]
        fn only_packets_of_20_ms_pass(packet in vec(any::<u8>(), 0..4)) {
            // The length of a frame in each configuration, in tenths of a ms: table 2 of RFC 6716.
            let silk = [100, 200, 400, 600].repeat(3);
            let tenths = [silk, [100, 200].repeat(2), [25, 50, 100, 200].repeat(4)].concat();
            let stated = packet.get(1).map_or(0, |count| usize::from(count % 64));
            let length = packet.first().map(|contents| {
                tenths[usize::from(contents / 8)] * [1, 2, 2, stated][usize::from(contents % 4)]
            });

            let chunk = LiveChunk { packets: vec![packet; PACKETS], ..silent() };
            prop_assert_eq!(check(&chunk).is_ok(), length == Some(200));
        }
    }
}
