//! A song whose file is Jam's own copy of an upload becomes that upload again.

use jam_proto::level::FeatureLevel;
use jam_proto::library::ItemId;
use jam_proto::playlists::Subject;
use jam_proto::wire::log::v1 as log;
use log::folder_change::Kind as Folder;
use log::library_change::Kind as Library;
use log::log_entry::Op;
use log::people_change::Kind as People;
use log::playlist_change::Kind;

use super::steps::{CAT, Lists, add, like, share, user};
use crate::people::BOB;
use crate::people::steps::{TRACK, by, id};

const SONG: u32 = 2;
/// The same upload, in another backup.
const TWIN: u32 = 3;
const UPLOAD: u32 = 6;

/// Bob has uploaded the track.
fn start() -> Lists {
    let mut lists = Lists::new();
    raise(&mut lists, FeatureLevel::TRASH);
    lists.0.grant(by(BOB), People::Uploaded(TRACK.to_wire()));
    lists
}

fn raise(lists: &mut Lists, level: FeatureLevel) {
    lists.0.apply(Op::RaiseLevel(log::RaiseLevel { level: level.0 }));
}

fn change(lists: &mut Lists, kind: Folder) {
    lists.library(Library::Folder(log::FolderChange { kind: Some(kind) }));
    lists.assert_restorable();
}

fn withdraw(lists: &mut Lists, items: &[u32], file_version: u64) {
    raise(lists, FeatureLevel::OWN_FILES);
    let withdrawn =
        |item: &u32| log::WithdrawnItem { item: *item, file_version, track: TRACK.to_wire() };
    let items = items.iter().map(withdrawn).collect();
    change(lists, Folder::WithdrawItems(log::WithdrawItems { items }));
}

/// The items that somebody may use.
fn usable(lists: &Lists, who: u8) -> Vec<u32> {
    let shard = &lists.0.shard;
    let viewer = shard.viewer(user(who).id(), false, None);
    let items = shard.library().items().filter(|item| shard.may_use(&viewer, item));
    items.map(|item| item.id.0).collect()
}

fn entries(lists: &Lists) -> Vec<u32> {
    lists.list().entries.iter().map(|entry| entry.item.0).collect()
}

fn is_audio_kept(lists: &mut Lists) -> bool {
    let forget = log::ForgetTrack { track: TRACK.to_wire(), unused_before: i64::MAX };
    lists.0.apply(Op::ForgetTrack(forget));
    lists.0.shard.track(&TRACK).is_some()
}

#[test]
fn a_private_upload_that_was_merged_into_its_backup_is_private_again() {
    let mut lists = start();
    lists.done(BOB, add(&[0, 1, 0], 0));
    lists.done(BOB, like(&[0], false));
    lists.done(BOB, Kind::Rate(log::SetRating { id: ItemId(UPLOAD).to_string(), rating: 4 }));
    let copy = log::SetCopy { item: SONG, track: TRACK.to_wire(), fingerprint: 0 };
    lists.library(Library::SetCopy(copy));
    let merge = log::MergeUpload { upload: UPLOAD, song: SONG, file_version: 0 };
    change(&mut lists, Folder::MergeUpload(merge));

    withdraw(&mut lists, &[SONG], 1);
    assert_eq!(usable(&lists, CAT), [1, 2, 3, 4, 5], "another version of the file was meant");
    withdraw(&mut lists, &[SONG, TWIN, SONG], 0);
    assert_eq!(usable(&lists, CAT), [1, 4, 5]);

    assert_eq!(lists.playable(BOB), [1, 2, 3]);
    assert_eq!(lists.likes(BOB), [SONG]);
    assert_eq!(
        lists
            .0
            .shard
            .playlists()
            .ratings_of(lists.0.shard.core(), &user(BOB))
            .rating(Subject::Song(ItemId(SONG))),
        4
    );
    assert!(is_audio_kept(&mut lists));

    lists.done(BOB, share("public", &[]));
    assert_eq!(lists.playable(CAT), [1, 2, 3]);
}

#[test]
fn a_shared_upload_is_listed_once_with_the_marks_of_its_copies() {
    let mut lists = start();
    let details = Some(log::ItemDetails::default());
    let keep = log::KeepUpload { track: TRACK.to_wire(), details, now_unix: 0 };
    let caller = Some(log::Caller { device: id(BOB), ..Default::default() });
    let change = log::LibraryChange { caller, kind: Some(Library::KeepUpload(keep)) };
    lists.0.apply(Op::Library(Box::new(change)));
    lists.done(BOB, add(&[SONG, UPLOAD, TWIN], 0));
    lists.done(CAT, like(&[TWIN], false));

    withdraw(&mut lists, &[SONG, TWIN], 0);
    assert_eq!(usable(&lists, CAT), [1, 4, 5, UPLOAD]);
    assert_eq!(entries(&lists), [UPLOAD; 3]);
    assert_eq!(lists.likes(CAT), [UPLOAD]);
}

#[test]
fn a_deleted_playlist_keeps_the_audio_and_returns_with_the_upload() {
    let mut lists = start();
    lists.done(BOB, add(&[TWIN, 1], 0));
    lists.done(BOB, Kind::Delete(log::DeletePlaylist {}));

    withdraw(&mut lists, &[SONG, TWIN], 0);
    assert!(is_audio_kept(&mut lists));
    lists.done(BOB, Kind::Restore(log::RestorePlaylist {}));
    assert_eq!(entries(&lists), [SONG, 1]);
    assert_eq!(lists.playable(BOB), [1, 2]);
}
