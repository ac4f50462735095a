//! Items whose files change or move to another source.

use log::folder_change::Kind as Folder;

use super::*;

fn folder(kind: Folder) -> Kind {
    Kind::Folder(log::FolderChange { kind: Some(kind) })
}

/// The file was written, and has the same fingerprint.
fn written(number: u32, stamp: u64) -> log::ItemDetails {
    let file = log::ItemFile { fingerprint: number.into(), stamp, ..Default::default() };
    log::ItemDetails { file: Some(file), ..details(number) }
}

fn verified(item: u32, copy: TrackId, stamp: u64) -> Kind {
    let copy = Some(log::SetCopy { item, track: copy.to_wire(), fingerprint: item.into() });
    let file_version = written(item, stamp).file_version();
    folder(Folder::VerifyCopy(log::VerifiedCopy { copy, file_version }))
}

/// With a second, empty source.
fn household() -> Catalog {
    let mut catalog = Catalog::with_copies();
    catalog.0.apply(Op::RaiseLevel(log::RaiseLevel { level: FeatureLevel::HOUSEHOLD.0 }));
    let set = Some(log::SetSource { name: "open".into(), node: 1, online: true, if_node: None });
    catalog
        .does(NODE, folder(Folder::Claim(log::ClaimSource { set, location: 7, predecessor: 0 })));
    catalog
}

#[test]
fn a_written_file_suspends_its_copy_until_that_very_version_is_compared() {
    let mut catalog = household();
    catalog.scan(files([(1, written(1, 5)), (2, written(2, 5 << 32))]));
    assert_eq!(catalog.0.shard.copy_of(catalog.item(2)), Some(track(2)), "only its cover changed");
    assert_eq!(catalog.ask(NODE, verified(1, track(1), 4)), Err(ErrorCode::Unavailable));
    assert_eq!(catalog.ask(BOB, Kind::QueueItem(song(1))), Err(ErrorCode::NotCopied));
    assert!(!catalog.is_collected(track(1)));
    catalog.does(NODE, verified(1, track(1), 5));
    catalog.does(BOB, Kind::QueueItem(song(1)));
}

#[test]
fn accounts_and_regions_follow_moves_and_merges_and_outlast_their_source() {
    let regions = log::SetRegions { source: 1, regions: "DE".into(), ..Default::default() };
    for limit in [restrict(&[]), Kind::SetRegions(regions)] {
        let mut catalog = household();
        catalog.does(OPERATOR, limit);
        catalog.set_online(false);
        let found = files([(1, details(1)), (0, details(2)), (0, details(99))]);
        let doubles = vec![log::MergeItems { keep: 2, drop: SONGS + 1 }];
        catalog.does(NODE, Kind::IndexFiles(log::IndexFiles { source: 2, doubles, ..found }));
        assert_eq!(catalog.item(SONGS + 1).id, ItemId(2));
        let forget = log::ConfigureLibrary { source: 1, forget: true, ..Default::default() };
        catalog.does(OPERATOR, Kind::Configure(forget));
        assert!(catalog.ask(BOB, folder(Folder::UnrestrictMoved(2))).is_err());
        assert_eq!(catalog.seen_by(BOB), 1);
        catalog.does(OPERATOR, folder(Folder::UnrestrictMoved(2)));
        assert_eq!(catalog.seen_by(BOB), 3);
    }
}

#[test]
fn a_merge_keeps_a_differing_copy() {
    let mut catalog = household();
    let merges = vec![log::MergeItems { keep: 1, drop: 2 }];
    catalog.scan(log::IndexFiles { missing: vec![1], merges, ..files([]) });
    assert_eq!((catalog.item(2).id, catalog.item(1).track), (ItemId(1), Some(track(2))));
    assert!(!catalog.is_collected(track(1)));
    assert_eq!(catalog.seen_by(BOB), SONGS as usize - 1);
}

#[test]
fn a_split_off_folder_is_still_copied_and_a_single_move_changes_nothing() {
    for (second, is_copied) in [((2, details(2)), true), ((0, details(98)), false)] {
        let mut catalog = household();
        let all = log::ConfigureLibrary { source: 1, copy_all: Some(true), ..Default::default() };
        catalog.does(OPERATOR, Kind::Configure(all));
        let found = files([(1, details(1)), second, (0, details(99))]);
        catalog.does(NODE, Kind::IndexFiles(log::IndexFiles { source: 2, ..found }));
        let (_, source) = catalog.0.shard.library().source_named("open").expect("claimed");
        assert_eq!(source.copies_all, is_copied);
    }
}

#[test]
fn a_budget_that_fits_the_disk_never_overrides_the_operators() {
    let mut catalog = Catalog::new();
    catalog.0.apply(Op::RaiseLevel(log::RaiseLevel { level: FeatureLevel::COLLECTION.0 }));
    let budget = |catalog: &Catalog| catalog.0.shard.library().copy_budget_bytes();
    catalog.does(NODE, folder(Folder::DefaultBudget(5)));
    assert_eq!(budget(&catalog), 5);
    let set = log::ConfigureLibrary { copy_budget_bytes: Some(7), ..Default::default() };
    catalog.does(OPERATOR, Kind::Configure(set));
    catalog.does(NODE, folder(Folder::DefaultBudget(5)));
    assert_eq!(budget(&catalog), 7);
}
