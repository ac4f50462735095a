//! ffmpeg puts the same frames into each container, and they must come out unchanged.

use std::process::Command;
use std::sync::LazyLock;

use proptest::prelude::*;
use proptest::test_runner::RngSeed;

use super::aac::Adts;
use super::*;

const FRAGMENTED: &str = "-f mp4 -movflags empty_moov+default_base_moof -frag_duration 300000";
const VIDEO_FIRST: &str = "-f lavfi -i color=s=16x16:d=1 -map 1 -map 0 -c:v mpeg4";

static CONTAINERS: LazyLock<[Vec<u8>; 2]> =
    LazyLock::new(|| ["-f mpegts", FRAGMENTED].map(|muxer| encoded(&format!("-c:a aac {muxer}"))));

/// A second of 440 Hz.
fn encoded(options: &str) -> Vec<u8> {
    let mut command = Command::new("ffmpeg");
    command.args(["-nostdin", "-v", "error", "-f", "lavfi", "-i", "sine=f=440:d=1"]);
    let done = command.args(options.split(' ')).arg("-").output();
    let done = done.expect("ffmpeg is needed for this test; scripts/test installs it");
    assert!(done.status.success(), "{options}: {}", String::from_utf8_lossy(&done.stderr));
    done.stdout
}

fn demuxed(options: &str) -> Result<Vec<u8>, HlsError> {
    Demuxer::default().read(&encoded(options))
}

#[test]
fn each_container_yields_the_frames_that_went_into_it() {
    let aac = encoded("-c:a aac -f adts");
    let mp3 = encoded("-c:a libmp3lame -write_xing 0 -id3v2_version 0 -f mp3");
    assert!(aac_format(&aac).is_some() && aac_format(&mp3).is_none());

    for muxer in ["-f mpegts", FRAGMENTED] {
        for (options, frames) in [
            (format!("-c:a aac {muxer}"), &aac),
            (format!("{VIDEO_FIRST} -c:a aac {muxer}"), &aac),
            (format!("-c:a libmp3lame {muxer}"), &mp3),
        ] {
            assert!(demuxed(&options).as_ref() == Ok(frames), "{options}");
        }
    }
    assert!(demuxed("-c:a aac -write_id3v2 1 -f adts") == Ok(aac));
}

#[test]
fn a_segment_may_continue_the_previous_one() {
    let [transport, mp4] = &*CONTAINERS;
    let first_fragment = mp4.windows(4).position(|kind| kind == b"moof").expect("a fragment") - 4;
    for (whole, cut) in [(transport, 5 * 188), (mp4, first_fragment)] {
        let mut demuxer = Demuxer::default();
        let mut sound = demuxer.read(&whole[..cut]).expect("the start");
        sound.extend(demuxer.read(&whole[cut..]).expect("the rest"));
        assert!(Demuxer::default().read(whole) == Ok(sound));
    }
}

#[test]
fn other_codecs_are_named() {
    assert_eq!(demuxed("-c:a ac3 -f mpegts"), Err(HlsError::Codec("Dolby Digital")));
    assert_eq!(demuxed(&format!("-c:a libopus {FRAGMENTED}")), Err(HlsError::Codec("Opus")));
}

#[test]
fn he_aac_gets_the_header_of_its_core() {
    let header = |config: &[u8]| Adts::from_config(config).and_then(|adts| adts.header(100));
    // Stereo at 24 kHz, with and without SBR to 48 kHz.
    assert_eq!(header(&[0x2b, 0x11, 0x88, 0x00]), Ok([0xff, 0xf1, 0x58, 0x80, 0x0d, 0x7f, 0xfc]));
    assert_eq!(header(&[0x2b, 0x11, 0x88, 0x00]), header(&[0x13, 0x10]));
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

    #[test]
    fn a_damaged_segment_yields_no_more_than_its_bytes_allow(
        container in 0..2usize,
        changes in prop::collection::vec((0..1000usize, any::<u8>()), 1..12),
        length in 0..20_000usize,
    ) {
        let mut bytes = CONTAINERS[container].clone();
        for (offset, byte) in changes {
            bytes[offset] = byte;
        }
        bytes.truncate(length);
        let sound = Demuxer::default().read(&bytes).unwrap_or_default();
        prop_assert!(sound.len() <= 8 * bytes.len());
    }
}
