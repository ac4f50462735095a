//! Files that are refused get the right reason, and damaged files cause no panic.
#![allow(missing_docs)]

use jam_media::{Decoder, Refusal, file, inspect};

use crate::common::{LIMITS, Songs, read_all};

/// Inspects a file that must be refused, and returns the code of the refusal.
fn refused(songs: &Songs, name: &str) -> &'static str {
    match songs.inspect(name) {
        Ok(info) => panic!("{name} was taken: {info:?}"),
        Err(refusal) => refusal.code(),
    }
}

#[test]
fn files_without_audio_are_refused() {
    let songs = Songs::new();
    songs.put("empty.mp3", b"");
    assert_eq!(refused(&songs, "empty.mp3"), "empty_file");
    songs.put("letter.mp3", "Dear all,\nthis is no song.\n".repeat(500).as_bytes());
    assert_eq!(refused(&songs, "letter.mp3"), "not_audio");
    songs.put("one.wav", b"x");
    assert_eq!(refused(&songs, "one.wav"), "not_audio");
    songs.put("noise.mp3", &noise(300_000, 7));
    assert_eq!(refused(&songs, "noise.mp3"), "not_audio");
    songs.put(
        "picture.heic",
        b"\0\0\0\x10ftypheic\0\0\0\0\0\0\0\x0cmeta\0\0\0\0\0\0\0\x0cmdat\0\0\0\0",
    );
    assert_eq!(refused(&songs, "picture.heic"), "not_audio");
    songs.put("zeros.flac", &[0; 100_000]);
    assert_eq!(refused(&songs, "zeros.flac"), "not_audio");
}

#[test]
fn empty_and_overlong_songs_are_refused() {
    let songs = Songs::new();
    songs.original("original.wav", 44_100);
    for name in ["none.wav", "none.flac", "none.mp3", "none.ogg", "none.m4a"] {
        songs.ffmpeg("original.wav", &["-frames:a", "0"], name);
        assert!(["no_sound", "not_audio", "truncated"].contains(&refused(&songs, name)), "{name}");
    }

    let mut wav = songs.bytes("original.wav");
    wav.truncate(44);
    wav[40..44].fill(0);
    wav[4..8].copy_from_slice(&36u32.to_le_bytes());
    songs.put("silent.wav", &wav);
    assert_eq!(refused(&songs, "silent.wav"), "no_sound");

    // This is ten hours of 8-bit mono at 8 kHz in a sparse file. It must be refused without being
    // read.
    let bytes = 10 * 3600 * 8000u32;
    let mut head =
        b"RIFF\0\0\0\0WAVEfmt \x10\0\0\0\x01\0\x01\0\x40\x1f\0\0\x40\x1f\0\0\x01\0\x08\0data"
            .to_vec();
    head[4..8].copy_from_slice(&(bytes + 36).to_le_bytes());
    head.extend_from_slice(&bytes.to_le_bytes());
    let path = songs.put("ten-hours.wav", &head);
    let long = std::fs::OpenOptions::new().write(true).open(path).expect("it was just written");
    long.set_len(u64::from(bytes) + 44).expect("a file with a hole");
    assert_eq!(
        songs.inspect("ten-hours.wav"),
        Err(Refusal::TooLong { limit_secs: LIMITS.secs_max })
    );
}

#[test]
fn truncated_songs_are_accepted_only_if_little_is_known_to_be_missing() {
    let songs = Songs::new();
    songs.original("original.wav", 44_100);
    songs.ffmpeg(
        "original.wav",
        &["-c:a", "libmp3lame", "-write_xing", "0", "-id3v2_version", "0"],
        "untagged.mp3",
    );
    for name in [
        "a.flac",
        "a.ogg",
        "a.opus",
        "a.m4a",
        "fast.m4a",
        "fast-alac.m4a",
        "dash.m4a",
        "alac.m4a",
        "a.aiff",
        "a.mp3",
        "a.aac",
    ] {
        let options: &[&str] = match name {
            "fast.m4a" => &["-movflags", "faststart"],
            "fast-alac.m4a" => &["-c:a", "alac", "-movflags", "faststart"],
            "dash.m4a" => &["-movflags", "frag_keyframe+empty_moov+default_base_moof+skip_trailer"],
            "alac.m4a" => &["-c:a", "alac"],
            _ => &[],
        };
        songs.ffmpeg("original.wav", options, name);
    }
    songs.put("a.wav", &songs.bytes("original.wav"));

    let names = [
        "a.wav",
        "a.aiff",
        "a.flac",
        "a.ogg",
        "a.opus",
        "a.m4a",
        "fast.m4a",
        "fast-alac.m4a",
        "dash.m4a",
        "alac.m4a",
        "a.mp3",
        "untagged.mp3",
        "a.aac",
    ];
    for name in names {
        songs.info(name);
        let whole = songs.bytes(name);
        let keep = whole.len() * 6 / 10;
        songs.put("half", &whole[..keep]);
        // These formats declare no total length, and only their last packet is incomplete. An Ogg
        // page declares only its own end.
        if ["untagged.mp3", "a.aac", "a.opus"].contains(&name) {
            assert!(songs.info("half").missing_frames > 0, "{name}");
        } else {
            assert_eq!(refused(&songs, "half"), "truncated", "{name} to {keep} bytes");
        }

        // Nobody misses the last few milliseconds. In an MP4 whose tables come last, these bytes
        // are tags.
        songs.put("nearly", &whole[..whole.len() - 20]);
        let nearly = songs.info("nearly");
        let complete = songs.info(name);
        if ["a.m4a", "alac.m4a"].contains(&name) {
            assert_eq!((nearly.frames, nearly.missing_frames), (complete.frames, 0), "{name}");
        } else {
            assert!(nearly.missing_frames > 0, "{name}");
            assert!(nearly.missing_frames <= 8192, "{name}: {}", nearly.missing_frames);
            assert!(complete.frames - nearly.frames <= 8192 + 2048, "{name}: {}", nearly.frames);
        }
    }
}

/// The audio is complete, and the tables that locate its packets follow it.
#[test]
fn a_truncated_mp4_is_accepted_if_its_tables_are_complete() {
    let songs = Songs::new();
    songs.original("original.wav", 44_100);
    let title = ["-metadata", "title=Ttl", "-c:a"];
    for codec in ["aac", "alac"] {
        songs.ffmpeg("original.wav", &[&title[..], &[codec]].concat(), "a.m4a");
        let whole = songs.bytes("a.m4a");
        let complete = songs.info("a.m4a");

        let offset_of = |name: &[u8; 4]| {
            whole.windows(4).rposition(|four| four == name).expect("it has such a box")
        };
        let table = offset_of(b"stco");
        let tags = offset_of(b"udta");
        let table_end = {
            let size = u32::from_be_bytes(whole[table - 4..table].try_into().expect("four"));
            table - 4 + size as usize
        };

        for end in [table_end, table_end + 1, table_end + 9, tags - 4, tags, tags + 30] {
            songs.put("cut.m4a", &whole[..end]);
            let cut = songs.info("cut.m4a");
            assert_eq!((cut.frames, cut.missing_frames), (complete.frames, 0), "{codec} to {end}");
            assert_eq!(cut.loudness, complete.loudness);
        }

        for end in
            [table_end - 1, table, offset_of(b"stsz"), offset_of(b"moov") + 4, offset_of(b"moov")]
        {
            songs.put("cut.m4a", &whole[..end]);
            let refusal = songs.inspect("cut.m4a").expect_err("it can't be played");
            assert_eq!(refusal.code(), "truncated", "{codec} to {end}");
        }
    }
}

#[test]
fn unsupported_surround_is_refused_with_its_codec_and_channels() {
    let songs = Songs::new();
    songs.original("original.wav", 48_000);
    songs.ffmpeg("original.wav", &["-ac", "6"], "six.wav");
    for (name, options, named) in [
        ("a.m4a", &["-c:a", "aac"][..], "AAC of 6 channels"),
        ("a.aac", &["-c:a", "aac"], "AAC of 6 channels"),
        ("four.m4a", &["-c:a", "aac", "-af", "aformat=channel_layouts=quad"], "AAC of 4 channels"),
        ("four.aac", &["-c:a", "aac", "-af", "aformat=channel_layouts=4.0"], "AAC of 4 channels"),
        ("quad.aac", &["-c:a", "aac", "-af", "aformat=channel_layouts=quad"], "AAC of 4 channels"),
        ("a.opus", &["-c:a", "libopus"], "Opus of 6 channels"),
        ("a.webm", &["-c:a", "libopus"], "Opus of 6 channels"),
        ("a.mp4", &["-c:a", "libopus"], "Opus of 6 channels"),
        ("a.ogg", &["-c:a", "libvorbis"], "Vorbis of 6 channels"),
    ] {
        songs.ffmpeg("six.wav", options, name);
        let refusal = songs.inspect(name).expect_err(name);
        assert_eq!(refusal.code(), "channel_layout", "{name}: {refusal}");
        let message = refusal.to_string();
        assert!(
            message.contains(named) && message.contains("mono and stereo"),
            "{name}: {message}"
        );
    }
}

#[test]
fn a_stray_byte_after_an_mp3_is_ignored() {
    let songs = Songs::new();
    songs.original("original.wav", 44_100);
    songs.ffmpeg("original.wav", &["-b:a", "128k"], "a.mp3");
    songs.put("stray.mp3", &[&songs.bytes("a.mp3")[..], &[0xff]].concat());
    assert_eq!(songs.info("stray.mp3"), songs.info("a.mp3"));
}

#[test]
fn songs_that_would_play_incorrectly_are_refused() {
    let songs = Songs::new();
    songs.original("original.wav", 44_100);
    songs.original("other.wav", 48_000);

    songs.ffmpeg("original.wav", &[], "a.ogg");
    songs.put("chain.ogg", &[songs.bytes("a.ogg"), songs.bytes("a.ogg")].concat());
    assert_eq!(refused(&songs, "chain.ogg"), "chained_ogg");

    for (name, format) in [("mp3", "mp3"), ("aac", "adts")] {
        let plain = ["-f", format, "-write_xing", "0", "-id3v2_version", "0"];
        let plain = if name == "mp3" { &plain[..] } else { &plain[..2] };
        songs.ffmpeg("original.wav", plain, "first");
        songs.ffmpeg("other.wav", plain, "second");
        songs.ffmpeg("original.wav", &[plain, &["-ac", "1"]].concat(), "third");

        songs.put("rates", &[songs.bytes("first"), songs.bytes("second")].concat());
        assert_eq!(refused(&songs, "rates"), "format_changes", "{name}");
        songs.put("channels", &[songs.bytes("first"), songs.bytes("third")].concat());
        assert_eq!(refused(&songs, "channels"), "format_changes", "{name}");
    }

    songs.ffmpeg(
        "original.wav",
        &["-filter_complex", "color=s=64x64:d=1", "-an", "-c:v", "mpeg4"],
        "film.mp4",
    );
    assert_eq!(refused(&songs, "film.mp4"), "no_audio_track");
    songs.ffmpeg("original.wav", &["-c:a", "adpcm_ms"], "adpcm.wav");
    assert_eq!(refused(&songs, "adpcm.wav"), "foreign_format");
}

#[test]
fn he_aac_is_detected_without_being_signaled() {
    let songs = Songs::new();
    songs.original("original.wav", 44_100);
    songs.ffmpeg("original.wav", &["-ar", "22050", "-f", "adts"], "lc.aac");
    songs.info("lc.aac");
    songs.put("he.aac", &with_sbr(&songs.bytes("lc.aac")));
    assert_eq!(songs.inspect("he.aac"), Err(Refusal::HeAac));
    songs.ffmpeg("he.aac", &["-c:a", "copy"], "he.m4a");
    assert_eq!(songs.inspect("he.m4a"), Err(Refusal::HeAac));
}

/// Inserts a fill element with SBR data before the end marker of each frame. The end marker is the
/// last three set bits, since only zeros follow it.
fn with_sbr(adts: &[u8]) -> Vec<u8> {
    let mut out = Vec::new();
    let mut rest = adts;
    while rest.len() > 7 {
        let length =
            usize::from(rest[3] & 3) << 11 | usize::from(rest[4]) << 3 | usize::from(rest[5] >> 5);
        let (frame, after) = rest.split_at(length);
        rest = after;

        let header = if frame[1] & 1 == 1 { 7 } else { 9 };
        let mut bits: Vec<u8> = frame[header..]
            .iter()
            .flat_map(|byte| (0..8).rev().map(move |n| byte >> n & 1))
            .collect();
        let last = bits.iter().rposition(|bit| *bit == 1).expect("an end mark");
        bits.truncate(last - 2);
        // The fill element has nine bytes of type EXT_SBR_DATA, with arbitrary contents.
        bits.extend([1, 1, 0, 1, 0, 0, 1, 1, 1, 0, 1]);
        bits.extend((0..68).map(|n| u8::from(n % 3 == 0)));
        bits.extend([1, 1, 1]);
        let body: Vec<u8> = bits
            .chunks(8)
            .map(|byte| byte.iter().enumerate().fold(0, |b, (n, bit)| b | bit << (7 - n)))
            .collect();

        let mut head = frame[..header].to_vec();
        let length = header + body.len();
        head[3] = head[3] & 0xfc | (length >> 11) as u8;
        head[4] = (length >> 3) as u8;
        head[5] = head[5] & 0x1f | (length << 5) as u8;
        out.extend(head);
        out.extend(body);
    }
    out
}

/// Damaged files are played or refused. They never cause a panic, and they decode to the committed
/// length.
#[test]
fn damaged_files_cause_no_panic() {
    let songs = Songs::new();
    songs.original("original.wav", 44_100);
    let names =
        ["a.mp3", "a.flac", "a.ogg", "a.opus", "a.m4a", "alac.m4a", "a.aac", "a.aiff", "a.wav"];
    for name in names {
        let options: &[&str] =
            if name == "alac.m4a" { &["-t", "1", "-c:a", "alac"] } else { &["-t", "1"] };
        songs.ffmpeg("original.wav", options, name);
        let info = songs.info(name);
        let whole = songs.bytes(name);
        for seed in 1..15u32 {
            let mut bytes = whole.clone();
            let random_bytes = noise(12, seed);
            for random in random_bytes.chunks(3) {
                // Half of the seeds damage the headers, where it does the most harm.
                let range = if seed % 2 == 0 { bytes.len() } else { bytes.len().min(3000) };
                let offset =
                    u32::from_be_bytes([0, random[0], random[1], random[2]]) as usize % range;
                bytes[offset] ^= random[0] | 1;
            }

            let path = songs.put("damaged", &bytes);
            // The inspection is repeatable.
            let open = || file(&path).expect("it was just written");
            let found = inspect(open(), LIMITS);
            assert_eq!(found, inspect(open(), LIMITS), "{name}, seed {seed}");

            // A player normally gets the bytes that ingest accepted, but a disk may have corrupted
            // them since.
            if let Ok(mut decoder) = Decoder::open(open(), info.frames, info.sample_rate) {
                decoder.seek(info.frames / 2);
                decoder.seek(0);
                assert_eq!(
                    read_all(&mut decoder).len() as u64,
                    info.frames * 2,
                    "{name}, seed {seed}"
                );
            }
        }
    }
}

fn noise(count: usize, seed: u32) -> Vec<u8> {
    let mut state = seed;
    let mut next = || {
        state = state.wrapping_mul(1_664_525).wrapping_add(1_013_904_223);
        (state >> 24) as u8
    };
    (0..count).map(|_| next()).collect()
}
