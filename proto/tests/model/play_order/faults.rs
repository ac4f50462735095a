//! Orders without a leader, a source or a clock, with late or bad input, and at scale.

use jam_proto::error_code::ErrorCode;
use jam_proto::level::FeatureLevel;
use jam_proto::library::{ItemId, SourceId};
use jam_proto::order::RowId;
use jam_proto::time::Flicks;
use jam_proto::wire::log::v1 as log;
use jam_reference::{Control, Repeat, Song};
use log::change_order::Kind as Change;
use log::library_change::Kind;
use proptest::prelude::*;

use super::jam::{ANN, CAT, Jam, NODE};

fn playing(songs: u32, seed: u64) -> Jam {
    let mut jam = Jam::new(&[songs, 3]);
    jam.play_album(seed);
    jam.catch_up();
    jam
}

#[test]
fn repeat_goes_round_the_whole_album() {
    let mut jam = playing(15, 0);
    jam.does(ANN, Control::Repeat(Repeat::All));
    assert_eq!(jam.listen(45), jam.albums[0].repeat(3));
}

#[test]
fn a_list_goes_on_in_order_after_hours_without_a_leader() {
    for repeat in [Repeat::Off, Repeat::All] {
        let mut jam = playing(40, 0);
        jam.does(ANN, Control::Repeat(repeat));
        let last = jam.room().entries() as Song;
        jam.now = jam.now + Flicks::from_secs(5 * 3600);
        assert_eq!(jam.heard().is_some(), repeat == Repeat::All);
        assert_eq!(jam.listen(3), [last + 1, last + 2, last + 3]);
    }
}

#[test]
fn a_new_clock_epoch_skips_no_song() {
    let mut jam = playing(20, 0);
    (0..2).for_each(|_| jam.end_song());
    jam.bump_epoch();
    assert_eq!(jam.listen(99), Vec::from_iter(3..=20));
}

#[test]
fn a_song_plays_on_until_the_chosen_one_is_copied() {
    let mut jam = playing(400, 0);
    jam.does(ANN, Control::Play(298));
    jam.fill();
    assert_eq!((jam.heard(), jam.room().is_playing()), (Some(1), true));
    assert_eq!(jam.listen(2), [300, 301]);
}

#[test]
fn songs_of_an_offline_source_are_passed_over_and_the_list_waits_for_the_rest() {
    let mut jam = playing(40, 0);
    let copied = 1..=jam.room().entries() as Song;
    jam.copy(30);
    jam.set_online(false);
    assert_eq!(jam.listen(99), Vec::from_iter(copied.chain([30])));
    jam.set_online(true);
    assert_eq!(jam.listen(99), Vec::from_iter(31..=40));
}

#[test]
fn a_shuffle_and_requests_play_each_song_once_through_an_outage() {
    let mut jam = playing(40, 7);
    jam.does(CAT, Control::Request(vec![41, 42, 43], false));
    jam.set_online(false);
    let mut heard = jam.listen(99);
    assert!((6..20).contains(&heard.len()), "{heard:?}");
    jam.set_online(true);
    heard.extend(jam.listen(99));
    heard.sort_unstable();
    assert_eq!(heard, jam.albums.concat());
}

#[test]
fn damaged_files_are_left_out() {
    let mut jam = Jam::new(&[5, 3]);
    jam.play_album(0);
    jam.does(ANN, Control::Skip);
    jam.does(CAT, Control::Request(vec![6, 7, 8], false));
    // The awaited song, a request, and a later song of the list.
    for unplayable in [2, 7, 4] {
        assert_eq!(jam.change(NODE, Change::Fill(log::FillOrder { unplayable }), None), Ok(()));
    }
    assert_eq!(jam.listen(99), [6, 8, 3, 5]);
}

fn set_unreachable(jam: &mut Jam, items: &[Song], unreachable: bool) {
    let set = log::SetUnreachable { source: 1, items: items.to_vec(), unreachable };
    let kind = Some(log::folder_change::Kind::SetUnreachable(set));
    assert_eq!(jam.ask(NODE, Kind::Folder(log::FolderChange { kind })), Ok(()));
}

fn index(jam: &mut Jam, batch: log::IndexFiles) {
    let batches = jam.shard.library().source(SourceId(1)).expect("the source").batches;
    let batch = log::IndexFiles { source: 1, batches, ..batch };
    assert_eq!(jam.ask(NODE, Kind::IndexFiles(batch)), Ok(()));
}

/// Of an album and two requests, only the first songs could be played.
fn after_an_outage(missing: &[Song]) -> Jam {
    let mut jam = Jam::at_level(FeatureLevel::MASTERED, &[4, 2]);
    jam.play_album(0);
    jam.does(CAT, Control::Request(vec![5, 6], false));
    set_unreachable(&mut jam, &[2, 3, 4, 6], true);
    index(&mut jam, log::IndexFiles { missing: missing.to_vec(), ..Default::default() });
    jam.restart();
    assert_eq!(jam.listen(99), [1, 5]);
    jam
}

#[test]
fn unreachable_songs_keep_their_places_also_while_they_are_missing() {
    let mut jam = after_an_outage(&[3, 4, 6]);
    let found = |item| {
        let details = jam.shard.library().item(ItemId(item)).map(|it| it.details());
        log::IndexedFile { item, details }
    };
    let files = [3, 4, 6].map(found).to_vec();
    index(&mut jam, log::IndexFiles { files, ..Default::default() });
    set_unreachable(&mut jam, &[2], false);
    assert_eq!(jam.listen(99), [6, 2, 3, 4]);
}

#[test]
fn missing_songs_leave_the_order_when_they_are_no_longer_expected() {
    let mut jam = after_an_outage(&[2, 3, 4, 6]);
    assert!(jam.order().list().is_some());
    set_unreachable(&mut jam, &[2, 3, 4, 6], false);
    jam.catch_up();
    assert!(jam.order().list().is_none());
}

#[test]
fn a_damaged_last_song_ends_the_list() {
    let mut jam = Jam::new(&[2, 1]);
    jam.play_album(0);
    jam.does(ANN, Control::Skip);
    assert_eq!(jam.change(NODE, Change::Fill(log::FillOrder { unplayable: 2 }), None), Ok(()));
    jam.does(CAT, Control::Request(vec![3], false));
    assert_eq!(jam.listen(99), [3]);
}

#[test]
fn an_outdated_excerpt_changes_nothing() {
    let mut jam = playing(400, 0);
    let order = jam.order();
    let late = order.list().map(|list| order.excerpt(&jam.whole(list), &[RowId::List(300)]));
    jam.does(ANN, Control::Shuffle(7));
    jam.catch_up();
    let before = jam.order();
    assert_eq!(
        jam.change(ANN, Change::Play("l300".into()), late.clone()),
        Err(ErrorCode::Unavailable)
    );
    assert_eq!(jam.change(NODE, Change::Fill(log::FillOrder::default()), late), Ok(()));
    assert_eq!(jam.order(), before);
}

#[test]
fn playing_a_row_twice_does_not_restart_a_shuffle() {
    let mut jam = playing(20, 7);
    jam.listen(10);
    let (row, left) = (jam.rows()[0].id, jam.songs());
    for _ in 0..2 {
        assert_eq!(jam.change(ANN, Change::Play(row.to_string()), None), Ok(()));
    }
    assert_eq!(jam.listen(99), left);
}

#[test]
fn log_entries_do_not_grow_with_the_list() {
    let [short, long] = [4_000, 12_000].map(|songs| {
        let mut jam = Jam::new(&[songs]);
        jam.entry_bytes_max = 0;
        jam.play_album(0);
        let middle = songs as usize / 2;
        for control in [
            Control::Move(middle, Some(middle / 2)),
            Control::Play(middle),
            Control::Shuffle(7),
            Control::Remove(middle),
            Control::Shuffle(0),
        ] {
            jam.does(ANN, control);
            jam.work();
        }
        jam.entry_bytes_max
    });
    assert!(long <= short && short < 4096, "{short} and {long} bytes");
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: proptest::test_runner::RngSeed::Fixed(12), ..Default::default() })]

    #[test]
    fn row_ids_are_read_as_they_are_written(number: u64, text in "[rlé]?[+-]?[0-9]{0,21}.?") {
        for id in [RowId::Request(number), RowId::List(number as u32)].into_iter().chain(RowId::parse(&text)) {
            prop_assert_eq!(RowId::parse(&id.to_string()), Some(id));
        }
    }
}
