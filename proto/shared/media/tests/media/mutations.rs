//! Truncates and mutates real files of every format. Nothing may panic, and a file that is accepted
//! must decode and segment to exactly the length that inspection found.
#![allow(missing_docs)]

use std::io::Cursor;

use jam_media::{Decoder, Refusal, SongInfo, Source, cut, inspect, source};

use crate::common::{LIMITS, Songs, read_all};
use crate::crafted::noise;

/// File names, each with the ffmpeg options that produce it.
const FORMATS: &[(&str, &[&str])] = &[
    ("a.wav", &[]),
    ("float.wav", &["-c:a", "pcm_f32le"]),
    ("a.aiff", &[]),
    ("a.flac", &[]),
    ("flac.ogg", &["-c:a", "flac"]),
    ("alac.m4a", &["-c:a", "alac"]),
    ("a.mp3", &[]),
    ("untagged.mp3", &["-write_xing", "0", "-id3v2_version", "0"]),
    ("a.m4a", &[]),
    ("fast.m4a", &["-movflags", "faststart"]),
    ("fragments.m4a", &["-movflags", "frag_keyframe+empty_moov"]),
    ("a.aac", &[]),
    ("a.ogg", &["-c:a", "libvorbis"]),
    ("a.opus", &["-c:a", "libopus"]),
    ("opus.mp4", &["-c:a", "libopus"]),
    ("a.webm", &["-c:a", "libopus"]),
    ("live.webm", &["-c:a", "libopus", "-live", "1"]),
    ("a.mp2", &[]),
    ("pcm.caf", &["-c:a", "pcm_s16be"]),
    ("alac.caf", &["-c:a", "alac"]),
    ("opus.caf", &["-c:a", "libopus"]),
];

/// Calls `check` with half a second of audio in each format.
fn for_each_format(mut check: impl FnMut(&str, Vec<u8>)) {
    let songs = Songs::new();
    songs.original_of("original.wav", 44_100, 22_100);
    for (name, options) in FORMATS {
        songs.ffmpeg("original.wav", options, name);
        check(name, songs.bytes(name));
    }
}

fn in_memory(bytes: &[u8]) -> Source {
    source(Cursor::new(bytes.to_vec()), bytes.len() as u64)
}

/// Asserts that inspection is repeatable, and that an accepted file decodes and segments to the
/// length that was found. Returns the result of the inspection.
fn check_consistency(bytes: &[u8], what: &str) -> Result<SongInfo, Refusal> {
    let found = inspect(in_memory(bytes), LIMITS);
    assert_eq!(found, inspect(in_memory(bytes), LIMITS), "{what}");
    let info = found?;
    assert!(info.frames > 0 && info.sample_rate > 0, "{what}: {info:?}");

    let song = Decoder::open(in_memory(bytes), info.frames, info.sample_rate);
    let mut song = song.unwrap_or_else(|refusal| panic!("{what} was taken: {refusal}"));
    assert_eq!(read_all(&mut song).len() as u64, info.frames * 2, "{what}");
    song.seek(info.frames / 2);
    assert_eq!(read_all(&mut song).len() as u64, (info.frames - info.frames / 2) * 2, "{what}");

    match cut(in_memory(bytes), info.frames, info.sample_rate, |_, _| Ok::<_, Refusal>(())) {
        Ok(manifest) => assert_eq!(manifest.frames(), info.frames, "{what}"),
        Err(Refusal::Unsegmentable(_)) => {}
        Err(refusal) => panic!("{what} was taken: {refusal}"),
    }
    Ok(info)
}

#[test]
fn files_truncated_at_any_offset_are_handled_consistently() {
    for_each_format(|name, bytes| {
        let whole =
            check_consistency(&bytes, name).unwrap_or_else(|refusal| panic!("{name}: {refusal}"));

        // The offsets are dense at both ends of the file, and evenly spaced in between.
        let heads = (0..64).step_by(3);
        let middles = (0..40).map(|n| 64 + (bytes.len() - 128) * n / 40);
        let tails = (bytes.len() - 9..bytes.len()).step_by(2);
        for end in heads.chain(middles).chain(tails) {
            let what = format!("{name}, the first {end} of {} bytes", bytes.len());
            match check_consistency(&bytes[..end], &what) {
                Ok(info) => assert!(info.frames <= whole.frames + 2 * 1152, "{what}: {info:?}"),
                Err(refusal) => assert_eq!(refusal == Refusal::EmptyFile, end == 0, "{what}"),
            }
        }
    });
}

#[test]
fn randomly_mutated_files_are_handled_consistently() {
    for_each_format(|name, bytes| {
        for seed in 0..60 {
            let what = format!("{name}, seed {seed}");
            // Either result is fine. The helper's assertions are the test.
            let _ = check_consistency(&mutated(&bytes, seed), &what);
        }
    });
}

/// Applies one to four mutations: a flipped bit, bytes set to an extreme, or a range that is
/// removed, duplicated or overwritten. Half of them are near the start, where the headers are.
fn mutated(bytes: &[u8], seed: u64) -> Vec<u8> {
    let mut bytes = bytes.to_vec();
    let random_bytes = noise(64, seed.wrapping_mul(0x9e37_79b9_7f4a_7c15) + 1);

    for roll in random_bytes.chunks(8).take(1 + usize::from(random_bytes[0]) % 4) {
        let number = |at: usize| usize::from(roll[at]) << 8 | usize::from(roll[at + 1]);
        let range = if roll[1] % 2 == 0 { bytes.len() } else { bytes.len().min(2000) };
        let at = (number(2) << 8 | usize::from(roll[4])) % range;
        let end = (at + 1 + number(5) % 700).min(bytes.len());

        match roll[7] % 6 {
            0 => bytes[at] ^= 1 << (roll[5] % 8),
            1 => bytes[at..end.min(at + 4)].fill(0xff),
            2 => bytes[at..end.min(at + 4)].fill(0),
            3 => drop(bytes.drain(at..end)),
            4 => {
                let again = bytes[at..end].to_vec();
                bytes.splice(at..at, again);
            }
            _ => bytes[at..end].copy_from_slice(&noise(end - at, seed)),
        }
        if bytes.is_empty() {
            break;
        }
    }
    bytes
}

#[test]
fn text_and_noise_are_refused() {
    let pages = "<html><body>404: no such song</body></html>\n".repeat(2000);
    for bytes in
        [&b""[..], b"x", b"\xff", b"\xff\xfb", b"RIFF", b"OggS", b"fLaC", b"ID3", b"\0\0\0\x08ftyp"]
    {
        assert!(check_consistency(bytes, "a few bytes").is_err(), "{bytes:?}");
    }

    assert_eq!(check_consistency(pages.as_bytes(), "text"), Err(Refusal::NotAudio));

    for seed in 0..20 {
        let bytes = noise(40_000, seed);
        assert!(check_consistency(&bytes, "noise").is_err(), "seed {seed}");

        // The same noise follows the signature of each format.
        for magic in [
            &b"RIFF\xff\xff\0\0WAVEfmt "[..],
            b"fLaC\0\0\0\x22",
            b"OggS\0\x02",
            b"\xff\xfb\x90\x64",
            b"ID3\x04\0\0\0\0\x10\0",
        ] {
            let what = format!("noise behind {magic:?}, seed {seed}");
            // Either result is fine. The helper's assertions are the test.
            let _ = check_consistency(&[magic, &bytes].concat(), &what);
        }
    }
}
