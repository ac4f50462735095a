//! People with logins in rooms with rules: invites, heirs, quotas and personal rooms.

use jam_proto::author::Author;
use jam_proto::command::Command;
use jam_proto::ids::{EntryId, PersonId, RoomCode};
use jam_proto::level::FeatureLevel;
use jam_proto::limits::{ACCOUNT_QUOTA, GUEST_QUOTA};
use jam_proto::people::Actor::Anonymous;
use jam_proto::people::{Denial, Purpose};
use jam_proto::rules::{Access, MemberChange, Role, Setting, Switch};
use jam_proto::shard::Shard;
use jam_proto::sync::floor::{AGED_MAX, AHEAD_MAX};
use jam_proto::time::Flicks;
use jam_proto::wire::log::v1::log_entry::Op;
use jam_proto::wire::log::v1::people_change::Kind;
use jam_proto::wire::log::v1::{ClockEpoch, NewInvite, RaiseLevel, RegisterTrack};
use jam_proto::wire::v1::Track;
use proptest::prelude::*;

use crate::people::steps::{Cluster, DAY, ENQUEUE, TRACK, admit, by, id, invite, room};
use crate::people::{BOB, GUEST, OPERATOR};

pub fn member(person: u8, change: MemberChange) -> Command {
    Command::Member { person: Author::new(Some(PersonId([person; 16])), ""), change }
}

impl Cluster {
    /// Bob owns a private room. Its guest came in before rooms had rules.
    pub fn with_rules() -> Self {
        let mut cluster = Self::with_people(Role::Guest);
        cluster.apply(Op::RaiseLevel(RaiseLevel { level: FeatureLevel::RULES.0 }));
        cluster.does(0, member(BOB, MemberChange::Role(Role::Owner)));
        cluster.does(BOB, Command::Configure(Setting::Access(Access::Private)));
        cluster
    }

    #[track_caller]
    pub fn does(&mut self, person: u8, command: Command) {
        assert_eq!(self.send(person, person, command), None);
    }

    pub fn role(&self, person: u8) -> Result<Role, Denial> {
        self.shard.role(
            &Author::new(Some(PersonId([person; 16])), ""),
            self.shard.room(&room()).expect("it is open"),
        )
    }

    /// Invite 9, for many guests.
    pub fn invite_many(&mut self, inviter: u8) {
        let purpose = Some(Purpose::Room(room(), Role::Guest).to_wire());
        self.grant(
            by(inviter),
            Kind::Invite(NewInvite {
                id: id(9),
                purpose,
                lifetime_secs: 600,
                uses: 9,
                label: None,
                replaces: None,
            }),
        );
    }

    pub fn enter(&mut self, person: u8) -> Result<(), Denial> {
        self.change(Anonymous, Kind::Enter(admit(person, person, "Sam", 9)))
    }
}

#[test]
fn a_private_room_and_its_songs_are_for_its_members() {
    let mut cluster = Cluster::with_rules();
    cluster.does(BOB, ENQUEUE);
    let hears = |cluster: &Cluster| {
        [GUEST, OPERATOR].map(|who| cluster.shard.may_hear(PersonId([who; 16]), &TRACK))
    };
    assert_eq!(
        (cluster.role(GUEST), cluster.role(OPERATOR)),
        (Ok(Role::Guest), Err(Denial::NotInvited))
    );
    assert_eq!(cluster.send(0, 0, ENQUEUE), Some(Denial::NotInvited.into()), "a DJ by name alone");
    assert_eq!(hears(&cluster), [true, false]);
    cluster.invite_many(BOB);
    cluster.grant(by(OPERATOR), Kind::Accept(id(9)));
    cluster.does(BOB, member(GUEST, MemberChange::Kick));
    assert_eq!(hears(&cluster), [false, true]);
    cluster.does(OPERATOR, Command::Close);
    assert_eq!((cluster.enter(4), cluster.shard.held()), (Err(Denial::InviteVoid), 0));
}

#[test]
fn a_link_undoes_a_kick_but_neither_a_lower_role_nor_a_ban() {
    let mut cluster = Cluster::with_rules();
    cluster.invite_many(BOB);
    assert_eq!(cluster.enter(4), Ok(()));
    for (change, role) in
        [(MemberChange::Role(Role::Listener), Role::Listener), (MemberChange::Kick, Role::Guest)]
    {
        cluster.does(BOB, member(4, change));
        cluster.grant(by(4), Kind::Accept(id(9)));
        assert_eq!(cluster.role(4), Ok(role));
    }
    cluster.does(BOB, member(4, MemberChange::Ban));
    assert_eq!(cluster.enter(5), Err(Denial::InviteVoid), "as a new person");
    cluster.grant(by(BOB), invite(8, &Purpose::Room(room(), Role::Dj)));
    assert_eq!(cluster.change(by(4), Kind::Accept(id(8))), Err(Denial::Banned));
}

#[test]
fn an_invite_counts_while_its_maker_may_invite() {
    let mut cluster = Cluster::with_rules();
    let invite_as = |role| invite(8, &Purpose::Room(room(), role));
    assert_eq!(cluster.change(Anonymous, invite_as(Role::Guest)), Err(Denial::NotInvited));
    assert_eq!(cluster.change(by(GUEST), invite_as(Role::Guest)), Err(Denial::NeedsRole(Role::Dj)));
    cluster.does(BOB, Command::Configure(Setting::Invite(Role::Guest)));
    assert_eq!(cluster.change(by(GUEST), invite_as(Role::Dj)), Err(Denial::NeedsRole(Role::Dj)));
    cluster.invite_many(GUEST);
    assert_eq!(cluster.enter(4), Ok(()));
    cluster.does(BOB, member(GUEST, MemberChange::Kick));
    assert_eq!(cluster.enter(5), Err(Denial::InviteVoid));
}

#[test]
fn a_room_goes_to_its_eldest_dj_then_member_then_to_operators() {
    let mut cluster = Cluster::with_rules();
    cluster.invite_many(BOB);
    assert_eq!([6, 5, 4].map(|person| cluster.enter(person)), [Ok(()); 3]);
    for dj in [4, 5] {
        cluster.does(BOB, member(dj, MemberChange::Role(Role::Dj)));
    }
    cluster.does(BOB, ENQUEUE);
    cluster.does(BOB, Command::Note { entry: EntryId(1), text: "love, Bob".into() });
    cluster.does(BOB, Command::Vote { entry: EntryId(1), present: 9 });
    for owner in [BOB, 5, 4, GUEST, 6] {
        assert_eq!(cluster.role(owner), Ok(Role::Owner));
        cluster.grant(by(owner), Kind::Forget(id(owner)));
    }
    assert_eq!(cluster.role(OPERATOR), Ok(Role::Owner));
    assert!(!["bob", "sam", "gus"].iter().any(|name| cluster.snapshot_has(name)));
}

#[test]
fn removing_rooms_and_entries_frees_their_quotas() {
    let mut cluster = Cluster::with_rules();
    let mut send = |number: usize, command| {
        cluster.send_to(RoomCode::from_random(10 + number as u64), BOB, BOB, command)
    };
    let (create, rooms) = (|| Command::Create { name: "Attic".into() }, ACCOUNT_QUOTA.rooms);
    (0..rooms).for_each(|number| assert_eq!(send(number, create()), None));
    assert_eq!(send(rooms, create()), Some(Denial::OverQuota("rooms", rooms).into()));
    assert_eq!((send(0, Command::Close), send(rooms, create())), (None, None));

    (0..GUEST_QUOTA.entries).for_each(|_| cluster.does(GUEST, ENQUEUE));
    assert_eq!(
        cluster.send(GUEST, GUEST, ENQUEUE),
        Some(Denial::OverQuota("entries in all rooms", GUEST_QUOTA.entries).into())
    );
    cluster.does(BOB, Command::Clear);
    cluster.does(GUEST, ENQUEUE);
}

#[test]
fn uploads_have_a_quota_of_songs_and_one_of_bytes() {
    for (bytes, fit) in [(1, GUEST_QUOTA.uploads), (1 << 30, GUEST_QUOTA.upload_gib)] {
        let mut cluster = Cluster::with_rules();
        let upload = |number: &u8| {
            let track = Track {
                id: vec![*number; 32],
                frames: 1,
                sample_rate: 1,
                bytes,
                ..Track::default()
            };
            let before = cluster.shard.may_upload(PersonId([GUEST; 16]), bytes);
            cluster.apply(Op::RegisterTrack(RegisterTrack {
                track: Some(track.clone()),
                holders: Vec::new(),
            }));
            assert_eq!(cluster.change(by(GUEST), Kind::Uploaded(track.id)), before);
            before.is_ok()
        };
        assert_eq!((2..=u8::MAX).filter(upload).count(), fit);
    }
}

#[test]
fn an_account_has_one_room_that_does_not_expire() {
    let mut cluster = Cluster::with_rules();
    let (own, other) = (RoomCode::from_random(2), RoomCode::from_random(3));
    for (code, refusal) in [(&own, None), (&other, Some(Denial::OnePersonalRoom.into()))] {
        cluster.send_to(code.clone(), BOB, BOB, Command::Create { name: "Attic".into() });
        let personal = Command::Configure(Setting::Switch(Switch::Personal, true));
        assert_eq!(cluster.send_to(code.clone(), BOB, BOB, personal), refusal);
        assert_eq!(cluster.shard.last_used(code).is_some(), refusal.is_some());
    }
    cluster.grant(by(BOB), Kind::Forget(id(BOB)));
    assert!(cluster.shard.last_used(&own).is_some());
}

#[test]
fn the_jump_of_an_epoch_does_not_age_a_room() {
    let mut cluster = Cluster::with_rules();
    cluster.now_secs = 200 * DAY;
    let floor = Flicks::from_secs(cluster.now_secs).0;
    cluster.apply(Op::ClockEpoch(ClockEpoch { epoch: 1, term: 1, floor, ..Default::default() }));
    let (shard, now) = (&cluster.shard, cluster.shard.last_stamp());
    let used = shard.last_used(&room()).expect("it can expire");
    assert!(now.since(used) >= AHEAD_MAX);
    assert_eq!(shard.aged(now).since(used), AGED_MAX);
}

proptest! {
    #[test]
    fn a_room_lists_only_people_who_are_there(steps in prop::collection::vec(any::<(u8, [u8; 4])>(), 0..150)) {
        let mut cluster = Cluster::with_rules();
        for (kind, step @ [what, who, whom, _]) in steps {
            let change = ["listener", "guest", "dj", "owner", "kick", "ban", "unban"][usize::from(what % 7)];
            let command = match kind {
                0 => Command::Close,
                1..80 => member(1 + whom % 4, MemberChange::parse(change).expect("a change")),
                80..100 => Command::Vote { entry: EntryId(1), present: 5 },
                _ => {
                    cluster.take_any(step);
                    ENQUEUE
                }
            };
            cluster.send(who % 5, who % 5, command);
            prop_assert_eq!(Shard::from_wire(&cluster.shard.to_wire()), Ok(cluster.shard.clone()));
            let Some(room) = cluster.shard.room(&room()) else { continue };
            let votes = room.votes(EntryId(1));
            for listed in room.members().into_iter().map(|(who, _)| who).chain(room.banned()).chain(&votes.voters) {
                let known = |id| cluster.shard.people().get(id).map(|person| &person.author);
                prop_assert!(listed.id().is_none_or(|id| known(id) == Some(listed)), "{:?}", listed);
            }
        }
    }
}
