//! Commands that reorder, restore and list a queue, and that wait for its events.

use crate::fake::FakeNode;
use crate::user::User;

/// Songs of a minute in a room that plays: `1.mp3`, `2.mp3`, …
async fn playing(songs: usize) -> (FakeNode, User, String) {
    let node = FakeNode::start().await;
    node.raise();
    let user = User::of(&[&node]);
    let room = user.room().await;
    let files: Vec<String> = (1..=songs)
        .map(|n| user.file(&format!("{n}.mp3"), format!("song {n}").as_bytes()))
        .collect();
    let add: Vec<&str> = ["add"].into_iter().chain(files.iter().map(String::as_str)).collect();
    assert_eq!(user.jam(&add).await.code(), 0);
    assert_eq!(user.text(&["play"]).await, "playing 1.mp3");
    (node, user, room)
}

#[tokio::test(flavor = "multi_thread")]
async fn one_song_is_played_now_and_the_others_stay() {
    let (node, user, room) = playing(4).await;
    assert_eq!(user.text(&["play", "3"]).await, "playing 3.mp3");
    assert_eq!(node.titles(&room), ["3.mp3", "2.mp3", "4.mp3"]);
    assert_eq!(user.text(&["play", "Friday", "4"]).await, "playing 4.mp3");
    assert_eq!(user.jam(&["play", "1"]).await.error(), "entry_unknown");
    assert_eq!(user.jam(&["play", "Friday", "soon"]).await.code(), 2);
    let played = user.jam(&["history"]).await.lines();
    let titles: Vec<_> = played.iter().map(|entry| entry["title"].as_str()).collect();
    assert_eq!(titles, [Some("1.mp3"), Some("3.mp3")]);
    assert!(user.text(&["history", "--limit", "1"]).await.contains("3.mp3"));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_song_is_put_after_another_one() {
    let (node, user, room) = playing(4).await;
    assert_eq!(user.text(&["move", "4", "--after", "2"]).await, "moved 4.mp3 after 2.mp3");
    assert_eq!(user.text(&["move", "4", "--after", "2"]).await, "4.mp3 is there already");
    assert_eq!(node.titles(&room), ["1.mp3", "2.mp3", "4.mp3", "3.mp3"]);
    user.jam(&["mv", "3", "--after", "1"]).await;
    assert_eq!(node.titles(&room), ["1.mp3", "3.mp3", "2.mp3", "4.mp3"]);
    user.jam(&["mv", "3", "--after", "4"]).await;
    assert_eq!(node.titles(&room), ["1.mp3", "2.mp3", "4.mp3", "3.mp3"]);
    assert_eq!(user.jam(&["mv", "3", "--after", "9"]).await.error(), "entry_unknown");
    assert_eq!(user.jam(&["mv", "3", "--after", "1", "--to-end"]).await.code(), 2);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_queue_is_shuffled_and_repeated() {
    let (node, user, room) = playing(5).await;
    assert_eq!(user.text(&["shuffle"]).await, "shuffled 4 songs");
    assert_eq!(user.text(&["shuffle", "on"]).await, "shuffled 4 songs");
    let mut titles = node.titles(&room);
    assert_eq!(titles[0], "1.mp3", "it plays on");
    titles.sort();
    assert_eq!(titles, ["1.mp3", "2.mp3", "3.mp3", "4.mp3", "5.mp3"]);
    assert_eq!(user.text(&["repeat", "all"]).await, "all songs are repeated");
    node.pass(1000 * 60);
    assert_eq!(node.titles(&room).len(), 5);
    let now = user.jam(&["status"]).await.json();
    assert_eq!((now["playing"].as_bool(), now["repeat"].as_str()), (Some(true), Some("all")));
    assert!(user.text(&["status"]).await.contains("all songs are repeated"));
    let one = user.text(&["repeat", "one"]).await;
    assert!(one.ends_with("is repeated until somebody skips it"), "{one}");
    assert_eq!(user.text(&["repeat", "off"]).await, "nothing is repeated");
    node.pass(1000 * 60);
    assert_eq!(node.titles(&room).len(), 0);
    assert!(user.text(&["shuffle"]).await.starts_with("there is nothing to shuffle"));
    assert_eq!(user.jam(&["repeat", "twice"]).await.code(), 2);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_list_is_written_and_added_again() {
    let (node, user, room) = playing(2).await;
    let list = user.text(&["export"]).await;
    assert!(list.starts_with("#EXTM3U\n#EXTINF:60,1.mp3\nhttp://127.0.0.1:"), "{list}");
    let list = user.file("party.m3u8", list.as_bytes());
    let added = user.jam(&["add", &list]).await.lines();
    assert!(added.iter().all(|song| song["bytes_sent"] == 0), "{added:?}");
    assert_eq!(node.titles(&room), ["1.mp3", "2.mp3", "1.mp3", "2.mp3"]);

    let own = "\u{feff}#EXTM3U\r\n#EXTINF:60,Our song\r\n1.mp3\r\nnowhere.mp3\r\n";
    let own = user.file("own.m3u8", own.as_bytes());
    let added = user.jam(&["add", &own]).await;
    assert_eq!((added.code(), added.error().as_str()), (1, "some_failed"));
    assert_eq!(node.titles(&room).last().map(String::as_str), Some("Our song"));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_dry_run_says_what_would_be_added_and_adds_nothing() {
    let (node, user, room) = playing(1).await;
    let mut silence = b"RIFF\x4c\0\0\0WAVEfmt \x10\0\0\0\x01\0\x01\0".to_vec();
    silence.extend(b"\x40\x1f\0\0\x80\x3e\0\0\x02\0\x10\0data\x28\0\0\0");
    silence.resize(84, 0);
    let (song, text) = (user.file("quiet.wav", &silence), user.file("notes.txt", b"no song"));
    let before = node.submits();
    let reported = user.jam(&["add", "--dry-run", &song]).await.json();
    assert_eq!(
        (reported["title"].as_str(), reported["bytes_to_send"].as_u64()),
        (Some("quiet"), Some(84))
    );
    assert_eq!(user.jam(&["add", "--dry-run", &song, &text]).await.error(), "some_failed");
    assert_eq!((node.submits(), node.titles(&room).len()), (before, 1));
    user.jam(&["add", &song]).await;
    let again = user.jam(&["add", "--dry-run", &song]).await.json();
    assert_eq!(again["bytes_to_send"].as_u64(), Some(0), "the cluster has it now");
}

#[tokio::test(flavor = "multi_thread")]
async fn an_awaited_event_is_printed_when_it_happens() {
    let (_node, user, _) = playing(2).await;
    let happened = user.jam(&["wait", "player"]);
    let mut happened = std::pin::pin!(happened);
    // Another user adds songs, which must not end the wait, and sends commands until the waiter
    // sees one.
    let reported = loop {
        tokio::select! {
            ran = &mut happened => break ran,
            _ = async {
                user.jam(&["move", "2", "--to-end"]).await;
                user.jam(&["toggle"]).await;
            } => {}
        }
    };
    assert_eq!(reported.code(), 0);
    let event = reported.json()["event"].clone();
    assert!(event == "paused" || event == "played", "{event}");

    let nothing = user.jam(&["wait", "room", "--for", "0.1"]).await;
    assert_eq!((nothing.code(), nothing.error().as_str()), (1, "timeout"));
    assert_eq!(user.jam(&["wait", "Friday", "rain"]).await.code(), 2);
    // The first song ends in a moment, without any command.
    user.jam(&["play"]).await;
    user.jam(&["seek", "59.9"]).await;
    let next = user.jam(&["wait", "song"]).await.json();
    assert_eq!((next["event"].as_str(), next["title"].as_str()), (Some("song"), Some("2.mp3")));
}

#[tokio::test(flavor = "multi_thread")]
async fn results_are_printed_in_the_requested_format() {
    let (_node, user, _) = playing(2).await;
    user.jam(&["skip"]).await;
    let line = user.jam(&["history", "--format", "{entry}\\t{song} ({length})"]).await;
    assert_eq!(line.stdout(), "1\t1.mp3 (1:00)");
    assert_eq!(user.text(&["queue", "--format", "{entry} {title}"]).await, "2 2.mp3");
    let now = user.text(&["status", "--format", "{state}: {song}, {position} of {length}"]).await;
    assert_eq!(now, "playing: 2.mp3, 0:00 of 1:00");
    let wrong = user.jam(&["history", "--format", "{titel}"]).await;
    assert_eq!(wrong.code(), 2);
    assert!(wrong.message().contains("there is no field 'titel'"), "{}", wrong.message());
}

#[tokio::test(flavor = "multi_thread")]
async fn the_name_of_a_room_wins_over_other_meanings() {
    let (_node, user, friday) = playing(1).await;
    for line in [["shuffle", "off"], ["play", "l4"], ["play", "song-3"]] {
        let room = user.jam(&["create", line[1]]).await.json()["room"].clone();
        user.jam(&["use", &friday]).await;
        assert_eq!(user.jam(&line).await.json()["room"], room);
    }
    assert!(user.jam(&["skip"]).await.message().contains("empty in 'song-3'"));
}

#[tokio::test(flavor = "multi_thread")]
async fn a_script_is_told_the_flag_that_searches() {
    let (_node, user, _) = playing(1).await;
    // The second title has the form of a room's code.
    for title in ["slow tide", "sweet breezes"] {
        for (verb, code) in [("play", 2), ("add", 1)] {
            let ran = user.jam(&[verb, title]).await;
            assert_eq!(ran.code(), code);
            assert!(
                ran.message().contains(&format!("`jam {verb} --find '{title}'`")),
                "{}",
                ran.message()
            );
        }
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn files_play_at_once_or_in_random_order() {
    let (node, user, room) = playing(2).await;
    let names: Vec<String> = ('a'..='p').map(|name| format!("{name}.mp3")).collect();
    let files =
        Vec::from_iter(names.iter().map(|it| user.file(it, format!("song {it}").as_bytes())));
    let files: Vec<&str> = files.iter().map(String::as_str).collect();
    let added = user.jam(&[&["add", "--now"], &files[..3]].concat()).await.lines();
    let printed: Vec<_> = added.iter().filter_map(|song| song["title"].as_str()).collect();
    let printed: Vec<_> = printed.iter().map(|title| &title[..1]).collect();
    assert_eq!(printed, ["a", "b", "c"]);
    assert_eq!(node.titles(&room), ["a.mp3", "b.mp3", "c.mp3", "2.mp3"]);

    let empty = user.room().await;
    user.text(&["play", files[0], files[1]]).await;
    assert_eq!(user.jam(&["status"]).await.json()["playing"], true);
    assert_eq!(node.titles(&empty), names[..2]);
    user.text(&[&["add", "--shuffle"], &files[2..]].concat()).await;
    let mut titles = node.titles(&empty);
    assert_ne!(titles, names);
    titles.sort();
    assert_eq!(titles, names);
}
