//! Tests of the play order on the screen. The tests give the answers in place of a node.

use std::sync::Arc;

use crossterm::event::{Event, KeyModifiers, MouseButton, MouseEvent, MouseEventKind};
use expect_test::expect_file;
use jam_listener::error::Failure;
use jam_proto::command::Command;
use jam_proto::error_code::ErrorCode;
use jam_proto::ids::EntryId;
use jam_proto::rules::{MemberChange, Role};
use jam_proto::wire::v1::{OrderPage, OrderRow, PlayingList, Row};

use super::super::desktop::Request;
use super::super::order::changes::{Call, Outcome};
use super::{Scene, song};
use crate::order::OrderWindow;

const SONGS: usize = 100_000;

/// The Queue view, in which Ann and Sam each have a request ahead of Bob's shuffled list.
pub(super) fn scene() -> Scene {
    let mut scene = Scene::new(&["No.0", "No.1", "No.2"]);
    read(&mut scene);
    scene.press("2");
    scene
}

fn row(at: usize) -> OrderRow {
    let row = OrderRow {
        row: format!("l{at}"),
        section: "list".into(),
        entry: if at < 4 { at as u64 + 1 } else { 0 },
        song: Some(Row {
            id: format!("song-{at}"),
            title: format!("No.{at}"),
            length_ms: 60_000,
            ..Row::default()
        }),
        by: "bob".into(),
        after_ms: (1..1000).contains(&at).then(|| 60_000 * (at as u64 - 1)),
        ..OrderRow::default()
    };
    let request = OrderRow {
        row: format!("r{at}"),
        section: "request".into(),
        round: Some(0),
        ..row.clone()
    };

    match at {
        1 => OrderRow { by: "sam".into(), upvotes: 2, upvoted: true, ..request },
        2 => OrderRow {
            by: "ann".into(),
            own: true,
            group: 7,
            group_title: "Tides".into(),
            ..request
        },
        _ => row,
    }
}

/// Gives the model the first rows, and those that it asks for.
fn read(scene: &mut Scene) {
    read_with(scene, |_| {});
}

pub(super) fn read_with(scene: &mut Scene, change: fn(&mut OrderPage)) {
    let list = PlayingList {
        title: "All songs".into(),
        by: "bob".into(),
        shuffle: true,
        ..Default::default()
    };
    let mut page = OrderPage {
        revision: scene.room.revision().0,
        current: Some(row(0)),
        rows: (1..60).map(row).collect(),
        requests: 2,
        from_list: SONGS as u32 - 3,
        list: Some(list),
        ..OrderPage::default()
    };
    change(&mut page);

    let mut window = OrderWindow::new(page);
    window
        .rows
        .extend(scene.model.order.visible().filter(|at| *at < SONGS).map(|at| (at, row(at))));
    scene.model.update_order(Some(&Arc::new(window)));
}

/// Accepts all pending changes as a node would, and returns their calls.
pub(super) fn accept(scene: &mut Scene) -> Vec<Call> {
    let calls: Vec<Call> =
        scene.model.changes.pending.iter().map(|change| change.call.clone()).collect();
    for _ in &calls {
        let outcome = Outcome { revision: scene.room.revision().0, message: String::new() };
        scene.model.settle_change(Ok(outcome));
    }
    calls
}

fn moving(row: &str, before: &str) -> Call {
    Call::Move { row: row.into(), before: before.into() }
}

#[test]
fn sections_upvotes_and_waiting_times_fit_any_window() {
    let mut scene = scene();
    let mut screens = Vec::new();
    for keys in ["jj", "1"] {
        scene.press(keys);
        screens.extend([scene.screen(40, 12), scene.screen(100, 24)]);
        for columns in [1, 5, 59, 142] {
            for rows in 0..20 {
                scene.screen(columns, rows);
            }
        }
    }
    expect_file!["snapshots/order.txt"].assert_eq(&screens.join("\n"));
}

#[test]
fn a_key_waits_for_the_last_of_100_000_rows_and_few_are_read() {
    let mut scene = scene();
    scene.screen(100, 24);
    scene.press("Gd");
    assert!(accept(&mut scene).is_empty() && scene.model.order.visible().len() < 48);

    read(&mut scene);
    let screen = scene.screen(40, 12);
    for part in ["100000 of 100000", "Next from All songs", "◌ No.99999"] {
        assert!(screen.contains(part), "{screen}");
    }
    assert_eq!(accept(&mut scene), [Call::Remove("l99999".into())]);
}

#[test]
fn keys_name_rows_and_are_undone() {
    let next = |row: &str| Call::Next(row.into());
    let restore = |row: &str| Call::Restore(row.into());
    for (keys, calls, undo) in [
        ("jJ", vec![moving("r1", "")], vec![moving("r1", "r2")]),
        ("jK", vec![], vec![]),
        ("jjJ", vec![], vec![]),
        ("jjjK", vec![moving("l3", "r2")], vec![restore("l3")]),
        (
            "jjjxxJ",
            vec![moving("l4", "l6"), moving("l3", "l4")],
            vec![moving("l3", "l5"), moving("l4", "l5")],
        ),
        ("jjjxjxt", vec![next("l5"), next("l3")], vec![restore("l3"), restore("l5")]),
        ("jd", vec![Call::Remove("r1".into())], vec![restore("r1")]),
        ("jjjd", vec![Call::Remove("l3".into())], vec![restore("l3")]),
        ("jU", vec![Call::Upvote("r1".into(), false)], vec![Call::Upvote("r1".into(), true)]),
        ("jjX", vec![Call::RemoveGroup("r2".into())], vec![restore("r2")]),
        ("jjjjj\r", vec![Call::Play("l5".into())], vec![Call::Play("l0".into())]),
        ("S", vec![Call::Shuffle(false)], vec![Call::Shuffle(true)]),
    ] {
        let mut scene = scene();
        scene.press(keys);
        assert_eq!(accept(&mut scene), calls, "{keys}");
        scene.press("u");
        assert_eq!(accept(&mut scene), undo, "{keys}");
    }
}

#[test]
fn a_search_names_its_limit() {
    let mut scene = scene();
    scene.press("/no.777\rt");
    read(&mut scene);
    assert!(scene.screen(80, 24).contains("/no.777 in the first 1003"));
    assert_eq!(accept(&mut scene), [Call::Next("l777".into())]);
}

#[test]
fn a_guest_changes_only_their_own_rows() {
    let mut scene = scene();
    let change = MemberChange::Role(Role::Guest);
    scene.commit("bob", &Command::Member { person: "ann".into(), change });
    for keys in ["jd", "jjd", "K", "\r", "S"] {
        scene.press(keys);
        assert!(scene.toast().starts_with("only a DJ") && accept(&mut scene).is_empty(), "{keys}");
    }
    scene.press("kX");
    assert_eq!(accept(&mut scene), [Call::RemoveGroup("r2".into())]);
}

#[test]
fn a_waiting_key_never_acts_on_a_row_that_a_shuffle_or_a_search_puts_there() {
    for keys in ["jjjSd", "jUd/no.7\r"] {
        let mut scene = scene();
        scene.press(keys);
        assert_eq!(accept(&mut scene).len(), 1, "{keys}");
        read(&mut scene);
        assert_eq!(accept(&mut scene), [], "{keys}");
    }
}

#[test]
fn the_mouse_drags_a_row_across_a_heading() {
    let mut scene = scene();
    let left = MouseButton::Left;
    for (kind, title) in [
        (MouseEventKind::Down(left), "No.5"),
        (MouseEventKind::Drag(left), "No.2"),
        (MouseEventKind::Up(left), "No.2"),
    ] {
        let screen = scene.screen(80, 24);
        let row = screen.lines().position(|line| line.contains(title)).expect("drawn") as u16;
        scene.model.handle(&Event::Mouse(MouseEvent {
            kind,
            column: 20,
            row,
            modifiers: KeyModifiers::NONE,
        }));
    }
    assert_eq!(accept(&mut scene), [moving("l5", "r2")]);
}

#[test]
fn a_refusal_drops_the_keys_behind_it() {
    let mut scene = scene();
    scene.press("jddd");
    scene.model.settle_change(Err(Failure::refused(ErrorCode::NoQuorum, "no majority")));
    read(&mut scene);
    assert_eq!(scene.toast(), "removing No.1 was refused: no majority");
    assert_eq!(accept(&mut scene), []);
}

#[test]
fn a_skip_or_a_seek_waits_for_the_change_before_it_and_play_does_not() {
    for (keys, waits) in [("jdn", true), ("jJn", true), ("jjjj\r→", true), ("jd ", false)] {
        let mut scene = scene();
        scene.press(keys);
        assert_eq!(scene.settle(), usize::from(!waits), "{keys}");
        assert_eq!(accept(&mut scene).len(), 1, "{keys}");
        read(&mut scene);
        assert_eq!(scene.settle(), usize::from(waits), "{keys}");
    }
}

#[test]
fn going_back_twice_waits_for_a_song_that_is_being_copied() {
    let mut scene = scene();
    scene.press("bb");
    assert_eq!(scene.model.edits.send(), Some(Command::Back { entry: Some(EntryId(1)) }));
    // Like the command, this raises the revision and leaves the current song.
    let (event, reply) = scene.apply("ann", &Command::Rename { name: "Friday".into() });
    scene.model.settle(Ok(reply));
    scene.deliver(event);

    let show = |scene: &mut Scene, entry| {
        let mut head = scene.model.order.window.as_ref().expect("it was read").head.clone();
        head.revision = scene.room.revision().0;
        head.current = Some(OrderRow { entry, ..row(0) });
        head.rows = (1..100).map(row).collect();
        scene.model.update_order(Some(&Arc::new(OrderWindow::new(head))));
        scene.model.edits.send()
    };
    assert_eq!(show(&mut scene, 0), None, "the song is being copied");

    let (event, _) = scene.apply("ann", &Command::Jump { entry: EntryId(3) });
    assert_eq!(show(&mut scene, 3), None, "the order was read before the event came");
    scene.deliver(event);
    assert_eq!(show(&mut scene, 3), Some(Command::Back { entry: Some(EntryId(3)) }));
}

#[test]
fn without_the_order_the_entries_are_shown_and_edited() {
    let mut scene = scene();
    scene.press("Gd");
    scene.model.update_order(None);

    assert!(scene.screen(80, 24).contains("3 songs"));
    assert_eq!((scene.settle(), accept(&mut scene)), (0, vec![]), "the key was for another row");

    scene.press("d");
    assert_eq!((scene.settle(), &*scene.queue()), (1, "No.0No.1"));
}

#[test]
fn a_refill_is_not_reported_and_other_notices_keep_their_order() {
    let mut scene = scene();
    let add = Command::Enqueue { track: song("No.1").track, next: false, title: String::new() };
    scene.commit("bob", &add);
    scene.commit("sam", &add);
    scene.commit("bob", &Command::Play { entry: Some(EntryId(1)) });

    read(&mut scene);
    let logged: Vec<&str> =
        scene.model.room_log.lines.iter().rev().map(|line| &*line.text).collect();
    assert_eq!(logged, ["sam added Jam — No.1", "bob pressed play"]);
}

#[test]
fn the_desktop_sees_the_list_and_sets_its_shuffle() {
    let mut scene = scene();
    let playing = scene.model.desktop_state();
    assert_eq!((playing.is_shuffled, playing.origin.as_deref()), (true, Some("from All songs")));
    scene.model.handle_desktop_request(Request::Shuffle(false));
    assert_eq!(accept(&mut scene), [Call::Shuffle(false)]);
}
