//! Snapshots of each view at three sizes. `UPDATE_EXPECT=1` rewrites them; read the difference
//! before you commit it.

use std::time::Duration;

use crossterm::event::{Event, KeyModifiers, MouseButton, MouseEvent, MouseEventKind};
use expect_test::expect_file;
use jam_listener::net::news::News;
use jam_proto::command::Command;
use jam_proto::ids::EntryId;
use jam_proto::rules::{MemberChange, Role};
use jam_proto::wire::v1 as wire;

use super::super::action::{Action, View};
use super::super::details::{COVER_SIDE, Details};
use super::super::fetches::Fetched;
use super::super::health::Node;
use super::super::jobs::{Ended, Purpose, Upload};
use super::super::library::Item;
use super::super::model::Target;
use super::{Scene, song};

const SIZES: [(u16, u16); 3] = [(40, 12), (80, 24), (200, 50)];
const TITLES: [&str; 6] = [
    "Lantern Street",
    "Slow Tide",
    "夜に駆ける",
    "A title that goes on and on, far beyond what a narrow window has room for",
    "Paper Boats",
    "Small Hours",
];

/// A scene some minutes into an evening, with several people, a vote, a note, and a failover.
fn evening() -> Scene {
    let mut scene = Scene::new(&TITLES);
    let entry = EntryId(1);
    scene.commit("bob", &Command::Play { entry: Some(entry) });
    for (name, role) in [("sam", Role::Guest), ("kim", Role::Dj)] {
        scene.commit(
            "bob",
            &Command::Member { person: name.into(), change: MemberChange::Role(role) },
        );
    }
    scene.commit("bob", &Command::Note { entry: EntryId(2), text: "for Sam's birthday".into() });

    for second in 0..100 {
        scene.pass(1000);
        scene.model.tick(&[]);
        if second == 70 {
            let failover = News::Failover { from: 1, to: 2, silent_ns: 0, moved: None };
            let line = "node 2 leads after node 1: 310 ms without a leader, no frame lost";
            scene.model.handle_news(&failover, &[line.to_owned()], None);
        }
    }

    scene.commit("sam", &Command::Vote { entry, present: 3 });
    scene.model.here =
        vec![listener("sam", 1_200_000), listener("ann", 85_000), listener("bob", 92_000)];
    scene.model.handle_fetched(Fetched::Details(Box::new(details())));
    scene.model.handle_fetched(Fetched::Songs(TITLES.map(|title| Item::song(song(title))).into()));
    scene.model.handle_fetched(Fetched::Nodes(vec![
        node(1, "voter"),
        node(2, "leader"),
        node(3, "voter"),
    ]));
    scene
}

fn listener(user: &str, bound_ns: i64) -> wire::Listener {
    wire::Listener {
        user: user.to_owned(),
        device: "USB headphones".to_owned(),
        state: "playing".to_owned(),
        offset_error_ns: Some(bound_ns),
        rtt_ns: 2 * bound_ns,
        buffer_ms: 95_000,
        kbps: Some(160),
        ..Default::default()
    }
}

/// Node 1 is down.
fn node(id: u64, role: &str) -> Node {
    let address = format!("10.0.0.{id}:7701");
    let role = role.to_owned();
    let alive = id != 1;
    let status =
        wire::NodeStatus { id, address, role, applied: 4711, alive, place: id, is_drained: false };
    Node { status, round_trip: alive.then(|| Duration::from_micros(200 * id)) }
}

fn details() -> Details {
    let loudness = Some(wire::Loudness { integrated: -1470, true_peak: -180 });
    let shade = |pixel: usize| [((pixel % COVER_SIDE + pixel / COVER_SIDE) * 3 / 2) as u8; 3];
    Details {
        id: song(TITLES[0]).track,
        track: wire::Track { codec: "flac".to_owned(), loudness, ..Default::default() },
        waveform: (0..1000_u32).map(|point| (50 + (point % 250).abs_diff(100)) as u8).collect(),
        cover: Some((0..COVER_SIDE * COVER_SIDE).map(shade).collect()),
        cover_file: None,
        chapters: Vec::new(),
    }
}

fn snapshot(scene: &mut Scene, name: &str) {
    let screens = SIZES.map(|(columns, rows)| scene.screen(columns, rows));
    expect_file![format!("snapshots/{name}.txt")].assert_eq(&screens.join("\n"));
}

#[test]
fn the_now_view_matches_its_snapshot() {
    snapshot(&mut evening(), "now");
}

#[test]
fn the_queue_with_marks_and_a_pending_move_matches_its_snapshot() {
    let mut scene = evening();
    scene.press("2jjjjKjxg");
    snapshot(&mut scene, "queue");
}

#[test]
fn the_people_view_matches_its_snapshot() {
    let mut scene = evening();
    scene.press("3");
    snapshot(&mut scene, "people");
}

#[test]
fn the_library_with_a_search_and_uploads_matches_its_snapshot() {
    let mut scene = evening();
    let upload =
        |name: &str, sent_bytes| Upload { name: name.into(), sent_bytes, bytes: 8_000_000 };
    scene.model.uploads = vec![upload("2/9 two.flac", 3_000_000), upload("other.mp3", 8_000_000)];
    scene.press("4/slw");
    snapshot(&mut scene, "library");
}

#[test]
fn the_health_view_matches_its_snapshot() {
    let mut scene = evening();
    scene.press("5");
    snapshot(&mut scene, "health");
}

#[test]
fn the_help_matches_its_snapshot() {
    let mut scene = evening();
    scene.press("?");
    snapshot(&mut scene, "help");
}

#[test]
fn drawing_does_not_panic_in_a_small_window() {
    let invited = |scene: &mut Scene| {
        let lines = vec![format!("https://jam.example.net/j/ABCD-EFGH-JKMN#{}", "0".repeat(32))];
        scene.model.end_job(Ended {
            purpose: Purpose::Invite,
            lines,
            is_partly_unchanged: false,
            result: Ok(()),
        });
    };

    for mut scene in [evening(), Scene::new(&[])] {
        for keys in ["1", "2", "3", "4", "5", "?", "\x1b:夜に駆ける", ""] {
            scene.press(keys);
            if keys.is_empty() {
                invited(&mut scene);
            }
            for columns in [1, 2, 5, 12, 30, 59, 60, 78, 142] {
                for rows in 0..20 {
                    scene.screen(columns, rows);
                }
            }
        }
    }
}

#[test]
fn a_click_acts_on_the_target_that_was_drawn_there() {
    let mut scene = evening();
    let click = |scene: &mut Scene, wanted: Target, right: u16, down: u16| {
        scene.screen(80, 24);
        let drawn = scene.model.targets.iter().rfind(|drawn| drawn.target == wanted);
        let area = drawn.expect("it is drawn").area;
        scene.model.handle(&Event::Mouse(MouseEvent {
            kind: MouseEventKind::Down(MouseButton::Left),
            column: area.x + right,
            row: area.y + down,
            modifiers: KeyModifiers::NONE,
        }));
    };

    click(&mut scene, Target::Timeline, 39, 0);
    scene.settle();
    assert_eq!(scene.toast(), "ann moved to 2:19", "the middle of the waveform");

    click(&mut scene, Target::Button(Action::Show(View::Queue)), 0, 0);
    click(&mut scene, Target::Rows(0), 5, 4);
    assert_eq!(scene.model.queue.selected().map(|entry| &*entry.title), Some("Paper Boats"));
}
