//! Accounts, guests, devices and invites in the replicated state.

mod guests;
mod identities;
mod library;
mod logouts;
mod members;
mod namesakes;
mod operators;
mod playlists;
mod plays;
mod scrobbling;
mod speakers;
mod stations;
mod stays;
mod steps;
mod subscriptions;

use jam_proto::command::{Command, Rejection};
use jam_proto::event::Repeat;
use jam_proto::ids::{DeviceId, EntryId, PersonId};
use jam_proto::limits;
use jam_proto::people::Actor::{Admin, Anonymous};
use jam_proto::people::rights::{Circumstances, Claims, Need, Principal};
use jam_proto::people::{Denial, Purpose, Role};
use jam_proto::shard::Shard;
use jam_proto::time::Flicks;
use jam_proto::wire::log::v1::people_change::Kind;
use jam_proto::wire::v1::Done;
use proptest::prelude::*;
use prost::Message;
use steps::{Cluster, DAY, ENQUEUE, TRACK, admit, by, id, invite, name, refresh, room};

const OPERATOR: u8 = 1;
const BOB: u8 = 2;
const GUEST: u8 = 3;

impl Cluster {
    /// An operator, an account, and a guest of this role.
    fn with_people(role: Role) -> Self {
        let mut cluster = Self::new();
        cluster.grant(Admin, invite(1, &Purpose::Claim));
        cluster.grant(Anonymous, Kind::Register(admit(OPERATOR, OPERATOR, "Olga", 1)));
        cluster.grant(Anonymous, Kind::Register(admit(BOB, BOB, "Bob", 0)));
        cluster.grant(by(BOB), invite(3, &Purpose::Room(room(), role)));
        cluster.grant(Anonymous, Kind::Enter(admit(GUEST, GUEST, "Gus", 3)));
        cluster
    }

    #[track_caller]
    fn grant(&mut self, actor: jam_proto::people::Actor, kind: Kind) {
        assert_eq!(self.change(actor, kind), Ok(()));
    }

    fn is_in(&self, device: u8) -> bool {
        self.shard.people().of_device(DeviceId([device; 16])).is_some()
    }

    fn snapshot_has(&self, name: &str) -> bool {
        let bytes = self.shard.to_wire().encode_to_vec().to_ascii_lowercase();
        bytes.windows(name.len()).any(|part| part == name.as_bytes())
    }
}

fn token_of(person: u8) -> Principal {
    let (person, device) = (PersonId([person; 16]), DeviceId([person; 16]));
    Principal::Person(Claims { person, device, generation: 0, expires_unix: 0 })
}

#[test]
fn only_the_latest_claim_counts_for_a_day_and_once() {
    let mut cluster = Cluster::new();
    let claim = |cluster: &mut Cluster, who: u8, number| {
        cluster.change(Anonymous, Kind::Register(admit(who, who, &who.to_string(), number)))
    };
    assert_eq!(cluster.change(Anonymous, invite(1, &Purpose::Claim)), Err(Denial::NeedsNode));
    // The first claim is delivered again, late.
    for number in [1, 2, 1] {
        cluster.grant(Admin, invite(number, &Purpose::Claim));
    }
    assert_eq!(claim(&mut cluster, 1, 1), Err(Denial::InviteVoid));
    cluster.now_secs += DAY + 1;
    assert_eq!(claim(&mut cluster, 1, 2), Err(Denial::InviteVoid));
    cluster.grant(Admin, invite(3, &Purpose::Claim));
    assert_eq!(
        [1, 2, 1].map(|who| claim(&mut cluster, who, 3)),
        [Ok(()), Err(Denial::InviteVoid), Ok(())]
    );
    assert_eq!(cluster.change(Admin, invite(4, &Purpose::Claim)), Err(Denial::Claimed));
    assert_eq!(cluster.change(by(1), Kind::Forget(id(1))), Err(Denial::LastOperator));
}

#[test]
fn nobody_takes_a_name_that_looks_like_an_accounts() {
    let mut cluster = Cluster::with_people(Role::Guest);
    cluster.grant(by(BOB), invite(9, &Purpose::Room(room(), Role::Guest)));
    for kind in [
        Kind::Register(admit(9, 9, "B0B", 0)),
        Kind::Enter(admit(9, 9, "bob", 9)),
        Kind::Rename(name("BOB")),
    ] {
        assert_eq!(cluster.change(by(GUEST), kind), Err(Denial::NameTaken));
    }
    cluster.grant(by(BOB), Kind::Rename(name("Robert")));
    cluster.grant(Anonymous, Kind::Enter(admit(9, 9, "bob", 9)));
}

#[test]
fn a_repeated_rotation_is_harmless_and_a_copied_token_ends_its_device() {
    for (old, next) in [(0, 9), (1, 9), (2, 1), (77, 78)] {
        let mut cluster = Cluster::with_people(Role::Guest);
        for (old, next) in [(0, 1), (0, 1), (1, 2), (1, 2)] {
            cluster.grant(Anonymous, refresh(BOB, old, next));
        }
        // A delayed request gives no token and logs no device out.
        for late in [refresh(BOB, 0, 1), Kind::Register(admit(9, BOB, "Eve", 0))] {
            assert_eq!(cluster.change(Anonymous, late), Err(Denial::Superseded));
        }
        assert_eq!(cluster.change(Anonymous, refresh(BOB, old, next)), Err(Denial::Stolen));
        assert_eq!(cluster.change(Anonymous, refresh(BOB, 2, 3)), Err(Denial::LoggedOut));
    }
}

#[test]
fn devices_are_bounded_in_number_and_age() {
    let mut cluster = Cluster::with_people(Role::Guest);
    for device in (10..).take(limits::DEVICES_MAX) {
        cluster.grant(Anonymous, Kind::LogIn(admit(BOB, device, "", 0)));
    }
    assert!(!cluster.is_in(BOB) && cluster.is_in(10));
    cluster.now_secs += limits::DEVICE_IDLE_SECS_MAX + 1;
    assert_eq!(cluster.change(Anonymous, refresh(20, 0, 1)), Err(Denial::LoggedOut));
    assert!(!cluster.snapshot_has("gus"), "a guest goes with the device");
}

#[test]
fn after_a_reset_only_its_link_logs_in() {
    let mut cluster = Cluster::with_people(Role::Guest);
    cluster.grant(by(BOB), invite(8, &Purpose::Account));
    let reset = invite(9, &Purpose::Reset(PersonId([BOB; 16])));
    cluster.grant(by(OPERATOR), reset.clone());
    assert!(!cluster.is_in(BOB));
    assert_eq!(
        cluster.change(Anonymous, Kind::LogIn(admit(BOB, 7, "", 0))),
        Err(Denial::WrongPassword)
    );
    assert_eq!(
        cluster.change(Anonymous, Kind::Register(admit(7, 7, "Eve", 8))),
        Err(Denial::InviteVoid)
    );
    cluster.grant(Anonymous, Kind::Recover(admit(0, 7, "", 9)));
    cluster.grant(by(OPERATOR), reset);
    assert!(cluster.is_in(7), "the same reset again does nothing");
    assert_eq!(
        cluster.change(Anonymous, Kind::Recover(admit(0, 6, "", 9))),
        Err(Denial::InviteVoid)
    );
}

#[test]
fn ending_a_stolen_login_voids_the_invites_that_it_made() {
    for end in
        [Kind::SetPassword("new".into()), Kind::EndAllDevices(Done {}), refresh(OPERATOR, 7, 8)]
    {
        let mut cluster = Cluster::with_people(Role::Guest);
        let reset = invite(8, &Purpose::Reset(PersonId([OPERATOR; 16])));
        assert_eq!(cluster.change(by(OPERATOR), reset), Err(Denial::OwnAccount));
        for way in [Kind::Enter, Kind::LogIn] {
            assert_eq!(
                cluster.change(Anonymous, way(admit(BOB, OPERATOR, "Eve", 3))),
                Err(Denial::Superseded)
            );
        }
        cluster.grant(by(OPERATOR), invite(9, &Purpose::Operator));
        let _ = cluster.change(by(OPERATOR), end);
        assert_eq!(
            cluster.change(Anonymous, Kind::Register(admit(9, 9, "Eve", 9))),
            Err(Denial::InviteVoid)
        );
    }
}

#[test]
fn changes_of_people_need_the_right_role() {
    // The callers are an unverified person, a guest, an account and an operator.
    for (kind, may) in [
        (invite(9, &Purpose::Room(room(), Role::Dj)), [true, false, true, true]),
        (invite(9, &Purpose::Account), [true, false, true, true]),
        (invite(9, &Purpose::Operator), [false, false, false, true]),
        (invite(9, &Purpose::Reset(PersonId([BOB; 16]))), [false, false, false, true]),
        (Kind::Withdraw(id(3)), [false, false, true, true]),
        (Kind::Forget(id(GUEST)), [false, true, false, true]),
        (Kind::ForgetUnverified("Zoltan".into()), [true, false, false, true]),
        (Kind::SetPassword("new".into()), [false, false, true, true]),
    ] {
        let does = |actor| Cluster::with_people(Role::Dj).change(actor, kind.clone()).is_ok();
        assert_eq!([Anonymous, by(GUEST), by(BOB), by(OPERATOR)].map(does), may, "{kind:?}");
    }
}

#[test]
fn roles_limit_commands_before_rooms_have_rules() {
    let (others, own) = (EntryId(1), EntryId(2));
    for (command, least) in [
        (ENQUEUE, Some(Role::Guest)),
        (Command::Remove { entry: own }, Some(Role::Guest)),
        (Command::Skip { entry: own }, Some(Role::Guest)),
        (Command::Enqueue { track: TRACK, next: true, title: String::new() }, Some(Role::Dj)),
        (Command::Remove { entry: others }, Some(Role::Dj)),
        (Command::Skip { entry: others }, Some(Role::Dj)),
        (Command::Move { entry: own, before: None }, Some(Role::Dj)),
        (Command::Jump { entry: own }, Some(Role::Dj)),
        (Command::Play { entry: None }, Some(Role::Dj)),
        (Command::Pause { entry: None }, Some(Role::Dj)),
        (Command::Back { entry: None }, Some(Role::Dj)),
        (Command::Seek { entry: others, position: Flicks(0) }, Some(Role::Dj)),
        (Command::Clear, Some(Role::Dj)),
        (Command::Shuffle { seed: 1 }, Some(Role::Dj)),
        (Command::Repeat { repeat: Repeat::All }, Some(Role::Dj)),
        (Command::Rename { name: "Mine".into() }, None),
        (Command::Create { name: "Mine".into() }, None),
    ] {
        for role in Role::INVITED {
            let mut cluster = Cluster::with_people(role);
            cluster.send(BOB, BOB, ENQUEUE);
            cluster.send(GUEST, GUEST, ENQUEUE);
            let may =
                cluster.send(GUEST, GUEST, command.clone()) != Some(Denial::NotInInvite.into());
            assert_eq!(may, least.is_some_and(|least| role >= least), "{role:?}: {command:?}");
        }
    }
}

#[test]
fn a_session_takes_commands_from_its_own_person_only() {
    let mut cluster = Cluster::with_people(Role::Listener);
    assert_eq!(cluster.send(BOB, BOB, ENQUEUE), None);
    cluster.grant(by(BOB), Kind::EndAllDevices(Done {}));
    for (session, device) in [(BOB, BOB), (OPERATOR, GUEST), (OPERATOR, 0), (0, GUEST), (0, BOB)] {
        assert_eq!(cluster.send(session, device, ENQUEUE), Some(Rejection::SessionExpired));
    }
}

#[test]
fn an_expired_token_reads_for_a_day_without_a_quorum() {
    let mut cluster = Cluster::with_people(Role::Guest);
    let allows = |cluster: &Cluster, need, now_unix, has_quorum| {
        cluster.shard.people().allows(&token_of(BOB), need, Circumstances { now_unix, has_quorum })
    };
    for (need, has_quorum, late_max) in
        [(Need::Read, true, 60), (Need::Write, false, 60), (Need::Read, false, DAY)]
    {
        assert_eq!(allows(&cluster, need, late_max, has_quorum), Ok(()));
        assert_eq!(allows(&cluster, need, late_max + 1, has_quorum), Err(Denial::TokenExpired));
    }
    cluster.grant(by(BOB), Kind::EndAllDevices(Done {}));
    cluster.grant(Anonymous, Kind::LogIn(admit(BOB, BOB, "", 0)));
    assert_eq!(
        allows(&cluster, Need::Read, 0, false),
        Err(Denial::LoggedOut),
        "the generation before"
    );
}

#[test]
fn a_claimed_cluster_is_changed_by_operators_only() {
    let node = Circumstances { now_unix: 0, has_quorum: true };
    let may =
        |cluster: &Cluster, who| cluster.shard.people().allows(&who, Need::Operate, node).is_ok();
    assert!(may(&Cluster::new(), Principal::Unverified));
    let cluster = Cluster::with_people(Role::Dj);
    let all = [
        Principal::Unverified,
        token_of(GUEST),
        token_of(BOB),
        token_of(OPERATOR),
        Principal::Admin,
    ];
    assert_eq!(all.map(|who| may(&cluster, who)), [false, false, false, true, true]);
}

#[test]
fn no_snapshot_has_a_name_that_was_changed_or_forgotten() {
    let mut cluster = Cluster::with_people(Role::Dj);
    for who in [0, BOB, GUEST, BOB, 0, GUEST] {
        cluster.send(who, who, ENQUEUE);
    }
    for entry in 1..=3 {
        assert_eq!(cluster.send(BOB, BOB, Command::Skip { entry: EntryId(entry) }), None);
    }
    for (actor, kind, name) in [
        (by(BOB), Kind::Rename(name("Robert")), "bob"),
        (by(BOB), Kind::Forget(id(BOB)), "robert"),
        (by(GUEST), Kind::EndDevice(id(GUEST)), "gus"),
        (Anonymous, Kind::ForgetUnverified("Zoltan".into()), "zoltan"),
    ] {
        assert!(cluster.snapshot_has(name), "{name}");
        cluster.grant(actor, kind);
        assert!(!cluster.snapshot_has(name), "{name}");
    }
    let room = cluster.shard.room(&room()).expect("the room stays");
    assert_eq!(room.added_by(&"someone".into()).count(), 6);
}

proptest! {
    #[test]
    fn snapshots_are_complete_and_nobody_makes_themselves_an_operator(steps in prop::collection::vec(any::<[u8; 4]>(), 0..120)) {
        let (mut cluster, mut has_admin_acted) = (Cluster::new(), false);
        for step in steps {
            has_admin_acted |= cluster.take_any(step);
            prop_assert!(has_admin_acted || !cluster.shard.people().has_operator());
            prop_assert_eq!(Shard::from_wire(&cluster.shard.to_wire()), Ok(cluster.shard.clone()));
        }
    }
}
