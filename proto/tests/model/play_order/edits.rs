//! Edits and neighbouring features that the reference player does not have.

use jam_proto::command::Command;
use jam_proto::error_code::ErrorCode;
use jam_proto::library::ItemId;
use jam_proto::order::Slot;
use jam_proto::rules::MemberChange;
use jam_proto::wire::log::v1 as log;
use jam_proto::wire::v1::Track;
use jam_reference::{Control, Repeat, Source};
use log::change_order::Kind as Change;
use log::library_change::Kind;
use log::log_entry::Op;

use super::jam::{ANN, Answer, CAT, DAN, Jam, NODE, code, track};

/// The first of an album's songs plays. Two more songs are in the library.
fn playing(songs: u32) -> Jam {
    let mut jam = Jam::new(&[songs, 2]);
    jam.play_album(0);
    jam
}

fn autoplay(jam: &mut Jam, item: u32) -> Answer {
    let room = code().to_string();
    let on =
        log::ChangeRoomLibrary { room: room.clone(), autoplay: Some(true), ..Default::default() };
    assert_eq!(jam.ask(ANN, Kind::ChangeRoom(on)), Ok(()));
    jam.copy(item);
    jam.ask(
        NODE,
        Kind::PickSong(log::PickSong {
            room,
            item,
            reason: "Similar".into(),
            ..Default::default()
        }),
    )
}

#[test]
fn moving_the_current_song_down_its_playlist_passes_no_song() {
    let mut jam = playing(6);
    assert_eq!(jam.listen(1), [1]);
    let order = jam.order();
    for (edited, rest) in
        [([1, 3, 4, 5, 2, 6], vec![3, 4, 5, 6]), ([3, 1, 2, 4, 5, 6], vec![4, 5, 6])]
    {
        let members = edited.map(|key| Slot::new(key, ItemId(key)));
        let whole = jam.shard.orders().whole_list(
            jam.shard.view(),
            order.list().expect("a list"),
            &members,
            false,
        );
        assert_eq!(Vec::from_iter(whole.remaining().map(|slot| slot.key)), rest);
    }
}

#[test]
fn a_removed_song_is_restored_to_its_place() {
    let (mut jam, restore) = (playing(4), || Change::Restore("l3".into()));
    jam.does(ANN, Control::Remove(1));
    assert_eq!(jam.change(CAT, restore(), None), Err(ErrorCode::NotAllowed));
    assert_eq!(jam.change(ANN, restore(), None), Ok(()));
    assert_eq!(jam.change(ANN, restore(), None), Err(ErrorCode::Invalid));
    assert_eq!(jam.listen(9), [1, 2, 3, 4]);
}

#[test]
fn an_ended_list_leaves_only_the_current_song_and_the_requests() {
    let mut jam = playing(40);
    jam.does(CAT, Control::Request(vec![41], false));
    jam.catch_up();
    assert_eq!(jam.change(CAT, Change::EndList(true), None), Err(ErrorCode::NotAllowed));
    assert_eq!(jam.change(ANN, Change::EndList(true), None), Ok(()));
    assert_eq!(jam.listen(9), [1, 41]);
}

#[test]
fn an_uploaded_album_is_taken_back_in_one_step() {
    for mut jam in [Jam::new(&[1]), playing(1)] {
        for (song, by, album) in
            [(10, DAN, ""), (11, CAT, "A"), (12, DAN, "A"), (13, CAT, "B"), (14, CAT, "A")]
        {
            let (id, album) = (track(song).to_wire(), album.to_owned());
            let file =
                Track { id, album, frames: 200, sample_rate: 1, bytes: 10, ..Track::default() };
            jam.apply(Op::RegisterTrack(log::RegisterTrack {
                track: Some(file),
                holders: Vec::new(),
            }));
            let add = Command::Enqueue { track: track(song), next: false, title: String::new() };
            assert_eq!(jam.send(by, add), Ok(()));
        }
        let last = jam.rows().last().expect("a request").id.to_string();
        assert_eq!(jam.change(CAT, Change::RemoveGroup(last), None), Ok(()));
        assert!(jam.listen(9).ends_with(&[10, 12, 13]));
    }
}

#[test]
fn autoplay_waits_for_the_list_and_repeat_returns_to_it() {
    let mut jam = Jam::new(&[2, 1]);
    jam.does(
        ANN,
        Control::Start { source: Source::Album, songs: vec![1, 2], first: 0, seed: 0, now: true },
    );
    assert_eq!(autoplay(&mut jam, 3), Err(ErrorCode::Stale));
    jam.catch_up();
    assert_eq!(autoplay(&mut jam, 3), Ok(()));
    assert_eq!(jam.listen(2), [1, 2]);
    jam.does(ANN, Control::Repeat(Repeat::All));
    assert_eq!(jam.listen(5), [3, 1, 2, 1, 2]);
}

#[test]
fn a_kick_takes_the_upvotes_with_it() {
    let mut jam = playing(1);
    jam.does(CAT, Control::Request(vec![2, 3], false));
    jam.does(DAN, Control::Upvote(1, true));
    assert_eq!(jam.songs(), [3, 2]);
    let kick = Command::Member { person: DAN.into(), change: MemberChange::Kick };
    assert_eq!(jam.send(ANN, kick), Ok(()));
    assert_eq!(jam.listen(9), [1, 2, 3]);
}

#[test]
fn a_song_moved_to_the_end_of_a_list_that_was_shuffled_before_it_began_still_plays() {
    let mut jam = Jam::new(&[4]);
    jam.does(ANN, Control::Request(vec![1], false));
    let songs = jam.albums[0].clone();
    jam.does(ANN, Control::Start { source: Source::Library, songs, first: 0, seed: 0, now: false });
    jam.does(ANN, Control::Shuffle(7));
    let mut expected = jam.songs();
    expected.rotate_left(1);
    jam.does(ANN, Control::Move(0, None));
    assert_eq!((jam.songs().len(), jam.songs()), (4, expected));
}
