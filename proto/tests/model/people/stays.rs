//! How long guests stay, which links end together, and who invites accounts.

use jam_proto::command::Command;
use jam_proto::ids::{EntryId, InviteId, PersonId, RoomCode};
use jam_proto::level::FeatureLevel;
use jam_proto::people::Actor::{self, Admin, Anonymous};
use jam_proto::people::{Denial, Purpose, Request};
use jam_proto::rules::{MemberChange, Role, Setting};
use jam_proto::shard::{Outcome, Shard};
use jam_proto::wire::log::v1 as log;
use jam_proto::wire::v1::{Done, LinkKind, SetOperatorRequest};
use log::log_entry::Op;
use log::people_change::Kind;

use super::members::member;
use super::steps::{Cluster, DAY, ENQUEUE, TRACK, admit, by, id, invite, refresh, room};
use super::{BOB, GUEST, OPERATOR};

const SAM: u8 = 7;
const WALL: u8 = 8;
/// The link for many guests, by which Sam comes.
const LINK: u8 = 9;
const VISIT: Kind = Kind::Visit(Done {});

fn unix(hour: i64) -> i64 {
    1000 * DAY + hour * 3600
}

fn labelled(number: u8, role: Role, kind: LinkKind) -> Kind {
    let Kind::Invite(link) = invite(number, &Purpose::Room(room(), role)) else { unreachable!() };
    let label = log::InviteLabel { kind: kind.into(), ..Default::default() };
    Kind::Invite(log::NewInvite { label: Some(label), ..link })
}

/// Bob's room. The date moves while shared time stands still, as if the nodes were off.
struct Party(Cluster);

impl Party {
    /// Gus has come before the raise, and Sam comes at hour 0.
    fn start() -> Self {
        let mut party = Self(Cluster::with_rules());
        party.raise();
        party.0.invite_many(BOB);
        party.grant(0, Anonymous, Kind::Enter(admit(SAM, SAM, "Sam", LINK)));
        party
    }

    fn raise(&mut self) {
        self.0.apply(Op::RaiseLevel(log::RaiseLevel { level: FeatureLevel::PRIVATE.0 }));
    }

    /// Checks and commits a change as a node does.
    fn ask(&mut self, hour: i64, actor: Actor, kind: Kind) -> Result<(), Denial> {
        let change = log::PeopleChange { now_unix: unix(hour), ..actor.asks(kind) };
        let request = Request::from_wire(&change).expect("a request");
        self.0.shard.clone().check_proposal(request, unix(hour))?;

        assert_eq!(self.0.apply(Op::People(Box::new(change))), Outcome::People(Ok(())));
        assert_eq!(Shard::from_wire(&self.0.shard.to_wire()).as_ref(), Ok(&self.0.shard));
        Ok(())
    }

    #[track_caller]
    fn grant(&mut self, hour: i64, actor: Actor, kind: Kind) {
        assert_eq!(self.ask(hour, actor, kind), Ok(()));
    }

    fn set_last_song(&mut self, hour: i64, is_called: bool) {
        let kind = Some(log::change_party::Kind::LastSong(is_called));
        let party = log::ChangeParty { room: room().to_string(), now_unix: unix(hour), kind };
        let caller = Some(log::Caller { device: id(BOB), ..Default::default() });
        let kind = Some(log::library_change::Kind::ChangeParty(party));
        self.0.apply(Op::Library(Box::new(log::LibraryChange { caller, kind })));
        assert_eq!(self.0.shard.evenings().are_requests_closed(&room()), is_called);
    }

    fn has_access(&self, who: u8, hour: i64) -> bool {
        let person = self.0.shard.people().get(PersonId([who; 16])).expect("a person");
        self.0.shard.expect_stay(person, unix(hour)).is_ok()
    }

    fn is_open(&self, link: u8, hour: i64) -> bool {
        self.0.shard.is_invite_open(InviteId([link; 16]), self.0.shard.last_stamp(), unix(hour))
    }
}

#[test]
fn a_stay_ends_after_a_day_away_and_after_a_month_of_visits() {
    let mut party = Party::start();
    assert_eq!([23, 24].map(|hour| party.has_access(SAM, hour)), [true, false]);
    assert_eq!(party.ask(24, Anonymous, refresh(SAM, 0, 1)), Err(Denial::StayEnded));
    assert!(party.has_access(BOB, 10_000));

    for hour in (20..30 * 24).step_by(20) {
        party.grant(hour, by(SAM), VISIT);
    }
    assert_eq!([30 * 24 - 1, 30 * 24].map(|hour| party.has_access(SAM, hour)), [true, false]);
}

#[test]
fn a_stay_ends_a_day_after_its_first_last_song_even_if_the_room_goes_on() {
    let mut party = Party::start();
    party.set_last_song(4, true);
    party.set_last_song(12, false);
    party.set_last_song(20, true);
    party.set_last_song(21, false);
    party.grant(22, by(SAM), VISIT);

    assert_eq!([27, 28].map(|hour| party.has_access(SAM, hour)), [true, false]);
}

#[test]
fn a_last_song_that_is_cancelled_in_the_same_evening_ends_no_stay() {
    let mut party = Party::start();
    party.set_last_song(4, true);
    party.set_last_song(5, false);
    party.grant(22, by(SAM), VISIT);

    assert!(party.has_access(SAM, 40));
}

#[test]
fn only_a_valid_link_brings_a_guest_back_and_shows_nothing_from_between() {
    let mut party = Party::start();
    party.0.does(BOB, ENQUEUE);
    party.0.does(BOB, Command::Skip { entry: EntryId(1) });
    party.0.now_secs += 10;
    let may_hear = |party: &Party| party.0.shard.may_hear(PersonId([SAM; 16]), &TRACK);
    assert!(may_hear(&party));

    party.grant(50, by(BOB), Kind::Withdraw(id(LINK)));
    assert_eq!(party.ask(50, by(SAM), Kind::Accept(id(LINK))), Err(Denial::InviteVoid));

    party.grant(50, by(BOB), invite(20, &Purpose::Room(room(), Role::Guest)));
    party.0.does(BOB, Command::Configure(Setting::Admit(false)));
    assert_eq!(party.ask(50, by(SAM), Kind::Accept(id(20))), Err(Denial::NotAdmitting));
    party.0.does(BOB, Command::Configure(Setting::Admit(true)));
    party.grant(50, by(SAM), Kind::Accept(id(20)));

    assert_eq!([73, 74].map(|hour| party.has_access(SAM, hour)), [true, false]);
    assert!(!party.is_open(20, 50), "the link had one use");
    assert!(!may_hear(&party));
}

#[test]
fn a_link_to_another_room_does_not_open_the_first_one_again() {
    let mut party = Party::start();
    let bar = RoomCode::from_random(2);
    let create = Command::Create { name: "Bar".into() };
    assert_eq!(party.0.send_to(bar.clone(), BOB, BOB, create), None);
    party.grant(50, by(BOB), invite(20, &Purpose::Room(bar.clone(), Role::Guest)));
    party.grant(50, by(SAM), Kind::Accept(id(20)));

    let may_enter =
        |party: &Party, code| party.0.shard.may_enter(Some(PersonId([SAM; 16])), code).is_ok();
    let kitchen = room();
    assert_eq!([may_enter(&party, &kitchen), may_enter(&party, &bar)], [false, true]);

    party.grant(51, by(SAM), Kind::Accept(id(LINK)));
    assert!(may_enter(&party, &kitchen));
}

#[test]
fn the_links_of_a_guest_end_with_their_stay() {
    let mut party = Party::start();
    party.0.does(BOB, member(SAM, MemberChange::Role(Role::Dj)));
    party.grant(0, by(SAM), invite(20, &Purpose::Room(room(), Role::Guest)));

    assert_eq!([23, 24].map(|hour| party.is_open(20, hour)), [true, false]);
    assert_eq!(party.ask(24, by(SAM), Kind::Accept(id(20))), Err(Denial::InviteVoid));
}

#[test]
fn a_wall_and_an_owner_stay() {
    let mut party = Party::start();
    party.grant(0, by(BOB), labelled(20, Role::Listener, LinkKind::Wall));
    party.grant(0, Anonymous, Kind::Enter(admit(WALL, WALL, "TV", 20)));
    party.set_last_song(4, true);
    party.0.does(BOB, member(SAM, MemberChange::Role(Role::Owner)));

    for who in [WALL, SAM] {
        party.grant(10_000, Anonymous, refresh(who, 0, 1));
        assert!(party.0.role(who).is_ok());
    }
}

#[test]
fn a_guest_from_before_the_raise_has_thirty_days_unless_they_had_fewer_left() {
    for (days_away, days_left) in [(0, 30), (80, 10), (100, 0)] {
        let mut party = Party(Cluster::with_rules());
        party.0.apply(Op::RaiseLevel(log::RaiseLevel { level: FeatureLevel::FLOOR.0 }));
        party.grant(-24 * days_away, Anonymous, refresh(GUEST, 0, 1));
        assert!(!party.0.shard.needs_date_for_guests());

        party.raise();
        assert!(party.0.shard.needs_date_for_guests());
        party.grant(0, Admin, VISIT);
        assert!(!party.0.shard.needs_date_for_guests());
        party.set_last_song(0, true);

        assert_eq!(party.has_access(GUEST, 24 * days_left - 1), days_left > 0);
        assert!(!party.has_access(GUEST, 24 * days_left));
    }
}

#[test]
fn withdrawing_the_standing_link_ends_the_guest_links_that_machines_have_made() {
    let mut party = Party::start();
    party.grant(0, Admin, labelled(20, Role::Guest, LinkKind::Standing));
    party.grant(0, Admin, invite(21, &Purpose::Room(room(), Role::Guest)));
    party.grant(0, Admin, invite(22, &Purpose::Room(room(), Role::Dj)));

    party.grant(0, by(BOB), Kind::Withdraw(id(20)));
    assert_eq!([20, 21, 22, LINK].map(|link| party.is_open(link, 0)), [false, false, true, true]);
}

#[test]
fn only_operators_invite_accounts_unless_they_let_every_account() {
    let mut party = Party(Cluster::with_rules());
    party.0.grant(by(BOB), invite(20, &Purpose::Account));
    party.raise();
    assert!(party.is_open(20, 0), "an open link runs out");

    let who_may = |party: &Party| {
        [Anonymous, by(GUEST), by(BOB), by(OPERATOR), Admin].map(|actor| {
            let change = actor.asks(invite(21, &Purpose::Account));
            party.0.shard.try_out(Request::from_wire(&change).expect("a request")).is_ok()
        })
    };
    assert_eq!(who_may(&party), [false, false, false, true, true]);

    let setting = log::ClusterSetting { name: "accounts-invite".into(), value: "on".into() };
    party.0.apply(Op::SetSetting(setting));
    assert_eq!(who_may(&party), [true, false, true, true, true]);
}

#[test]
fn a_demotion_ends_the_links_for_accounts() {
    let set_operator =
        |is_operator| Kind::SetOperator(SetOperatorRequest { person: id(BOB), is_operator });
    let mut party = Party::start();
    party.grant(0, by(OPERATOR), set_operator(true));
    party.grant(0, by(BOB), invite(20, &Purpose::Account));

    party.grant(0, by(OPERATOR), set_operator(false));
    assert_eq!([20, LINK].map(|link| party.is_open(link, 0)), [false, true]);
}
