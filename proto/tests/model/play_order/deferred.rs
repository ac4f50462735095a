//! Copies that may be on no majority get no entry. [`Jam::apply`] checks that after every
//! operation.

use jam_proto::command::Command;
use jam_proto::error_code::ErrorCode;
use jam_proto::level::FeatureLevel;
use jam_proto::wire::log::v1 as log;
use log::change_order::Kind as Change;
use log::library_change::Kind;

use super::jam::{ANN, Jam, NODE, code, track};

fn copied(songs: u32) -> Jam {
    let mut jam = Jam::at_level(FeatureLevel::HOUSEHOLD, &[songs]);
    (1..=songs).for_each(|song| jam.copy(song));
    jam
}

fn defer_later(jam: &mut Jam) {
    jam.now = jam.now + jam_proto::time::Flicks::from_secs(6);
    jam.defer_copies();
    jam.restart();
}

fn enqueue(song: u32) -> Command {
    Command::Enqueue { track: track(song), next: false, title: String::new() }
}

#[test]
fn queued_fresh_and_irreplaceable_songs_stay_essential() {
    let mut jam = copied(3);
    jam.upload(4);
    assert_eq!(jam.send(ANN, enqueue(1)), Ok(()));
    let essential =
        |jam: &Jam| {
            Vec::from_iter((1..=4).filter(|it| {
                jam.shard.deferred_tracks().is_essential(jam.shard.core(), track(*it))
            }))
        };
    jam.defer_copies();
    assert_eq!(essential(&jam), [1, 2, 3, 4], "they are about to be queued");
    jam.set_online(false);
    defer_later(&mut jam);
    assert_eq!(essential(&jam), [1, 2, 3, 4], "nobody could copy them again");
    jam.set_online(true);
    defer_later(&mut jam);
    assert_eq!(essential(&jam), [1, 4]);
    let batches = jam.shard.library().sources().map(|(_, it)| it.batches).sum();
    let scan = log::IndexFiles { source: 1, batches, missing: vec![2], ..Default::default() };
    assert_eq!(jam.ask(NODE, Kind::IndexFiles(scan)), Ok(()));
    assert_eq!(essential(&jam), [1, 2, 4], "its file is gone");
}

#[test]
fn no_command_queues_a_deferred_song() {
    let (mut jam, room) = (copied(2), code().to_string());
    for song in [1, 2] {
        assert_eq!(jam.send(ANN, enqueue(song)), Ok(()));
    }
    jam.end_song();
    defer_later(&mut jam);
    let queue = log::QueueItem { room: room.clone(), ..Default::default() };
    let by_hash = log::QueueItem { track: track(1).to_wire(), ..queue.clone() };
    let by_item = Kind::QueueItem(log::QueueItem { item: 1, ..queue });
    let back = Command::Back { entry: jam.entry() };
    assert_eq!(jam.send(ANN, enqueue(1)), Err(ErrorCode::TrackGone));
    assert_eq!(jam.ask(ANN, Kind::QueueItem(by_hash)), Err(ErrorCode::TrackGone));
    assert_eq!(jam.ask(ANN, by_item), Err(ErrorCode::NotCopied));
    assert_eq!(jam.send(ANN, back.clone()), Err(ErrorCode::NotCopied));
    let on =
        log::ChangeRoomLibrary { room: room.clone(), autoplay: Some(true), ..Default::default() };
    assert_eq!(jam.ask(ANN, Kind::ChangeRoom(on)), Ok(()));
    let pick = log::PickSong { room, item: 1, reason: "Similar".into(), ..Default::default() };
    assert_eq!(jam.ask(NODE, Kind::PickSong(pick)), Err(ErrorCode::NotCopied));

    let confirm = vec![track(1).to_wire()];
    jam.set_deferred(log::SetDeferred { confirm, is_requested: true, ..Default::default() });
    jam.defer_copies();
    assert_eq!(jam.send(ANN, back), Ok(()));
    assert_eq!(jam.heard(), Some(1));
}

#[test]
fn an_undone_clear_waits_for_its_deferred_songs() {
    let mut jam = copied(3);
    for command in [enqueue(1), enqueue(2), enqueue(3), Command::Clear] {
        assert_eq!(jam.send(ANN, command), Ok(()));
    }
    defer_later(&mut jam);
    assert_eq!(jam.change(ANN, Change::UndoClear(true), None), Ok(()));
    assert!(jam.queued(9).is_empty());
    assert_eq!(jam.listen(9), [1, 2, 3]);
}

#[test]
fn a_list_passes_over_deferred_songs_while_their_source_is_away() {
    let mut jam = copied(40);
    jam.play_album(0);
    defer_later(&mut jam);
    let expected = [vec![1], jam.queued(40), vec![30]].concat();
    jam.set_deferred(log::SetDeferred { confirm: vec![track(30).to_wire()], ..Default::default() });
    jam.set_online(false);
    assert_eq!(jam.listen(40), expected);
}
