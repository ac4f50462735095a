//! A command sees its user's earlier commands, even those that are not audible yet. Two people who
//! skip at once skip one song.

use crate::fake::FakeNode;
use crate::user::User;

/// A room that plays the first of three one-minute songs. Distant listeners delay the effect of
/// commands by 3 s.
async fn far_away() -> (FakeNode, User, String) {
    let node = FakeNode::start().await;
    node.raise();
    let user = User::of(&[&node]);
    let room = user.room().await;
    let files = ["one", "two", "three"]
        .map(|name| user.file(&format!("{name}.mp3"), format!("song {name}").as_bytes()));
    let add = ["add", &room, &files[0], &files[1], &files[2]];
    assert_eq!(user.jam(&add).await.code(), 0);
    assert_eq!(user.jam(&["play", &room]).await.code(), 0);
    node.set_lead(3);
    (node, user, room)
}

#[tokio::test(flavor = "multi_thread")]
async fn two_users_who_skip_the_same_song_skip_only_one() {
    for paused in [false, true] {
        let (node, user, room) = far_away().await;
        let mut bob = User::of(&[&node]);
        bob.name = "bob";
        if paused {
            node.set_lead(0);
            assert_eq!(user.jam(&["pause", &room]).await.code(), 0);
            node.set_lead(3);
        }
        assert_eq!(user.jam(&["skip", &room]).await.code(), 0);
        let second = bob.jam(&["skip", &room]).await;
        assert_eq!(second.error(), "already_skipped", "{paused}");
        assert_eq!(second.message(), "one.mp3 is already skipped; nothing else was skipped");
        // Once the skip has taken effect, the next song can be skipped.
        node.set_lead(0);
        node.pass(3);
        assert_eq!(node.titles(&room), ["two.mp3", "three.mp3"]);
        assert_eq!(user.jam(&["skip", &room]).await.code(), 0);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn one_user_who_skips_twice_skips_two_songs() {
    let (node, user, room) = far_away().await;
    assert_eq!(user.jam(&["skip", &room]).await.code(), 0);
    assert_eq!(user.jam(&["skip", &room]).await.code(), 0);
    node.pass(3);
    assert_eq!(node.titles(&room), ["three.mp3"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_seek_after_a_skip_applies_to_the_next_song() {
    let (_node, user, room) = far_away().await;
    assert_eq!(user.jam(&["skip", &room]).await.code(), 0);
    assert_eq!(user.jam(&["seek", &room, "0:30"]).await.code(), 0);

    let status = user.text(&["status", &room, "--format", "{song} {position}"]).await;
    assert_eq!(status.trim(), "two.mp3 0:30");
}

#[tokio::test(flavor = "multi_thread")]
async fn a_song_that_was_added_just_now_can_be_played() {
    let node = FakeNode::start().await;
    let user = User::of(&[&node]);
    let room = user.room().await;
    node.set_lead(3);
    let song = user.file("one.mp3", b"song one");
    assert_eq!(user.jam(&["add", &room, &song]).await.code(), 0);
    assert_eq!(user.jam(&["play", &room]).await.code(), 0);
}
