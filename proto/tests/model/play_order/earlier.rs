//! *Previous* and undo across the start of a list.

use jam_proto::error_code::ErrorCode;
use jam_proto::level::{self, FeatureLevel};
use jam_proto::people::Actor;
use jam_proto::wire::log::v1 as log;
use jam_reference::{Control, DJS, Person, Song, Source};
use log::change_order::Kind as Change;
use log::library_change::Kind;
use log::log_entry::Op;
use log::people_change::Kind as People;

use super::jam::{ANN, Answer, CAT, Jam, code};

const BOB: Person = DJS[1];

/// The albums have the songs 1 to 4, 5 to 7, and 8 to 9. Song 2 plays.
fn playing(level: FeatureLevel) -> Jam {
    let mut jam = Jam::at_level(level, &[4, 3, 2]);
    jam.play_album(0);
    assert_eq!(jam.listen(1), [1]);
    jam.catch_up();
    jam
}

impl Jam {
    fn start_album(&mut self, by: Person, album: usize, first: usize, seed: u64) {
        let songs = self.albums[album].clone();
        self.does(by, Control::Start { source: Source::Album, songs, first, seed, now: true });
        self.catch_up();
    }

    /// Goes back as far as possible, and returns the songs on the way.
    fn go_back(&mut self) -> Vec<Song> {
        let step = |_| {
            self.control(ANN, &Control::Previous, false).ok()?;
            self.catch_up();
            self.restart();
            self.heard()
        };
        (0..20).map_while(step).collect()
    }

    fn undo_list(&mut self, by: Person) -> Answer {
        self.change(by, Change::UndoList(true), None)
    }

    fn room_revision(&self) -> u64 {
        self.shard.room(&code()).expect("the room").revision().0
    }

    fn undo_edit(&mut self, kind: Change, undoes: u64) -> Answer {
        let room = code().to_string();
        let change = log::ChangeOrder { room, excerpt: None, undoes, kind: Some(kind) };
        self.ask(ANN, Kind::ChangeOrder(change))
    }
}

#[test]
fn previous_goes_through_earlier_lists_and_the_room_plays_forward_again() {
    for seed in [0, 7] {
        let mut jam = playing(FeatureLevel::CONTROLS);
        jam.start_album(ANN, 1, 0, 0);
        jam.start_album(BOB, 2, 0, seed);

        assert_eq!(jam.go_back(), [5, 2, 1], "seed {seed}");
        assert_eq!(jam.listen(9), [1, 2, 5, 8, 9], "seed {seed}");
    }
}

#[test]
fn previous_follows_the_list_to_its_first_song_and_leaves_it_only_from_level_16() {
    for (level, songs) in
        [(FeatureLevel::TRUST, vec![6, 5]), (FeatureLevel::CONTROLS, vec![6, 5, 2, 1])]
    {
        let mut jam = playing(level);
        jam.start_album(ANN, 1, 2, 0);
        assert_eq!(jam.go_back(), songs);
    }
}

#[test]
fn previous_returns_first_to_a_request_that_was_cut_off() {
    let mut jam = playing(FeatureLevel::CONTROLS);
    jam.does(CAT, Control::Request(vec![9], false));
    jam.does(ANN, Control::Skip);
    jam.start_album(ANN, 1, 1, 0);

    jam.does(ANN, Control::Previous);

    assert_eq!(jam.order().current.map(|row| row.by.to_string()).as_deref(), Some(CAT));
    assert_eq!(jam.listen(9), [9, 6, 7]);
}

#[test]
fn a_new_list_replaces_the_songs_that_previous_took_from_an_earlier_one() {
    let mut jam = playing(FeatureLevel::CONTROLS);
    jam.start_album(ANN, 1, 0, 0);
    assert_eq!(jam.go_back(), [2, 1]);
    jam.start_album(ANN, 2, 0, 0);
    assert_eq!(jam.listen(9), [8, 9]);
}

#[test]
fn a_forgotten_person_leaves_no_name_in_what_is_kept_of_their_list() {
    let mut jam = playing(FeatureLevel::CONTROLS);
    jam.start_album(BOB, 1, 0, 0);
    jam.start_album(ANN, 2, 0, 0);
    jam.change_people(Actor::Anonymous, People::ForgetUnverified(BOB.into()));
    assert!(!jam.snapshot_has(BOB));
}

#[test]
fn undoing_a_list_returns_to_the_earlier_one_as_it_was() {
    for (seed, now) in [(0, true), (7, true), (0, false)] {
        let mut jam = playing(FeatureLevel::CONTROLS);
        jam.does(ANN, Control::Shuffle(seed));
        jam.does(CAT, Control::Request(vec![9], false));
        let before = jam.rows();
        let songs = jam.albums.concat();
        jam.does(BOB, Control::Start { source: Source::Library, songs, first: 4, seed: 0, now });
        jam.restart();
        assert!(!jam.shard.evenings().can_undo_clear(jam.shard.orders(), &code()));
        assert_eq!(jam.undo_list(CAT), Err(ErrorCode::NotAllowed));
        assert_eq!(jam.undo_list(ANN), Err(ErrorCode::Invalid), "it is another DJ's list");

        assert_eq!(jam.undo_list(BOB), Ok(()));
        jam.catch_up();

        assert_eq!(jam.heard(), Some(2), "seed {seed}, {now}");
        assert_eq!(jam.rows(), before, "seed {seed}, {now}");
        assert!(jam.shard.orders().removed_requests(&code()).is_empty());
        assert_eq!(jam.undo_list(ANN), Err(ErrorCode::Invalid), "only the last list is kept");
        assert_eq!(jam.go_back(), [1]);
    }
}

#[test]
fn undoing_a_list_cuts_off_no_request() {
    let mut jam = playing(FeatureLevel::CONTROLS);
    jam.start_album(ANN, 1, 0, 0);
    jam.does(CAT, Control::Request(vec![9], false));
    assert_eq!(jam.listen(1), [5]);
    assert_eq!(jam.undo_list(ANN), Ok(()));
    assert_eq!(jam.listen(9), [9, 3, 4]);
}

#[test]
fn undoing_the_first_list_leaves_silence_and_a_clear_makes_a_list_final() {
    let mut jam = Jam::at_level(FeatureLevel::CONTROLS, &[4]);
    jam.start_album(ANN, 0, 0, 0);
    assert_eq!(jam.undo_list(ANN), Ok(()));
    assert!(jam.listen(9).is_empty());

    jam.start_album(ANN, 0, 0, 0);
    jam.does(ANN, Control::Clear);
    assert_eq!(jam.undo_list(ANN), Err(ErrorCode::Invalid));
}

#[test]
fn an_undo_is_refused_after_a_later_list_or_clear_of_the_same_person() {
    let mut jam = playing(FeatureLevel::CONTROLS);
    jam.start_album(ANN, 1, 0, 0);
    let first = jam.room_revision();
    jam.start_album(ANN, 2, 0, 0);
    let second = jam.room_revision();
    jam.restart();
    assert_eq!(jam.undo_edit(Change::UndoList(true), first), Err(ErrorCode::Invalid));
    assert_eq!(jam.undo_edit(Change::UndoList(true), second), Ok(()));
    jam.catch_up();

    jam.does(ANN, Control::Clear);
    let first = jam.room_revision();
    jam.does(CAT, Control::Request(vec![9], false));
    jam.does(ANN, Control::Clear);
    let second = jam.room_revision();
    assert_eq!(jam.undo_edit(Change::UndoClear(true), first), Err(ErrorCode::Invalid));
    assert_eq!(jam.undo_edit(Change::UndoClear(true), second), Ok(()));
}

#[test]
fn a_request_that_was_moved_back_follows_upvotes_again() {
    let mut jam = playing(FeatureLevel::CONTROLS);
    jam.does(CAT, Control::Request(vec![8], false));
    jam.does(CAT, Control::Request(vec![9], false));
    let before = jam.rows();
    jam.does(ANN, Control::Move(1, Some(0)));

    let row = before[1].id.to_string();
    let back = log::MoveRow { row, before: String::new(), unpin: true };
    assert_eq!(jam.change(ANN, Change::Move(back), None), Ok(()));

    assert_eq!(jam.rows(), before);
    jam.does(BOB, Control::Upvote(1, true));
    assert_eq!(jam.rows()[0].id, before[1].id);
}

#[test]
fn undoing_a_list_needs_level_16() {
    let change = log::ChangeOrder { kind: Some(Change::UndoList(true)), ..Default::default() };
    let change = log::LibraryChange { caller: None, kind: Some(Kind::ChangeOrder(change)) };
    assert_eq!(level::needed(&Op::Library(Box::new(change))), FeatureLevel::CONTROLS);
}

#[test]
fn a_song_that_was_moved_to_the_requests_returns_to_its_place_in_the_list() {
    for seed in [0, 7] {
        let mut jam = playing(FeatureLevel::CONTROLS);
        jam.does(ANN, Control::Shuffle(seed));
        jam.does(CAT, Control::Request(vec![9], false));
        let before = jam.rows();
        let restore = || Change::Restore(before[2].id.to_string());
        jam.does(ANN, Control::Move(2, Some(0)));

        assert_eq!(jam.change(BOB, restore(), None), Err(ErrorCode::Invalid));
        assert_eq!(jam.change(ANN, restore(), None), Ok(()));

        assert_eq!(jam.rows(), before, "seed {seed}");
    }
}
