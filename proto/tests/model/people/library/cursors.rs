//! Cursors: where their songs go, and that each comes once.

use jam_proto::ids::EntryId;
use jam_proto::library::in_play_order;
use jam_proto::rules::Setting;

use super::*;

pub(super) fn start(item: u32, background: bool) -> log::QueueItem {
    let plan =
        Some(log::CursorPlan { selection: "library".into(), background, ..Default::default() });
    log::QueueItem { plan, member: item.into(), ..song(item) }
}

pub(super) fn refill(cursor: u64, taken: u32, item: u32) -> Kind {
    Kind::Refill(log::Refill {
        room: room().to_string(),
        cursor,
        taken,
        member: item.into(),
        item,
        ends: false,
    })
}

fn cursors(Catalog(cluster): &Catalog) -> usize {
    cluster.shard.library().cursors().count()
}

#[test]
fn repeated_requests_and_refills_queue_nothing_twice() {
    let mut catalog = Catalog::with_copies();
    for _ in 0..2 {
        assert_eq!(catalog.request(BOB, id(7), Kind::QueueItem(start(1, false))), Ok(1));
    }
    catalog.does(NODE, refill(1, 1, 2));
    for late in [refill(1, 1, 2), refill(1, 1, 3), refill(1, 2, 2)] {
        assert_eq!(catalog.ask(NODE, late), Err(ErrorCode::Stale));
    }
    assert_eq!(catalog.queue(), "12");
}

#[test]
fn an_album_stays_together_and_has_half_an_hour_ready() {
    let mut catalog = Catalog::with_copies();
    catalog.does(BOB, Kind::QueueItem(start(1, false)));
    catalog.does(BOB, Kind::QueueItem(song(8)));
    for item in 2..=4 {
        catalog.does(NODE, refill(1, item - 1, item));
    }
    assert_eq!((catalog.queue().as_str(), cursors(&catalog)), ("12348", 1));
    catalog.0.does(BOB, Command::Skip { entry: EntryId(1) });
    assert_eq!(cursors(&catalog), 1);
    catalog.0.does(BOB, Command::Clear);
    assert_eq!(cursors(&catalog), 0);
}

#[test]
fn chosen_songs_go_ahead_of_the_background_and_outlast_it() {
    let mut catalog = Catalog::with_copies();
    catalog.does(BOB, Kind::QueueItem(start(1, true)));
    catalog.does(NODE, refill(1, 1, 2));
    catalog.does(BOB, Kind::QueueItem(song(8)));
    catalog.0.does(BOB, Command::Enqueue { track: TRACK, next: false, title: "u".into() });
    catalog.does(NODE, refill(1, 2, 3));
    assert_eq!(catalog.queue(), "18u23");
    catalog.does(BOB, Kind::QueueItem(log::QueueItem { now: true, ..start(5, true) }));
    assert_eq!((catalog.queue().as_str(), cursors(&catalog)), ("58u", 1));
    assert!(catalog.0.shard.room(&room()).expect("the room").is_playing());
}

#[test]
fn a_cursor_has_the_rights_of_the_person_who_started_it() {
    let mut catalog = Catalog::with_copies();
    catalog.does(BOB, guests_search(true));
    catalog.0.does(BOB, Command::Configure(Setting::Waiting(Some(1))));
    assert_eq!(catalog.ask(GUEST, Kind::QueueItem(start(1, true))), Err(ErrorCode::NotAllowed));
    catalog.does(GUEST, Kind::QueueItem(start(1, false)));
    catalog.does(NODE, refill(1, 1, 2));
    assert_eq!(catalog.ask(NODE, refill(1, 2, 3)), Err(ErrorCode::Limit));
    catalog.0.grant(by(GUEST), people_change::Kind::Forget(id(GUEST)));
    assert_eq!(cursors(&catalog), 0);
}

#[test]
fn a_plan_begins_at_its_first_song() {
    let shard = Catalog::new().0.shard;
    let members = shard.members(&shard.viewer(None, false, None), Selection::Library, true);
    let order = |seed| {
        let plan = log::CursorPlan { seed, first: 6, ..Default::default() };
        in_play_order(&plan, members.clone()).iter().map(|member| member.key).collect::<Vec<_>>()
    };
    assert_eq!(order(0), [6, 7, 8]);
    assert_eq!((order(1)[0], order(1).len()), (6, 8));
    assert_ne!(order(1), order(2));
}
