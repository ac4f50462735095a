//! The rules of feature level 10, and that earlier levels keep theirs.

use jam_proto::command::Command;
use jam_proto::ids::{PersonId, RoomCode};
use jam_proto::level::FeatureLevel;
use jam_proto::limits::{GUESTS_MAX, MEMBERS_MAX};
use jam_proto::people::Actor::{Admin, Anonymous};
use jam_proto::people::{Denial, Purpose, Request};
use jam_proto::rules::{Access, MemberChange, Role, Setting, Switch};
use jam_proto::settings::Cap;
use jam_proto::shard::{Outcome, Shard};
use jam_proto::time::Flicks;
use jam_proto::wire::log::v1::log_entry::Op;
use jam_proto::wire::log::v1::people_change::Kind;
use jam_proto::wire::log::v1::{
    Admit, ClusterSetting, InviteLabel, NewInvite, PeopleChange, RaiseLevel,
};
use jam_proto::wire::v1::{Done, LinkKind};

use super::members::member;
use super::steps::{Cluster, DAY, ENQUEUE, admit, by, id, invite, refresh, room};
use super::{BOB, GUEST, OPERATOR};

const BEFORE: FeatureLevel = FeatureLevel::HOLD;
const GUESTS: FeatureLevel = FeatureLevel::GUESTS;

fn at(level: FeatureLevel) -> Cluster {
    let mut cluster = Cluster::with_rules();
    cluster.apply(Op::RaiseLevel(RaiseLevel { level: level.0 }));
    cluster
}

fn numbered(number: usize) -> PersonId {
    PersonId((number as u128).to_be_bytes())
}

impl Cluster {
    fn restart(&mut self) {
        let read = Shard::from_wire(&self.shard.to_wire()).expect("its own snapshot");
        assert_eq!(read, self.shard);
        self.shard = read;
    }

    fn has(&self, person: PersonId) -> bool {
        self.shard.people().get(person).is_some()
    }

    /// A guest enters by a link with a thousand uses. The leader considers all guests idle except
    /// the `connected`.
    fn arrive(
        &mut self,
        number: usize,
        code: &RoomCode,
        connected: impl Fn(PersonId) -> bool,
    ) -> Result<(), Denial> {
        let (invite, purpose) =
            (numbered(number / 1000).to_wire(), Purpose::Room(code.clone(), Role::Guest));
        let link = NewInvite {
            id: invite.clone(),
            purpose: Some(purpose.to_wire()),
            lifetime_secs: 600,
            uses: 1000,
            label: None,
            replaces: None,
        };
        self.grant(Admin, Kind::Invite(link));
        let person = numbered(number).to_wire();
        let guest = Admit { device: person.clone(), person, invite, ..admit(0, 0, "Sam", 0) };
        let mut change = Anonymous.asks(Kind::Enter(guest));
        let request = Request::from_wire(&change).expect("a request");
        let idle = self.shard.eviction_candidates(&request, |guest| !connected(guest.id));
        change.idle_guests = idle.iter().map(|guest| guest.to_wire()).collect();
        match self.apply(Op::People(Box::new(change))) {
            Outcome::People(changed) => changed,
            other => panic!("{other:?}"),
        }
    }

    fn create(&mut self, bits: usize) -> RoomCode {
        let code = RoomCode::from_random(bits as u64 + 100);
        assert_eq!(
            self.send_to(code.clone(), BOB, BOB, Command::Create { name: "Bar".into() }),
            None
        );
        code
    }
}

#[test]
fn a_guest_who_registers_keeps_their_id_role_and_links() {
    let register =
        |name, token| Kind::Register(Admit { refresh: id(token), ..admit(7, GUEST, name, 0) });
    assert_eq!(at(BEFORE).change(Anonymous, register("Gustav", 0)), Err(Denial::Superseded));
    let mut cluster = at(GUESTS);
    cluster.does(BOB, member(GUEST, MemberChange::Role(Role::Dj)));
    cluster.invite_many(GUEST);
    cluster.grant(Anonymous, refresh(GUEST, 0, 1));
    assert_eq!(cluster.change(Anonymous, register("Gustav", 0)), Err(Denial::Superseded));
    assert_eq!(cluster.change(Anonymous, register("Bob", 1)), Err(Denial::NameTaken));
    cluster.grant(Anonymous, register("Gustav", 1));
    cluster.grant(Anonymous, register("Gustav", 1));
    cluster.restart();
    assert_eq!(cluster.shard.people().named("gustav").map(|it| it.id), Some(PersonId([GUEST; 16])));
    assert_eq!((cluster.role(GUEST), cluster.enter(4)), (Ok(Role::Dj), Ok(())));
}

#[test]
fn the_ban_of_an_account_ends_its_link() {
    for (level, outcome) in [(BEFORE, Ok(())), (GUESTS, Err(Denial::InviteVoid))] {
        let mut cluster = at(level);
        cluster.invite_many(BOB);
        cluster.grant(by(OPERATOR), Kind::Accept(id(9)));
        cluster.does(BOB, member(OPERATOR, MemberChange::Ban));
        assert_eq!(cluster.enter(4), outcome);
    }
}

#[test]
fn a_ban_ends_the_guest_links_that_the_person_did_not_come_by() {
    for (level, outcome) in [(GUESTS, Ok(())), (FeatureLevel::CONTROLS, Err(Denial::InviteVoid))] {
        let mut cluster = at(level);
        cluster.invite_many(BOB);
        cluster.does(BOB, member(GUEST, MemberChange::Ban));
        cluster.restart();
        assert_eq!(cluster.enter(4), outcome);
    }
}

#[test]
fn a_visitors_link_does_not_open_a_room_that_turned_private() {
    let cases = [
        (BEFORE, Anonymous, Ok(())),
        (GUESTS, Anonymous, Err(Denial::InviteVoid)),
        (GUESTS, Admin, Ok(())),
    ];
    for (level, maker, outcome) in cases {
        let mut cluster = at(level);
        cluster.does(BOB, Command::Configure(Setting::Access(Access::Open)));
        cluster.grant(maker, invite(9, &Purpose::Room(room(), Role::Dj)));
        cluster.does(BOB, Command::Configure(Setting::Access(Access::Private)));
        cluster.restart();
        assert_eq!(cluster.enter(4), outcome);
    }
}

#[test]
fn the_proposer_ends_a_link_by_the_wall_clock_and_apply_does_not() {
    let sam = || admit(4, 4, "Sam", 9);
    for (purpose, actor, kind) in [
        (Purpose::Room(room(), Role::Dj), Anonymous, Kind::Enter(sam())),
        (Purpose::Room(room(), Role::Dj), by(OPERATOR), Kind::Accept(id(9))),
        (Purpose::Operator, Anonymous, Kind::Register(sam())),
        (Purpose::Reset(PersonId([BOB; 16])), Anonymous, Kind::Recover(sam())),
    ] {
        let mut cluster = at(GUESTS);
        let link = PeopleChange { expires_unix: 1000, ..Admin.asks(invite(9, &purpose)) };
        cluster.apply(Op::People(Box::new(link)));
        cluster.restart();
        let request = Request::from_wire(&actor.asks(kind.clone())).expect("a request");
        let check = |shard: &Shard, unix| shard.clone().check_proposal(request.clone(), unix);
        assert_eq!(
            [999, 1000].map(|unix| check(&cluster.shard, unix)),
            [Ok(()), Err(Denial::InviteVoid)]
        );
        cluster.grant(actor, kind);
        assert_eq!(check(&cluster.shard, 1000), Ok(()), "a repeat gets the same answer");
    }
}

#[test]
fn a_room_that_stops_being_personal_is_idle_only_from_then_on() {
    for (level, is_fresh) in [(BEFORE, false), (GUESTS, true)] {
        let mut cluster = at(level);
        let (code, personal) = (cluster.create(0), Setting::Switch(Switch::Personal, true));
        assert_eq!(cluster.send_to(code.clone(), BOB, BOB, Command::Configure(personal)), None);
        cluster.now_secs += DAY;
        cluster.grant(Admin, Kind::Forget(id(BOB)));
        let used = cluster.shard.last_used(&code).expect("it can expire now");
        let idle = cluster.shard.aged(cluster.shard.last_stamp()).since(used);
        assert_eq!(idle == Flicks::ZERO, is_fresh);
    }
}

#[test]
fn a_full_room_evicts_its_longest_idle_guest_and_no_connected_one() {
    let mut cluster = at(GUESTS);
    let code = cluster.create(0);
    cluster.grant(by(BOB), invite(9, &Purpose::Room(code.clone(), Role::Guest)));
    cluster.grant(by(GUEST), Kind::Accept(id(9)));
    (1..MEMBERS_MAX).for_each(|number| cluster.arrive(number, &code, |_| false).expect("space"));
    let refusal = cluster.arrive(MEMBERS_MAX, &code, |_| true).expect_err("all are connected");
    assert!(refusal.is_for_lack_of_space());
    for number in [MEMBERS_MAX, MEMBERS_MAX + 1, MEMBERS_MAX + 1] {
        assert_eq!(cluster.arrive(number, &code, |guest| guest == numbered(1)), Ok(()));
    }
    assert_eq!(
        cluster.shard.may_enter(Some(PersonId([GUEST; 16])), &code),
        Err(Denial::NotInvited)
    );
    assert_eq!(cluster.role(GUEST), Ok(Role::Guest), "they keep their other room");
    assert_eq!([1, 2, 3].map(|number| cluster.has(numbered(number))), [true, false, true]);
    cluster.restart();
}

#[test]
fn a_full_cluster_forgets_an_idle_guest_and_keeps_bans() {
    let mut cluster = at(GUESTS);
    cluster.does(BOB, member(GUEST, MemberChange::Ban));
    let codes: Vec<_> = (0..=GUESTS_MAX / 1000).map(|number| cluster.create(number)).collect();
    for number in 1..=GUESTS_MAX {
        assert_eq!(cluster.arrive(number, &codes[number / 1000], |it| it == numbered(1)), Ok(()));
    }
    assert_eq!([1, 2, 3].map(|number| cluster.has(numbered(number))), [true, false, true]);
    assert_eq!(cluster.role(GUEST), Err(Denial::Banned));
}

impl Cluster {
    fn set_cap(&mut self, cap: Cap, value: usize) -> Outcome {
        self.apply(Op::SetSetting(ClusterSetting {
            name: cap.name().into(),
            value: value.to_string(),
        }))
    }
}

#[test]
fn a_raised_cap_on_members_is_reached_by_links_and_by_roles() {
    assert_eq!(at(GUESTS).set_cap(Cap::Members, 5), Outcome::Nothing, "not below its level");
    let mut cluster = at(FeatureLevel::LIBRARY);
    let (code, cap) = (cluster.create(0), MEMBERS_MAX + 100);
    cluster.set_cap(Cap::Members, cap);
    (1..cap).for_each(|number| cluster.arrive(number, &code, |_| true).expect("space"));
    let dj = member(OPERATOR, MemberChange::Role(Role::Dj));
    assert_eq!(cluster.send_to(code.clone(), BOB, BOB, dj), None);
    cluster.restart();
    let refusal = cluster.arrive(cap, &code, |_| true).expect_err("all are connected");
    assert!(refusal.to_string().contains("jam cluster settings members"), "{refusal}");
    let restored = cluster.shard.refounded().expect("a restored backup");
    assert_eq!(restored.settings().cap(Cap::Members), cap);
}

#[test]
fn a_lowered_cap_evicts_nobody() {
    for (cap, used) in [(Cap::Members, 5), (Cap::Guests, 6)] {
        let mut cluster = at(FeatureLevel::LIBRARY);
        let code = cluster.create(0);
        (1..=5).for_each(|number| cluster.arrive(number, &code, |_| false).expect("space"));
        cluster.set_cap(cap, 3);
        cluster.restart();
        assert_eq!(cluster.arrive(6, &code, |_| false), Err(Denial::Full(cap.unit(), 3)));
        assert_eq!(cluster.shard.used(Cap::Guests), Some(6));
        cluster.set_cap(cap, used);
        assert_eq!(cluster.arrive(6, &code, |_| false), Ok(()), "at the cap, an idle guest goes");
        assert_eq!(cluster.shard.used(Cap::Guests), Some(6));
    }
}

#[test]
fn supporting_caps_follow_until_they_are_set() {
    let mut cluster = at(FeatureLevel::LIBRARY);
    let supporting = |cluster: &Cluster| {
        [Cap::Invites, Cap::Sessions, Cap::StateMib].map(|cap| cluster.shard.settings().cap(cap))
    };
    assert_eq!(supporting(&cluster), [10_000, 100_000, 512]);
    cluster.set_cap(Cap::Guests, 1_020_000);
    cluster.restart();
    assert_eq!(supporting(&cluster), [260_000, 1_100_000, 1489]);
    cluster.set_cap(Cap::Sessions, 500);
    assert_eq!(cluster.set_cap(Cap::Invites, usize::MAX), Outcome::Nothing);
    assert_eq!(supporting(&cluster), [260_000, 500, 1489]);
}

#[test]
fn a_deleted_account_leaves_a_room_that_names_it_only_in_the_queue() {
    let mut cluster = at(FeatureLevel::LIBRARY);
    let code = RoomCode::from_random(99);
    let create = Command::Create { name: "Bar".into() };
    for (person, command) in [(OPERATOR, create), (0, ENQUEUE), (BOB, ENQUEUE), (OPERATOR, ENQUEUE)]
    {
        assert_eq!(cluster.send_to(code.clone(), person, person, command), None);
    }
    let bob = cluster.shard.people().get(PersonId([BOB; 16])).expect("Bob").author.clone();
    cluster.grant(by(BOB), Kind::Forget(id(BOB)));
    assert!(cluster.shard.rooms().all(|(_, room)| !room.mentions(&bob)));
    cluster.restart();
}

#[test]
fn a_wall_stays_one_after_its_link_has_ended() {
    const WALL: u8 = 7;

    let mut cluster = Cluster::with_people(Role::Guest);
    cluster.apply(Op::RaiseLevel(RaiseLevel { level: FeatureLevel::WALLS.0 }));
    let mut label = InviteLabel::default();
    label.set_kind(LinkKind::Wall);
    let link = NewInvite {
        id: id(20),
        purpose: Some(Purpose::Room(room(), Role::Listener).to_wire()),
        lifetime_secs: 600,
        uses: 1,
        label: Some(label),
        replaces: None,
    };
    cluster.grant(by(BOB), Kind::Invite(link));
    cluster.grant(Anonymous, Kind::Enter(admit(WALL, WALL, "TV", 20)));

    // Each new invite prunes those that have ended.
    cluster.now_secs += 3 * 3600;
    cluster.grant(by(BOB), invite(21, &Purpose::Account));
    assert!(cluster.shard.people().is_wall(PersonId([WALL; 16]), &room()));
}

/// Bob's room at this level, after its guest has added a song.
fn with_song_of_guest(level: FeatureLevel) -> Cluster {
    let mut cluster = at(level);
    cluster.does(GUEST, ENQUEUE);
    cluster
}

#[test]
fn a_guest_with_songs_can_be_banned_for_a_day_after_logging_out() {
    for logout in [Kind::EndDevice(id(GUEST)), Kind::EndAllDevices(Done {})] {
        let mut cluster = with_song_of_guest(FeatureLevel::LOGOUTS);
        cluster.grant(by(GUEST), logout);
        cluster.restart();
        assert_eq!(cluster.change(Anonymous, refresh(GUEST, 0, 1)), Err(Denial::LoggedOut));

        cluster.does(BOB, member(GUEST, MemberChange::Ban));
        assert_eq!(cluster.shard.room(&room()).expect("a room").banned().count(), 1);

        cluster.now_secs += DAY + 60;
        cluster.grant(Anonymous, refresh(BOB, 0, 1));
        assert!(!cluster.snapshot_has("gus"));
        cluster.restart();
    }
}

#[test]
fn any_other_guest_is_forgotten_at_the_logout() {
    let mut owning = with_song_of_guest(FeatureLevel::LOGOUTS);
    owning.does(BOB, member(GUEST, MemberChange::Role(Role::Owner)));
    let without_songs = at(FeatureLevel::LOGOUTS);
    let earlier = with_song_of_guest(FeatureLevel::IMPORTS);

    for mut cluster in [owning, without_songs, earlier] {
        cluster.grant(by(GUEST), Kind::EndDevice(id(GUEST)));
        assert!(!cluster.has(PersonId([GUEST; 16])));
    }
}
