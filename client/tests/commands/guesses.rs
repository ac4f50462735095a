//! Commands that people guess without reading the manual either work or name the right command.

use crate::fake::FakeNode;
use crate::user::{Ran, User};

async fn jam(user: &User, line: &str) -> Ran {
    user.jam(&Vec::from_iter(line.split(' '))).await
}

#[tokio::test(flavor = "multi_thread")]
async fn a_wrong_guess_names_the_right_command() {
    let node = FakeNode::start().await;
    node.raise();
    let user = User::of(&[&node]);
    user.room().await;

    for (line, advice) in [
        ("backup", "`jam cluster backup`?"),
        ("scan", "`jam library scan`?"),
        ("subscribe", "`jam podcast subscribe`?"),
        ("mute", "`jam volume mute`?"),
        ("link", "`jam invite`?"),
        ("qr", "`jam invite`?"),
        ("undo", "`jam clear --undo`"),
        ("stars", "`jam rate`?"),
        ("timer", "`jam sleep`?"),
        ("queue add", "`jam add`?"),
        ("queue add blue hour --next", "`jam add`?"),
        ("queue clear", "`jam clear`?"),
        ("skip 3", "`jam play ENTRY`"),
        ("previous 2", "`jam back` moves by one song"),
        ("move 19 1", "--next, --before ENTRY, --after ENTRY and --to-end"),
        ("move 19 --next --to-end", "one of --next"),
        ("playlist move road 19 1", "--before ENTRY, --after ENTRY or --to-end"),
        ("upvote a long title", "in quotes"),
        ("play 3 --shuffle", "`jam play --find 3 --shuffle`"),
        ("play blue hour --shuffle", "--find 'blue hour'"),
        ("play blue --all", "give either"),
    ] {
        let ran = jam(&user, line).await;
        assert!(ran.code() == 2 && ran.message().contains(advice), "{line}: {}", ran.message());
    }

    let number = jam(&user, "play 1989").await;
    assert_eq!(number.error(), "entry_unknown");
    assert!(number.message().contains("--find 1989"), "{}", number.message());

    jam(&user, "create clear").await;
    assert_eq!(jam(&user, "queue clear").await.code(), 0, "a room may have that name");
}

#[tokio::test(flavor = "multi_thread")]
async fn queued_songs_are_named_by_their_titles() {
    let node = FakeNode::start().await;
    node.raise();
    let user = User::of(&[&node]);
    let room = user.room().await;
    for name in ["first", "wooden orchard", "blue hour", "twice", "twice", "last"] {
        let file = user.file(&format!("{name}.mp3"), format!("song {name}").as_bytes());
        assert_eq!(user.jam(&["add", &file]).await.code(), 0);
    }
    let moved = user.text(&["move", "blue", "hour.mp3", "--after", "first.mp3"]).await;
    assert_eq!(moved, "moved blue hour.mp3 after first.mp3");
    let removed = user.text(&["remove", "Wooden", "Orchard.mp3"]).await;
    assert_eq!(removed, "removed wooden orchard.mp3");
    for line in ["remove twice.mp3", "remove blue", "remove 6 nothing", "remove 8-5"] {
        assert_eq!(jam(&user, line).await.code(), 2, "{line}");
    }
    assert_eq!(jam(&user, "remove Friday 4 last.mp3").await.code(), 0);
    assert_eq!(node.titles(&room), ["first.mp3", "blue hour.mp3", "twice.mp3"]);
}

#[tokio::test(flavor = "multi_thread")]
async fn repeat_is_shown_and_turned_on() {
    let node = FakeNode::start().await;
    node.raise();
    let user = User::of(&[&node]);
    user.room().await;
    assert_eq!(user.text(&["repeat"]).await, "repeat is off: nothing is repeated");
    assert_eq!(jam(&user, "repeat on").await.code(), 0);
    assert_eq!(jam(&user, "repeat").await.json()["repeat"], "all");
}
