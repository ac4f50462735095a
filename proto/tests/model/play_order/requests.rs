//! An accepted request belongs to the room.

use jam_proto::command::Command;
use jam_proto::error_code::ErrorCode;
use jam_proto::level::FeatureLevel;
use jam_proto::order::{Row, RowId};
use jam_proto::people::Actor;
use jam_proto::rules::MemberChange;
use jam_proto::wire::log::v1 as log;
use jam_reference::{Control, DJS, Person, Song, Source};
use log::change_order::Kind as Change;
use log::people_change::Kind as People;

use super::jam::{ANN, Answer, CAT, DAN, Jam, code, song};

/// An album of 40 songs plays, and Cat has requested another of 20, most of which have no queue
/// entry.
fn party() -> Jam {
    let mut jam = Jam::at_level(FeatureLevel::RESUME, &[40, 20]);
    jam.play_album(0);
    jam.does(CAT, Control::Request(jam.albums[1].clone(), false));
    jam.catch_up();
    jam
}

impl Jam {
    fn restore(&mut self, by: Person, row: RowId) -> Answer {
        self.change(by, Change::Restore(row.to_string()), None)
    }

    /// Each removed song, with who removed it.
    fn removed(&self) -> Vec<(Song, String)> {
        let removal = |row: &Row| (song(row), row.removed_by().expect("a removal").to_string());
        self.shard.orders().removed_requests(&code()).iter().map(removal).collect()
    }
}

#[test]
fn requests_play_after_their_author_is_banned_or_forgotten_and_after_a_clear_is_undone() {
    for is_forgotten in [false, true] {
        let mut jam = party();
        if is_forgotten {
            jam.change_people(Actor::Anonymous, People::ForgetUnverified(CAT.into()));
            assert!(!jam.snapshot_has(CAT));
        } else {
            let ban = Command::Member { person: CAT.into(), change: MemberChange::Ban };
            assert_eq!(jam.send(ANN, ban), Ok(()));
        }
        jam.does(ANN, Control::Clear);
        jam.does(ANN, Control::UndoClear);

        assert_eq!(jam.removed(), []);
        assert_eq!(jam.listen(21)[1..], jam.albums[1]);
    }
}

#[test]
fn guests_who_are_forgotten_keep_their_turns() {
    let mut jam = Jam::at_level(FeatureLevel::RESUME, &[40, 5, 5, 5]);
    jam.play_album(0);
    jam.does(ANN, Control::FairTurns(true));
    for (album, person) in [(1, CAT), (2, DAN), (3, ANN)] {
        jam.does(person, Control::Request(jam.albums[album].clone(), false));
    }
    jam.listen(1);
    jam.catch_up();
    let expected = jam.songs()[..14].to_vec();

    for guest in [CAT, DAN] {
        jam.change_people(Actor::Anonymous, People::ForgetUnverified(guest.into()));
        assert!(!jam.snapshot_has(guest));
    }
    jam.restart();

    assert_eq!(jam.listen(15)[1..], expected);
}

#[test]
fn the_list_of_a_dj_who_has_left_plays_on() {
    let (mut jam, bob) = (Jam::at_level(FeatureLevel::RESUME, &[40]), DJS[1]);
    let songs = jam.albums[0].clone();
    let start = Control::Start {
        source: Source::Library,
        songs: songs.clone(),
        first: 0,
        seed: 0,
        now: true,
    };
    jam.does(bob, start);
    jam.change_people(Actor::Anonymous, People::ForgetUnverified(bob.into()));

    assert_eq!(jam.listen(99), songs);
}

#[test]
fn undoing_a_removal_restores_the_author_the_place_the_upvotes_and_the_note() {
    for at in [0, 2, 19] {
        let mut jam = party();
        jam.does(DAN, Control::Upvote(7, true));
        jam.catch_up();
        let entry = jam.entry_of(0).expect("an entry");
        assert_eq!(jam.send(CAT, Command::Note { entry, text: "For Dan".into() }), Ok(()));
        let before = jam.rows();

        jam.does(ANN, Control::Remove(at));
        jam.restart();
        assert_eq!(jam.removed(), [(song(&before[at]), ANN.to_owned())]);
        assert_eq!(jam.restore(CAT, before[at].id), Err(ErrorCode::NotAllowed));
        assert_eq!(jam.restore(ANN, before[at].id), Ok(()));
        jam.catch_up();

        assert_eq!(jam.rows(), before);
        assert_eq!(jam.entry_of(0).and_then(|entry| jam.room().note(entry)), Some("For Dan"));
        assert_eq!(jam.removed(), []);
        assert_eq!(jam.restore(ANN, before[at].id), Err(ErrorCode::Invalid));
    }
}

#[test]
fn removals_from_a_plain_queue_are_undone_in_place() {
    let mut jam = Jam::at_level(FeatureLevel::RESUME, &[5]);
    for number in 1..=5 {
        jam.copy(number);
        let enqueue = Command::Enqueue {
            track: super::jam::track(number),
            next: false,
            title: String::new(),
        };
        assert_eq!(jam.send(CAT, enqueue), Ok(()));
    }
    let before = jam.rows();

    jam.does(ANN, Control::Remove(2));
    jam.does(ANN, Control::Remove(1));
    assert_eq!(jam.restore(ANN, before[1].id), Ok(()));
    assert_eq!(jam.restore(ANN, before[2].id), Ok(()));

    assert_eq!(jam.songs(), [2, 3, 4, 5]);
    assert!(jam.rows().iter().all(|row| row.by.name() == CAT));
    assert!(jam.shard.orders().stored_order(&code()).is_none());
}

#[test]
fn songs_that_play_or_are_skipped_do_not_count_as_removed() {
    let mut jam = party();
    jam.listen(3);
    jam.catch_up();
    jam.does(ANN, Control::Play(4));
    jam.catch_up();
    jam.does(ANN, Control::Play(30));
    jam.listen(2);

    assert_eq!(jam.removed(), []);
}
