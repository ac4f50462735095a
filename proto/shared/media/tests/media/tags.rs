//! Which of a file's tags are used, wherever they are stored, and that none is mistaken for audio.
#![allow(missing_docs)]

use std::fs::File;
use std::io::{Seek, SeekFrom, Write};

use jam_media::{Details, Limits, SECTORS_PER_SEC, SongInfo};

use crate::common::Songs;

/// An ID3v1 tag, whose fields hold 30 single-byte characters.
fn id3v1(title: &str, artist: &str) -> Vec<u8> {
    let field = |text: &str, length| {
        let mut field: Vec<u8> =
            text.chars().map(|c| if c.is_ascii() { c as u8 } else { b'?' }).collect();
        field.resize(length, 0);
        field
    };
    [b"TAG".to_vec(), field(title, 30), field(artist, 30), vec![0; 65]].concat()
}

/// An APEv2 tag, with or without its header.
fn ape(items: &[(&str, &str)], header: bool) -> Vec<u8> {
    let mut body = Vec::new();
    for (key, value) in items {
        body.extend((value.len() as u32).to_le_bytes());
        body.extend([0; 4]);
        body.extend(key.as_bytes());
        body.push(0);
        body.extend(value.as_bytes());
    }

    let mark = |is_header: bool| {
        let mut mark = b"APETAGEX\xd0\x07\0\0".to_vec();
        mark.extend((body.len() as u32 + 32).to_le_bytes());
        mark.extend((items.len() as u32).to_le_bytes());
        let flags = u32::from(header) << 31 | u32::from(is_header) << 29;
        mark.extend(flags.to_le_bytes());
        mark.resize(32, 0);
        mark
    };
    let front = if header { mark(true) } else { Vec::new() };
    [front, body.clone(), mark(false)].concat()
}

/// An ID3v2 tag of text frames, each with its encoding byte.
fn id3v2(version: u8, frames: &[(&str, &[u8])]) -> Vec<u8> {
    let syncsafe = |size: usize| [21, 14, 7, 0].map(|shift| (size >> shift & 0x7f) as u8);
    let mut body = Vec::new();
    for (name, text) in frames {
        body.extend(name.as_bytes());
        match version {
            4 => body.extend(syncsafe(text.len())),
            _ => body.extend((text.len() as u32).to_be_bytes()),
        }
        body.extend([0, 0]);
        body.extend(*text);
    }
    [b"ID3".to_vec(), vec![version, 0, 0], syncsafe(body.len()).to_vec(), body].concat()
}

fn chunk(name: &[u8; 4], body: &[u8]) -> Vec<u8> {
    let mut chunk =
        [name.to_vec(), (body.len() as u32).to_le_bytes().to_vec(), body.to_vec()].concat();
    chunk.resize(chunk.len().next_multiple_of(2), 0);
    chunk
}

/// The title and the artist.
fn shown(info: &SongInfo) -> (&str, &str) {
    let text = |field: &Option<String>| field.as_deref().map_or("", |text| Box::leak(text.into()));
    (text(&info.tags.title), text(&info.tags.artist))
}

#[test]
fn trailing_tags_are_read_and_not_decoded_as_audio() {
    let songs = Songs::new();
    songs.original("original.wav", 44_100);
    for name in ["a.mp3", "a.aac", "a.flac", "a.ogg", "a.opus", "a.m4a", "a.aiff", "a.wav"] {
        if name != "a.wav" {
            songs.ffmpeg("original.wav", &["-metadata", "title="], name);
        } else {
            songs.put("a.wav", &songs.bytes("original.wav"));
        }
        let whole = songs.info(name);

        let last = id3v1("Old", "Old artist");
        let tails = [
            last.clone(),
            ape(&[("Title", "Äpe"), ("Artist", "One")], true),
            [ape(&[("Title", "Äpe"), ("Artist", "One")], false), last.clone()].concat(),
        ];
        for (number, tail) in tails.iter().enumerate() {
            songs.put("tagged", &[songs.bytes(name), tail.clone()].concat());
            let tagged = songs.info("tagged");
            assert_eq!(tagged.frames, whole.frames, "{name}, {number}");
            assert_eq!(tagged.missing_frames, 0, "{name}, {number}");
            let want = if number == 0 { ("Old", "Old artist") } else { ("Äpe", "One") };
            assert_eq!(shown(&tagged), want, "{name}, {number}");
        }
    }
}

#[test]
fn id3v2_overrides_id3v1() {
    let songs = Songs::new();
    songs.original("original.wav", 44_100);
    let options = [
        "-metadata",
        "title=夜に駆ける",
        "-metadata",
        "artist=Somebody with a very long name indeed",
    ];
    songs.ffmpeg("original.wav", &options, "a.mp3");
    let tail = id3v1("夜に駆ける", "Somebody with a very long name");
    songs.put("both.mp3", &[songs.bytes("a.mp3"), tail].concat());
    let info = songs.info("both.mp3");
    assert_eq!(shown(&info), ("夜に駆ける", "Somebody with a very long name indeed"));
}

#[test]
fn the_album_artist_is_used_only_if_there_is_no_artist() {
    let songs = Songs::new();
    songs.original("original.wav", 44_100);
    let album = ["-metadata", "album_artist=Various Artists"];
    songs.ffmpeg("original.wav", &[&album[..], &["-metadata", "artist=Ann"]].concat(), "a.flac");
    let tags = songs.info("a.flac").tags;
    assert_eq!(tags.artist.as_deref(), Some("Ann"));
    assert_eq!(tags.album_artist.as_deref(), Some("Various Artists"));
    songs.ffmpeg("original.wav", &album, "b.flac");
    assert_eq!(songs.info("b.flac").tags.artist.as_deref(), Some("Various Artists"));
}

#[test]
fn id3v2_text_is_joined_and_cleaned() {
    let songs = Songs::new();
    songs.original("original.wav", 44_100);
    songs.ffmpeg("original.wav", &["-id3v2_version", "0"], "a.mp3");
    let tagged = |version, frames: &[(&str, &[u8])]| {
        songs.put("tagged.mp3", &[id3v2(version, frames), songs.bytes("a.mp3")].concat());
        let info = songs.info("tagged.mp3");
        let (title, artist) = shown(&info);
        (title.to_owned(), artist.to_owned(), info.tags.album)
    };

    let several =
        tagged(4, &[("TIT2", b"\x03Song"), ("TPE1", b"\x03One\0Two"), ("TALB", b"\x03A\0B")]);
    assert_eq!(several, ("Song".to_owned(), "One, Two".to_owned(), Some("A, B".to_owned())));

    let nasty = "A\u{202e}gnp.exe\u{2028}B\u{1b}[2J\u{7}";
    let nasty = [b"\x03".to_vec(), nasty.as_bytes().to_vec()].concat();
    assert_eq!(tagged(4, &[("TIT2", &nasty)]).0, "A gnp.exe B [2J");
}

#[test]
fn a_declared_encoding_counts() {
    let songs = Songs::new();
    songs.original("original.wav", 44_100);
    songs.ffmpeg("original.wav", &["-id3v2_version", "0"], "a.mp3");

    for title in ["Việt", "கனவு", "ﾊﾞﾝﾄﾞ", "❤️", "一起", "言", "Кино", "Ã©"]
    {
        let units = Vec::from_iter(title.encode_utf16().flat_map(u16::to_le_bytes));
        for frame in [[b"\x03", title.as_bytes()].concat(), [&b"\x01\xff\xfe"[..], &units].concat()]
        {
            let tag = id3v2(4, &[("TIT2", &frame)]);
            songs.put("tagged.mp3", &[tag, songs.bytes("a.mp3")].concat());
            assert_eq!(shown(&songs.info("tagged.mp3")).0, title);
        }
    }
}

#[test]
fn a_trailing_id3v2_tag_is_read() {
    let songs = Songs::new();
    songs.original("original.wav", 44_100);
    songs.ffmpeg("original.wav", &["-id3v2_version", "0"], "a.mp3");
    let mut tag = id3v2(4, &[("TIT2", b"\x03Behind"), ("TXXX", b"\x03ALBUM ARTIST\0Various")]);
    tag[5] = 0x10;
    let footer = [b"3DI", &tag[3..10]].concat();
    songs.put("tagged.mp3", &[songs.bytes("a.mp3"), tag, footer].concat());
    let info = songs.info("tagged.mp3");
    assert_eq!((info.frames, info.missing_frames), (songs.info("a.mp3").frames, 0));
    assert_eq!(shown(&info), ("Behind", "Various"));
    assert_eq!(info.tags.album_artist.as_deref(), Some("Various"));
}

#[test]
fn wav_tags_are_read_before_and_after_the_audio() {
    let songs = Songs::new();
    songs.original("original.wav", 44_100);
    let plain = songs.info("original.wav");
    let wav = songs.bytes("original.wav");
    let list = chunk(
        b"LIST",
        &[
            b"INFO".to_vec(),
            chunk(b"INAM", b"Ttl\0"),
            chunk(b"IART", "Bjørn".as_bytes()),
            chunk(b"ITRK", b"7/9"),
        ]
        .concat(),
    );
    let id3 = chunk(b"id3 ", &id3v2(4, &[("TIT2", b"\x03From ID3")]));

    // The tags go before the audio, after it, and after it in both formats.
    let before = [&wav[..36], &list, &wav[36..]].concat();
    let behind = [&wav[..], &list].concat();
    let both = [&wav[..], &list, &id3].concat();
    for (name, mut bytes, title) in
        [("before", before, "Ttl"), ("behind", behind, "Ttl"), ("both", both, "From ID3")]
    {
        let size = (bytes.len() as u32 - 8).to_le_bytes();
        bytes[4..8].copy_from_slice(&size);
        songs.put(name, &bytes);
        let info = songs.info(name);
        assert_eq!(info.frames, plain.frames, "{name}");
        assert_eq!(shown(&info), (title, "Bjørn"), "{name}");
        assert_eq!(info.tags.track_number, Some(7), "{name}");
    }
}

#[test]
fn a_wav_with_placeholder_or_64_bit_sizes_has_its_true_length() {
    let songs = Songs::new();
    songs.original("original.wav", 44_100);
    let plain = songs.info("original.wav");
    let wav = songs.bytes("original.wav");
    let data = wav.windows(4).position(|name| name == b"data").expect("its sound") + 4;

    for (riff, size) in [
        (u32::MAX, u32::MAX),
        (0, 0),
        (36, 0),
        (u32::MAX, 0),
        (8, u32::MAX),
        // lame writes the first of these, and sox and old versions of ffmpeg the second.
        (0x7fff_ffff, 0x7fff_ffff),
        (0x7fff_f024, 0x7fff_f000),
    ] {
        let mut open = wav.clone();
        open[4..8].copy_from_slice(&riff.to_le_bytes());
        open[data..data + 4].copy_from_slice(&size.to_le_bytes());
        // Part of a frame is appended.
        open.push(0);
        songs.put("open.wav", &open);
        let info = songs.info("open.wav");
        assert_eq!((info.frames, info.missing_frames), (plain.frames, 0), "{riff}, {size}");
    }

    // These have 64-bit sizes (EBU 3306 and ITU-R BS.2088).
    for name in [b"RF64", b"BW64"] {
        let sound = wav.len() as u64 - data as u64 - 4;
        let sizes = [wav.len() as u64 + 28, sound, sound / 4].map(u64::to_le_bytes).concat();
        let ds64 = chunk(b"ds64", &[sizes, vec![0; 4]].concat());
        let mut large = [&wav[..12], &ds64, &wav[12..]].concat();
        large[..4].copy_from_slice(name);
        large[4..8].fill(0xff);
        large[data + ds64.len()..data + ds64.len() + 4].fill(0xff);
        songs.put("large.wav", &large);
        assert_eq!(songs.info("large.wav").frames, plain.frames);

        // Sizes near the end of the range must not overflow.
        for size in [u64::MAX - 1, u64::MAX - 7, 1 << 63] {
            let at = 12 + 8 + 8;
            large[at..at + 8].copy_from_slice(&size.to_le_bytes());
            songs.put("lie.wav", &large);
            let refused = songs.inspect("lie.wav").expect_err("most of it is missing");
            assert_eq!(refused.code(), "truncated", "{size}");
        }
    }
}

#[test]
#[cfg_attr(not(target_os = "linux"), ignore = "it would write 4.8 GB")]
fn a_wav_above_4_gib_has_its_whole_length_and_its_end_can_be_cut_out() {
    const SECS: u32 = 300_000;
    const BYTES_PER_SEC: u64 = 16_000;
    let data_bytes = u64::from(SECS) * BYTES_PER_SEC;
    let sizes = [data_bytes + 72, data_bytes, data_bytes / 2].map(u64::to_le_bytes).concat();
    let mut head = b"RF64\xff\xff\xff\xffWAVE".to_vec();
    head.extend(chunk(b"ds64", &[sizes, vec![0; 4]].concat()));
    // Mono, 8 kHz, 16 bits.
    head.extend(chunk(b"fmt ", b"\x01\0\x01\0\x40\x1f\0\0\x80\x3e\0\0\x02\0\x10\0"));
    head.extend(b"data\xff\xff\xff\xff");
    let last_second: Vec<u8> = (1..=8000_i16).flat_map(i16::to_le_bytes).collect();
    let songs = Songs::new();
    let path = songs.put("image.wav", &head);
    let mut file = File::options().write(true).open(&path).expect("a file");
    let last_second_at = head.len() as u64 + data_bytes - BYTES_PER_SEC;
    file.seek(SeekFrom::Start(last_second_at)).expect("a sparse file");
    file.write_all(&last_second).expect("written");

    let image = || jam_media::file(&path).expect("a file");
    let header = jam_media::read_header(image(), Limits { secs_max: u64::MAX }).expect("a WAV");
    assert_eq!(header.length_ms, SECS * 1000);
    let mut track = Vec::new();
    let start = (SECS - 1) * SECTORS_PER_SEC;
    jam_media::write_excerpt(image(), start, 0, &Details::default(), &mut track).expect("a track");
    assert!(track.ends_with(&last_second));
}
