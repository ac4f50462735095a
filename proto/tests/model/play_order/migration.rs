//! What a room was playing at feature level 11 goes on where it was.

use jam_proto::command::Command;
use jam_proto::ids::EntryId;
use jam_proto::level::FeatureLevel;
use jam_proto::library::{Selection, in_play_order};
use jam_proto::wire::log::v1 as log;
use jam_reference::{Control, Repeat, Song};
use log::library_change::Kind;
use log::log_entry::Op;

use super::controls::album;
use super::jam::{ANN, CAT, Jam, NODE, code};

/// A cursor that has queued `queued` songs of an album of 20, and the order of all of those.
fn with_cursor(seed: u64, background: bool, queued: usize) -> (Jam, Vec<Song>) {
    let (mut jam, room) = (Jam::at_level(FeatureLevel::LIBRARY, &[20, 2]), || code().to_string());
    let plan = log::CursorPlan { selection: album(1), seed, background, ..Default::default() };
    let selection = Selection::parse(&plan.selection).expect("an album");
    let members = jam.shard.members(&jam.shard.viewer(None, false, None), selection, true);
    let songs: Vec<Song> = in_play_order(&plan, members).iter().map(|it| it.item.id.0).collect();
    for (taken, &item) in (0..).zip(&songs[..queued]) {
        jam.copy(item);
        let (plan, member) = (Some(plan.clone()), item.into());
        let answer = match taken {
            0 => jam.ask(
                ANN,
                Kind::QueueItem(log::QueueItem {
                    room: room(),
                    item,
                    plan,
                    member,
                    ..Default::default()
                }),
            ),
            _ => jam.ask(
                NODE,
                Kind::Refill(log::Refill {
                    room: room(),
                    cursor: 1,
                    taken,
                    member,
                    item,
                    ends: false,
                }),
            ),
        };
        assert_eq!(answer, Ok(()));
    }
    (jam, songs)
}

/// In the fourth song, which the upgrade must not interrupt.
fn upgrade(jam: &mut Jam) {
    (0..3).for_each(|_| jam.end_song());
    let entry = jam.entry();
    jam.restart();
    jam.apply(Op::RaiseLevel(log::RaiseLevel { level: FeatureLevel::LISTS.0 }));
    jam.catch_up();
    jam.restart();
    assert_eq!((jam.entry(), jam.shard.library().cursors().count()), (entry, 0));
}

#[test]
fn an_album_or_a_shuffle_plays_its_remaining_songs_once() {
    for (seed, queued) in [(0, 4), (0, 9), (0, 20), (7, 4), (7, 9), (7, 20)] {
        let (mut jam, songs) = with_cursor(seed, true, queued);
        upgrade(&mut jam);
        assert_eq!(jam.order().list().map(|list| list.seed), Some(seed));
        jam.does(ANN, Control::Previous);
        assert_eq!(jam.listen(99), songs[2..], "seed {seed}, {queued} queued");
    }
}

#[test]
fn a_repeated_list_goes_round_all_of_its_songs() {
    for seed in [0, 7] {
        let (mut jam, songs) = with_cursor(seed, true, 9);
        jam.does(ANN, Control::Repeat(Repeat::All));
        upgrade(&mut jam);
        assert_eq!(jam.listen(57), songs.repeat(3)[3..], "seed {seed}");
    }
}

#[test]
fn edits_of_the_queue_stay() {
    let (mut jam, songs) = with_cursor(0, true, 9);
    for command in [
        Command::Remove { entry: EntryId(6) },
        Command::Move { entry: EntryId(9), before: Some(EntryId(5)) },
    ] {
        assert_eq!(jam.send(ANN, command), Ok(()));
    }
    upgrade(&mut jam);
    assert_eq!(jam.listen(99), [&[4, 9, 5, 7, 8], &songs[9..]].concat());
}

#[test]
fn a_requested_album_stays_together_and_can_be_taken_back() {
    let (mut jam, songs) = with_cursor(0, false, 9);
    jam.does(CAT, Control::Request(vec![21], false));
    upgrade(&mut jam);
    assert_eq!(jam.songs(), [&songs[4..], &[21]].concat());
    assert_eq!(jam.listen(8), songs[3..11]);
    jam.does(ANN, Control::RemoveGroup(0));
    assert_eq!(jam.listen(99), [12, 21]);
}
