//! Copying songs and covers from a folder into the cluster.

use std::os::unix::fs::symlink;

use jam_proto::error_code::{ErrorCode, ErrorKind};
use jam_proto::ids::RoomCode;
use jam_proto::wire::v1::library_client::LibraryClient;
use jam_proto::wire::v1::sources_client::SourcesClient;
use jam_proto::wire::v1::{CoverReply, CoverRequest, QueueReply, QueueRequest};
use tonic::Status;

use super::node::{Node, skipped, until};
use crate::cluster::{Cluster, Session, channel, create, wait};
use crate::music::{Music, PICTURE, song};

pub async fn start(size: usize, music: &Music) -> (Cluster, RoomCode) {
    let mut cluster = Cluster::of_nodes(size, &[]);
    cluster.set_flags(1, &[&music.flag()]);
    (1..=size).for_each(|node| cluster.run(node));
    until(&cluster.address(1), |status| !status.scanning).await;
    let room = create(&cluster, &mut Session::open(&cluster, 1, 1).await, 1).await;
    (cluster, room)
}

/// Queues a song through the last node, and retries until the outcome is final.
pub async fn queue(cluster: &Cluster, room: &RoomCode, item: u32) -> Result<QueueReply, Status> {
    let client = LibraryClient::new(cluster.channel(cluster.up().pop().expect("a node")));
    let (id, user) = (format!("song-{item}"), "user 1".to_owned());
    let request = QueueRequest {
        room: room.to_string(),
        request: id.clone(),
        id,
        user,
        ..QueueRequest::default()
    };
    wait("an outcome", async || match client.clone().queue(request.clone()).await {
        Err(status) => {
            (ErrorCode::of(&status)?.kind() == ErrorKind::Refused).then_some(Err(status))
        }
        Ok(reply) => Some(Ok(reply.into_inner())),
    })
    .await
}

async fn cover(address: &str, item: u32, size: u32) -> Result<CoverReply, Status> {
    let request = CoverRequest { cover: format!("song-{item}"), size, room: String::new() };
    Ok(SourcesClient::new(channel(address)).cover(request).await?.into_inner())
}

#[tokio::test]
async fn a_copy_and_its_cover_outlive_the_node_with_the_folder() {
    let music = Music::new();
    (1..=2).for_each(|number| music.put(format!("{number}.wav"), number, ""));
    music.write("cover.gif", PICTURE);
    let (mut cluster, room) = start(3, &music).await;
    let address = cluster.address(3);
    let thumbnail = wait("a thumbnail", async || cover(&address, 2, 100).await.ok()).await;
    assert_eq!(thumbnail.media_type, "image/jpeg");
    let track = queue(&cluster, &room, 1).await.expect("queued").song.expect("a song").track;
    assert_eq!(track, blake3::hash(&song(1, 1, "")).to_string());

    cluster.kill(1);
    let status = until(&address, |status| !status.sources[0].online).await;
    assert_eq!((status.items, status.copied, status.missing), (2, 1, 0));
    assert_eq!(wait("a cover", async || cover(&address, 1, 0).await.ok()).await.data, PICTURE);
    let known = format!("Host: localhost\r\nIf-None-Match: \"{}\"\r\n", blake3::hash(PICTURE));
    for (cover, status) in
        [("song-1", 304), ("song-2", 503), ("song-3", 404), ("song-1?size=big", 400)]
    {
        let page = cluster.http(3, &format!("GET /web/covers/{cover}"), &known, b"");
        assert!(page.starts_with(&format!("HTTP/1.1 {status}")), "{cover}: {page}");
    }
}

#[tokio::test]
async fn a_copy_follows_a_move_and_a_cue_sheet_but_no_link_out_of_the_folder() {
    let music = Music::new();
    music.write("a.wav", &song(1, 3, ""));
    music.write("a.cue", b"FILE \"a.wav\" WAVE\nTRACK 01 AUDIO\nINDEX 01 00:00:00\nTRACK 02 AUDIO\nINDEX 01 00:01:00\n");
    music.put("b.wav", 2, "");
    music.put("c/1.wav", 3, "");
    let (cluster, room) = start(1, &music).await;
    assert_eq!(queue(&cluster, &room, 2).await.expect("a track of the sheet").frames, 16_000);
    music.rename("b.wav", "moved.wav");
    assert_eq!(queue(&cluster, &room, 3).await.expect("a moved song").frames, 8000);

    music.rename("c", "../outside");
    symlink("../outside", music.path("c")).expect("a link");
    queue(&cluster, &room, 4).await.expect_err("it is outside");
    let status = until(&cluster.address(1), |status| !status.scanning).await;
    assert_eq!((status.copied, status.missing), (2, 1));
}

#[tokio::test]
async fn a_cover_that_became_a_link_out_of_the_folder_is_not_served() {
    let music = Music::new();
    music.put("a.wav", 1, "");
    music.write("cover.gif", PICTURE);
    let node = Node::start(&[&music.flag()]).await;
    cover(&node.address, 1, 64).await.expect("a thumbnail");
    music.rename("cover.gif", "../private.gif");
    symlink("../private.gif", music.path("cover.gif")).expect("a link");
    assert_eq!(
        cover(&node.address, 1, 0).await.expect_err("refused").code(),
        tonic::Code::NotFound
    );
    cover(&node.address, 1, 60).await.expect("the cached thumbnail");
}

#[tokio::test]
async fn wavpack_is_converted_with_ffmpeg_and_skipped_by_name_without_it() {
    let music = Music::new();
    music.put("../a.wav", 1, "");
    let mut ffmpeg = std::process::Command::new("ffmpeg");
    ffmpeg
        .args(["-nostdin", "-v", "error", "-i"])
        .arg(music.beside("a.wav"))
        .arg(music.path("a.wv"));
    assert!(ffmpeg.status().expect("ffmpeg is installed").success());
    let (cluster, room) = start(1, &music).await;
    assert_eq!(queue(&cluster, &room, 1).await.expect("converted").frames, 8000);

    let mut without = Cluster::of_nodes(1, &[&music.flag()]);
    without.set_launcher(1, &["PATH="]);
    without.run(1);
    let status = until(&without.address(1), |status| !status.scanning).await;
    let reason = skipped(&status)["a.wv"];
    assert!(reason.contains("WavPack") && reason.contains("install ffmpeg"), "{reason}");
}
