//! Regions, explicit songs and lyrics through scans, rendering and snapshots.

use jam_proto::library::{ATTACHED_LYRICS, LOOKED_UP_LYRICS};
use jam_proto::wire::v1::Derived;

use super::*;

#[test]
fn rules_follow_retags_and_are_in_snapshots() {
    let mut catalog = Catalog::with_copies();
    let rule = |regions: &str| log::SetRegions { regions: regions.into(), ..Default::default() };
    for (set, seen) in [
        (log::SetRegions { source: 1, ..rule("DE,US") }, 0),
        (log::SetRegions { account: id(BOB), ..rule("de") }, 8),
        (log::SetRegions { items: vec![1], ..rule("US") }, 7),
        (log::SetRegions { room: room().to_string(), ..rule("DE") }, 7),
    ] {
        assert!(catalog.ask(BOB, Kind::SetRegions(set.clone())).is_err());
        catalog.does(OPERATOR, Kind::SetRegions(set));
        assert_eq!(catalog.seen_by(BOB), seen);
    }
    let exclude = log::ChangeRoomLibrary {
        room: room().to_string(),
        exclude_explicit: Some(true),
        ..Default::default()
    };
    catalog.does(BOB, Kind::ChangeRoom(exclude));
    catalog.scan(files([(1, details(1)), (2, log::ItemDetails { explicit: true, ..details(2) })]));
    for item in [1, 2] {
        assert_eq!(catalog.ask(BOB, Kind::QueueItem(song(item))), Err(ErrorCode::Restricted));
    }
}

#[test]
fn lyrics_that_come_while_a_song_is_rendered_stay() {
    let mut catalog = Catalog::with_copies();
    let set = log::SetLyrics {
        track: track(1).to_wire(),
        name: ATTACHED_LYRICS.into(),
        blob: vec![7; 32],
        bytes: 9,
    };
    catalog.0.apply(Op::Library(Box::new(log::LibraryChange {
        caller: None,
        kind: Some(Kind::SetLyrics(set)),
    })));
    let derived = vec![Derived { name: "opus-24".into(), id: vec![8; 32], bytes: 1 }];
    catalog.0.apply(Op::SetDerived(log::SetDerived { track: track(1).to_wire(), derived }));
    let kept = [7, 8].map(|byte| catalog.0.shard.blob(&TrackId([byte; 32]).into()));
    assert_eq!(kept, [Some(9), Some(1)]);
}

#[test]
fn an_answer_that_was_under_way_does_not_bring_removed_lyrics_back() {
    use log::change_lyrics_lookup::Kind as Change;
    let change = |kind| Kind::ChangeLyricsLookup(log::ChangeLyricsLookup { kind: Some(kind) });
    let is_stored = |catalog: &Catalog| catalog.0.shard.blob(&TrackId([7; 32]).into()).is_some();
    let store = |catalog: &mut Catalog| {
        let name = LOOKED_UP_LYRICS.into();
        let set = log::SetLyrics { track: track(1).to_wire(), name, blob: vec![7; 32], bytes: 9 };
        let kind = Some(Kind::SetLyrics(set));
        catalog.0.apply(Op::Library(Box::new(log::LibraryChange { caller: None, kind })));
    };

    let mut catalog = Catalog::with_copies();
    catalog.0.apply(Op::RaiseLevel(log::RaiseLevel { level: FeatureLevel::LYRICS_LOOKUP.0 }));
    store(&mut catalog);
    let remove = change(Change::Remove(track(1).to_wire()));
    assert_eq!(catalog.ask(BOB, remove.clone()), Err(ErrorCode::Forbidden));
    assert!(is_stored(&catalog));

    catalog.does(OPERATOR, remove);
    assert!(!is_stored(&catalog));
    store(&mut catalog);
    assert!(!is_stored(&catalog));

    let retry = log::RetryLookup { track: track(1).to_wire(), miss: None };
    catalog.does(OPERATOR, change(Change::Retry(retry)));
    store(&mut catalog);
    assert!(is_stored(&catalog));
}
