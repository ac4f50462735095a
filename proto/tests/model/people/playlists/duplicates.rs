//! An upload merges into the song of a music folder.

use jam_proto::level::FeatureLevel;
use jam_proto::library::ItemId;
use jam_proto::playlists::Subject;
use jam_proto::shard::Answer;
use jam_proto::wire::log::v1 as log;
use log::library_change::Kind as Library;
use log::log_entry::Op;
use log::people_change::Kind as People;
use log::playlist_change::Kind;

use super::steps::{Lists, add, like, user};
use crate::people::BOB;
use crate::people::steps::{TRACK, by, id};

const SONG: u32 = 2;
const UPLOAD: u32 = 6;

/// Bob has his upload in a playlist three times, and has liked and rated it.
fn start() -> Lists {
    let mut lists = Lists::new();
    lists.0.apply(Op::RaiseLevel(log::RaiseLevel { level: FeatureLevel::CONTROLS.0 }));
    lists.0.grant(by(BOB), People::Uploaded(TRACK.to_wire()));
    lists.done(BOB, add(&[0, 0, 1, 0], 0));
    lists.done(BOB, like(&[0], false));
    lists.done(BOB, Kind::Rate(log::SetRating { id: ItemId(UPLOAD).to_string(), rating: 4 }));
    lists
}

fn copy(lists: &mut Lists) {
    let copy = log::SetCopy { item: SONG, track: TRACK.to_wire(), fingerprint: 0 };
    lists.library(Library::SetCopy(copy));
}

fn merges(lists: &mut Lists, file_version: u64) -> bool {
    let merge = log::MergeUpload { upload: UPLOAD, song: SONG, file_version };
    let change = log::FolderChange { kind: Some(log::folder_change::Kind::MergeUpload(merge)) };
    let change = log::LibraryChange { caller: None, kind: Some(Library::Folder(change)) };
    let outcome = lists.0.apply(Op::Library(Box::new(change)));
    lists.assert_restorable();
    Answer::from_outcome(&outcome).expect("an answer").is_ok()
}

#[test]
fn likes_ratings_and_entries_move_to_the_song() {
    let mut lists = start();
    assert!(!merges(&mut lists, 0), "the upload has the only copy");
    copy(&mut lists);
    assert!(!merges(&mut lists, 1), "another version of the file was compared");
    assert!(merges(&mut lists, 0));
    assert!(!merges(&mut lists, 0), "a repeat changes nothing");

    let entries: Vec<_> = lists.list().entries.iter().map(|it| (it.id, it.item.0)).collect();
    assert_eq!(entries, [(1, SONG), (2, SONG), (3, 1), (4, SONG)]);
    assert_eq!(lists.likes(BOB), [SONG]);
    let shard = &lists.0.shard;
    assert_eq!(
        shard.playlists().ratings_of(shard.core(), &user(BOB)).rating(Subject::Song(ItemId(SONG))),
        4
    );
    assert_eq!(shard.library().item(ItemId(UPLOAD)).map(|it| it.id), Some(ItemId(SONG)));
    assert!(shard.library().is_held(ItemId(SONG)));
}

#[test]
fn an_upload_stays_while_its_holder_may_not_see_the_folder() {
    let restrict = |accounts| {
        let restricted = Some(true);
        let change =
            log::ConfigureLibrary { source: 1, restricted, accounts, ..Default::default() };
        Library::Configure(change)
    };
    let mut lists = start();
    copy(&mut lists);
    lists.library(restrict(Vec::new()));
    assert!(!merges(&mut lists, 0));
    assert_eq!(lists.playable(BOB), [1, 2, 4]);
    lists.library(restrict(vec![id(BOB)]));
    assert!(merges(&mut lists, 0));
    assert_eq!(lists.playable(BOB), [1, 2, 3, 4]);
}

#[test]
fn a_deleted_playlist_returns_with_the_song_that_its_upload_has_become() {
    let mut lists = start();
    lists.0.apply(Op::RaiseLevel(log::RaiseLevel { level: FeatureLevel::TRASH.0 }));
    lists.done(BOB, Kind::Delete(log::DeletePlaylist {}));
    copy(&mut lists);
    assert!(merges(&mut lists, 0));

    lists.done(BOB, Kind::Restore(log::RestorePlaylist {}));
    assert_eq!(lists.playable(BOB), [1, 2, 3, 4]);
}

#[test]
fn a_shared_upload_stays() {
    let mut lists = start();
    copy(&mut lists);
    let details = Some(log::ItemDetails::default());
    let keep =
        Library::KeepUpload(log::KeepUpload { track: TRACK.to_wire(), details, now_unix: 0 });
    let caller = Some(log::Caller { device: id(BOB), ..Default::default() });
    lists.0.apply(Op::Library(Box::new(log::LibraryChange { caller, kind: Some(keep) })));
    assert!(!merges(&mut lists, 0));
}
