//! Rights, turns, votes and names in an order.

use jam_proto::command::Command;
use jam_proto::error_code::ErrorCode;
use jam_proto::ids::DeviceId;
use jam_proto::level::FeatureLevel;
use jam_proto::people::Actor;
use jam_proto::rules::{MemberChange, Role};
use jam_proto::shard::Outcome;
use jam_proto::wire::log::v1 as log;
use jam_reference::{Control, DJS, Source};
use log::change_order::Kind as Change;
use log::library_change::Kind;
use log::log_entry::Op;
use log::people_change::Kind as People;
use prost::Message;

use super::jam::{ANN, CAT, DAN, Jam, code};

/// An album of 40 songs plays, and Cat has requested another of 20.
fn party() -> Jam {
    let mut jam = Jam::new(&[40, 20]);
    jam.play_album(0);
    jam.does(ANN, Control::FairTurns(true));
    jam.does(CAT, Control::Request(jam.albums[1].clone(), false));
    jam.catch_up();
    jam
}

impl Jam {
    pub fn change_people(&mut self, actor: Actor, kind: People) {
        assert_eq!(self.apply(Op::People(Box::new(actor.asks(kind)))), Outcome::People(Ok(())));
        self.restart();
    }

    pub fn snapshot_has(&self, name: &str) -> bool {
        self.shard.to_wire().encode_to_vec().windows(name.len()).any(|part| part == name.as_bytes())
    }
}

#[test]
fn each_edit_needs_its_role_whether_or_not_the_row_is_queued() {
    let start =
        Control::Start { source: Source::Chosen, songs: vec![1, 2], first: 0, seed: 0, now: true };
    let mut edits = vec![
        (start, Role::Dj),
        (Control::Shuffle(7), Role::Dj),
        (Control::Shuffle(0), Role::Dj),
        (Control::Request(vec![1, 2], true), Role::Dj),
        (Control::Request(vec![1, 2], false), Role::Guest),
        (Control::Upvote(19, true), Role::Listener),
    ];
    for at in [1, 19, 20, 50] {
        let of_row = [
            Control::Play(at),
            Control::Remove(at),
            Control::RemoveGroup(at),
            Control::Move(at, Some(0)),
            Control::Move(at, None),
        ];
        edits.extend(of_row.map(|edit| (edit, Role::Dj)));
    }
    for (edit, least) in edits {
        for role in [Role::Listener, Role::Guest, Role::Dj] {
            let mut jam = party();
            assert_eq!(
                jam.send(
                    ANN,
                    Command::Member { person: DAN.into(), change: MemberChange::Role(role) }
                ),
                Ok(())
            );
            let expected = if role >= least { Ok(()) } else { Err(ErrorCode::NotAllowed) };
            assert_eq!(jam.control(DAN, &edit, false), expected, "{role:?}: {edit:?}");
        }
    }
}

#[test]
fn only_a_dj_undoes_a_clear_and_that_restores_notes_and_upvotes() {
    let mut jam = party();
    let entry = jam.entry_of(0).expect("an entry");
    assert_eq!(jam.send(CAT, Command::Note { entry, text: "For Dan".into() }), Ok(()));
    jam.does(DAN, Control::Upvote(19, true));
    jam.does(ANN, Control::Shuffle(7));
    let before = jam.rows();
    jam.does(ANN, Control::Clear);
    assert_eq!(jam.control(CAT, &Control::UndoClear, false), Err(ErrorCode::NotAllowed));
    jam.does(ANN, Control::UndoClear);
    assert_eq!(jam.rows(), before);
    assert_eq!(jam.entry_of(0).and_then(|entry| jam.room().note(entry)), Some("For Dan"));
}

#[test]
fn an_album_takes_turns_and_upvotes_order_only_a_round() {
    let mut jam = party();
    jam.does(ANN, Control::Limit(Some(2)));
    jam.does(DAN, Control::Request(vec![11, 12, 13], false));
    assert_eq!(jam.control(DAN, &Control::Request(vec![14], false), false), Err(ErrorCode::Limit));
    jam.does(ANN, Control::Upvote(3, true));
    assert_eq!(jam.listen(7), [1, 41, 11, 12, 42, 43, 44]);
}

#[test]
fn one_of_two_listeners_skips_alone_only_below_level_12() {
    for (level, present, heard) in
        [(FeatureLevel::LIBRARY, 2, 2), (FeatureLevel::LISTS, 2, 1), (FeatureLevel::LISTS, 1, 2)]
    {
        let mut jam = Jam::at_level(level, &[2]);
        (1..=2).for_each(|song| jam.does(ANN, Control::Request(vec![song], false)));
        assert_eq!(
            jam.send(CAT, Command::Vote { entry: jam.entry().expect("a song"), present }),
            Ok(())
        );
        assert_eq!(jam.heard(), Some(heard), "{present} present at {level:?}");
    }
}

#[test]
fn a_forgotten_person_leaves_no_name_and_their_queued_songs_play() {
    for is_cleared in [false, true] {
        let (mut jam, bob) = (party(), DJS[1]);
        jam.does(
            bob,
            Control::Start {
                source: Source::Library,
                songs: jam.albums.concat(),
                first: 0,
                seed: 0,
                now: true,
            },
        );
        jam.does(bob, Control::Upvote(3, true));
        jam.listen(2);
        jam.catch_up();
        if is_cleared {
            jam.does(bob, Control::Clear);
        }
        let queued = jam.queued(99);
        for name in [bob, CAT] {
            assert!(jam.snapshot_has(name));
            jam.change_people(Actor::Anonymous, People::ForgetUnverified(name.into()));
            assert!(!jam.snapshot_has(name), "{name}");
        }
        assert_eq!(jam.listen(99)[1..], queued);
    }
}

#[test]
fn a_renamed_person_keeps_their_requests_and_their_one_upvote() {
    let name = |text: &str| log::Name {
        shown: text.into(),
        skeletons: vec![text.into()],
        folded: text.into(),
    };
    let (mut jam, id) = (party(), || vec![9; 16]);
    let admit = log::Admit {
        person: id(),
        name: Some(name("zoltan")),
        password: "hash".into(),
        device: id(),
        device_name: "phone".into(),
        refresh: id(),
        invite: Vec::new(),
    };
    let edit = |jam: &mut Jam, kind| {
        let caller = Some(log::Caller { device: id(), ..Default::default() });
        let change =
            log::ChangeOrder { room: code().to_string(), kind: Some(kind), ..Default::default() };
        jam.apply(Op::Library(Box::new(log::LibraryChange {
            caller,
            kind: Some(Kind::ChangeOrder(change)),
        })));
    };
    let upvote = Change::Upvote(jam.rows()[0].id.to_string());
    jam.change_people(Actor::Anonymous, People::Register(admit));
    edit(&mut jam, upvote.clone());
    edit(
        &mut jam,
        Change::RequestSongs(log::RequestSongs {
            group: None,
            items: (1..=20).collect(),
            next: false,
        }),
    );
    let songs = jam.songs();
    jam.change_people(Actor::Device(DeviceId([9; 16])), People::Rename(name("yvonne")));
    assert!(!jam.snapshot_has("zoltan"));
    edit(&mut jam, upvote);
    let own = jam.rows().iter().filter(|row| row.by.to_string() == "yvonne").count();
    assert_eq!((jam.songs(), own, jam.rows()[0].upvotes.len()), (songs, 20, 1));
}

#[test]
fn undoing_a_clear_restores_no_request_of_a_banned_person_from_level_21_on() {
    for (level, wanted) in [(FeatureLevel::PARTY, &[2, 3][..]), (FeatureLevel::BANS, &[3][..])] {
        let mut jam = Jam::at_level(level, &[3]);
        jam.does(ANN, Control::Request(vec![1], false));
        jam.catch_up();
        jam.does(CAT, Control::Request(vec![2], false));
        jam.does(DAN, Control::Request(vec![3], false));
        jam.catch_up();

        jam.does(ANN, Control::Clear);
        let ban = Command::Member { person: CAT.into(), change: MemberChange::Ban };
        assert_eq!(jam.send(ANN, ban), Ok(()));
        jam.does(ANN, Control::UndoClear);
        assert_eq!(jam.songs(), wanted, "{level:?}");
    }
}
