//! How added files are refused, measured and transcoded.

use std::fs;

use futures_util::stream;
use jam_proto::wire::v1::segments_client::SegmentsClient;
use jam_proto::wire::v1::songs_client::SongsClient;
use jam_proto::wire::v1::{HaveRequest, ManifestsRequest, StatusRequest};

use crate::calls::upload_chunks;
use crate::cluster::{Cluster, wait};
use crate::jam::{Jam, text};
use crate::music::Music;

#[tokio::test(start_paused = true)]
async fn files_that_are_not_songs_take_one_line_and_are_listed_on_request() {
    let album = Music::new();
    album.put("song.wav", 1, "");
    (0..40).for_each(|number| album.write(format!("{number}.txt"), b"text"));
    let cluster = Cluster::start(1, &["--renditions=none"]).await;
    let jam = Jam::at(&cluster, &[1]);
    jam.done("create Friday").await;

    let skipped = async |flag: &str| {
        let ran = jam.run(&format!("add '{}' {flag}", album.root().display())).await;
        let lines = ran.stderr.lines().filter(|line| line.starts_with("skipped"));
        Vec::from_iter(lines.map(str::to_owned))
    };
    assert_eq!(skipped("").await, ["skipped 40 files that are not songs; -v lists them"]);
    assert_eq!(skipped("-v").await.len(), 40);
    assert_eq!(skipped("-q").await, Vec::<String>::new());
}

#[tokio::test(start_paused = true)]
async fn a_long_song_is_accepted_with_its_exact_length_and_measured_afterwards() {
    const PACKETS: usize = 70_000;

    // Half an hour of silence in MPEG-1 layer III.
    let song = [&[0xff_u8, 0xfb, 0x10, 0xc0][..], &[0_u8; 100][..]].concat().repeat(PACKETS);
    let id = blake3::hash(&song).as_bytes().to_vec();
    let cluster = Cluster::start(1, &[]).await;
    let mut songs = SongsClient::new(cluster.channel(1));
    let uploaded = songs.upload(stream::iter(upload_chunks(song))).await.expect("it is accepted");
    let track = uploaded.into_inner().track.expect("a track");
    assert_eq!((track.frames, track.estimated), (PACKETS as u64 * 1152, true));
    assert!(track.loudness.is_some_and(|loudness| loudness.true_peak > 0), "{track:?}");

    let measured = wait("the measurement", async || {
        let have = songs.clone().have(HaveRequest { id: id.clone() }).await.ok()?;
        have.into_inner().track.filter(|track| !track.estimated)
    });
    assert_eq!(measured.await.loudness, None);
}

/// Near silence at 768 kbit/s, so that every rendition is worth making.
fn quiet_song(number: u8) -> Vec<u8> {
    const RATE: u32 = 48_000;
    /// Longer than the time for which a song is prepared ahead.
    const SECS: u32 = 25;

    let bytes = 2 * RATE * SECS;
    let format = [16, 0x1_0001, RATE, 2 * RATE, 0x10_0002].map(u32::to_le_bytes).concat();
    let sizes = [36 + bytes, bytes].map(u32::to_le_bytes);
    let mut wav =
        [b"RIFF", &sizes[0][..], b"WAVEfmt ", &format, b"data", &sizes[1], &[number]].concat();
    wav.resize(44 + bytes as usize, 0);
    wav
}

/// Waits until node 3 has these bitrates of each track.
async fn expect_renditions(cluster: &Cluster, tracks: &[Vec<u8>], wanted: [&[u32]; 6]) {
    wait(&format!("{wanted:?}"), async || {
        let mut node = SegmentsClient::new(cluster.channel(3));
        for (track, wanted) in tracks.iter().zip(wanted) {
            let request = ManifestsRequest { track: track.clone(), kbps: Vec::new() };
            let renditions = node.manifests(request).await.ok()?.into_inner().renditions;
            let made = renditions.iter().map(|rendition| rendition.kbps).filter(|kbps| *kbps > 0);
            if Vec::from_iter(made) != wanted {
                return None;
            }
        }
        Some(())
    })
    .await;
}

#[tokio::test(flavor = "local", start_paused = true)]
async fn the_current_song_is_ready_for_a_slow_link_and_the_rest_waits_for_a_listener() {
    let cluster = Cluster::start(3, &[]).await;
    let jam = Jam::at(&cluster, &[1, 2, 3]);
    let room = text(&jam.done("create Attic").await, "room").to_owned();
    let mut tracks = Vec::new();
    for number in 1..=6 {
        let wav = quiet_song(number);
        tracks.push(blake3::hash(&wav).as_bytes().to_vec());
        fs::write(jam.path(&format!("{number}.wav")), wav).expect("a song");
        jam.done(&format!("add ~/{number}.wav")).await;
    }
    expect_renditions(&cluster, &tracks, [&[24], &[], &[], &[], &[], &[]]).await;

    let _listener = jam.listen("--quality=high");
    let high = &[24, 96, 160][..];
    expect_renditions(&cluster, &tracks, [high, high, high, high, high, &[]]).await;

    jam.done("play").await;
    wait("the listener to play the better rendition", async || {
        let status = cluster.rooms(3).status(StatusRequest { room: room.clone() }).await.ok()?;
        (status.get_ref().listeners.first()?.kbps == Some(160)).then_some(())
    })
    .await;
}
