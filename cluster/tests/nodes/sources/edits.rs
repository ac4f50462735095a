//! Playback follows edits to a song's file.

use jam_proto::wire::v1::library_client::LibraryClient;
use jam_proto::wire::v1::offline_client::OfflineClient;
use jam_proto::wire::v1::{DownloadRequest, QueueRequest};

use super::copies::start;
use super::node::{Node, scan};
use crate::cluster::wait;
use crate::jam::Jam;
use crate::music::{Music, edited, song};
use crate::people::site::settled;

#[tokio::test]
async fn an_edit_replaces_the_copy_and_the_download_and_a_retag_keeps_both() {
    let (music, first) = (Music::new(), song(1, 30, "TIT2=Old"));
    music.write("a.wav", &first);
    let (cluster, room) = start(1, &music).await;
    let jam = Jam::at(&cluster, &[1]);
    let play = async |file: &[u8]| {
        music.write("a.wav", file);
        scan(&cluster.address(1)).await;
        jam.done(&["add", "--room", room.as_str(), "--user=ann", "song-1"]).await;
        let asked = DownloadRequest { id: "song-1".into(), user: "ann".into(), offset: 0 };
        let page = OfflineClient::new(cluster.channel(1)).list(asked).await.expect("a page");
        let entry = jam.done(&["queue", "--room", room.as_str()]).await;
        (entry["track"].clone(), page.into_inner().songs.remove(0).version)
    };
    let before = play(&first).await;
    let retagged = song(1, 30, "TIT2=A longer title");
    assert_eq!(play(&retagged).await, before);
    let edit = edited(retagged);
    let (track, version) = play(&edit).await;
    assert_eq!(track, blake3::hash(&edit).to_string());
    assert_ne!(version, before.1);
}

#[tokio::test]
async fn a_list_replaces_the_entry_that_it_has_queued_ahead() {
    let music = Music::new();
    (1..=2).for_each(|it| music.write(format!("{it}.wav"), &song(it, 60, "")));
    let (cluster, room) = start(1, &music).await;
    let jam = Jam::at(&cluster, &[1]);
    let (id, user, request) = ("library".into(), "ann".into(), "all".into());
    let all = QueueRequest { room: room.to_string(), id, user, request, ..Default::default() };
    let library = LibraryClient::new(cluster.channel(1));
    settled(async || library.clone().queue(all.clone()).await).await.expect("queued");
    jam.done(&["pause", "--room", room.as_str(), "--user=ann"]).await;
    for file in [song(2, 60, ""), edited(song(2, 60, ""))] {
        music.write("2.wav", &file);
        wait("the sound of the file", async || {
            let last = jam.done(&["queue", "--room", room.as_str()]).await;
            (last["track"] == blake3::hash(&file).to_string()).then_some(())
        })
        .await;
    }
}

#[tokio::test]
async fn a_half_copied_file_stays_one_song_also_if_its_tags_come_last() {
    let (music, files) = (Music::new(), [("plain.wav", 1, ""), ("late.wav", 2, "TIT2=Tagged")]);
    for (path, sound, _) in files.iter() {
        music.put(path, *sound, "");
    }
    let node = Node::start(&[&music.flag()]).await;
    for (path, sound, tags) in files.iter() {
        music.write(path, &song(*sound, 9, tags));
    }
    let status = node.scan().await;
    assert_eq!((status.items, status.missing), (2, 0));
}
