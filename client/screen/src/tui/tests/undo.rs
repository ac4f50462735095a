//! The undo key reverses the last edit, whatever made it, or says why it cannot.

use std::sync::Arc;

use jam_proto::command::Command;
use jam_proto::ids::EntryId;
use jam_proto::wire::v1::OrderPage;

use super::super::jobs::{Ended, Purpose};
use super::super::model::Effect;
use super::super::order::changes::Call;
use super::order::{accept, read_with, scene as ordered};
use super::{Scene, song};
use crate::order::OrderWindow;

/// The output of a command that changes nothing.
const ALREADY_LIKED: &str = "already liked B";

/// Ann has moved B behind C.
fn after_a_move() -> Scene {
    let mut scene = Scene::new(&["A", "B", "C"]);
    scene.press("2jJ");
    scene.settle();
    scene
}

/// Ends the running commands with this line of output, and returns their number.
fn end_jobs(scene: &mut Scene, line: &str) -> usize {
    let effects = scene.model.take_effects();
    let count = effects.iter().filter(|effect| matches!(effect, Effect::Run(_))).count();
    for _ in 0..count {
        let lines = vec![line.to_owned()];
        let is_partly_unchanged = line == ALREADY_LIKED;
        scene.model.end_job(Ended {
            purpose: Purpose::Other,
            lines,
            is_partly_unchanged,
            result: Ok(()),
        });
    }
    scene.pass(10);
    count
}

fn add(title: &str) -> Command {
    Command::Enqueue { track: song(title).track, next: false, title: String::new() }
}

#[test]
fn a_like_is_undone_only_if_it_was_new_and_never_the_move_before_it() {
    for (answer, jobs) in [("liked B", 1), (ALREADY_LIKED, 0)] {
        let mut scene = after_a_move();
        scene.press("l");
        end_jobs(&mut scene, answer);

        scene.press("u");
        assert_eq!(end_jobs(&mut scene, "unliked B"), jobs, "{answer}");
        scene.press("u");
        assert_eq!(scene.settle(), 0, "{answer}");
        assert_eq!(scene.queue(), "ACB");
    }
}

#[test]
fn a_command_without_an_undo_says_so_and_a_query_keeps_the_undo() {
    let mut scene = after_a_move();
    scene.press(":rename Late\r");
    scene.press("u");
    assert!(scene.toast().contains("still pending"));
    end_jobs(&mut scene, "the room is now Late");
    scene.press("u");
    assert_eq!(scene.toast(), "can't undo that: that command has no undo");
    assert_eq!(scene.settle(), 0);

    let mut scene = after_a_move();
    scene.press(":status\r");
    end_jobs(&mut scene, "paused");
    scene.press("u");
    scene.settle();
    assert_eq!(scene.queue(), "ABC");
}

#[test]
fn undo_removes_all_songs_of_an_add_and_none_from_another_terminal() {
    for (adds_from_elsewhere, queue) in [(false, "AB"), (true, "ABABA")] {
        let mut scene = Scene::new(&["A", "B"]);
        scene.press(":add a.mp3 b.mp3\r");
        scene.commit("ann", &add("A"));
        scene.commit("ann", &add("B"));
        end_jobs(&mut scene, "added");
        if adds_from_elsewhere {
            scene.pass(1_000);
            scene.commit("ann", &add("A"));
        }

        scene.press("u");
        assert_eq!(scene.toast().contains("outside this screen"), adds_from_elsewhere);
        scene.settle();
        assert_eq!(scene.queue(), queue);
    }
}

#[test]
fn a_song_that_was_played_by_its_id_leaves_the_queue_again() {
    let mut scene = Scene::new(&["A", "B"]);
    scene.press(":play song-2\r");
    scene.commit("ann", &add("B"));
    scene.commit("ann", &Command::Jump { entry: EntryId(3) });
    end_jobs(&mut scene, "playing B");

    scene.press("u");
    scene.settle();
    assert_eq!(scene.queue(), "AB");
}

#[test]
fn a_list_that_the_screen_had_not_read_yet_is_not_undone() {
    let mut scene = ordered();
    scene.commit("ann", &add("No.1"));
    scene.press(":play song-7\r");
    end_jobs(&mut scene, "playing");
    read_with(&mut scene, |page| {
        let list = page.list.as_mut().expect("the scene has a list");
        list.title = "Tides".into();
        list.by = "ann".into();
    });

    scene.press("u");
    assert!(scene.toast().contains("started before that command"), "{}", scene.toast());
}

#[test]
fn going_back_and_a_typed_skip_are_undone() {
    let mut scene = Scene::new(&["A", "B"]);
    scene.press(":skip\r");
    scene.commit("ann", &Command::Skip { entry: EntryId(1) });
    end_jobs(&mut scene, "skipped A");
    scene.press("u");
    scene.settle();
    assert_eq!(scene.queue(), "AB");

    for (keys, queue) in [("n", "B"), ("b", "AB"), ("u", "B")] {
        scene.pass(1_000);
        scene.press(keys);
        scene.settle();
        assert_eq!(scene.queue(), queue, "{keys}");
    }
}

#[test]
fn a_list_that_a_command_has_started_is_undone() {
    for line in
        [":play album-3\r", ":play --find Tides\r", ":play --shuffle\r", ":mix daily --play\r"]
    {
        let mut scene = ordered();
        scene.press(line);
        scene.commit("bob", &add("No.1"));
        let revision = scene.room.revision().0;
        end_jobs(&mut scene, "playing from Tides");
        scene.pass(1_000);
        scene.commit("bob", &add("No.2"));
        read_with(&mut scene, |page| {
            let list = page.list.as_mut().expect("the scene has a list");
            list.title = "Tides".into();
            list.by = "ann".into();
        });

        scene.press("u");
        let undoes = scene.model.changes.pending.front().map(|change| change.undoes);
        assert_eq!(undoes, Some(revision), "{line}");
        assert_eq!(accept(&mut scene), [Call::UndoList], "{line}");
    }
}

#[test]
fn undoing_a_move_gives_a_request_its_turn_back() {
    let mut scene = ordered();
    let read = scene.model.order.shown().expect("the scene has an order");
    let mut window = OrderWindow { head: read.head.clone(), rows: read.rows.clone() };
    window.rows.get_mut(&1).expect("a request").sorted = true;
    scene.model.update_order(Some(&Arc::new(window)));

    scene.press("jJ");
    accept(&mut scene);
    scene.press("u");
    assert_eq!(accept(&mut scene), [Call::MoveBack { row: "r1".into(), before: "r2".into() }]);
}

#[test]
fn somebody_elses_clear_is_not_undone() {
    let mut scene = Scene::new(&["A", "B"]);
    scene.commit("bob", &Command::Clear);
    let revision = scene.room.revision().0;
    let page = OrderPage { revision, can_undo_clear: true, ..OrderPage::default() };
    scene.model.update_order(Some(&Arc::new(OrderWindow::new(page))));

    scene.press("u");
    assert!(scene.toast().starts_with("there is no edit of yours"));
    assert_eq!(accept(&mut scene), []);
}
