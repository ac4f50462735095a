//! A shard with one room and one track, and shorthands for changes of people. A number names a
//! person and their first device.

use jam_proto::command::{Command, Rejection, RoomCommand};
use jam_proto::ids::{DeviceId, PersonId, RoomCode, SessionId, TrackId};
use jam_proto::level::{self, FeatureLevel};
use jam_proto::people::{Actor, Denial, Purpose, Role};
use jam_proto::room::Room;
use jam_proto::shard::{Outcome, Shard};
use jam_proto::time::Flicks;
use jam_proto::wire::log::v1 as log;
use jam_proto::wire::v1::{Done, Track};
use log::log_entry::Op;
use log::people_change::Kind;

pub const TRACK: TrackId = TrackId([1; 32]);
pub const ENQUEUE: Command = Command::Enqueue { track: TRACK, next: false, title: String::new() };
pub const DAY: i64 = 24 * 3600;

pub fn room() -> RoomCode {
    RoomCode::from_random(1)
}

pub fn id(number: u8) -> Vec<u8> {
    vec![number; 16]
}

pub fn by(device: u8) -> Actor {
    Actor::Device(DeviceId([device; 16]))
}

pub fn name(shown: &str) -> log::Name {
    let folded = shown.to_lowercase();
    log::Name { shown: shown.into(), skeletons: vec![folded.replace('0', "o")], folded }
}

/// An admission with the refresh token 0. Invite 0 means no invite.
pub fn admit(person: u8, device: u8, called: &str, invite: u8) -> log::Admit {
    log::Admit {
        person: id(person),
        name: Some(name(called)),
        password: "hash".into(),
        invite: if invite == 0 { Vec::new() } else { id(invite) },
        device: id(device),
        device_name: "phone".into(),
        refresh: id(0),
    }
}

/// An invite for one use within a day.
pub fn invite(number: u8, purpose: &Purpose) -> Kind {
    let purpose = Some(purpose.to_wire());
    Kind::Invite(log::NewInvite {
        id: id(number),
        purpose,
        lifetime_secs: DAY as u32,
        uses: 1,
        label: None,
        replaces: None,
    })
}

pub fn refresh(device: u8, old: u8, next: u8) -> Kind {
    Kind::Refresh(log::Rotate { device: id(device), old: id(old), next: id(next) })
}

pub struct Cluster {
    pub shard: Shard,
    pub now_secs: i64,
    /// The room as a client has it that applies its events.
    folded: Option<Room>,
    sent: u64,
}

impl Cluster {
    pub fn new() -> Self {
        let mut cluster = Self { shard: Shard::default(), now_secs: 0, folded: None, sent: 0 };
        cluster.apply(Op::RaiseLevel(log::RaiseLevel { level: FeatureLevel::PEOPLE.0 }));
        let track =
            Some(Track { id: TRACK.to_wire(), frames: 600, sample_rate: 1, ..Track::default() });
        cluster.apply(Op::RegisterTrack(log::RegisterTrack { track, holders: Vec::new() }));
        cluster.send(0, 0, Command::Create { name: "Kitchen".into() });
        cluster
    }

    pub fn apply(&mut self, op: Op) -> Outcome {
        let (stamp, level) = (Flicks::from_secs(self.now_secs).0, level::needed(&op).0);
        let entry =
            log::LogEntry { proposed_stamp: stamp, proposed_effective: stamp, level, op: Some(op) };
        let applied = self.shard.apply(1, &entry);
        for event in
            applied.events.iter().filter(|(code, _)| *code == room()).flat_map(|(_, events)| events)
        {
            match &mut self.folded {
                Some(room) => room.apply(event).expect("it is the next one"),
                none => *none = Room::begin(event),
            }
        }
        self.folded.take_if(|_| self.shard.is_closed(&room()));
        assert_eq!(self.folded.as_ref(), self.shard.room(&room()).map(AsRef::as_ref));
        applied.outcome
    }

    pub fn change(&mut self, actor: Actor, kind: Kind) -> Result<(), Denial> {
        match self.apply(Op::People(Box::new(actor.asks(kind)))) {
            Outcome::People(changed) => changed,
            other => panic!("a change was answered by {other:?}"),
        }
    }

    /// Sends a command in a person's session, from a device. If both are 0, the sender is the
    /// unverified person `Zoltan`.
    pub fn send(&mut self, person: u8, device: u8, command: Command) -> Option<Rejection> {
        self.send_to(room(), person, device, command)
    }

    pub fn send_to(
        &mut self,
        room: RoomCode,
        person: u8,
        device: u8,
        command: Command,
    ) -> Option<Rejection> {
        let unless_0 = |number| if number == 0 { Vec::new() } else { id(number) };
        let open = log::OpenSession {
            session: id(person),
            user: "Zoltan".into(),
            person: unless_0(person),
            origin: Vec::new(),
        };
        self.apply(Op::OpenSession(open));
        self.sent += 1;
        let command =
            RoomCommand { session: SessionId([person; 16]), number: self.sent, room, command };
        match self
            .apply(Op::Command(log::RoomCommand { device: unless_0(device), ..command.to_wire() }))
        {
            Outcome::Command(reply) => reply.rejection,
            other => panic!("a command was answered by {other:?}"),
        }
    }

    /// Applies a step that is decoded from arbitrary bytes. Returns whether the admin took it.
    pub fn take_any(&mut self, [what, who, one, other]: [u8; 4]) -> bool {
        let (one, other, called) =
            (1 + one % 4, 1 + other % 4, ["Bob", "B0B", "Ann"][usize::from(one % 3)]);
        let actor = match who % 32 {
            0 => Actor::Admin,
            1..16 => Actor::Anonymous,
            _ => by(1 + who % 4),
        };
        let kind = match what % 22 {
            0 => Kind::Register(admit(one, one, called, other - 1)),
            1 => Kind::Enter(admit(one, one, called, other)),
            2 => Kind::LogIn(admit(one, other, called, 0)),
            3 => Kind::Recover(admit(one, one, called, other)),
            4 => refresh(one, other - 1, other),
            5 => Kind::Accept(id(one)),
            6 => Kind::EndDevice(id(one)),
            7 => Kind::EndAllDevices(Done {}),
            8 => Kind::SetPassword(called.into()),
            9 => Kind::Rename(name(called)),
            10 => Kind::Forget(id(one)),
            11 => Kind::ForgetUnverified("Zoltan".into()),
            12 => invite(one, &Purpose::Room(room(), Role::INVITED[usize::from(other % 3)])),
            13 => invite(
                one,
                &[Purpose::Account, Purpose::Operator, Purpose::Claim][usize::from(other % 3)],
            ),
            14 => invite(one, &Purpose::Reset(PersonId([other; 16]))),
            15 => Kind::Withdraw(id(one)),
            16 => Kind::Uploaded(TRACK.to_wire()),
            17 => {
                self.now_secs += DAY * i64::from(who) / 16;
                return false;
            }
            _ => {
                self.send(one, if who < 200 { one } else { other }, ENQUEUE);
                return false;
            }
        };
        // Most are denied.
        let _ = self.change(actor, kind);
        actor == Actor::Admin
    }
}
