//! Files that are crafted to exhaust a node's memory or time. Each must either be refused with a
//! specific code, or be accepted with its true length.
#![allow(missing_docs)]

use std::process::Command;

use jam_media::{Decoder, Refusal, cut, file, inspect};

use crate::common::{FRAMES, LIMITS, Songs, open, read_all};
use crate::crafted::{noise, patch, picture_tag, reboxed, vorbis_bomb, wav, words};

/// The memory that a process may use for any file here without large pictures, in MB. A normal
/// short song takes 5 to 7.
const MEMORY_MB: u64 = 64;

/// The result of ingesting a file in a process of its own.
struct Ingested {
    /// The song's length in frames, or the code of the refusal.
    outcome: String,
    /// The process's peak memory.
    mb: u64,
}

fn ingested(songs: &Songs, name: &str) -> Ingested {
    let test_binary = std::env::current_exe().expect("this test's own binary");
    let mut child = Command::new(test_binary);
    child.args(["--exact", "hostile::ingest_one", "--ignored", "--nocapture"]);
    let output = child.env("JAM_TEST_SONG", songs.path(name)).output().expect("it starts");

    let stdout = String::from_utf8_lossy(&output.stdout).into_owned();
    let line = stdout.lines().find_map(|line| line.strip_prefix("ingested "));
    let line = line.unwrap_or_else(|| panic!("{name}: {output:?}"));
    let (outcome, mb) = line.split_once(' ').expect("two words");
    Ingested { outcome: outcome.to_owned(), mb: mb.parse().expect("a number") }
}

#[track_caller]
fn check_refused(songs: &Songs, name: &str, code: &str) {
    let Ingested { outcome, mb } = ingested(songs, name);
    assert_eq!(outcome, code, "{name}");
    assert!(mb <= MEMORY_MB, "{name} took {mb} MB");
}

#[test]
#[ignore = "what the others start, with a song to ingest"]
fn ingest_one() {
    let path = std::env::var_os("JAM_TEST_SONG").expect("the name of a file");
    let open = || file(path.as_ref()).expect("the file was made before");
    let outcome = match inspect(open(), LIMITS) {
        Ok(info) => {
            let cut = cut(open(), info.frames, info.sample_rate, |_, _| Ok::<_, Refusal>(()));
            let manifest = cut.unwrap_or_else(|refusal| panic!("it was taken: {refusal}"));
            assert_eq!(manifest.frames(), info.frames);
            info.frames.to_string()
        }
        Err(refusal) => {
            // A player or segmenter that is given such a song must not crash either.
            if let Ok(mut song) = Decoder::open(open(), 200_000, 44_100) {
                assert_eq!(read_all(&mut song).len(), 400_000);
            }
            // Either result is fine, as long as it does not panic.
            let _ = cut(open(), 200_000, 44_100, |_, _| Ok::<_, Refusal>(()));
            refusal.code().to_owned()
        }
    };
    println!("\ningested {outcome} {}", peak_mb());
}

/// The peak resident memory, or 0 if the system does not report it.
fn peak_mb() -> u64 {
    let status = std::fs::read_to_string("/proc/self/status").unwrap_or_default();
    let line = status.lines().find_map(|line| line.strip_prefix("VmHWM:"));
    let kib = line.and_then(|line| line.split_whitespace().next()?.parse::<u64>().ok());
    kib.unwrap_or(0) / 1000
}

#[test]
fn impossible_headers_are_refused_and_placeholder_sizes_are_accepted() {
    let songs = Songs::new();
    let data = noise(200_000, 1);
    let all = data.len() as u32;
    let cases = [
        ("rate 0", wav(0, 2, 16, &data, all), "out_of_bounds"),
        ("rate 1", wav(1, 2, 16, &data, all), "out_of_bounds"),
        ("rate 4 GHz", wav(u32::MAX, 2, 16, &data, all), "out_of_bounds"),
        ("no channels", wav(44_100, 0, 16, &data, all), "not_audio"),
        ("65535 channels", wav(44_100, u16::MAX, 8, &data, all), "not_audio"),
        ("0 bits", wav(44_100, 2, 0, &data, all), "not_audio"),
    ];
    for (name, bytes, code) in cases {
        songs.put(name, &bytes);
        check_refused(&songs, name, code);
    }

    // A program that writes to a pipe can't know the sizes, and may leave all ones.
    let mut endless = wav(44_100, 2, 16, &data, u32::MAX);
    endless[4..8].fill(0xff);
    songs.put("endless.wav", &endless);
    let frames: u64 = ingested(&songs, "endless.wav").outcome.parse().expect("it is taken");
    assert_eq!(frames * 4, data.len() as u64);

    // Or it may leave a zero.
    songs.put("open.wav", &wav(44_100, 2, 16, &data, 0));
    let frames: u64 = ingested(&songs, "open.wav").outcome.parse().expect("it is taken");
    assert_eq!(frames * 4, data.len() as u64);

    songs.original("original.wav", 44_100);
    songs.ffmpeg("original.wav", &[], "a.aiff");
    let mut aiff = songs.bytes("a.aiff");
    let at = aiff.windows(4).position(|name| name == b"COMM").expect("its head") + 16;
    // The sample rate is an 80-bit float. It is set to 2^30, and then to less than 1.
    for (exponent, name) in [(0x40, "fast.aiff"), (0x3f, "slow.aiff")] {
        aiff[at..at + 10].copy_from_slice(&[exponent, 0x1d, 0x80, 0, 0, 0, 0, 0, 0, 0]);
        songs.put(name, &aiff);
        let Ingested { outcome, mb } = ingested(&songs, name);
        assert!(outcome.parse::<u64>().is_err() && mb <= MEMORY_MB, "{name}: {outcome}, {mb} MB");
    }
}

#[test]
fn declared_lengths_without_audio_are_not_believed() {
    let songs = Songs::new();
    songs.original("original.wav", 44_100);
    songs.ffmpeg("original.wav", &[], "a.flac");
    let mut flac = songs.bytes("a.flac");
    // The 36-bit frame count is set to its maximum.
    flac[21] |= 0x0f;
    flac[22..26].fill(0xff);
    songs.put("long.flac", &flac);
    check_refused(&songs, "long.flac", "too_long");

    // Four hours are within the limit, but the file does not hold them.
    flac[21] &= 0xf0;
    flac[22..26].copy_from_slice(&(4 * 3600 * 44_100u32).to_be_bytes());
    songs.put("longer.flac", &flac);
    check_refused(&songs, "longer.flac", "truncated");

    for (name, codec) in [("a.m4a", "aac"), ("alac.m4a", "alac"), ("opus.mp4", "libopus")] {
        songs.ffmpeg("original.wav", &["-c:a", codec], name);
        let mut bytes = songs.bytes(name);
        // The last packet is declared to last five hours, which keeps the song within the limit.
        patch(&mut bytes, b"stts", 24, 5 * 3600 * 44_100);
        songs.put("slow", &bytes);
        match codec {
            // These packets state their own length, which overrides the table.
            "aac" | "alac" => {
                let frames: u64 = ingested(&songs, "slow").outcome.parse().expect("it is taken");
                assert!(frames.abs_diff(FRAMES) <= 1, "{frames}");
            }
            _ => check_refused(&songs, "slow", "out_of_bounds"),
        }

        // The table declares four billion packets.
        let mut bytes = songs.bytes(name);
        patch(&mut bytes, b"stsz", 12, u32::MAX);
        songs.put("many", &bytes);
        let Ingested { outcome, mb } = ingested(&songs, "many");
        assert!(outcome.parse::<u64>().is_err() && mb <= MEMORY_MB, "{name}: {outcome}, {mb} MB");
    }
}

/// These files have megabytes of tables for almost no audio.
#[test]
fn mp4_tables_that_would_take_too_long_are_refused() {
    const PACKETS: u32 = 400_000;
    let songs = Songs::new();
    songs.original("original.wav", 44_100);
    songs.ffmpeg("original.wav", &["-c:a", "aac"], "a.m4a");
    let tables: [(&[u8; 4], Vec<u8>); 4] = [
        (b"stts", words([0, PACKETS].into_iter().chain((0..PACKETS).flat_map(|_| [1, 1024])))),
        (b"stsz", words([0, 0, PACKETS].into_iter().chain((0..PACKETS).map(|_| 4)))),
        (b"stsc", words([0, 1, 1, 1, 1])),
        (b"stco", words([0, PACKETS].into_iter().chain((0..PACKETS).map(|_| 60)))),
    ];
    songs.put("tables.m4a", &reboxed(&songs.bytes("a.m4a"), &tables));
    check_refused(&songs, "tables.m4a", "out_of_bounds");

    // This file has too many empty fragments.
    songs.ffmpeg("original.wav", &["-movflags", "frag_keyframe+empty_moov"], "fragments.m4a");
    let empty = b"\0\0\0\x18moof\0\0\0\x10mfhd\0\0\0\0\0\0\0\x01";
    let song = songs.bytes("fragments.m4a");
    songs.put("dust.m4a", &[&song[..], &empty.repeat(70_000)].concat());
    check_refused(&songs, "dust.m4a", "out_of_bounds");

    let free = b"\0\0\0\x08free";
    songs.put("boxes.m4a", &[&song[..], &free.repeat(1_000_000)].concat());
    check_refused(&songs, "boxes.m4a", "out_of_bounds");
}

#[test]
fn codebooks_that_would_take_gigabytes_are_refused() {
    let songs = Songs::new();
    songs.put("bomb.ogg", &vorbis_bomb());
    check_refused(&songs, "bomb.ogg", "out_of_bounds");
}

#[test]
fn huge_pictures_do_not_exhaust_memory() {
    let songs = Songs::new();
    songs.original("original.wav", 44_100);
    songs.ffmpeg("original.wav", &["-id3v2_version", "0"], "a.mp3");
    let song = songs.bytes("a.mp3");
    let picture = picture_tag(20 << 20);
    songs.put("art.mp3", &[&picture[..], &song].concat());
    let Ingested { outcome, mb } = ingested(&songs, "art.mp3");
    assert_eq!(outcome, FRAMES.to_string());
    assert!(mb <= 100, "20 MB of picture took {mb}");

    songs.put("gallery.mp3", &[&picture.repeat(5)[..], &song].concat());
    let Ingested { outcome, mb } = ingested(&songs, "gallery.mp3");
    // Tags of more than 16 MiB are skipped.
    assert_eq!(outcome, FRAMES.to_string());
    assert!(mb <= 100, "100 MiB of pictures took {mb}");

    // The first tag is truncated, and the second claims to be larger than the file.
    songs.put("cut.mp3", &picture[..3 << 20]);
    check_refused(&songs, "cut.mp3", "not_audio");
    let mut lying = picture_tag(1000);
    lying[6..10].fill(0x7f);
    songs.put("lying.mp3", &[&lying[..], &song].concat());
    let Ingested { outcome, mb } = ingested(&songs, "lying.mp3");
    assert!(outcome.parse::<u64>().is_err() && mb <= MEMORY_MB, "{outcome}, {mb} MB");
}

/// The frames after the junk are found again, and the length is that of all frames.
#[test]
fn junk_in_the_middle_of_an_mp3_is_skipped() {
    let songs = Songs::new();
    songs.original_of("original.wav", 44_100, 10 * 44_100);
    songs.lame(&["-b", "128"], "original.wav", "a.mp3");
    let song = songs.bytes("a.mp3");
    let whole = songs.info("a.mp3").frames;
    let middle = song.len() / 2;

    for seed in 0..40 {
        let junk = noise(1 + 300 * seed as usize, seed);
        songs.put("between.mp3", &[&song[..middle], &junk, &song[middle..]].concat());
        check_accepted(&songs, "between.mp3", whole);

        let behind = (middle + junk.len()).min(song.len() - 20_000);
        songs.put("instead.mp3", &[&song[..middle], &junk, &song[behind..]].concat());
        check_accepted(&songs, "instead.mp3", whole);
    }
}

fn check_accepted(songs: &Songs, name: &str, whole: u64) {
    let info = songs.info(name);
    // The length may be off by twenty packets of junk, and by the padding, which is no longer
    // recognized.
    assert!(info.frames.abs_diff(whole) <= 40 * 1152, "{} of {whole}", info.frames);

    let mut song = open(&songs.path(name), &info);
    assert_eq!(read_all(&mut song).len() as u64, info.frames * 2);
    assert_eq!(song.failure(), None);

    let source = file(&songs.path(name)).expect("it was just written");
    let manifest = cut(source, info.frames, info.sample_rate, |_, _| Ok::<_, Refusal>(()));
    assert_eq!(manifest.expect("it was taken").frames(), info.frames);
}
