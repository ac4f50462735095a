//! What guests see, and how long the rights of guests, joined machines and deleted accounts last.

mod trust;

use jam_proto::command::Rejection;
use jam_proto::ids::{EntryId, InviteId};
use jam_proto::people::{self, Actor, Denial, Purpose, Request, Role};
use jam_proto::room::Room;
use jam_proto::rules::MemberChange;
use jam_proto::wire::v1::HeardSpan;
use people_change::Kind as Change;

use super::super::plays::caller;
use super::super::steps::{DAY, admit, invite, refresh};
use super::*;

const SAM: u8 = 7;
const TOM: u8 = 8;

fn person(number: u8) -> PersonId {
    PersonId([number; 16])
}

fn open(names: &[&str]) -> Kind {
    let names = names.iter().map(|name| (*name).to_owned()).collect();
    Kind::OpenSources(log::OpenSources { room: room().to_string(), names })
}

fn order(kind: log::change_order::Kind, items: Vec<u32>) -> Kind {
    let excerpt = Some(log::Excerpt { keys: items.clone(), items, ..Default::default() });
    Kind::ChangeOrder(log::ChangeOrder {
        room: room().to_string(),
        excerpt,
        undoes: 0,
        kind: Some(kind),
    })
}

impl Catalog {
    /// Bob is alone in his room. Songs 1 to 8 are restricted to him, and song 9 is in another
    /// source.
    fn before_the_party() -> Self {
        let mut catalog = Self::with_copies();
        let other =
            log::SetSource { name: "party".into(), node: 1, online: true, ..Default::default() };
        catalog.does(NODE, Kind::SetSource(other));
        catalog.does(
            NODE,
            Kind::IndexFiles(log::IndexFiles { source: 2, ..files([(0, details(9))]) }),
        );
        catalog.copy(9).expect("a copy");
        catalog.does(OPERATOR, restrict(&[BOB]));
        catalog.does(BOB, guests_search(true));
        catalog.0.grant(Actor::Admin, Change::Forget(id(GUEST)));
        catalog.upgrade();
        catalog
    }

    fn upgrade(&mut self) {
        self.0.apply(Op::RaiseLevel(log::RaiseLevel { level: FeatureLevel::HOUSEHOLD.0 }));
    }

    #[track_caller]
    fn commit(&mut self, change: log::PeopleChange) {
        assert_eq!(self.0.apply(Op::People(Box::new(change))), Outcome::People(Ok(())));
        assert_eq!(Shard::from_wire(&self.0.shard.to_wire()).as_ref(), Ok(&self.0.shard));
    }

    /// As a DJ, on day 1,000.
    fn arrive(&mut self, guest: u8) {
        self.0.grant(by(BOB), invite(guest, &Purpose::Room(room(), Role::Dj)));
        let enter = Actor::Anonymous.asks(Change::Enter(admit(guest, guest, "Sam", guest)));
        self.commit(log::PeopleChange { now_unix: 1000 * DAY, ..enter });
    }

    fn play_library(&mut self, items: Vec<u32>) {
        let plan = Some(log::ListPlan { selection: "library".into(), ..Default::default() });
        let start = log::StartList { plan, seed: 0, first: items[0], now: true };
        self.does(BOB, order(log::change_order::Kind::StartList(start), items));
    }

    /// The titles that a person's snapshot has outside the queue.
    fn past_of(&self, who: u8) -> String {
        let sent = self
            .0
            .shard
            .guest_access()
            .room_seen_by(self.0.shard.core(), Some(person(who)), &room())
            .expect("the room")
            .to_wire();
        Room::from_wire(&sent).expect("a valid snapshot");
        sent.history.iter().chain(&sent.leaving).map(|entry| entry.title.clone()).collect()
    }
}

#[test]
fn guests_get_a_restricted_source_only_while_the_owner_opens_it() {
    let mut catalog = Catalog::before_the_party();
    catalog.arrive(SAM);
    assert_eq!(catalog.seen_by(SAM), 1);
    assert_eq!(catalog.ask(SAM, Kind::QueueItem(song(1))), Err(ErrorCode::ItemUnknown));
    assert_eq!(catalog.ask(SAM, open(&["music"])), Err(ErrorCode::NotAllowed));
    catalog.does(BOB, open(&["music"]));
    assert_eq!(catalog.seen_by(SAM), 9);
    catalog.play_library(vec![1, 2, 9]);
    assert_eq!(catalog.queue(), "129");
    catalog.does(BOB, open(&[]));
    assert_eq!((catalog.seen_by(SAM), catalog.queue().as_str()), (1, "9"));
    catalog.does(OPERATOR, restrict(&[]));
    assert_eq!(catalog.ask(BOB, open(&["music"])), Err(ErrorCode::Invalid));
}

#[test]
fn the_first_guest_ends_the_restricted_songs_of_a_list_but_not_a_request() {
    let mut catalog = Catalog::before_the_party();
    catalog.play_library(vec![1, 2, 9, 3]);
    catalog.does(BOB, Kind::QueueItem(song(5)));
    assert_eq!(catalog.queue(), "15293");
    catalog.arrive(SAM);
    assert_eq!([catalog.queue(), catalog.past_of(SAM)], ["59", ""]);
    assert_eq!(
        [1, 2, 5].map(|it| catalog.0.shard.may_hear(person(SAM), &track(it))),
        [false, false, true]
    );
}

#[test]
fn undoing_a_clear_brings_back_no_restricted_song() {
    let mut catalog = Catalog::before_the_party();
    catalog.play_library(vec![9, 1, 2]);
    catalog.0.does(BOB, Command::Clear);
    catalog.arrive(SAM);
    catalog.does(SAM, order(log::change_order::Kind::UndoClear(Default::default()), Vec::new()));
    assert_eq!(catalog.queue(), "9");
}

#[test]
fn autoplay_leaves_restricted_songs_out_while_the_room_has_a_guest() {
    let mut catalog = Catalog::before_the_party();
    let pick = |picks, item| {
        Kind::PickSong(log::PickSong {
            room: room().to_string(),
            picks,
            item,
            reason: "Why not".into(),
            start: None,
            ..Default::default()
        })
    };
    let on = log::ChangeRoomLibrary {
        room: room().to_string(),
        autoplay: Some(true),
        ..Default::default()
    };
    catalog.does(BOB, Kind::ChangeRoom(on));
    catalog.does(BOB, Kind::QueueItem(song(9)));
    catalog.does(NODE, pick(0, 2));
    catalog.arrive(SAM);
    assert_eq!(catalog.queue(), "9");
    assert_eq!(catalog.ask(NODE, pick(1, 3)), Err(ErrorCode::ItemUnknown));
    let sam = catalog.0.shard.people().get(person(SAM)).expect("a guest").author.clone();
    catalog.0.does(BOB, Command::Member { person: sam, change: MemberChange::Kick });
    catalog.does(NODE, pick(1, 3));
}

#[test]
fn the_history_of_each_guest_begins_with_their_arrival() {
    let mut catalog = Catalog::before_the_party();
    for item in 1..=3 {
        catalog.does(BOB, Kind::QueueItem(song(item)));
    }
    catalog.0.does(BOB, Command::Play { entry: Some(EntryId(1)) });
    for (guest, entry) in [(SAM, 1), (TOM, 2)] {
        let from_ms = catalog.0.now_secs * 1000;
        catalog.0.now_secs += 601;
        let spans =
            vec![HeardSpan { entry, from_ms, until_ms: from_ms + 60_000, ..Default::default() }];
        let record = log::RecordPlays { room: room().to_string(), spans, now_unix: DAY };
        let kind = Some(log::plays_change::Kind::Record(record));
        catalog.0.apply(Op::Plays(Box::new(log::PlaysChange { caller: caller(BOB), kind })));
        catalog.arrive(guest);
    }
    let (all, shard) = ([BOB, SAM, TOM], &catalog.0.shard);
    assert_eq!(all.map(|who| catalog.past_of(who)), ["12", "2", ""]);
    assert_eq!(
        all.map(|who| shard
            .guest_access()
            .plays_seen_by(shard.core(), shard.plays(), Some(person(who)), &room())
            .len()),
        [2, 1, 0]
    );
    assert_eq!(all.map(|who| shard.may_hear(person(who), &track(2))), [true, true, false]);
    let back = Command::Back { entry: Some(EntryId(3)) };
    assert_eq!(catalog.0.send(TOM, TOM, back.clone()), Some(Rejection::NoHistory));
    catalog.0.does(SAM, back);
    assert!(catalog.0.shard.may_hear(person(TOM), &track(2)));
}

#[test]
fn the_upgrade_limits_the_guests_that_are_there() {
    let mut catalog = Catalog::with_copies();
    catalog.does(OPERATOR, restrict(&[BOB]));
    catalog.does(BOB, guests_search(true));
    catalog.does(BOB, Kind::QueueItem(song(1)));
    catalog.0.does(BOB, Command::Skip { entry: EntryId(1) });
    assert_eq!((catalog.seen_by(GUEST), catalog.past_of(GUEST).as_str()), (8, "1"));
    catalog.upgrade();
    assert_eq!((catalog.seen_by(GUEST), catalog.past_of(GUEST).as_str()), (0, ""));
}

#[test]
fn the_calendar_refuses_idle_guests_and_no_account() {
    let mut catalog = Catalog::new();
    catalog.upgrade();
    catalog.arrive(SAM);
    for (old, day) in [(0, 1050), (1, 1)] {
        let change = Actor::Anonymous.asks(refresh(SAM, old, old + 1));
        catalog.commit(log::PeopleChange { now_unix: day * DAY, ..change });
    }
    let allowed_on = |day: i64| {
        [(BOB, 0), (GUEST, 0), (SAM, 2)].map(|(who, old)| {
            let request =
                Request::from_wire(&Actor::Anonymous.asks(refresh(who, old, 9))).expect("valid");
            catalog.0.shard.clone().check_proposal(request, day * DAY).is_ok()
        })
    };
    assert_eq!(
        [1089, 1091, 1141].map(allowed_on),
        [[true; 3], [true, false, true], [true, false, false]]
    );
}

#[test]
fn the_private_room_of_a_deleted_account_closes_also_at_the_upgrade() {
    for is_upgraded in [true, false] {
        let mut catalog = Catalog::new();
        catalog.0.does(BOB, super::super::ENQUEUE);
        if is_upgraded {
            catalog.upgrade();
        }
        for who in [GUEST, BOB] {
            catalog.commit(by(who).asks(Change::Forget(id(who))));
        }
        assert_eq!(catalog.0.shard.is_closed(&room()), is_upgraded);
        catalog.upgrade();
        assert!(catalog.0.shard.is_closed(&room()));
        assert!(!catalog.0.shard.may_hear(person(OPERATOR), &TRACK));
    }
}

#[test]
fn a_removed_machine_loses_its_rights_until_it_joins_again() {
    let mut catalog = Catalog::before_the_party();
    let made_by = |node, number, purpose| log::PeopleChange {
        hosting: Some(log::HostingNode { node, host: id(SAM) }),
        ..Actor::Admin.asks(invite(number, &purpose))
    };
    let kind = |catalog: &Catalog| catalog.0.shard.people().get(person(SAM)).map(|it| it.kind);
    catalog.commit(made_by(2, 20, Purpose::Operator));
    catalog.0.grant(Actor::Anonymous, Change::Register(admit(SAM, SAM, "Sam", 20)));
    catalog.commit(made_by(2, 21, Purpose::Room(room(), Role::Dj)));
    catalog.0.grant(by(SAM), Change::Accept(id(21)));
    catalog.commit(made_by(2, 22, Purpose::Room(room(), Role::Guest)));
    catalog.0.grant(by(SAM), invite(23, &Purpose::Operator));
    catalog.0.grant(Actor::Admin, invite(24, &Purpose::Account));

    catalog.0.apply(Op::RemoveNode(log::RemoveNode { node_id: 2, holder: 2, staying: vec![1] }));
    let shard = &catalog.0.shard;
    let is_open = |number| shard.is_invite_open(InviteId([number; 16]), shard.last_stamp(), 0);
    assert_eq!([22, 23, 24].map(is_open), [false, false, true]);
    assert_eq!((kind(&catalog), catalog.0.is_in(SAM)), (Some(people::Kind::Account), false));
    assert_eq!(catalog.0.role(SAM), Err(Denial::NotInvited));
    let login = Change::LogIn(admit(SAM, SAM, "Sam", 0));
    assert_eq!(catalog.0.change(Actor::Anonymous, login.clone()), Err(Denial::WrongPassword));

    catalog.commit(made_by(3, 25, Purpose::Room(room(), Role::Dj)));
    catalog.0.grant(Actor::Anonymous, login);
    assert_eq!(kind(&catalog), Some(people::Kind::Operator));
}

#[test]
fn invites_and_recaps_show_a_guest_only_what_the_room_did_also_once_it_is_closed() {
    let mut catalog = Catalog::before_the_party();
    catalog.0.apply(Op::RaiseLevel(log::RaiseLevel { level: FeatureLevel::DAILY.0 }));
    let is_previewed = |catalog: &Catalog| {
        let now = jam_proto::time::SharedTime::from_millis(1000 * catalog.0.now_secs);
        catalog
            .0
            .shard
            .guest_access()
            .song_for_invite(catalog.0.shard.core(), &room(), now)
            .is_some()
    };
    catalog.play_library(vec![1, 2, 9]);
    catalog.0.now_secs += 700;
    assert!(!is_previewed(&catalog));
    catalog.arrive(SAM);
    catalog.0.now_secs += 10;
    assert!(is_previewed(&catalog));
    let kind = Some(log::change_party::Kind::LastSong(true));
    catalog.does(
        BOB,
        Kind::ChangeParty(log::ChangeParty { room: room().to_string(), now_unix: DAY, kind }),
    );
    catalog.0.now_secs += 700;
    catalog.arrive(TOM);
    let recap = |catalog: &Catalog, who: u8| {
        let seen = catalog.0.shard.evenings().recap_seen_by(
            catalog.0.shard.view(),
            &jam_proto::author::User::Person(person(who)),
            &room(),
        );
        seen.map(|it| it.iter().flat_map(|it| it.1).map(|song| song.item).collect::<Vec<_>>())
    };
    let expected = [Ok(vec![1, 9]), Ok(vec![9]), Ok(vec![])];
    assert_eq!([BOB, SAM, TOM].map(|who| recap(&catalog, who)), expected);
    catalog.0.does(BOB, Command::Close);
    assert_eq!(Shard::from_wire(&catalog.0.shard.to_wire()).as_ref(), Ok(&catalog.0.shard));
    assert_eq!([BOB, SAM, TOM].map(|who| recap(&catalog, who)), expected);
    assert_eq!(recap(&catalog, OPERATOR), Err(Denial::RoomClosed));
}
