//! Positions: who may set them, and where an entry starts.

use jam_proto::author::Author;
use jam_proto::time::Flicks;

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
        catalog.0.shard.position_in(&guest, catalog.item(1)).map(|it| it.position_ms),
        Some(7)
    );
}
