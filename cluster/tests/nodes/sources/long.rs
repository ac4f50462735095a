//! Songs that take long to prepare.

use jam_proto::command::{Command, RoomCommand};
use jam_proto::ids::{RoomCode, SessionId};
use jam_proto::wire::v1::library_client::LibraryClient;
use jam_proto::wire::v1::rooms_client::RoomsClient;
use jam_proto::wire::v1::{OpenSessionRequest, Preparation, QueueRequest};
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::TcpStream;

use super::disk::Fault;
use super::node::Node;
use crate::calls::metric_value;
use crate::cluster::{channel, wait};
use crate::music::Music;

async fn metrics(node: &Node) -> String {
    let mut stream = TcpStream::connect(&node.address).await.expect("a node");
    stream.write_all(b"GET /metrics HTTP/1.0\r\nHost: localhost\r\n\r\n").await.expect("sent");
    let mut page = String::new();
    stream.read_to_string(&mut page).await.expect("a page");
    page
}

async fn create_room(node: &Node) -> RoomCode {
    let rooms = RoomsClient::new(channel(&node.address));
    let session = SessionId([1; 16]);
    let open =
        OpenSessionRequest { session: session.to_wire(), user: "ann".into(), deadline_ms: 0 };
    wait("a session", async || rooms.clone().open_session(open.clone()).await.ok()).await;
    let room = RoomCode::from_random(1);
    let command = Command::Create { name: "a room".to_owned() };
    let create = RoomCommand { session, number: 1, room: room.clone(), command };
    wait("a room", async || rooms.clone().submit(create.to_request(0)).await.ok()).await;
    room
}

#[tokio::test]
async fn a_slow_copy_is_answered_with_progress_until_its_song_is_queued() {
    let music = Music::new();
    music.put("mixes/1.wav", 1, "TIT2=Night Mix");
    let node = Node::start(&[&music.flag()]).await;
    let request = QueueRequest {
        room: create_room(&node).await.to_string(),
        id: "song-1".into(),
        request: "once".into(),
        user: "ann".into(),
        when: "now".into(),
        report_progress: true,
        ..QueueRequest::default()
    };
    let library = LibraryClient::new(channel(&node.address));
    let ask = async || Some(library.clone().queue(request.clone()).await.ok()?.into_inner());
    node.disk.set(Fault::Hangs(music.path("mixes/1.wav")));
    for _ in 0..2 {
        let reply = wait("an answer", &ask).await;
        let preparing = Preparation { title: "Night Mix".into(), ..Preparation::default() };
        assert_eq!((reply.entry, reply.preparing), (0, Some(preparing)));
    }
    node.disk.set(Fault::None);
    let queued = wait("the entry", async || ask().await.filter(|it| it.preparing.is_none())).await;
    assert_eq!((queued.entry, queued.frames), (1, 8000));

    // Each answer with progress has taken half a second.
    let page = metrics(&node).await;
    let sounded = |name: &str| metric_value(&page, &format!("jam_choice_to_sound_seconds_{name}"));
    assert_eq!(sounded("count{outcome=\"sounded\"}"), Some(1.0), "{page}");
    assert_eq!(sounded("bucket{outcome=\"sounded\",le=\"1\"}"), Some(0.0), "{page}");
}
