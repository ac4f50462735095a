//! A scan and an upload make the same songs of a folder with cue sheets.

use std::fs;

use serde_json::Value;

use crate::cluster::Cluster;
use crate::jam::{Jam, text};
use crate::music::{Music, song};
use crate::songs::sheet;

const TRACKS: [(&str, u32); 2] = [("Dusk", 0), ("Dawn", 2)];

/// A folder with `Night.wav`, which has five seconds and these tags.
fn image(tags: &str) -> Music {
    let music = Music::new();
    music.write("Night.wav", &song(1, 5, tags));
    music
}

/// The sheet of [`sheet`], from before its image was converted to WAV.
fn outdated_sheet(tracks: &[(&str, u32)]) -> Vec<u8> {
    String::from_utf8(sheet(tracks)).expect("text").replace("Night.wav", "Night.ape").into_bytes()
}

/// A node that has scanned the folder, and one to which it was uploaded, each with its user.
async fn scanned_and_uploaded(music: &Music) -> [(Cluster, Jam); 2] {
    let scanned = Cluster::start(1, &["--renditions=none", &music.flag()]).await;
    let host = Jam::at(&scanned, &[1]);
    host.done("library scan --wait").await;

    let uploaded = Cluster::start(1, &["--renditions=none"]).await;
    let uploader = Jam::at(&uploaded, &[1]);
    uploader.run(&format!("library add {}", music.root().display())).await;
    [(scanned, host), (uploaded, uploader)]
}

/// Both libraries have these songs, as `ALBUM NUMBER TITLE MILLISECONDS`.
async fn expect_songs(music: &Music, expected: &[&str]) -> [(Cluster, Jam); 2] {
    let describe = |song: &Value| {
        let [album, title] = ["album", "title"].map(|field| text(song, field));
        format!("{album} {} {title} {}", song["number"], song["length_ms"])
    };

    let libraries = scanned_and_uploaded(music).await;
    for ((_, jam), way) in libraries.iter().zip(["scanned", "uploaded"]) {
        let mut songs = Vec::from_iter(jam.rows("songs").await.iter().map(describe));
        songs.sort();
        assert_eq!(songs, expected, "{way}");
    }
    libraries
}

#[tokio::test(start_paused = true)]
async fn the_sheet_with_the_present_name_of_an_image_is_preferred() {
    let music = image("");
    for name in ["Early.cue", "Old.cue"] {
        music.write(name, &outdated_sheet(&[("One", 0), ("Two", 1)]));
    }
    music.write("Night.cue", &sheet(&TRACKS));
    expect_songs(&music, &["Night 1 Dusk 2000", "Night 2 Dawn 3000"]).await;
}

#[tokio::test(start_paused = true)]
async fn a_converted_image_is_found_beside_another_file_of_its_name() {
    let music = image("");
    music.write("Night.cue", &outdated_sheet(&TRACKS));
    music.write("Night.sha1", b"a checksum\n");
    expect_songs(&music, &["Night 1 Dusk 2000", "Night 2 Dawn 3000"]).await;
}

#[tokio::test(start_paused = true)]
async fn a_track_that_fills_its_file_is_named_by_the_sheet_unless_it_has_tags() {
    let music = image("");
    music.put("B.wav", 2, "");
    music.put("C.wav", 3, "TIT2=Eve|TPE1=Owls|TALB=Night|TRCK=4");
    let sides = b"FILE B.wav WAVE\nTRACK 3 AUDIO\nTITLE Noon\nINDEX 01 00:00:00\n\
                  FILE C.wav WAVE\nTRACK 4 AUDIO\nTITLE Untitled\nINDEX 01 00:00:00\n";
    music.write("Night.cue", &[&sheet(&TRACKS)[..], sides].concat());

    let all = ["Night 1 Dusk 2000", "Night 2 Dawn 3000", "Night 3 Noon 1000", "Night 4 Eve 1000"];
    expect_songs(&music, &all).await;
}

#[tokio::test(start_paused = true)]
async fn a_sheet_that_goes_on_beyond_its_image_gives_the_tracks_that_exist() {
    let music = image("");
    music.write("Night.cue", &sheet(&[("Dusk", 0), ("Dawn", 2), ("Bonus", 9)]));

    let [(_node, jam), _] = expect_songs(&music, &["Night 1 Dusk 2000", "Night 2 Dawn 3000"]).await;
    jam.expect_shown("library status", "it ends before track 3 of its cue sheet").await;
    jam.done("create Den").await;
    assert_eq!(jam.done("add --find Dawn").await["state"], "copied");
}

#[tokio::test(start_paused = true)]
async fn the_tracks_of_an_explicit_image_are_explicit() {
    let music = image("TXXX=ITUNESADVISORY\u{0}1");
    music.write("Night.cue", &sheet(&TRACKS));

    for (_node, jam) in scanned_and_uploaded(&music).await {
        let songs = jam.rows("songs").await;
        assert_eq!(Vec::from_iter(songs.iter().map(|song| &song["explicit"])), [true, true]);
        jam.done("create Den").await;
        jam.done("room explicit off").await;
        jam.refusal(&format!("add {}", text(&songs[0], "id"))).await;
    }
}

/// Silent mono frames at 32 kHz, which last 36 ms each. There is no Xing tag.
fn mp3_frames(count: usize, kbps: usize) -> Vec<u8> {
    let index = match kbps {
        32 => 1,
        320 => 14,
        _ => panic!("an unknown bitrate"),
    };
    let mut frame = vec![0; 144 * kbps / 32];
    frame[..4].copy_from_slice(&[0xff, 0xfb, index << 4 | 0b1000, 0xc0]);
    frame.repeat(count)
}

#[tokio::test(start_paused = true)]
async fn an_mp3_whose_length_is_underestimated_has_all_its_tracks() {
    let music = Music::new();
    // At the first bitrate, its 18 s would be about 5 s.
    music.write("Night.mp3", &[mp3_frames(100, 320), mp3_frames(400, 32)].concat());
    music.write("Night.cue", &sheet(&[("Dusk", 0), ("Dawn", 2), ("Noon", 12)]));

    expect_songs(&music, &["Night 1 Dusk 2000", "Night 2 Dawn 10000", "Night 3 Noon 6000"]).await;
}

#[tokio::test(start_paused = true)]
async fn an_image_stays_restricted_when_its_sheet_changes_during_or_after_a_move() {
    let halves: &[_] = &TRACKS;
    let thirds: &[_] = &[("Dusk", 0), ("Dawn", 2), ("Noon", 3)];
    let shifted: &[_] = &[("Eve", 0), ("Morning", 1), ("Noon", 3)];
    // The tracks in the restricted folder, and then those after each scan of the open one.
    let stories: [&[&[_]]; 5] = [
        &[halves, &[]],
        &[&[], halves],
        &[halves, shifted],
        &[halves, halves, thirds],
        &[halves, halves, &[], shifted],
    ];

    for story in stories {
        let music = Music::new();
        music.put("open.wav", 2, "");
        music.put("../Private/letter.wav", 3, "");
        music.write("../Private/Night.wav", &song(1, 5, ""));
        let cut = |path: &str, tracks: &[_]| {
            music.write(path, &sheet(tracks));
            if tracks.is_empty() {
                music.remove(path);
            }
        };
        cut("../Private/Night.cue", story[0]);

        let private = format!("--music={}", music.beside("Private").display());
        let cluster = Cluster::start(1, &["--renditions=none", &music.flag(), &private]).await;
        let host = Jam::at(&cluster, &[1]);
        host.done("library scan --wait").await;
        host.claim(&cluster).await;
        host.done("library source Private --restrict host").await;
        let visitor = Jam::at(&cluster, &[1]).named("bob");

        cut("../Private/Night.cue", &[]);
        fs::rename(music.beside("Private/Night.wav"), music.path("Night.wav")).expect("moved");
        for tracks in &story[1..] {
            cut("Night.cue", tracks);
            host.done("library scan --wait").await;

            let about = format!("{tracks:?} in {story:?}");
            assert_eq!(visitor.column("title", "songs").await, ["open"], "{about}");
            assert_eq!(host.rows("songs").await.len(), 2 + tracks.len().max(1), "{about}");
        }
    }
}
