//! The headers that a library scan reads, and tracks that are extracted from a disc image.

use jam_media::{Details, Header, Refusal, file, read_header, write_excerpt};

use crate::common::{LIMITS, Songs, read_all};
use crate::crafted::noise;

pub fn header(songs: &Songs, name: &str) -> Result<Header, Refusal> {
    read_header(file(&songs.path(name)).expect("the file was made before"), LIMITS)
}

#[test]
fn a_retag_changes_the_details_and_keeps_the_fingerprint() {
    let songs = Songs::new();
    songs.original("original.wav", 48_000);
    let tags = ["title=Noon", "artist=AC/DC", "album=Days", "genre=Folk", "date=1999", "track=3/9"];
    let mut options = vec!["-c", "copy"];
    options.extend(tags.iter().flat_map(|tag| ["-metadata", tag]));

    let mut seen = std::collections::BTreeSet::new();
    for format in ["mp3", "flac", "ogg", "opus", "m4a", "wav"] {
        let plain = format!("plain.{format}");
        let tagged = format!("tagged.{format}");
        songs.ffmpeg("original.wav", &[], &plain);
        songs.ffmpeg(&plain, &options, &tagged);

        let [before, after] = [plain, tagged].map(|name| header(&songs, &name).expect(format));
        let Details { title, artists, album, genres, date, number, .. } = after.details;
        let found =
            [title, artists[0].name.clone(), album, genres.concat(), date, number.to_string()];
        assert_eq!(found, ["Noon", "AC/DC", "Days", "Folk", "1999", "3"], "{format}");
        assert!(after.length_ms.abs_diff(2756) < 60, "{format}: {}", after.length_ms);
        assert_eq!(before.fingerprint, after.fingerprint, "{format}");
        assert!(seen.insert(after.fingerprint));
    }
}

#[test]
fn an_mp3_of_varying_bitrate_has_its_length_without_a_xing_tag() {
    let songs = Songs::new();
    songs.original("original.wav", 44_100);
    let parts = ["32k", "320k"].map(|bitrate| {
        let options = ["-b:a", bitrate, "-write_xing", "0", "-id3v2_version", "0"];
        songs.ffmpeg("original.wav", &options, &format!("{bitrate}.mp3"));
        songs.bytes(&format!("{bitrate}.mp3"))
    });
    songs.put("joined.mp3", &parts.concat());

    let exact_ms = (songs.info("joined.mp3").frames * 1000).div_ceil(44_100);
    assert_eq!(u64::from(header(&songs, "joined.mp3").expect("a song").length_ms), exact_ms);
}

#[test]
fn noise_is_not_a_song() {
    let songs = Songs::new();
    for seed in 1..20 {
        songs.put("noise", &noise(200_000, seed));
        assert_eq!(header(&songs, "noise"), Err(Refusal::NotAudio), "{seed}");
    }
}

#[test]
fn extracted_tracks_join_up_to_the_samples_of_the_image() {
    let songs = Songs::new();
    songs.original("image.wav", 44_100);
    songs.ffmpeg("image.wav", &["-ar", "96000", "-ac", "1", "-sample_fmt", "s32"], "image.flac");
    let samples = |name: &str| read_all(&mut songs.open(name, &songs.info(name)));
    let details =
        Details {
            title: "Полдень".into(), number: 2, date: "1999".into(), ..Details::default()
        };

    for image in ["image.wav", "image.flac"] {
        let cut = |start, end| {
            let mut wav = Vec::new();
            write_excerpt(file(&songs.path(image)).expect("made"), start, end, &details, &mut wav)
                .map(|()| wav)
        };

        let mut joined = Vec::new();
        for (start, end) in [(0, 77), (77, 151), (151, 0)] {
            songs.put("track.wav", &cut(start, end).expect("it is within the image"));
            joined.extend(samples("track.wav"));
        }
        assert!(joined == samples(image), "{image}");
        assert_eq!(header(&songs, "track.wav").expect("a song").details, details);

        for (start, end) in [(200, 300), (300, 0)] {
            assert!(matches!(cut(start, end), Err(Refusal::Truncated(_))), "{image}");
        }
    }
}
