//! Commands in a stream.

use futures_util::{StreamExt, stream};
use jam_proto::command::Command;
use jam_proto::ids::RoomCode;
use jam_proto::limits::REQUEST_BYTES_MAX;
use jam_proto::wire::v1::commands_client::CommandsClient;
use jam_proto::wire::v1::submit_answer::Kind;
use jam_proto::wire::v1::{SubmitAnswer, SubmitRequest};
use tonic::{Code, Streaming};

use crate::cluster::{Cluster, Session, create};

/// The first command of the session that was opened with this seed.
fn rename(room: &RoomCode, seed: u8) -> SubmitRequest {
    SubmitRequest {
        session: vec![seed; 16],
        number: 1,
        room: room.as_str().to_owned(),
        command: Some(Command::Rename { name: format!("room {seed}") }.to_wire()),
        deadline_ms: 0,
    }
}

/// Sends the requests, and keeps the stream open.
async fn send(cluster: &Cluster, node: usize, all: Vec<SubmitRequest>) -> Streaming<SubmitAnswer> {
    let requests = stream::iter(all).chain(stream::pending());
    let called = CommandsClient::new(cluster.channel(node)).submit(requests).await;
    called.expect("a stream").into_inner()
}

/// The room's revision after the next command, or the error code.
async fn next(answers: &mut Streaming<SubmitAnswer>) -> Result<u64, String> {
    let answer = answers.message().await.expect("it goes on").expect("an answer");
    match answer.kind.expect("a kind") {
        Kind::Reply(reply) => reply.rejection.map_or(Ok(reply.revision), |why| Err(why.code)),
        Kind::Error(error) => Err(error.code),
    }
}

#[tokio::test]
async fn each_command_has_its_own_answer_and_is_applied_once() {
    let cluster = Cluster::start(3, &[]).await;
    let room = create(&cluster, &mut Session::open(&cluster, 1, 1).await, 1).await;
    for seed in [2, 3] {
        Session::open(&cluster, 1, seed).await;
    }
    let empty = SubmitRequest { command: None, ..rename(&room, 2) };
    let requests = vec![rename(&room, 2), empty, rename(&room, 9), rename(&room, 3)];
    for node in cluster.up() {
        let mut answers = send(&cluster, node, requests.clone()).await;
        let first = next(&mut answers).await.expect("applied");
        assert_eq!(next(&mut answers).await, Err("invalid".to_owned()));
        assert_eq!(next(&mut answers).await, Err("session_expired".to_owned()));
        let last = next(&mut answers).await.expect("applied");
        assert_eq!((first.min(last), first.max(last)), (2, 3), "node {node}");
    }
}

#[tokio::test]
async fn an_oversized_request_ends_the_stream_after_the_earlier_answers() {
    let cluster = Cluster::start(1, &[]).await;
    let room = create(&cluster, &mut Session::open(&cluster, 1, 1).await, 1).await;
    Session::open(&cluster, 1, 2).await;
    let large = SubmitRequest { session: vec![0; REQUEST_BYTES_MAX], ..rename(&room, 2) };
    let mut answers = send(&cluster, 1, vec![rename(&room, 2), large]).await;
    assert_eq!(next(&mut answers).await, Ok(2));
    assert_eq!(answers.message().await.expect_err("it ends").code(), Code::OutOfRange);
}
