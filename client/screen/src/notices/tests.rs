use jam_audio::{PlayerStatus, Silence};
use jam_proto::event::{Event, EventKind};
use jam_proto::ids::Revision;
use jam_proto::time::SharedTime;

use super::*;

fn skipped(by: &str) -> News {
    happened(by, EventKind::Skipped { entry: EntryId(7) })
}

fn happened(by: &str, kind: EventKind) -> News {
    News::Happened(Event {
        revision: Revision(9),
        stamp: SharedTime(1),
        effective_at: SharedTime(441),
        by: by.into(),
        kind,
    })
}

#[test]
fn news_is_reported_as_sentences() {
    let mut notices = Notices::new(false);
    assert_eq!(notices.of(&skipped("ann\u{7}"), None), ["ann skipped entry 7"]);

    assert_eq!(
        notices.of(&News::Leader { node: 1, term: 1, epoch: 1 }, None),
        Vec::<String>::new()
    );
    assert_eq!(
        notices.of(&News::LeaderLost { node: 1 }, None),
        ["waiting for a leader after node 1; playing buffered audio"]
    );
    assert_eq!(
        notices.of(&News::Leader { node: 1, term: 2, epoch: 1 }, None),
        ["reconnected: node 1 leads"]
    );

    notices.of(&News::LeaderLost { node: 1 }, None);
    let other = News::Leader { node: 2, term: 3, epoch: 1 };
    assert_eq!(notices.of(&other, None), Vec::<String>::new());
    let moved = Some(Moved { phase_ns: 4_000, bound_ns: 90_000 });
    let mut failover = News::Failover { from: 1, to: 2, silent_ns: 310_400_000, moved };
    assert_eq!(
        notices.of(&failover, None),
        [
            "node 2 leads after node 1: 310 ms without a leader, time moved by +4 µs (±90 µs), no frame lost"
        ]
    );

    if let News::Failover { moved, .. } = &mut failover {
        *moved = None;
    }
    assert_eq!(
        notices.of(&failover, None),
        ["node 2 leads after node 1: 310 ms without a leader, the clock was reset, no frame lost"]
    );

    assert_eq!(
        notices.of(&News::Following { node: 3, again: true }, None),
        ["reconnected: following the room at node 3"]
    );
}

#[test]
fn short_outages_are_reported_only_on_request() {
    let moved = Some(Moved { phase_ns: 4_000, bound_ns: 90_000 });
    let failover = |silent_ns| News::Failover { from: 1, to: 2, silent_ns, moved };
    let mut notices = Notices::new(false);
    notices.set_reports_short_outages(false);

    let none = Vec::<String>::new();
    for news in [News::LeaderLost { node: 1 }, News::Lost("gone".into()), failover(310_000_000)] {
        assert_eq!(notices.of(&news, None), none, "{news:?}");
    }
    assert_eq!(notices.of(&News::Following { node: 2, again: true }, None), none);
    assert_eq!((notices.overdue(0), notices.overdue(i64::MAX)), (none.clone(), none.clone()));

    notices.of(&News::LeaderLost { node: 1 }, None);
    notices.overdue(0);
    let lost = "waiting for a leader after node 1; playing buffered audio";
    assert_eq!(notices.overdue(NEWS_AFTER_NS), [lost]);
    assert!(notices.of(&failover(19_000_000_000), None)[0].contains("19 s without a leader"));
}

#[test]
fn json_output_reports_an_event_as_an_object() {
    let mut notices = Notices::new(true);
    let want = r#"{"by":"ann","effective_at_ns":625,"entry":7,"event":"skipped","revision":9}"#;
    assert_eq!(notices.of(&skipped("ann"), None), [want]);
}

#[test]
fn a_rename_is_reported() {
    let renamed = happened("ann", EventKind::Renamed { name: "Attic\u{1b}".into() });
    assert_eq!(Notices::new(false).of(&renamed, None), ["ann named the room Attic"]);
    let want = r#"{"by":"ann","effective_at_ns":625,"entry":null,"event":"renamed","name":"Attic\u001b","revision":9}"#;
    assert_eq!(Notices::new(true).of(&renamed, None), [want]);
}

#[test]
fn a_song_that_begins_without_an_event_is_reported_once() {
    let mut notices = Notices::new(false);
    let entry = Some(EntryId(1));
    let status = PlayerStatus { state: PlayerState::Playing, entry, ..PlayerStatus::default() };
    assert_eq!(notices.of_status(&status, true, None), ["playing a song"]);
    assert_eq!(notices.of_status(&status, true, None), Vec::<String>::new());
    let next = PlayerStatus { entry: Some(EntryId(2)), ..status };
    assert_eq!(notices.of_status(&next, true, None), ["playing a song"]);
}

#[test]
fn a_missing_output_and_its_return_are_reported_once() {
    let mut notices = Notices::new(false);
    let missing = PlayerStatus { trouble: Some("it is gone".into()), ..PlayerStatus::default() };
    assert_eq!(notices.of_status(&missing, true, None), ["! it is gone (Jam keeps trying)"]);
    assert_eq!(notices.of_status(&missing, true, None), Vec::<String>::new());

    let back = PlayerStatus { device: "Headphones".into(), ..PlayerStatus::default() };
    assert_eq!(notices.of_status(&back, true, None), ["Headphones is connected"]);
    assert_eq!(notices.of_status(&back, true, None), Vec::<String>::new());
}

#[test]
fn a_silence_is_reported_once_it_is_over() {
    let mut notices = Notices::new(false);
    let playing = PlayerStatus { state: PlayerState::Playing, ..PlayerStatus::default() };
    notices.of_status(&playing, true, None);

    let silence = Silence { times: 1, total_ns: 300_000_000 };
    let silent = PlayerStatus { silence, state: PlayerState::Joining, ..playing.clone() };
    notices.of_status(&silent, true, None);

    let again = PlayerStatus { silence, ..playing };
    assert_eq!(
        notices.of_status(&again, true, None),
        ["playing a song", "nothing was heard for 300 ms"]
    );
    assert_eq!(notices.of_status(&again, true, None), Vec::<String>::new());
}

#[test]
fn an_underrun_is_not_reported_as_a_missing_song() {
    let mut notices = Notices::new(false);
    let playing = PlayerStatus { state: PlayerState::Playing, ..PlayerStatus::default() };
    notices.of_status(&playing, true, None);

    let starved = PlayerStatus { state: PlayerState::Starved, underruns: 2, ..playing.clone() };
    let late = notices.of_status(&starved, true, None);
    assert_eq!(late, ["the audio buffer ran empty 2 times: this machine is too busy"]);
    let again = PlayerStatus { underruns: 3, ..playing };
    assert_eq!(notices.of_status(&again, true, None), Vec::<String>::new());

    let missing = notices.of_status(&starved, false, None);
    assert_eq!(missing, ["a song is still downloading; silent until it arrives"]);
}

#[test]
fn the_start_of_a_host_is_reported_only_in_json() {
    let status = |state| PlayerStatus { state, ..PlayerStatus::default() };
    for is_json in [false, true] {
        let mut notices = Notices::new(is_json);
        notices.omit_start();
        let expected_at_start = if is_json { 1 } else { 0 };
        for expected in [expected_at_start, 1] {
            assert_eq!(notices.of_status(&status(PlayerState::Paused), true, None).len(), expected);
            assert_eq!(notices.of(&happened("ann", EventKind::Played), None).len(), expected);
            assert_eq!(notices.of_status(&status(PlayerState::Playing), true, None).len(), 1);
        }
    }
}
