//! Ratings, and imports from another player.

use jam_proto::error_code::ErrorCode::{Changed, Forbidden, Invalid, ItemUnknown, Limit};
use jam_proto::level::{FeatureLevel, needed};
use jam_proto::library::ItemId;
use jam_proto::playlists::{IMPORT_BATCH_MAX, ORIGINS_MAX, RATINGS_MAX, Subject};
use jam_proto::wire::log::v1 as log;
use jam_proto::wire::v1::{ImportOrigin, ImportRatingsRequest, ImportedRecord};
use log::library_change::Kind as Library;
use log::log_entry::Op;
use log::playlist_change::Kind;

use super::steps::{CAT, Lists, follow, like, user};
use crate::people::steps::{by, id};
use crate::people::{BOB, GUEST};

const ALBUM: &str = "album-0000000000000001";

/// Cat likes song 5.
fn start() -> Lists {
    let mut lists = Lists::new();
    lists.0.apply(Op::RaiseLevel(log::RaiseLevel { level: FeatureLevel::HOUSEHOLD.0 }));
    lists.done(CAT, like(&[5], false));
    lists
}

fn rate(id: &str, rating: u32) -> Kind {
    Kind::Rate(log::SetRating { id: id.into(), rating })
}

/// A record is an id, a star, and a number that is both its rating and its plays.
fn import((run, batch, last): (u32, u32, bool), records: &[(&str, bool, u32)]) -> Kind {
    let record = |&(id, starred, plays): &(&str, bool, u32)| ImportedRecord {
        id: id.into(),
        starred,
        rating: plays,
        plays,
        ..Default::default()
    };
    let records = records.iter().map(record).collect();
    Kind::ImportRatings(ImportRatingsRequest { run, batch, last, records, user: String::new() })
}

fn rating(lists: &Lists, id: &str) -> u32 {
    lists
        .0
        .shard
        .playlists()
        .ratings_of(lists.0.shard.core(), &user(CAT))
        .rating(Subject::parse(id).expect("an id"))
}

fn plays(lists: &Lists) -> [u32; 3] {
    [1, 2, 3].map(|id| lists.0.shard.playlists().imported_plays(&user(CAT), ItemId(id)))
}

fn marks(lists: &Lists) -> usize {
    lists.0.shard.playlists().marks_of(&user(CAT)).count()
}

#[test]
fn ratings_are_validated_private_and_deleted_with_their_person() {
    let mut lists = start();
    let change = log::PlaylistChange { kind: Some(rate(ALBUM, 1)), ..Default::default() };
    assert_eq!(needed(&Op::Playlists(change.into())), FeatureLevel::HOUSEHOLD);
    lists.done(CAT, rate("song-1", 4));
    lists.done(BOB, rate("song-1", 1));
    assert_eq!(lists.edit(CAT, rate("song-1", 6)), Err(Invalid));
    assert_eq!(lists.edit(CAT, rate("library", 1)), Err(Invalid));
    assert_eq!(lists.edit(CAT, rate("song-99", 1)), Err(ItemUnknown));
    assert_eq!(lists.edit(GUEST, rate("song-1", 1)), Err(Forbidden));
    assert_eq!(rating(&lists, "song-1"), 4);
    lists.done(CAT, import((1, 0, true), &[("song-2", true, 3)]));
    lists.0.grant(by(CAT), log::people_change::Kind::Forget(id(CAT)));
    assert!(
        lists
            .0
            .shard
            .playlists()
            .ratings_of(lists.0.shard.core(), &user(CAT))
            .subjects()
            .is_empty()
    );
    lists.assert_restorable();
}

#[test]
fn an_import_replaces_the_last_one_and_nothing_done_in_jam() {
    let mut lists = start();
    let before = lists.0.shard.plays().clone();
    let all = ["song-1", "song-2", "song-3", "song-5", ALBUM, "song-99"].map(|id| (id, true, 2));
    assert_eq!(lists.done(CAT, import((1, 0, true), &all)), 1);
    assert_eq!((lists.likes(CAT), marks(&lists)), (vec![5, 1, 2, 3], 1));
    assert_eq!(*lists.0.shard.plays(), before);
    for own in [like(&[1], true), like(&[2], false), rate("song-1", 0), rate("song-2", 5)] {
        lists.done(CAT, own);
    }
    let ratings = |lists: &Lists| ["song-1", "song-2", "song-3", ALBUM].map(|id| rating(lists, id));
    lists.done(CAT, import((2, 0, true), &all));
    assert_eq!(
        (lists.likes(CAT), ratings(&lists), plays(&lists)),
        (vec![5, 2, 3], [0, 5, 2, 2], [2; 3])
    );
    lists.done(CAT, import((3, 0, true), &[("song-3", false, 1)]));
    assert_eq!(
        (lists.likes(CAT), ratings(&lists), plays(&lists)),
        (vec![5, 2], [0, 5, 1, 0], [0, 0, 1])
    );
    assert_eq!(marks(&lists), 0);
    for step in [import((4, 0, true), &all), follow(ALBUM), import((5, 0, true), &[])] {
        lists.done(CAT, step);
    }
    assert_eq!((lists.likes(CAT), marks(&lists), plays(&lists)), (vec![5, 2], 1, [0; 3]));
}

#[test]
fn batches_count_once_and_an_interrupted_import_removes_nothing() {
    let mut lists = start();
    for batch in [0, 0, 1, 0, 1] {
        lists.done(CAT, import((1, batch, batch == 1), &[("song-1", true, 2)]));
    }
    lists.done(CAT, import((2, 0, false), &[("song-2", false, 1)]));
    assert_eq!((lists.likes(CAT), plays(&lists)), (vec![5, 1], [4, 1, 0]));
    assert_eq!(lists.edit(CAT, import((1, 2, true), &[])), Err(Changed));
    assert_eq!(lists.edit(CAT, import((2, 2, true), &[])), Err(Invalid));
    let many = [("song-99", false, 1); IMPORT_BATCH_MAX + 1];
    assert_eq!(lists.edit(CAT, import((3, 0, true), &many)), Err(Limit));
    let mut batches =
        (0..1000).map(|at| lists.send(CAT, 0, &[], import((3, at, false), &many[1..])));
    assert_eq!(batches.position(|it| it == Err(Limit)), Some(RATINGS_MAX / IMPORT_BATCH_MAX));
}

#[test]
fn ratings_follow_a_merged_song_and_a_renamed_album() {
    let mut lists = start();
    let both = [("song-1", true, 1), ("song-2", false, 2), (ALBUM, true, 3)];
    for step in [import((1, 0, true), &both), like(&[2], false), rate("song-2", 5)] {
        lists.done(CAT, step);
    }
    let details =
        log::ItemDetails { album_key: 2, file: Some(Default::default()), ..Default::default() };
    let files = (1..=5).map(|item| log::IndexedFile { item, details: Some(details.clone()) });
    let scan = |batches| log::IndexFiles { source: 1, batches, ..Default::default() };
    lists.library(Library::IndexFiles(log::IndexFiles { files: files.collect(), ..scan(1) }));
    lists.library(Library::IndexFiles(log::IndexFiles { missing: vec![1], ..scan(2) }));
    let merges = vec![log::MergeItems { keep: 1, drop: 2 }];
    lists.library(Library::IndexFiles(log::IndexFiles { merges, ..scan(3) }));
    assert_eq!((rating(&lists, "song-1"), plays(&lists)), (5, [3, 0, 0]));
    assert_eq!(rating(&lists, "album-0000000000000002"), 3);
    lists.done(CAT, rate("song-2", 4));
    lists.done(CAT, import((2, 0, true), &[]));
    assert_eq!((rating(&lists, "song-1"), lists.likes(CAT), marks(&lists)), (4, vec![5, 1], 0));
}

#[test]
fn removals_and_origins_are_stored_from_their_level_and_deleted_with_their_person() {
    let origin = ImportOrigin { source: 1, names: 2, starred: true, ..Default::default() };
    let star = |run, id: &str| {
        let origins = vec![origin; ORIGINS_MAX + 1];
        let record = ImportedRecord { id: id.into(), starred: true, origins, ..Default::default() };
        let records = vec![record];
        Kind::ImportRatings(ImportRatingsRequest { run, last: true, records, ..Default::default() })
    };
    let origins = |lists: &Lists, id| {
        lists
            .0
            .shard
            .playlists()
            .ratings_of(lists.0.shard.core(), &user(CAT))
            .origins(Subject::Song(ItemId(id)))
            .len()
    };

    let mut lists = start();
    for step in [like(&[5], true), star(1, "song-5")] {
        lists.done(CAT, step);
    }
    assert_eq!((lists.likes(CAT), origins(&lists, 5)), (vec![5], 0));

    lists.0.apply(Op::RaiseLevel(log::RaiseLevel { level: FeatureLevel::IMPORTS.0 }));
    for step in [like(&[1], false), like(&[1], true), star(2, "song-1")] {
        lists.done(CAT, step);
    }
    assert_eq!((lists.likes(CAT), origins(&lists, 1)), (vec![], ORIGINS_MAX));
    lists.assert_restorable();

    lists.0.grant(by(CAT), log::people_change::Kind::Forget(id(CAT)));
    lists.assert_restorable();
}
