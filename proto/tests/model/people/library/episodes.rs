//! Positions: who may set them, and where an entry starts.

use jam_proto::author::Author;
use jam_proto::time::{Flicks, SharedTime};

use super::*;

/// Item 1 is a book.
fn with_book() -> Catalog {
    let mut catalog = Catalog::with_copies();
    let spoken = Some(log::Spoken { book: true, ..Default::default() });
    catalog.scan(files([(1, log::ItemDetails { spoken, length_ms: 600_000, ..details(1) })]));
    catalog
}

fn heard(position_ms: u32) -> Kind {
    Kind::SetPosition(log::SetPosition { item: 1, position_ms, ..Default::default() })
}

fn start_of_new_entry(catalog: &mut Catalog, who: u8) -> Flicks {
    catalog.does(who, Kind::QueueItem(log::QueueItem { now: true, ..song(1) }));
    let room = catalog.0.shard.room(&room()).expect("the room");
    room.at(room.last_effective()).position
}

#[test]
fn an_entry_starts_where_its_person_stopped_even_if_the_room_played_on() {
    let mut catalog = with_book();
    catalog.does(BOB, heard(90_000));
    catalog.does(OPERATOR, heard(5_000));
    assert_eq!(start_of_new_entry(&mut catalog, BOB), Flicks::from_secs(90));
    catalog.does(BOB, heard(30_000));
    assert_eq!(start_of_new_entry(&mut catalog, BOB), Flicks::from_secs(30));
    catalog.does(BOB, heard(590_000));
    assert_eq!(start_of_new_entry(&mut catalog, BOB), Flicks::ZERO);
}

#[test]
fn a_guest_has_a_position_only_in_what_their_room_plays() {
    let mut catalog = with_book();
    assert_eq!(catalog.ask(GUEST, heard(7)), Err(ErrorCode::ItemUnknown));
    catalog.does(BOB, Kind::QueueItem(song(1)));
    catalog.does(GUEST, heard(7));
    let guest = Author::new(Some(PersonId([GUEST; 16])), "");
    assert_eq!(
        catalog
            .0
            .shard
            .library()
            .positions()
            .position_in(catalog.0.shard.core(), &guest, catalog.item(1))
            .map(|it| it.position_ms),
        Some(7)
    );
}

#[test]
fn an_entry_that_follows_a_song_plays_nothing_of_its_beginning() {
    let mut catalog = with_book();
    catalog.0.apply(Op::RaiseLevel(log::RaiseLevel { level: FeatureLevel::CONTROLS.0 }));
    catalog.does(BOB, heard(90_000));
    catalog.0.now_secs = 100;
    catalog.does(BOB, Kind::QueueItem(log::QueueItem { now: true, ..song(2) }));
    catalog.does(BOB, Kind::QueueItem(song(1)));
    catalog.0.send(BOB, BOB, Command::Play { entry: None });
    let at = |catalog: &Catalog, time| catalog.0.shard.room(&room()).expect("the room").at(time);
    let end = at(&catalog, SharedTime::from_millis(101_000)).until.expect("it plays");
    assert!(
        catalog
            .0
            .shard
            .library()
            .positions()
            .due_resumes(catalog.0.shard.core(), end - Flicks::from_secs(5))
            .is_empty()
    );

    let before = end - Flicks::from_secs(1);
    catalog.0.now_secs = before.as_millis() / 1000;
    for resume in catalog.0.shard.library().positions().due_resumes(catalog.0.shard.core(), before)
    {
        catalog.does(NODE, Kind::ResumeEntry(resume));
    }
    assert_eq!(at(&catalog, end - Flicks(1)).entry.map(|it| it.track), Some(track(2)));
    assert_eq!(at(&catalog, end).entry.map(|it| it.track), Some(track(1)));
    assert_eq!(at(&catalog, end).position, Flicks::from_secs(90));
    assert!(
        catalog.0.shard.library().positions().due_resumes(catalog.0.shard.core(), end).is_empty()
    );
}
