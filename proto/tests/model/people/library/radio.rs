//! Picks, mixes and features: what a second leader or node proposes changes nothing.

use jam_proto::ids::EntryId;
use jam_proto::playlists::User;

use super::*;

fn pick(picks: u64, item: u32) -> Kind {
    let (room, reason) = (room().to_string(), "Why not".to_owned());
    Kind::PickSong(log::PickSong { room, picks, item, reason, start: None, ..Default::default() })
}

#[test]
fn a_pick_is_applied_once_and_only_while_it_is_needed() {
    let mut catalog = Catalog::with_copies();
    let on = log::ChangeRoomLibrary {
        room: room().to_string(),
        autoplay: Some(true),
        ..Default::default()
    };
    catalog.does(BOB, Kind::ChangeRoom(on));
    catalog.does(BOB, Kind::QueueItem(song(1)));
    catalog.does(NODE, pick(0, 2));
    assert_eq!(catalog.ask(NODE, pick(0, 3)), Err(ErrorCode::Stale));
    catalog.does(NODE, pick(1, 3));
    assert_eq!(catalog.ask(NODE, pick(2, 4)), Err(ErrorCode::Stale));
    catalog.0.does(BOB, Command::Skip { entry: EntryId(1) });
    catalog.does(NODE, pick(2, 4));
    assert_eq!(catalog.queue(), "234");
    assert_eq!(
        catalog.0.shard.library().radio().room(&room()).expect("the room").skipped,
        [ItemId(1)]
    );
}

#[test]
fn the_first_mixes_of_a_period_stay_until_the_next() {
    let mut catalog = Catalog::new();
    for (replaces_unix, until_unix, item, kept) in [(0, 10, 1, 1), (0, 10, 2, 1), (10, 20, 3, 3)] {
        let mixes = vec![log::StoredMix {
            id: 7,
            title: "Mix".into(),
            items: vec![item],
            ..Default::default()
        }];
        let set = Some(log::MixSet { kind: "daily".into(), until_unix, mixes });
        catalog.does(BOB, Kind::StoreMixes(log::StoreMixes { set, replaces_unix }));
        let bob = User::Person(PersonId([BOB; 16]));
        let stored = catalog.0.shard.library().radio().mixes(&bob, "daily").expect("the mixes");
        assert_eq!(stored.mixes[0].items[0], kept);
    }
}

#[test]
fn features_survive_a_retag_but_not_other_sound() {
    let mut catalog = Catalog::with_copies();
    let set = log::SetFeatures { track: track(1).to_wire(), features: Some(5) };
    catalog.does(NODE, Kind::SetFeatures(set));
    let retagged = log::ItemDetails { title: "New".into(), ..details(1) };
    for (new, features) in [(retagged, Some(5)), (details(99), None)] {
        catalog.scan(files([(1, new)]));
        assert_eq!(catalog.0.shard.library().radio().features(ItemId(1)), features);
    }
}
