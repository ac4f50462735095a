//! Runs `jam` against a node with injected faults, and checks its requests, output and exit codes.

mod earlier;
mod fake;
mod guesses;
mod heard;
mod listening;
mod messages;
mod nodes;
mod order;
mod outputs;
mod printed;
mod private_files;
mod refusals;
mod rooms;
mod sessions;
mod shell;
mod terminal;
mod user;

use fake::{FakeNode, Fault};
use user::User;

#[tokio::test(flavor = "multi_thread")]
async fn the_basic_commands_work_in_sequence() {
    let node = FakeNode::start().await;
    let user = User::of(&[&node]);
    let room = user.room().await;
    let (first, second) =
        (user.file("first.mp3", b"song one"), user.file("second.mp3", b"song two"));

    let added = user.jam(&["add", &room, &first, &second]).await;
    let added = added.lines();
    assert_eq!((added[0]["entry"].as_u64(), added[1]["entry"].as_u64()), (Some(1), Some(2)));
    assert_eq!(
        (added[0]["title"].as_str(), added[0]["bytes_sent"].as_u64()),
        (Some("first.mp3"), Some(8))
    );
    let again = user.jam(&["add", &room, &first, "--next"]).await.json();
    assert_eq!(again["bytes_sent"].as_u64(), Some(0), "the cluster has it");
    assert_eq!(node.titles(&room), ["first.mp3", "first.mp3", "second.mp3"]);

    assert_eq!(user.jam(&["play", &room]).await.code(), 0);
    let status = user.jam(&["status", &room]).await.json();
    assert_eq!((status["playing"].as_bool(), status["entry"].as_u64()), (Some(true), Some(1)));
    assert_eq!(status["queue"][0]["added_by"], "ann");
    assert_eq!(user.jam(&["seek", &room, "0:30"]).await.code(), 0);
    assert_eq!(user.jam(&["skip", &room]).await.code(), 0);
    assert_eq!(user.jam(&["skip", &room, "--entry", "1"]).await.error(), "not_current");
    assert_eq!(user.jam(&["move", &room, "99", "--to-end"]).await.error(), "entry_unknown");
    assert_eq!(user.jam(&["back", &room]).await.code(), 0);
    assert_eq!(user.jam(&["pause", &room]).await.code(), 0);
    assert_eq!(user.jam(&["clear", &room]).await.code(), 0);
    assert_eq!(user.jam(&["queue", &room]).await.lines().len(), 1);
    assert_eq!(user.jam(&["rename", &room, "Saturday"]).await.code(), 0);
    let because = user.jam(&["status", &room]).await.json()["silent_because"].clone();
    assert_eq!(because, "paused by ann");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_command_whose_reply_is_lost_is_retried_and_applied_once() {
    let node = FakeNode::start().await;
    let user = User::of(&[&node]);
    node.set_fault(Fault::LoseSome(2));
    let made = user.jam(&["create", "Friday"]).await;
    assert_eq!(made.code(), 0);
    assert_eq!((node.rooms(), node.submits()), (1, 3));
}

#[tokio::test(flavor = "multi_thread")]
async fn an_unknown_outcome_exits_3_and_the_same_command_again_is_applied_once() {
    let node = FakeNode::start().await;
    let user = User::of(&[&node]);
    node.set_fault(Fault::LoseReplies);
    let lost = user.jam_within("1", &["create", "Friday"]).await;
    assert_eq!((lost.code(), lost.error().as_str()), (3, "unknown"));
    // Another command in between is not blocked by the unfinished one, and does not discard it.
    node.set_fault(Fault::None);
    assert_eq!(user.jam(&["create", "Saturday"]).await.code(), 0);
    assert_eq!(node.rooms(), 2);
    let again = user.jam(&["create", "Friday"]).await;
    assert_eq!((again.code(), node.rooms()), (0, 2));
    // The command has finished, so the same arguments now make a new command.
    assert_eq!(user.jam(&["create", "Friday"]).await.code(), 0);
    assert_eq!(node.rooms(), 3);
}

#[tokio::test(flavor = "multi_thread")]
async fn without_a_majority_an_edit_is_refused_at_once_and_forgotten() {
    let node = FakeNode::start().await;
    let user = User::of(&[&node]);
    node.set_fault(Fault::NoQuorum);
    let refused = user.jam(&["create", "Friday"]).await;
    assert_eq!((refused.code(), refused.error().as_str(), node.submits()), (1, "no_quorum", 1));
    // A command that may have been applied earlier keeps its unknown outcome.
    node.set_fault(Fault::Unknown);
    assert_eq!(user.jam_within("0.5", &["create", "Sunday"]).await.code(), 3);
    node.set_fault(Fault::NoQuorum);
    assert_eq!(user.jam_within("0.5", &["create", "Sunday"]).await.code(), 3);
    node.set_fault(Fault::None);
    assert_eq!(user.jam(&["create", "Sunday"]).await.code(), 0);
    assert_eq!(node.rooms(), 1);
}

#[tokio::test(flavor = "multi_thread")]
async fn one_live_server_is_enough_and_none_is_an_error() {
    let node = FakeNode::start().await;
    let mut user = User::of(&[&node]);
    user.servers = format!("127.0.0.1:1,{}", user.servers);
    assert_eq!(user.jam(&["rooms"]).await.code(), 0);
    user.servers = "127.0.0.1:1".into();
    let nobody = user.jam_within("0.3", &["create", "Friday"]).await;
    assert_eq!((nobody.code(), nobody.error().as_str()), (1, "unreachable"));
}

#[tokio::test(flavor = "multi_thread")]
async fn an_interrupted_upload_resumes() {
    let node = FakeNode::start().await;
    let user = User::of(&[&node]);
    let room = user.room().await;
    let mut bytes = b"song".to_vec();
    bytes.resize(1_000_000, 1);
    let long = user.file("long.flac", &bytes);
    node.break_upload_at(400_000);
    let added = user.jam(&["add", &room, &long]).await.json();
    assert_eq!(node.titles(&room), ["long.flac"]);
    let sent = added["bytes_sent"].as_u64().expect("a number");
    assert!((1_000_000..1_700_000).contains(&sent), "{sent}");
}

#[tokio::test(flavor = "multi_thread")]
async fn the_missing_part_of_a_song_is_reported_once() {
    let node = FakeNode::start().await;
    let user = User::of(&[&node]);
    let room = user.room().await;
    let (whole, cut) = (user.file("a.mp3", b"song"), user.file("b.mp3", b"song that is cut"));
    for (file, missing_ms) in [(&whole, 0), (&cut, 26), (&cut, 0)] {
        let added = user.jam(&["add", &room, file]).await.json();
        assert_eq!(added["missing_ms"].as_u64(), Some(missing_ms));
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_queue_shows_the_name_that_was_given_this_time() {
    let node = FakeNode::start().await;
    node.raise();
    let user = User::of(&[&node]);
    let room = user.room().await;
    let mut silence = b"RIFF\x4c\0\0\0WAVEfmt \x10\0\0\0\x01\0\x01\0".to_vec();
    silence.extend(b"\x40\x1f\0\0\x80\x3e\0\0\x02\0\x10\0data\x28\0\0\0");
    silence.resize(84, 0);
    let (first, second) = (user.file("first.wav", &silence), user.file("second.wav", &silence));
    user.jam(&["add", &room, &first]).await;
    let again = user.jam(&["add", &room, &second]).await.json();
    assert_eq!((again["title"].as_str(), again["bytes_sent"].as_u64()), (Some("second"), Some(0)));
    // The fake node names new songs after their files.
    assert_eq!(node.titles(&room), ["first.wav", "second"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_bad_file_does_not_stop_the_good_ones() {
    let node = FakeNode::start().await;
    let user = User::of(&[&node]);
    let room = user.room().await;
    let (bad, good) = (user.file("bad.txt", b"text"), user.file("good.mp3", b"song"));
    let added = user.jam(&["add", &room, &bad, &good]).await;
    assert_eq!((added.code(), added.error().as_str()), (1, "some_failed"));
    assert_eq!(added.lines()[0]["error"]["code"], "unsupported_song");
    assert_eq!(node.titles(&room), ["good.mp3"]);
    assert_eq!(user.jam(&["add", &room, &bad]).await.error(), "unsupported_song");
}

#[tokio::test(flavor = "multi_thread")]
async fn an_album_whose_outcome_got_lost_is_not_queued_twice() {
    let node = FakeNode::start().await;
    let user = User::of(&[&node]);
    let room = user.room().await;
    let files: Vec<String> =
        (1..=3).map(|n| user.file(&format!("{n}.mp3"), format!("song {n}").as_bytes())).collect();
    let add: Vec<&str> =
        ["add", &room].into_iter().chain(files.iter().map(String::as_str)).collect();
    node.set_fault(Fault::LoseReplies);
    assert_eq!(user.jam_within("0.5", &add).await.code(), 3);
    node.set_fault(Fault::None);
    let entries: Vec<_> =
        user.jam(&add).await.lines().iter().map(|line| line["entry"].as_u64()).collect();
    assert_eq!(entries, [Some(1), Some(2), Some(3)]);
    assert_eq!(node.titles(&room), ["1.mp3", "2.mp3", "3.mp3"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn several_songs_put_next_keep_their_order() {
    let node = FakeNode::start().await;
    let user = User::of(&[&node]);
    let room = user.room().await;
    let files: Vec<String> =
        (0..4).map(|n| user.file(&format!("{n}.mp3"), format!("song {n}").as_bytes())).collect();
    user.jam(&["add", &room, &files[0], &files[3]]).await;
    assert_eq!(user.jam(&["add", &room, "--next", &files[1], &files[2]]).await.code(), 0);
    assert_eq!(node.titles(&room), ["0.mp3", "1.mp3", "2.mp3", "3.mp3"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn concurrent_commands_do_not_interfere() {
    let node = FakeNode::start().await;
    let user = User::of(&[&node]);
    let names: Vec<String> = (0..8).map(|n| format!("room {n}")).collect();
    let all = names.iter().map(|name| async { user.jam(&["create", name]).await.code() });
    assert_eq!(futures_util::future::join_all(all).await, [0; 8]);
    assert_eq!(node.rooms(), 8);
}

#[tokio::test(flavor = "multi_thread")]
async fn wrong_usage_exits_2() {
    let node = FakeNode::start().await;
    let user = User::of(&[&node]);
    for wrong in [
        &["status", "not a code"][..],
        &["seek", "ABCD-EFGH-JKMN", "soon"],
        &["move", "ABCD-EFGH-JKMN", "1"],
        &["frobnicate"],
        &["create", ""],
        &["rename", "ABCD-EFGH-JKMN", ""],
        &["join", "ABCD-EFGH-JKMN", "--output", "virtual:x=1"],
    ] {
        let ran = user.jam(wrong).await;
        assert_eq!((ran.code(), ran.error().as_str()), (2, "usage"), "{wrong:?}");
    }
    assert_eq!(user.jam(&["status", "2345-6789-ABCD"]).await.error(), "room_unknown");
    assert_eq!(user.jam(&["cluster", "status"]).await.json()["leader"].as_u64(), Some(1));
}
