//! Compares every format with the original that it was encoded from. The length and the alignment
//! must be exact, and a seek must give the same samples as reading from the start.
#![allow(missing_docs)]

use crate::common::{FRAMES, Songs, read_all};

struct Case {
    file: &'static str,
    /// The options for ffmpeg, or for lame if the first one is `lame`.
    with: &'static [&'static str],
    /// The expected length. If it is `None`, the encoder does not record its delay, so the song
    /// only has to be at least as long as the original.
    frames: Option<u64>,
    /// The largest difference between a sample that is read after a seek and the same sample read
    /// in order.
    seek_error: f32,
}

const EXACT: f32 = 0.0;
/// Allows for rounding differences that remain in the codec's overlap after a seek.
const FLOAT_NOISE: f32 = 1e-6;
/// Opus's state never converges exactly. After 240 ms of preroll the error is down to this.
const OPUS: f32 = 2e-3;

const fn case(
    file: &'static str,
    with: &'static [&'static str],
    frames: Option<u64>,
    seek_error: f32,
) -> Case {
    Case { file, with, frames, seek_error }
}

const CASES: &[Case] = &[
    case("a.wav", &["-c:a", "pcm_s16le"], Some(FRAMES), EXACT),
    case("24.wav", &["-c:a", "pcm_s24le"], Some(FRAMES), EXACT),
    case("float.wav", &["-c:a", "pcm_f32le"], Some(FRAMES), EXACT),
    case("a.aiff", &[], Some(FRAMES), EXACT),
    case("a.flac", &[], Some(FRAMES), EXACT),
    case("mono.flac", &["-ac", "1"], Some(FRAMES), EXACT),
    case("alac.m4a", &["-c:a", "alac"], Some(FRAMES), EXACT),
    case("a.ogg", &["-c:a", "libvorbis", "-q", "6"], Some(FRAMES), FLOAT_NOISE),
    case("a.opus", &["-c:a", "libopus", "-b:a", "160k"], Some(144_002), OPUS),
    case(
        "long.opus",
        &["-c:a", "libopus", "-b:a", "96k", "-frame_duration", "60"],
        Some(144_002),
        OPUS,
    ),
    case("lavf.mp3", &["-c:a", "libmp3lame", "-b:a", "192k"], Some(FRAMES), FLOAT_NOISE),
    case("cbr.mp3", &["lame", "-b", "320"], Some(FRAMES), FLOAT_NOISE),
    case("vbr.mp3", &["lame", "-V2"], Some(FRAMES), FLOAT_NOISE),
    case("mono.mp3", &["lame", "-V0", "-m", "m"], Some(FRAMES), FLOAT_NOISE),
    case("untagged.mp3", &["lame", "-b", "192", "-t"], None, FLOAT_NOISE),
    case("a.m4a", &["-c:a", "aac", "-b:a", "192k", "-aac_pns", "0"], Some(FRAMES), FLOAT_NOISE),
    case(
        "fast.m4a",
        &["-c:a", "aac", "-b:a", "192k", "-aac_pns", "0", "-movflags", "faststart"],
        Some(FRAMES),
        FLOAT_NOISE,
    ),
    case(
        "fragments.m4a",
        &["-c:a", "aac", "-b:a", "192k", "-aac_pns", "0", "-movflags", "frag_keyframe+empty_moov"],
        None,
        FLOAT_NOISE,
    ),
    case("a.aac", &["-c:a", "aac", "-b:a", "192k", "-aac_pns", "0"], None, FLOAT_NOISE),
];

#[test]
fn every_format_is_exact() {
    let songs = Songs::new();
    songs.original("original.wav", 44_100);
    let info = songs.info("original.wav");
    assert_eq!((info.frames, info.sample_rate, info.channels), (FRAMES, 44_100, 2));
    let original = read_all(&mut songs.open("original.wav", &info));

    for case in CASES {
        match case.with {
            ["lame", options @ ..] => songs.lame(options, "original.wav", case.file),
            options => songs.ffmpeg("original.wav", options, case.file),
        };
        check_length(&songs, case);
        if !case.file.ends_with("opus") && !case.file.starts_with("mono") {
            check_alignment(&songs, case, &original);
        }
        check_seeks(&songs, case);
    }
}

#[test]
fn opus_is_aligned_with_its_original() {
    let songs = Songs::new();
    songs.original("original.wav", 48_000);
    let original = read_all(&mut songs.open("original.wav", &songs.info("original.wav")));

    let with = &["-c:a", "libopus", "-b:a", "256k"];
    for file in ["a.opus", "a.mp4"] {
        let case = case(file, with, Some(FRAMES), OPUS);
        songs.ffmpeg("original.wav", with, file);
        check_length(&songs, &case);
        check_alignment(&songs, &case, &original);
        check_seeks(&songs, &case);
    }
}

fn check_length(songs: &Songs, case: &Case) {
    let info = songs.info(case.file);
    match case.frames {
        Some(frames) => assert_eq!(info.frames, frames, "{}", case.file),
        None => assert!(
            (FRAMES..FRAMES + 4000).contains(&info.frames),
            "{}: {}",
            case.file,
            info.frames
        ),
    }
    let samples = read_all(&mut songs.open(case.file, &info));
    assert_eq!(samples.len() as u64, info.frames * 2, "{}", case.file);
}

/// The lag at which the song correlates best with its original is the remaining encoder delay. It
/// must be 0 if the file records that delay.
fn check_alignment(songs: &Songs, case: &Case, original: &[f32]) {
    let samples = read_all(&mut songs.open(case.file, &songs.info(case.file)));
    let lags = -2400..=2400i64;
    let best = lags.max_by(|a, b| {
        let [a, b] = [a, b].map(|lag| correlation(original, &samples, *lag));
        a.total_cmp(&b)
    });
    match case.frames {
        Some(_) => assert_eq!(best, Some(0), "{}", case.file),
        None => assert!(best > Some(0), "{}: untold delay is heard, not guessed", case.file),
    }
}

fn correlation(original: &[f32], samples: &[f32], lag: i64) -> f64 {
    let at = 60_000;
    let shifted = (at + lag) as usize;
    (0..2000).map(|n| f64::from(original[(at as usize + n) * 2] * samples[(shifted + n) * 2])).sum()
}

fn check_seeks(songs: &Songs, case: &Case) {
    let info = songs.info(case.file);
    let whole = read_all(&mut songs.open(case.file, &info));
    let mut decoder = songs.open(case.file, &info);
    let end = info.frames;
    // These seek far ahead, back, nearby, into the middle of a packet, and to both ends.
    let targets = [
        100_000,
        50_000,
        50_001,
        60_000,
        60_500,
        0,
        1,
        1151,
        1152,
        1153,
        40_960,
        131_072,
        end - 1,
        end,
        20_011,
    ];

    let mut part = vec![0.0; 2 * 3001];
    for target in targets {
        decoder.seek(target);
        assert_eq!(decoder.position(), target);
        let frames = decoder.read(&mut part);
        assert_eq!(frames as u64, (end - target).min(3001), "{} at {target}", case.file);
        let expected = &whole[target as usize * 2..][..frames * 2];
        let error = part.iter().zip(expected).map(|(a, b)| (a - b).abs()).fold(0.0, f32::max);
        assert!(error <= case.seek_error, "{} at {target}: off by {error}", case.file);
    }
    assert_eq!(decoder.failure(), None, "{}", case.file);
}

#[test]
fn other_rates_and_channel_layouts_have_their_exact_length() {
    let songs = Songs::new();
    songs.original("original.wav", 44_100);
    songs.ffmpeg("original.wav", &["-ar", "96000", "-c:a", "flac"], "hi.flac");
    songs.ffmpeg("original.wav", &["-ar", "96000", "-c:a", "aac"], "hi.m4a");
    songs.ffmpeg("original.wav", &["-ar", "22050", "-c:a", "aac"], "lo.m4a");
    songs.ffmpeg("original.wav", &["-ac", "6", "-c:a", "flac"], "six.flac");
    songs.lame(&["-b", "8", "-m", "m", "--resample", "16"], "original.wav", "tiny.mp3");

    let properties = |name: &str| {
        let info = songs.info(name);
        assert_eq!(read_all(&mut songs.open(name, &info)).len() as u64, info.frames * 2);
        (info.frames, info.sample_rate, info.channels)
    };
    assert_eq!(properties("hi.flac"), (288_003, 96_000, 2));
    assert_eq!(properties("hi.m4a"), (288_003, 96_000, 2));
    assert_eq!(properties("lo.m4a"), (66_151, 22_050, 2));
    assert_eq!(properties("six.flac"), (FRAMES, 44_100, 6));
    let (_, sample_rate, _) = properties("tiny.mp3");
    assert_eq!(sample_rate, 16_000);
}

#[test]
fn a_song_is_padded_or_cut_to_its_committed_length() {
    let songs = Songs::new();
    songs.original("original.wav", 44_100);

    let mut info = songs.info("original.wav");
    info.frames = 1000;
    assert_eq!(read_all(&mut songs.open("original.wav", &info)).len(), 2000);

    info.frames = FRAMES + 500;
    let samples = read_all(&mut songs.open("original.wav", &info));
    assert_eq!(samples.len() as u64, info.frames * 2);
    assert!(samples[FRAMES as usize * 2..].iter().all(|sample| *sample == 0.0));
}

#[test]
fn tags_are_read() {
    let songs = Songs::new();
    songs.original("original.wav", 44_100);
    let tags = [
        "-metadata",
        "title=Ein Lied",
        "-metadata",
        "artist=Wir",
        "-metadata",
        "album=Alle",
        "-metadata",
        "track=3/9",
        "-metadata",
        "disc=2",
    ];

    for name in ["a.mp3", "a.flac", "a.ogg", "a.opus", "a.m4a"] {
        songs.ffmpeg("original.wav", &tags, name);
        let read = jam_media::tags(&songs.path(name)).expect(name);
        assert_eq!(read.title.as_deref(), Some("Ein Lied"), "{name}");
        assert_eq!(read.artist.as_deref(), Some("Wir"), "{name}");
        assert_eq!(read.album.as_deref(), Some("Alle"), "{name}");
        assert_eq!(read.track_number, Some(3), "{name}");
        assert_eq!(read.disc_number, Some(2), "{name}");
        assert_eq!(songs.info(name).tags, read, "{name}");
    }
}
