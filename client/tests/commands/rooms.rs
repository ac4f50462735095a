//! How a command selects its room, and how it reports its result.

use crate::fake::FakeNode;
use crate::user::User;

#[tokio::test(flavor = "multi_thread")]
async fn a_room_is_found_by_its_code_its_name_or_as_the_last_one() {
    let node = FakeNode::start().await;
    let user = User::of(&[&node]);
    let friday = user.room().await;
    let attic = user.jam(&["create", "Attic"]).await.json()["room"].clone();
    let room = async |args: &[&str]| user.jam(args).await.json()["room"].clone();
    assert_eq!(room(&["status"]).await, attic);
    assert_eq!(room(&["status", "friday"]).await, *friday);
    assert_eq!(room(&["use"]).await, *friday, "it was used last");
    assert_eq!(room(&["--room", "Attic", "status"]).await, attic);
    assert_eq!(room(&["use", &friday.replace('-', " ")]).await, *friday);
    let by_variable = user.jam_with(&[("JAM_ROOM", "Attic")], &["status"]).await;
    assert_eq!(by_variable.json()["room"], attic);
    // Scripts get no guessed match, and another user's room can't be found by name.
    assert_eq!(user.jam(&["status", "Fri"]).await.code(), 2);
    assert_eq!(
        User::of(&[&node]).jam(&["status", "Attic"]).await.json()["room"],
        attic,
        "on her other device"
    );
    let mut outsider = User::of(&[&node]);
    outsider.name = "eve";
    assert_eq!(outsider.jam(&["status", "Attic"]).await.code(), 2);
    assert!(outsider.jam(&["play"]).await.message().contains("say which room"));
    assert_eq!(outsider.jam(&["status", &friday]).await.code(), 0);
}

#[tokio::test(flavor = "multi_thread")]
async fn an_argument_that_could_be_a_room_or_a_file_is_refused() {
    let node = FakeNode::start().await;
    let user = User::of(&[&node]);
    let room = user.room().await;
    user.file("Friday", b"song one");
    let add = async |args: &[&str]| {
        let mut command = user.command("10", args);
        command.current_dir(user.path());
        crate::user::Ran::of(command).await
    };
    let refused = add(&["add", "Friday"]).await;
    assert!(refused.message().contains("--room"), "{}", refused.message());
    assert_eq!(add(&["--room", "Friday", "add", "Friday"]).await.code(), 0);
    assert_eq!(add(&["add", "./Friday"]).await.code(), 0);
    assert_eq!(add(&["add", &room, "Friday"]).await.code(), 0);
    assert_eq!(node.titles(&room), ["Friday"; 3]);
}

#[tokio::test(flavor = "multi_thread")]
async fn each_edit_names_the_song_that_it_affected() {
    let node = FakeNode::start().await;
    let user = User::of(&[&node]);
    user.room().await;
    assert!(user.text(&["play"]).await.starts_with("nothing is queued; the first song"));
    let files: Vec<String> =
        (1..=6).map(|n| user.file(&format!("{n}.mp3"), format!("song {n}").as_bytes())).collect();
    let add: Vec<&str> = ["add"].into_iter().chain(files.iter().map(String::as_str)).collect();
    assert_eq!(user.jam(&add).await.code(), 0);
    assert_eq!(user.text(&["toggle"]).await, "paused 1.mp3");
    assert_eq!(user.text(&["toggle"]).await, "playing 1.mp3");
    assert_eq!(user.text(&["next"]).await, "skipped 1.mp3");
    assert_eq!(user.text(&["prev"]).await, "back to 1.mp3");
    assert_eq!(user.text(&["mv", "2", "--to-end"]).await, "moved 2.mp3 to the end");
    assert_eq!(user.text(&["rm", "3", "4-5"]).await, "removed 3.mp3\nremoved 4.mp3\nremoved 5.mp3");
    assert_eq!(user.jam(&["remove", "4-5"]).await.error(), "entry_unknown");
    assert_eq!(user.jam(&["remove", "99"]).await.error(), "entry_unknown");
    assert_eq!(user.text(&["clear"]).await, "removed 2 songs from the queue");
}

#[tokio::test(flavor = "multi_thread")]
async fn rooms_are_a_table_that_can_be_searched() {
    let node = FakeNode::start().await;
    let user = User::of(&[&node]);
    for name in ["Friday", "Attic", "Friday lunch"] {
        user.jam(&["create", name]).await;
    }
    let table = user.text(&["rooms", "friday"]).await;
    assert!(table.starts_with("CODE"), "{table}");
    assert_eq!(table.lines().count(), 3, "{table}");
    assert_eq!(user.jam(&["rooms", "--limit", "1"]).await.lines().len(), 1);
}
