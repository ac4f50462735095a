//! Tests of edits, from the key press to their outcome and their undo.

use jam_listener::error::Failure;
use jam_proto::command::Command;
use jam_proto::error_code::ErrorCode;
use jam_proto::ids::EntryId;
use jam_proto::rules::{MemberChange, Role};

use super::super::fetches::Fetched;
use super::super::library::Item;
use super::{Scene, song};

/// The Queue view of five songs, with the cursor on the second one.
fn scene() -> Scene {
    let mut scene = Scene::new(&["A", "B", "C", "D", "E"]);
    scene.press("2j");
    scene
}

fn moving(entry: u64, before: Option<u64>) -> Command {
    Command::Move { entry: EntryId(entry), before: before.map(EntryId) }
}

#[test]
fn an_edit_shows_at_once_and_is_pending_until_it_is_committed() {
    let mut scene = scene();
    scene.press("J");
    let screen = scene.screen(80, 24);
    assert!(
        screen.contains("◌     2 Jam — B") && screen.contains("pending: moving Jam — B"),
        "{screen}"
    );

    scene.commit("bob", &Command::Remove { entry: EntryId(5) });
    assert_eq!(scene.queue(), "ACBD", "what others do shows beneath it");

    scene.settle();
    let screen = scene.screen(80, 24);
    assert!(!screen.contains('◌') && screen.contains("✓ ann moved Jam — B"), "{screen}");
}

#[test]
fn a_song_is_shown_once_whether_its_event_or_its_reply_comes_first() {
    for is_event_first in [true, false] {
        let mut scene = scene();
        scene.model.handle_fetched(Fetched::Songs(vec![Item::song(song("C"))]));
        scene.press("4a2Gd");
        assert!(scene.toast().contains("still being added"), "its id may go to another song");

        let command = scene.model.edits.send().expect("it waits");
        let (event, reply) = scene.apply("ann", &command);
        for is_event in [is_event_first, !is_event_first] {
            match is_event {
                true => scene.deliver(event.clone()),
                false => scene.model.settle(Ok(reply.clone())),
            }
            scene.press("g");
            assert_eq!(scene.queue(), "ABCDEC");
        }

        scene.press("u");
        assert_eq!((scene.settle(), &*scene.queue()), (1, "ABCDE"));
    }
}

#[test]
fn refused_and_unknown_edits_are_rolled_back_with_different_messages() {
    let unknown = Failure::Unknown { what: String::new(), last: String::new() };
    for (failure, message) in [
        (
            Failure::refused(ErrorCode::NoQuorum, "no majority"),
            "✗ removing Jam — B was refused (1 edit after it not sent): no majority",
        ),
        (unknown, "? removing Jam — B has no known outcome"),
    ] {
        let mut scene = scene();
        scene.press("dd");
        assert_eq!(scene.queue(), "ADE");

        scene.model.edits.send().expect("it waits");
        scene.model.settle(Err(failure));
        scene.commit("bob", &Command::Play { entry: Some(EntryId(1)) });
        scene.pass(60_000);
        assert_eq!((scene.settle(), &*scene.queue()), (0, "ABCDE"));
        assert!(scene.screen(80, 24).contains(message), "{}", scene.toast());
    }
}

#[test]
fn a_key_that_is_held_sends_one_command() {
    let mut scene = scene();
    scene.press("JJJJJ→→→");
    assert_eq!((scene.settle(), &*scene.queue()), (2, "ACDEB"));
    assert_eq!(scene.toast(), "ann moved to 0:30");
}

#[test]
fn each_edit_of_the_queue_is_undone() {
    for (keys, edited) in [
        ("JJ", "ACDBE"),
        ("xjxJ", "ACBED"),
        ("jxxK", "ACDBE"),
        ("xjxK", "ABDCE"),
        ("jxjxt", "ACEBD"),
        ("xxjxd", "AD"),
        ("n", "BCDE"),
    ] {
        let mut scene = scene();
        scene.press(keys);
        scene.settle();
        assert_eq!(scene.queue(), edited, "{keys}");

        scene.press("u");
        scene.settle();
        assert_eq!(scene.queue(), "ABCDE", "{keys}");

        scene.press("u");
        assert!(scene.toast().starts_with("there is no edit of yours"), "{keys}");
    }
}

#[test]
fn an_undo_that_no_longer_applies_is_explained() {
    let mut scene = scene();
    scene.press("nu");
    assert!(scene.toast().contains("still pending"));
    scene.settle();

    scene.commit("bob", &Command::Skip { entry: EntryId(2) });
    scene.press("u");
    assert_eq!(scene.toast(), "can't undo that: the room has moved on to another song");
}

#[test]
fn a_member_change_from_another_terminal_keeps_the_undo() {
    let mut scene = scene();
    scene.press("J");
    scene.settle();
    scene.commit("ann", &Command::Member { person: "sam".into(), change: MemberChange::Ban });
    scene.press("u");
    scene.settle();
    assert_eq!(scene.queue(), "ABCDE");
}

#[test]
fn the_later_of_two_moves_of_one_song_wins() {
    let mut scene = scene();
    scene.press("J");
    scene.commit("bob", &moving(2, None));
    assert_eq!(scene.queue(), "ACBDE");

    let command = scene.model.edits.send().expect("it waits");
    let (event, reply) = scene.apply("ann", &command);
    scene.deliver(event);
    scene.commit("bob", &moving(2, Some(5)));
    scene.model.settle(Ok(reply));

    let selected = scene.model.queue.selected().map(|entry| entry.id.0);
    assert_eq!((&*scene.queue(), selected, scene.toast()), ("ACDBE", Some(2), "bob moved Jam — B"));

    scene.press("u");
    assert_eq!(scene.settle(), 0);
}

#[test]
fn a_key_without_permission_says_why_and_sends_nothing() {
    let mut scene = scene();
    let change = MemberChange::Role(Role::Guest);
    scene.commit("bob", &Command::Member { person: "ann".into(), change });
    for keys in [" ", "n", "p", "→", "d", "J", "\r", "S", "r", "4A"] {
        scene.press(keys);
        assert!(
            scene.toast().starts_with("only a DJ or the owner may do this here; ask bob"),
            "{keys}"
        );
        assert_eq!(scene.settle(), 0, "{keys}");
    }

    scene.press("2");
    let rights = "as a guest you may add, vote, and remove or skip your own songs";
    assert!(scene.screen(80, 24).contains(rights));
}

#[test]
fn a_search_finds_a_song_among_ten_thousand() {
    let titles: Vec<String> = (1..=10_000).map(|number| format!("No.{number}.")).collect();
    let mut scene = Scene::new(&titles.iter().map(String::as_str).collect::<Vec<_>>());
    scene.press("2G");
    assert!(scene.screen(80, 24).contains("10000 Jam — No.10000."));

    scene.press("/no.777.\rt\x1b");
    assert!(scene.queue().starts_with("No.1.No.777.No.2."));
    assert!(scene.screen(80, 24).contains(" 2 of 10000"));
}

#[test]
fn a_playlist_edit_can_be_undone_until_another_command_runs() {
    let mut scene = Scene::new(&["A"]);
    scene.model.library.undo = vec!["playlist move Road 1 --after 2".to_owned()];
    assert!(scene.model.can_undo());
    // A file that is dropped on the terminal opens the prompt without a key.
    scene.model.handle(&crossterm::event::Event::Paste("/music/a.mp3".to_owned()));
    scene.press("\r");
    assert!(!scene.model.can_undo());
}
