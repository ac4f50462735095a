//! Renditions are made when listeners need them.

use jam_proto::wire::v1::segments_client::SegmentsClient;
use jam_proto::wire::v1::{ManifestsRequest, StatusRequest};

use crate::cluster::{Cluster, wait};
use crate::jam::Jam;

const RATE: u32 = 48_000;
/// Longer than the time for which a song is prepared ahead.
const SECS: u32 = 25;

/// Near silence at 768 kbit/s, so that every rendition is worth making.
pub fn song(number: u8) -> Vec<u8> {
    let bytes = 2 * RATE * SECS;
    let format = [16, 0x1_0001, RATE, 2 * RATE, 0x10_0002].map(u32::to_le_bytes).concat();
    let sizes = [36 + bytes, bytes].map(u32::to_le_bytes);
    let mut wav =
        [b"RIFF", &sizes[0][..], b"WAVEfmt ", &format, b"data", &sizes[1], &[number]].concat();
    wav.resize(44 + bytes as usize, 0);
    wav
}

/// The bitrates of each song, at the last node.
async fn made(cluster: &Cluster, songs: &[Vec<u8>]) -> Option<Vec<Vec<u32>>> {
    let (mut node, mut all) = (SegmentsClient::new(cluster.channel(3)), Vec::new());
    for song in songs {
        let request = ManifestsRequest { track: song.clone(), kbps: Vec::new() };
        let renditions = node.manifests(request).await.ok()?.into_inner().renditions;
        all.push(renditions.iter().map(|it| it.kbps).filter(|kbps| *kbps > 0).collect());
    }
    Some(all)
}

#[tokio::test]
async fn the_current_song_is_ready_for_a_slow_link_and_the_rest_waits_for_a_listener() {
    let cluster = Cluster::start(3, &[]).await;
    let (jam, mut songs) = (Jam::at(&cluster, &[1, 2, 3]), Vec::new());
    let room = jam.done(&["create", "Attic"]).await["room"].as_str().expect("a code").to_owned();
    for number in 1..=6 {
        let (name, wav) = (format!("{number}.wav"), song(number));
        songs.push(blake3::hash(&wav).as_bytes().to_vec());
        std::fs::write(jam.path(&name), wav).expect("a song");
        jam.done(&["add", &name]).await;
    }
    let until = async |wanted: [&[u32]; 6]| {
        wait(&format!("{wanted:?}"), async || {
            made(&cluster, &songs).await.filter(|it| *it == wanted)
        })
        .await
    };
    until([&[24], &[], &[], &[], &[], &[]]).await;

    let _listener = jam.spawn(&["join", "--headless", "--output=virtual", "--quality=high"]);
    let high = &[24, 96, 160][..];
    // Transcoding has a low priority, so on a busy machine all five songs take longer than one wait.
    for number in 0..5 {
        wait(&format!("the renditions of song {number}"), async || {
            made(&cluster, &songs).await.filter(|it| it[number] == high)
        })
        .await;
    }
    until([high, high, high, high, high, &[]]).await;
    jam.done(&["play"]).await;
    wait("the listener to play the better rendition", async || {
        let status = cluster.rooms(3).status(StatusRequest { room: room.clone() }).await.ok()?;
        (status.get_ref().listeners.first()?.kbps == Some(160)).then_some(())
    })
    .await;
}
