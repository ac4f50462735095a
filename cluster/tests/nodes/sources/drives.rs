//! Disks that are mounted, files that fail or are being written, and large images.

use std::fs::{self, File};
use std::io::Write;
use std::path::PathBuf;
use std::process::Command as Program;

use jam_proto::command::{Command, RoomCommand};
use jam_proto::ids::{RoomCode, SessionId};
use jam_proto::level::FeatureLevel;
use jam_proto::library::{ItemId, ItemState};
use jam_proto::wire::v1::library_client::LibraryClient;
use jam_proto::wire::v1::rooms_client::RoomsClient;
use jam_proto::wire::v1::{OpenSessionRequest, QueueRequest};

use super::copies::{queue, start};
use super::disk::Fault;
use super::node::{Node, scan, skipped, until};
use crate::cluster::{channel, wait};
use crate::music::{Music, song};
use crate::volume::{not_run, succeeds};

/// A node with three songs in the folder `a`, and a room.
async fn node_with_room(music: &Music) -> (Node, RoomCode) {
    (1..=3).for_each(|number| music.write(format!("a/{number}.wav"), &song(number, 120, "")));
    let node = Node::start(&[&music.flag()]).await;
    wait("the level", async || (node.state().level() >= FeatureLevel::CURRENT).then_some(())).await;
    let rooms = RoomsClient::new(channel(&node.address));
    let session = SessionId([1; 16]);
    let open =
        OpenSessionRequest { session: session.to_wire(), user: "ann".into(), deadline_ms: 0 };
    wait("a session", async || rooms.clone().open_session(open.clone()).await.ok()).await;
    let room = RoomCode::from_random(1);
    let command = Command::Create { name: "Kitchen".into() };
    let create = RoomCommand { session, number: 1, room: room.clone(), command }.to_request(0);
    wait("a room", async || rooms.clone().submit(create.clone()).await.ok()).await;
    (node, room)
}

async fn until_states(node: &Node, wanted: [ItemState; 3]) {
    wait("the states of the songs", async || {
        let state = node.state();
        state.library().items().map(|item| state.state_of(item)).eq(wanted).then_some(())
    })
    .await;
}

#[tokio::test]
async fn a_request_whose_file_is_denied_holds_up_no_other_and_returns_by_itself() {
    use ItemState::{Copied, Offline};
    let music = Music::new();
    let (node, room) = node_with_room(&music).await;
    node.disk.set(Fault::Fails(music.path("a/2.wav")));
    let request = QueueRequest {
        room: room.to_string(),
        ids: (1..=3).map(|number| format!("song-{number}")).collect(),
        user: "ann".into(),
        request: "all".into(),
        ..QueueRequest::default()
    };
    let library = LibraryClient::new(channel(&node.address));
    wait("three requests", async || library.clone().queue(request.clone()).await.ok()).await;
    until_states(&node, [Copied, Offline, Copied]).await;

    node.disk.set(Fault::None);
    until_states(&node, [Copied; 3]).await;
    let state = node.state();
    let waiting = &state.orders().stored_order(&room).expect("an order").requests;
    assert!(waiting.iter().any(|row| row.item == Some(ItemId(2))));
}

#[tokio::test]
async fn the_songs_of_a_denied_folder_and_a_missing_one_are_expected_back() {
    use ItemState::{Indexed, Missing, Offline};
    let music = Music::new();
    let (node, _) = node_with_room(&music).await;
    node.disk.set(Fault::Fails(music.root().join("a")));
    node.scan().await;
    until_states(&node, [Offline; 3]).await;

    music.rename("a/3.wav", "../3.wav");
    node.disk.set(Fault::None);
    until_states(&node, [Indexed, Indexed, Missing]).await;
    assert_eq!(Vec::from_iter(node.library().unreachable_items()), [ItemId(3)]);

    music.rename("../3.wav", "a/3.wav");
    node.scan().await;
    assert_eq!(node.library().unreachable_items().count(), 0);
}

#[tokio::test]
async fn a_cue_sheet_that_is_denied_keeps_its_tracks() {
    let music = Music::new();
    music.write("a.wav", &song(1, 3, ""));
    let sheet = b"FILE \"a.wav\" WAVE\nTRACK 01 AUDIO\nINDEX 01 00:00:00\nTRACK 02 AUDIO\nINDEX 01 00:01:00\n";
    music.write("a.cue", sheet);
    let node = Node::start(&[&music.flag()]).await;
    music.write("a.cue", sheet);
    node.disk.set(Fault::Fails(music.path("a.cue")));
    let status = node.scan().await;
    assert_eq!((status.items, status.missing, status.skipped), (2, 0, 2));
    node.disk.set(Fault::None);
    until(&node.address, |it| (it.items, it.missing, it.skipped) == (2, 0, 0)).await;
}

/// It is unmounted when this is dropped.
struct Mounted(PathBuf);

impl Drop for Mounted {
    fn drop(&mut self) {
        succeeds(Program::new("umount").arg("--lazy").arg(&self.0));
    }
}

#[tokio::test]
async fn a_mount_deep_in_the_folder_is_noticed_and_so_is_its_end() {
    let music = Music::new();
    music.put("a/my nas/covered.wav", 1, "");
    (2..=3).for_each(|number| music.put(format!("../share/{number}.wav"), number, ""));
    let (cluster, _) = start(1, &music).await;
    let point = music.path("a/my nas");
    if !succeeds(Program::new("mount").arg("--bind").arg(music.beside("share")).arg(&point)) {
        not_run("a_mount_deep_in_the_folder_is_noticed_and_so_is_its_end", "root");
        return;
    }
    let mounted = Mounted(point);
    until(&cluster.address(1), |it| (it.items, it.missing) == (2, 1)).await;
    drop(mounted);
    until(&cluster.address(1), |it| (it.items, it.missing) == (1, 2)).await;
}

#[tokio::test]
async fn a_file_is_not_indexed_until_its_writer_has_closed_it() {
    let music = Music::new();
    let bytes = song(1, 20, "");
    let (first, rest) = bytes.split_at(bytes.len() / 4);
    let mut writer = File::create(music.path("new.wav")).expect("a file");
    writer.write_all(first).expect("written");
    let (cluster, room) = start(1, &music).await;
    let status = until(&cluster.address(1), |it| it.skipped + it.items > 0).await;
    assert!(status.items == 0 && skipped(&status)["new.wav"].contains("being written"));

    writer.write_all(rest).expect("written");
    drop(writer);
    assert_eq!(scan(&cluster.address(1)).await.items, 1);
    assert_eq!(queue(&cluster, &room, 1).await.expect("all of it").frames, 160_000);
}

#[tokio::test]
async fn the_limits_apply_to_the_tracks_of_an_image() {
    // 2,300 minutes of silence, which take 2.2 GB and no space.
    const DATA_BYTES: u32 = 2300 * 60 * 16_000;
    let music = Music::new();
    let mut head = song(0, 0, "");
    head[4..8].copy_from_slice(&(DATA_BYTES + 36).to_le_bytes());
    head[40..44].copy_from_slice(&DATA_BYTES.to_le_bytes());
    for name in ["image.wav", "book.m4b"] {
        fs::write(music.path(name), &head).expect("written");
        let file = File::options().write(true).open(music.path(name)).expect("a file");
        file.set_len(u64::from(DATA_BYTES) + 44).expect("a sparse file");
    }
    let tracks = [(1, "00:00"), (2, "00:01"), (3, "2299:58")]
        .map(|(number, start)| format!("TRACK {number:02} AUDIO\nINDEX 01 {start}:00\n"));
    music.write("image.cue", format!("FILE \"image.wav\" WAVE\n{}", tracks.concat()).as_bytes());
    let (mut cluster, room) = start(1, &music).await;
    let status = scan(&cluster.address(1)).await;
    let reasons = skipped(&status);
    assert_eq!(status.items, 2, "{reasons:?}");
    assert!(reasons["image.wav"].contains("track 2 is longer"), "{reasons:?}");
    assert!(reasons["book.m4b"].contains("jam podcast add"), "{reasons:?}");
    assert_eq!(queue(&cluster, &room, 2).await.expect("the last track").frames, 16_000);

    cluster.kill(1);
    cluster.run(1);
    let address = cluster.address(1);
    let status = until(&address, |status| skipped(status).contains_key("image.wav")).await;
    assert_eq!((status.items, status.missing), (2, 0));
}
