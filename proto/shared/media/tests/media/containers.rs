//! Songs in less common containers: WebM, Matroska, CAF, AIFF, fragmented MP4, and MPEG audio with
//! and without a RIFF wrapper.
#![allow(missing_docs)]

use jam_media::{Refusal, Tags};

use crate::common::{FRAMES, Songs, read_all};
use crate::segmented::{EXACT, OPUS, check_segments};

/// 3 s at 48 kHz. With the encoder's delay, this is not a multiple of Opus's 20 ms packets.
const FRAMES_48K: u64 = 144_000;
const LONG: u64 = 540_017;

fn samples(songs: &Songs, name: &str) -> Vec<f32> {
    read_all(&mut songs.open(name, &songs.info(name)))
}

#[test]
fn opus_in_webm_is_the_same_as_in_ogg() {
    let songs = Songs::new();
    songs.original_of("original.wav", 48_000, FRAMES_48K);
    songs.ffmpeg("original.wav", &["-b:a", "96k", "-metadata", "title=Ttl"], "a.opus");
    let expected = songs.info("a.opus");
    assert_eq!(expected.frames, FRAMES_48K);

    let tags = ["-metadata", "title=Ttl", "-metadata", "artist=Ann", "-metadata", "album=Alb"];
    for name in ["a.webm", "a.mkv"] {
        let options = [&["-c:a", "libopus", "-b:a", "96k"][..], &tags].concat();
        songs.ffmpeg("original.wav", &options, name);
        let info = songs.info(name);
        assert_eq!((info.frames, info.sample_rate), (FRAMES_48K, 48_000), "{name}");
        assert_eq!((info.codec.as_str(), info.missing_frames), ("opus", 0), "{name}");
        let Tags { title, artist, album, .. } = &info.tags;
        let shown = [title, artist, album].map(|text| text.as_deref());
        assert_eq!(shown, [Some("Ttl"), Some("Ann"), Some("Alb")], "{name}");
        assert_eq!(info.loudness, expected.loudness, "{name}");
        assert!(samples(&songs, name) == samples(&songs, "a.opus"), "{name}");
    }

    // ffmpeg stores this title as the name of the track, not of the file.
    songs.ffmpeg("a.opus", &["-c", "copy"], "track.webm");
    assert_eq!(songs.info("track.webm").tags.title.as_deref(), Some("Ttl"));

    for (to, options) in [
        // The clusters have unknown sizes, as in a recording made in a browser.
        ("live.webm", &["-c", "copy", "-live", "1"][..]),
        ("small.webm", &["-c", "copy", "-cluster_time_limit", "500"]),
    ] {
        songs.ffmpeg("a.webm", options, to);
        assert_eq!(songs.info(to).frames, FRAMES_48K, "{to}");
    }
}

#[test]
fn opus_in_webm_is_segmented_correctly() {
    let songs = Songs::new();
    songs.original_of("original.wav", 44_100, LONG);
    for (to, options) in [
        ("a.webm", &["-b:a", "96k"][..]),
        ("mono.webm", &["-b:a", "24k", "-ac", "1"]),
        ("long.webm", &["-b:a", "64k", "-frame_duration", "60"]),
        ("short.mkv", &["-b:a", "96k", "-frame_duration", "2.5", "-application", "lowdelay"]),
    ] {
        check_segments(
            &songs.ffmpeg("original.wav", &[&["-c:a", "libopus"], options].concat(), to),
            OPUS,
        );
    }
}

#[test]
fn the_audio_track_of_a_video_is_found() {
    let songs = Songs::new();
    songs.original_of("original.wav", 48_000, FRAMES_48K);
    let film = ["-f", "lavfi", "-i", "color=s=64x64:r=5:d=4", "-c:v", "mpeg4", "-c:a", "libopus"];
    songs.ffmpeg("original.wav", &film, "film.mkv");
    let info = songs.info("film.mkv");
    assert_eq!((info.frames, info.missing_frames), (FRAMES_48K, 0));
}

#[test]
fn a_truncated_webm_is_accepted_only_if_little_is_missing() {
    let songs = Songs::new();
    songs.original_of("original.wav", 48_000, FRAMES_48K);
    songs.ffmpeg("original.wav", &["-c:a", "libopus", "-b:a", "96k"], "a.webm");
    let whole = songs.bytes("a.webm");

    songs.put("nearly.webm", &whole[..whole.len() - 300]);
    let nearly = songs.info("nearly.webm");
    assert!((1..=2880).contains(&nearly.missing_frames), "{}", nearly.missing_frames);
    assert!(nearly.frames >= FRAMES_48K - 2880, "{}", nearly.frames);

    songs.put("half.webm", &whole[..whole.len() / 2]);
    assert!(matches!(songs.inspect("half.webm"), Err(Refusal::Truncated(_))));
}

#[test]
fn unsupported_codecs_in_matroska_are_refused_by_name() {
    let songs = Songs::new();
    songs.original("original.wav", 44_100);
    for (to, codec, named) in [
        ("a.webm", "libvorbis", "Vorbis"),
        ("flac.mkv", "flac", "FLAC"),
        ("mp3.mkv", "libmp3lame", "MP3"),
        ("aac.mkv", "aac", "AAC"),
        ("ac3.mkv", "ac3", "AC-3"),
        ("pcm.mkv", "pcm_s16le", "Matroska"),
    ] {
        songs.ffmpeg("original.wav", &["-c:a", codec], to);
        let refusal = songs.inspect(to).expect_err(to);
        assert_eq!(refusal.code(), "foreign_format", "{to}");
        assert!(refusal.to_string().contains(named), "{to}: {refusal}");
    }
}

/// Encoders list the last packet at full length in CAF's table. Its own header has the true length.
#[test]
fn lossless_in_caf_is_exact() {
    let songs = Songs::new();
    songs.original_of("original.wav", 44_100, LONG);
    for (to, options) in [
        ("alac.caf", &["-c:a", "alac"][..]),
        ("alac24.caf", &["-c:a", "alac", "-sample_fmt", "s32p"]),
        ("mono.caf", &["-c:a", "alac", "-ac", "1"]),
        ("le.caf", &["-c:a", "pcm_s16le"]),
        ("be.caf", &["-c:a", "pcm_s24be"]),
        ("float.caf", &["-c:a", "pcm_f32be"]),
    ] {
        let path = songs.ffmpeg("original.wav", options, to);
        assert_eq!(songs.info(to).frames, LONG, "{to}");
        check_segments(&path, EXACT);
        if !to.starts_with("mono") {
            assert!(samples(&songs, to) == samples(&songs, "original.wav"), "{to}");
        }
    }

    songs.ffmpeg("original.wav", &["-c:a", "pcm_s16le", "-ac", "6"], "six.caf");
    assert_eq!(songs.inspect("six.caf").map_err(|refusal| refusal.code()), Err("channel_layout"));
}

#[test]
fn a_caf_is_read_with_tags_placeholder_sizes_and_truncation() {
    let songs = Songs::new();
    songs.original_of("original.wav", 48_000, FRAMES_48K);
    let tags = ["title=Ttl", "artist=Ann", "album=Alb", "track=3/9"];
    let tags: Vec<_> = tags.iter().flat_map(|tag| ["-metadata", tag]).collect();
    for (name, codec) in [("a.caf", "pcm_s16le"), ("alac.caf", "alac")] {
        songs.ffmpeg("original.wav", &[&["-c:a", codec], &tags[..]].concat(), name);
        let info = songs.info(name);
        let whole = songs.bytes(name);
        let Tags { title, artist, album, track_number, .. } = &info.tags;
        let shown = [title, artist, album].map(|text| text.as_deref());
        assert_eq!(shown, [Some("Ttl"), Some("Ann"), Some("Alb")], "{name}");
        assert_eq!((*track_number, info.frames), (Some(3), FRAMES_48K), "{name}");

        let data = whole.windows(4).position(|four| four == b"data").expect("its sound");
        if codec == "alac" {
            // The packet table follows the packets, so truncation removes it.
            songs.put("cut.caf", &whole[..whole.len() / 2]);
            let refusal = songs.inspect("cut.caf").expect_err("it can't be played");
            assert_eq!(refusal.code(), "truncated");
            continue;
        }

        // The size is a placeholder.
        let mut open = whole.clone();
        open[data + 4..data + 12].fill(0xff);
        songs.put("open.caf", &open);
        assert_eq!((songs.info("open.caf").frames, 0), (FRAMES_48K, info.missing_frames));

        songs.put("cut.caf", &whole[..whole.len() - 402]);
        let cut = songs.info("cut.caf");
        assert_eq!((cut.frames, cut.missing_frames), (FRAMES_48K - 101, 101));

        songs.put("half.caf", &whole[..whole.len() / 2]);
        assert!(matches!(songs.inspect("half.caf"), Err(Refusal::Truncated(_))));
    }
}

#[test]
fn an_aiff_is_read_with_placeholder_sizes_an_author_and_other_encodings() {
    let songs = Songs::new();
    songs.original_of("original.wav", 48_000, FRAMES_48K);
    songs.ffmpeg("original.wav", &["-metadata", "title=Ttl"], "a.aiff");
    let whole = songs.bytes("a.aiff");
    let sound = whole.windows(4).position(|four| four == b"SSND").expect("its sound") + 4;

    // These are the sizes that ffmpeg and sox write to a pipe.
    for (form, size) in [(0u32, 0u32), (u32::MAX, u32::MAX), (0x7f00_0036, 0x7f00_0008)] {
        let mut open = whole.clone();
        open[4..8].copy_from_slice(&form.to_be_bytes());
        open[sound..sound + 4].copy_from_slice(&size.to_be_bytes());
        songs.put("open.aiff", &open);
        let info = songs.info("open.aiff");
        assert_eq!((info.frames, info.missing_frames), (FRAMES_48K, 0), "{size:x}");
    }

    // The author is used as the artist.
    let author = [b"AUTH\0\0\0\x03Ann\0", &whole[12..]].concat();
    let size = (author.len() as u32 + 4).to_be_bytes();
    songs.put("author.aiff", &[b"FORM", &size[..], &whole[8..12], &author].concat());
    assert_eq!(songs.info("author.aiff").tags.artist.as_deref(), Some("Ann"));

    songs.ffmpeg("original.wav", &["-c:a", "pcm_s16le"], "little.aiff");
    assert_eq!(songs.info("little.aiff").frames, FRAMES_48K);

    songs.ffmpeg("original.wav", &["-c:a", "adpcm_ima_qt"], "adpcm.aiff");
    assert!(
        matches!(songs.inspect("adpcm.aiff"), Err(Refusal::Foreign(what)) if what.to_string().contains("ADPCM"))
    );
}

#[test]
fn opus_in_caf_is_trimmed_as_its_packet_table_says() {
    let songs = Songs::new();
    songs.original_of("original.wav", 48_000, FRAMES_48K);
    songs.ffmpeg("original.wav", &["-c:a", "libopus"], "a.opus");
    let path = songs.ffmpeg("a.opus", &["-c", "copy"], "a.caf");
    // ffmpeg records neither the encoder's delay nor its padding.
    let info = songs.info("a.caf");
    assert_eq!((info.frames, info.missing_frames), (151 * 960, 0));
    check_segments(&path, OPUS);

    // With the length and the delay in the packet table, it matches the Ogg file.
    let table = songs.bytes("a.caf").windows(4).position(|name| name == b"pakt").expect("a table");
    let mut bytes = songs.bytes("a.caf");
    bytes[table + 20..table + 28].copy_from_slice(&FRAMES_48K.to_be_bytes());
    bytes[table + 28..table + 32].copy_from_slice(&312u32.to_be_bytes());
    songs.put("primed.caf", &bytes);
    let primed = samples(&songs, "primed.caf");
    let ogg = samples(&songs, "a.opus");
    assert_eq!(primed.len() as u64, FRAMES_48K * 2);
    assert!(primed == ogg);
}

/// ffmpeg can't write such a file, so it is built from the packets of an ADTS file.
#[test]
fn aac_in_caf_has_its_exact_length() {
    let songs = Songs::new();
    songs.original("original.wav", 44_100);
    songs.ffmpeg("original.wav", &["-c:a", "aac", "-aac_pns", "0"], "a.aac");

    let adts = songs.bytes("a.aac");
    let mut rest = &adts[..];
    let mut data = vec![0; 4];
    let mut table = Vec::new();
    let mut packets = 0u64;
    while let [_, _, _, a, b, c, ..] = *rest {
        let length = usize::from(a & 3) << 11 | usize::from(b) << 3 | usize::from(c >> 5);
        data.extend(&rest[7..length]);
        table.extend([((length - 7) >> 7) as u8 | 0x80, ((length - 7) & 0x7f) as u8]);
        packets += 1;
        rest = &rest[length..];
    }

    let padding = (packets * 1024 - 1024 - FRAMES) as u32;
    let mut caf = b"caff\0\x01\0\0".to_vec();
    let mut chunk = |name: &[u8; 4], body: &[u8]| {
        caf.extend(name);
        caf.extend((body.len() as u64).to_be_bytes());
        caf.extend(body);
    };
    let description =
        [&44_100f64.to_be_bytes()[..], b"aac \0\0\0\x02\0\0\0\0\0\0\x04\0\0\0\0\x02\0\0\0\0"];
    chunk(b"desc", &description.concat());
    let head = [packets.to_be_bytes(), FRAMES.to_be_bytes()].concat();
    let trims = [1024u32.to_be_bytes(), padding.to_be_bytes()].concat();
    chunk(b"pakt", &[head, trims, table].concat());
    chunk(b"data", &data);

    let path = songs.put("a.caf", &caf);
    let info = songs.info("a.caf");
    assert_eq!((info.frames, info.codec.as_str()), (FRAMES, "aac"));
    check_segments(&path, EXACT);

    songs.ffmpeg("a.aac", &["-c", "copy"], "a.m4a");
    let caf = samples(&songs, "a.caf");
    let raw = samples(&songs, "a.aac");
    assert!(caf[..] == raw[2048..][..caf.len()]);
}

/// In a file for DASH, each fragment is preceded by an index (`sidx`) that covers only that
/// fragment.
#[test]
fn an_mp4_is_played_to_the_end_of_its_last_fragment() {
    let songs = Songs::new();
    songs.original("original.wav", 44_100);
    let aac = ["-c:a", "aac", "-aac_pns", "0"];
    songs.ffmpeg("original.wav", &aac, "a.aac");
    let dash = ["-movflags", "+dash", "-frag_duration", "500000"];
    songs.ffmpeg("original.wav", &[&aac[..], &dash].concat(), "dash.m4a");

    let indices = songs.bytes("dash.m4a").windows(4).filter(|name| *name == b"sidx").count();
    assert!(indices > 2, "{indices}");
    assert!(samples(&songs, "dash.m4a") == samples(&songs, "a.aac"));
}

#[test]
fn mp2_is_decoded_and_segmented() {
    let songs = Songs::new();
    songs.original_of("original.wav", 44_100, LONG);
    for (to, options) in [
        ("a.mp2", &["-b:a", "192k"][..]),
        ("mono.mp2", &["-b:a", "64k", "-ac", "1"]),
        ("low.mp2", &["-b:a", "64k", "-ar", "22050"]),
    ] {
        let path = songs.ffmpeg("original.wav", options, to);
        let info = songs.info(to);
        let expected = LONG * u64::from(info.sample_rate) / 44_100;
        assert_eq!(info.frames % 1152, 0, "{to}");
        assert!(info.frames - expected < 2 * 1152, "{to}: {}", info.frames);
        assert_eq!((info.codec.as_str(), info.missing_frames), ("mp2", 0), "{to}");
        check_segments(&path, EXACT);
    }

    // Apart from the delay of the encoder's and decoder's filters, it matches the original.
    let found = samples(&songs, "a.mp2");
    let original = samples(&songs, "original.wav");
    let off = |shift: usize| {
        let pairs = found[shift * 2..].iter().zip(&original).skip(20_000).take(40_000);
        pairs.map(|(found, original)| (found - original).powi(2)).sum::<f32>()
    };
    let best = (0..1200).map(off).fold(f32::MAX, f32::min);
    let power: f32 = original.iter().skip(20_000).take(40_000).map(|sample| sample.powi(2)).sum();
    assert!(best < power / 15.0, "{best} of {power}");
}

#[test]
fn mpeg_audio_in_riff_decodes_like_the_bare_file() {
    let songs = Songs::new();
    songs.original("original.wav", 44_100);
    songs.lame(&["-b", "128"], "original.wav", "a.mp3");
    songs.ffmpeg("original.wav", &["-b:a", "192k"], "a.mp2");
    for (bare, format) in [("a.mp3", 0x55u16), ("a.mp2", 0x50)] {
        let sound = songs.bytes(bare);
        let format =
            [&format.to_le_bytes()[..], b"\x02\0\x44\xac\0\0\x80\x3e\0\0\x01\0\0\0"].concat();
        let title = b"INFOINAM\x04\0\0\0Ttl\0";
        let mut riff = b"RIFF\0\0\0\0WAVE".to_vec();
        for (name, body) in [(b"fmt ", &format[..]), (b"LIST", title), (b"data", &sound)] {
            riff.extend(name);
            riff.extend((body.len() as u32).to_le_bytes());
            riff.extend(body);
        }

        songs.put("a.wav", &riff);
        let found = songs.info("a.wav");
        let expected = songs.info(bare);
        assert_eq!(found.tags.title.as_deref(), Some("Ttl"));
        assert_eq!((found.frames, found.missing_frames), (expected.frames, 0), "{bare}");
        assert_eq!(found.codec, expected.codec);
        assert!(samples(&songs, "a.wav") == samples(&songs, bare), "{bare}");
    }
}
