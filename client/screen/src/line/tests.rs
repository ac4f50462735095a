use std::sync::Arc;

use jam_audio::{ClockStanding, ClockView};
use jam_proto::event::{Entry, Event, EventKind, Song};
use jam_proto::ids::{EntryId, Revision, RoomCode, TrackId};
use jam_proto::sync::SharedMap;

use super::*;

fn event(revision: u64, kind: EventKind) -> Event {
    let stamp = SharedTime(Flicks::from_secs(10 + revision as i64).0);
    Event { revision: Revision(revision), stamp, effective_at: stamp, by: "ann".into(), kind }
}

fn enqueued(revision: u64, id: u64, title: &str) -> Event {
    let entry = Entry {
        id: EntryId(id),
        song: Arc::new(Song {
            track: TrackId([id as u8; 32]),
            title: title.into(),
            artist: "The Band".into(),
            album: String::new(),
            album_artist: String::new(),
            frames: 48_000 * 60,
            sample_rate: 48_000,
            own_gain: None,
            titled: false,
        }),
        added_by: "bob".into(),
        gain: jam_proto::loudness::Gain(0),
    };
    event(revision, EventKind::Enqueued { entry, before: None })
}

fn room(events: &[Event]) -> Room {
    let created =
        event(1, EventKind::Created { code: RoomCode::from_random(7), name: "Friday".into() });
    let mut room = Room::begin(&created).expect("a created event");
    for event in events {
        room.apply(event).expect("in order");
    }
    room
}

fn lines(room: Option<&Room>, now_secs: i64, status: &PlayerStatus, width: usize) -> Vec<String> {
    lines_among(&["ann"], room, now_secs, status, width)
}

/// The block's lines while these people listen.
fn lines_among(
    people: &[&str],
    room: Option<&Room>,
    now_secs: i64,
    status: &PlayerStatus,
    width: usize,
) -> Vec<String> {
    let listener = |name: &&str| wire::Listener {
        user: (*name).to_owned(),
        offset_error_ns: Some(80_000),
        ..wire::Listener::default()
    };
    let here: Vec<wire::Listener> = people.iter().map(listener).collect();

    let now = Some(SharedTime(Flicks::from_secs(now_secs).0));
    let clock = ClockView {
        map: SharedMap { raw_ns: 0, shared: SharedTime(0), drift: 0.0 },
        bound_ns: 85_000,
        leader: Some(1),
        term: 1,
        epoch: 1,
        slept_ns: 0,
        standing: ClockStanding::default(),
    };

    LineView {
        order: None,
        room,
        now,
        followed: None,
        unheard: None,
        sync: Sync { clock: Some(&clock), raw_ns: 0, status },
        in_detail: false,
        with_keys: false,
        status,
        song_here: false,
        live: &LiveDetails::default(),
        here: &here,
        unlisted: 0,
        volume: 80,
        muted: false,
    }
    .lines(width)
}

fn two_songs() -> Room {
    room(&[enqueued(2, 1, "First"), enqueued(3, 2, "Second"), event(4, EventKind::Played)])
}

#[test]
fn live_sound_is_shown_instead_of_the_song() {
    let mut room = two_songs();
    crate::live_room::start_station(&mut room);
    let shown = lines(Some(&room), 20, &playing(), 80);
    assert_eq!(shown[0], "▶ Radio One  live, started by bob");
    assert_eq!(shown[1], "  after the live sound: The Band — First");

    let waiting = lines(Some(&room), 20, &PlayerStatus::default(), 80);
    assert_eq!(waiting[1], "  waiting for the live sound");
}

fn playing() -> PlayerStatus {
    PlayerStatus { state: PlayerState::Playing, ..PlayerStatus::default() }
}

#[test]
fn at_80_columns_every_part_is_shown() {
    assert_eq!(
        lines(Some(&two_songs()), 14 + 15, &playing(), 80),
        [
            "▶ The Band — First (added by bob)  0:15 ━━━━━━━━╸───────────────────────── 1:00",
            "  next: The Band — Second (added by bob)",
            "  Friday · here: ann ±80 µs · in sync ±85 µs · volume 80% · ? for keys",
        ]
    );

    // After the song's end, the next one is shown without any event.
    let later = lines(Some(&two_songs()), 14 + 61, &playing(), 80);
    assert!(later[0].starts_with("▶ The Band — Second"));
}

#[test]
fn the_least_important_parts_are_dropped_first() {
    let among = |people: &[&str], width| {
        lines_among(people, Some(&two_songs()), 14 + 15, &playing(), width).remove(2)
    };
    let four = ["ann", "ben", "cat", "dan"];
    assert_eq!(
        among(&four, 80),
        "  Friday · here: ann, ben, cat, dan · in sync ±85 µs · volume 80% · ? for keys"
    );

    let eight = ["ann", "ben", "cat", "dan", "eve", "fay", "gus", "hal"];
    assert_eq!(
        among(&eight, 80),
        "  Friday · here: ann, ben, cat and 5 more · in sync ±85 µs · volume 80% · ?"
    );
    assert_eq!(among(&four, 40), "  Friday · in sync ±85 µs · 80% · ?");
    assert_eq!(among(&four, 32), "  Friday · in sync · 80% · ?");
}

#[test]
fn at_40_columns_there_is_no_bar() {
    let narrow = lines(Some(&two_songs()), 14 + 15, &playing(), 40);
    assert_eq!(narrow[0], "▶ The Band — First  0:15 / 1:00");
    assert_eq!(narrow[1], "  next: The Band — Second");
    let idle = lines(Some(&two_songs()), 14, &PlayerStatus::default(), 40);
    assert!(idle.iter().any(|line| line.contains("Friday")), "{idle:?}");
}

#[test]
fn a_wide_terminal_shows_more_songs_and_details() {
    let songs: Vec<Event> = (1..=4).map(|id| enqueued(id + 1, id, &format!("Song {id}"))).collect();
    let room = room(&[songs, vec![event(6, EventKind::Played)]].concat());
    let wide = lines_among(&["ann", "ben", "cat", "dan"], Some(&room), 20, &playing(), 200);

    assert_eq!(wide[0].width(), 199, "{}", wide[0]);
    assert!(wide[1].contains("Song 2 (added by bob) · The Band — Song 3 (added by bob) · "));
    assert!(wide[2].contains("dan ±80 µs"), "{}", wide[2]);
}

#[test]
fn the_block_says_why_it_is_silent() {
    let idle = PlayerStatus::default();
    let never = room(&[enqueued(2, 1, "First")]);
    assert!(
        lines(Some(&never), 20, &idle, 100)[0]
            .ends_with("0:00 / 1:00  nobody has pressed play yet")
    );

    let paused = [
        enqueued(2, 1, "First"),
        event(3, EventKind::Played),
        event(4, EventKind::Paused { nobody_listening: false }),
    ];

    assert!(lines(Some(&room(&paused)), 20, &idle, 100)[0].ends_with("paused by ann"));

    let one_song = room(&[enqueued(2, 1, "First"), event(3, EventKind::Played)]);
    assert!(lines(Some(&one_song), 13 + 61, &idle, 100)[0].contains("the queue is empty"));
    let starved = PlayerStatus { state: PlayerState::Starved, ..PlayerStatus::default() };
    assert!(lines(Some(&one_song), 20, &starved, 100)[0].contains("still downloading"));

    assert_eq!(lines(None, 0, &idle, 100)[0], "joining: waiting for the room");
}

#[test]
fn nothing_is_wider_than_the_terminal() {
    let room = room(&[enqueued(2, 1, &"夜に駆ける".repeat(20)), event(3, EventKind::Played)]);
    let playing = playing();
    for width in [10, 40, 80, 200] {
        for line in lines(Some(&room), 20, &playing, width) {
            assert!(line.width() < width, "{width}: {line}");
        }
    }
}

#[test]
fn a_long_room_name_is_shown_before_the_music_starts() {
    let long = event(2, EventKind::Renamed { name: "夜に駆ける".repeat(17) });
    let room = room(&[long]);
    for width in [40, 80] {
        let lines = lines(Some(&room), 20, &PlayerStatus::default(), width);
        assert!(lines.concat().contains("pressed play"), "{lines:?}");
        assert!(lines.iter().any(|line| line.contains("夜に")), "{lines:?}");
    }
}

#[test]
fn the_bar_fills_up() {
    let bar = |secs| progress(Flicks::from_secs(secs), Flicks::from_secs(8), 4);
    assert_eq!([bar(0), bar(1), bar(2), bar(8), bar(9)], ["────", "╸───", "━───", "━━━━", "━━━━"]);
}
