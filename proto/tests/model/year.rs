//! Two years of a cluster, with the leader's housekeeping. The state must be no larger after the
//! second year than after the first.
#![allow(missing_docs)]

use jam_proto::command::{Command, RoomCommand};
use jam_proto::ids::{DeviceId, EntryId, RoomCode, SessionId, TrackId};
use jam_proto::level::{self, FeatureLevel};
use jam_proto::people::{Actor, Purpose, Role};
use jam_proto::shard::{Outcome, Shard};
use jam_proto::time::{Flicks, SharedTime};
use jam_proto::wire::log::v1 as log;
use jam_proto::wire::v1::Track;
use log::log_entry::Op;
use log::people_change::Kind;
use prost::Message;

const DAY: i64 = 24 * 3600;
/// A whole number of rounds of the hosts, and of weeks.
const YEAR_DAYS: i64 = 364;
const HOSTS: usize = 7;
const GUESTS_A_PARTY: usize = 4;
const SONGS_A_GUEST: usize = 3;
const SONG_SECS: u32 = 200;
/// A usual `--expire-rooms-after`, and the default of `--forget-after`.
const ROOMS_KEPT: Flicks = Flicks::from_secs(90 * DAY);
const SONGS_KEPT: Flicks = Flicks::from_secs(7 * DAY);

/// A person on one device, with one session.
struct Client {
    person: [u8; 16],
    device: [u8; 16],
    session: [u8; 16],
    sent: u64,
}

#[derive(Default)]
struct Simulation {
    shard: Shard,
    now_secs: i64,
    ids: u128,
    term: u64,
}

impl Simulation {
    /// A new, unused id.
    fn id(&mut self) -> [u8; 16] {
        self.ids += 1;
        self.ids.to_be_bytes()
    }

    fn now(&self) -> SharedTime {
        SharedTime(Flicks::from_secs(self.now_secs).0)
    }

    fn apply(&mut self, op: Op) -> Outcome {
        let (stamp, level) = (self.now().0, level::needed(&op).0);
        let entry =
            log::LogEntry { proposed_stamp: stamp, proposed_effective: stamp, level, op: Some(op) };
        self.shard.apply(self.term, &entry).outcome
    }

    #[track_caller]
    fn change(&mut self, actor: Actor, kind: Kind) {
        assert_eq!(self.apply(Op::People(Box::new(actor.asks(kind)))), Outcome::People(Ok(())));
    }

    /// A person logs in on a new device, rotates its token, and opens a session.
    fn come(&mut self, way: fn(log::Admit) -> Kind, person: [u8; 16], invite: &[u8]) -> Client {
        let (device, session, first, next) = (self.id(), self.id(), self.id(), self.id());
        let shown = format!("p{:08}", u128::from_be_bytes(person));
        let admit = log::Admit {
            person: person.into(),
            name: Some(log::Name { skeletons: vec![shown.clone()], folded: shown.clone(), shown }),
            password: "hash".into(),
            invite: invite.into(),
            device: device.into(),
            device_name: "phone".into(),
            refresh: first.into(),
        };
        self.change(Actor::Anonymous, way(admit));
        let rotate = log::Rotate { device: device.into(), old: first.into(), next: next.into() };
        self.change(Actor::Anonymous, Kind::Refresh(rotate));
        let open = log::OpenSession {
            session: session.into(),
            person: person.into(),
            ..Default::default()
        };
        self.apply(Op::OpenSession(open));
        Client { person, device, session, sent: 0 }
    }

    #[track_caller]
    fn send(&mut self, client: &mut Client, room: &RoomCode, command: Command) {
        client.sent += 1;
        let (session, number, room) = (SessionId(client.session), client.sent, room.clone());
        let command = RoomCommand { session, number, room, command }.to_wire();
        let op = Op::Command(log::RoomCommand { device: client.device.into(), ..command });
        match self.apply(op) {
            Outcome::Command(reply) => assert_eq!(reply.rejection, None),
            other => panic!("a command was answered by {other:?}"),
        }
    }

    /// Uploads a song that nobody had before, and queues it.
    fn add_song(&mut self, client: &mut Client, room: &RoomCode) {
        let id = [self.id(), self.id()].concat();
        let track = TrackId(id.clone().try_into().expect("32 bytes"));
        let frames = SONG_SECS.into();
        let song = Some(Track { id: track.to_wire(), frames, sample_rate: 1, ..Track::default() });
        self.apply(Op::RegisterTrack(log::RegisterTrack { track: song, holders: Vec::new() }));
        self.change(Actor::Device(DeviceId(client.device)), Kind::Uploaded(id));
        self.send(client, room, Command::Enqueue { track, next: false, title: String::new() });
    }

    /// A host invites new guests, who bring new songs, and all of these are played.
    fn party(&mut self, host: &mut Client, room: &RoomCode) {
        let (invite, purpose) = (self.id(), Some(Purpose::Room(room.clone(), Role::Dj).to_wire()));
        let link = log::NewInvite {
            id: invite.into(),
            purpose,
            lifetime_secs: DAY as u32,
            uses: 10,
            label: None,
            replaces: None,
        };
        self.change(Actor::Device(DeviceId(host.device)), Kind::Invite(link));
        for _ in 0..GUESTS_A_PARTY {
            let person = self.id();
            let mut guest = self.come(Kind::Enter, person, &invite);
            (0..SONGS_A_GUEST).for_each(|_| self.add_song(&mut guest, room));
        }
        self.send(host, room, Command::Play { entry: self.current(room) });
        self.now_secs += i64::from(SONG_SECS) * (GUESTS_A_PARTY * SONGS_A_GUEST + 1) as i64;
        self.send(host, room, Command::Pause { entry: self.current(room) });
    }

    fn current(&self, room: &RoomCode) -> Option<EntryId> {
        Some(self.shard.room(room)?.at(self.now().max(self.shard.last_stamp())).entry?.id)
    }

    /// Acts as a new leader: opens a term, expires rooms, and forgets songs.
    fn lead(&mut self) {
        // Time has advanced under the previous leader.
        self.apply(Op::TimeMark(log::TimeMark {}));
        self.term += 1;
        let (term, floor) = (self.term, self.now().0);
        let epoch = log::ClockEpoch {
            epoch: 1,
            term,
            node: 1 + term % 3,
            floor,
            since: floor,
            ..Default::default()
        };
        assert_eq!(self.apply(Op::ClockEpoch(epoch)), Outcome::Epoch);
        let (state, now) = (self.shard.clone(), self.shard.aged(self.now()));
        for (code, room) in state.rooms() {
            if let Some(used) = state.last_used(code).filter(|used| *used < now - ROOMS_KEPT) {
                let (room, revision) = (code.to_string(), room.revision().0);
                self.apply(Op::ExpireRoom(log::ExpireRoom { room, revision, used: used.0 }));
            }
        }
        let before = now - SONGS_KEPT;
        for track in state.unused_before(before) {
            let forget = log::ForgetTrack { track: track.to_wire(), unused_before: before.0 };
            assert_eq!(self.apply(Op::ForgetTrack(forget)), Outcome::Forgotten);
        }
    }

    /// Each day has a party in a new room, and one in the room that is always there.
    fn simulate_year(&mut self, hosts: &mut [Client], kitchen: &RoomCode) {
        for day in 0..YEAR_DAYS as usize {
            self.now_secs = (self.now_secs / DAY + 1) * DAY;
            self.lead();
            let room = RoomCode::from_random(self.ids as u64);
            for (turn, room) in [(1 + day % HOSTS, &room), (0, kitchen)] {
                let host = &mut hosts[turn];
                *host = self.come(Kind::LogIn, host.person, &[]);
                if self.shard.room(room).is_none() {
                    self.send(host, room, Command::Create { name: "Party".into() });
                }
                self.party(host, room);
            }
        }
    }
}

/// The size of each collection in the state.
fn counts(state: &log::ShardSnapshot) -> [(&'static str, usize); 8] {
    let people = state.people.clone().unwrap_or_default();
    let of_all = |count: fn(&log::Person) -> usize| people.people.iter().map(count).sum();
    [
        ("rooms", state.rooms.len()),
        ("sessions", state.sessions.len()),
        ("songs", state.tracks.len()),
        ("people", people.people.len()),
        ("devices", of_all(|person| person.devices.len())),
        ("memberships", of_all(|person| person.rooms.len())),
        ("uploads", of_all(|person| person.uploads.len())),
        ("invites", people.invites.len()),
    ]
}

#[test]
fn a_second_year_adds_only_the_codes_of_closed_rooms_to_the_state() {
    let mut simulation = Simulation::default();
    simulation.apply(Op::RaiseLevel(log::RaiseLevel { level: FeatureLevel::CURRENT.0 }));
    let register = |_| {
        let person = simulation.id();
        simulation.come(Kind::Register, person, &[])
    };
    let mut hosts: Vec<Client> = (0..=HOSTS).map(register).collect();
    let [mut first, mut second] = [(); 2].map(|()| {
        simulation.simulate_year(&mut hosts, &RoomCode::from_random(u64::MAX));
        simulation.shard.to_wire()
    });
    println!("{:?}, {} and {} bytes", counts(&second), first.encoded_len(), second.encoded_len());
    assert_eq!(counts(&second), counts(&first));
    // These have a limit of their own, `CLOSED_ROOMS_MAX`.
    assert_eq!(second.closed.len() - first.closed.len(), YEAR_DAYS as usize);
    (first.closed, second.closed) = (Vec::new(), Vec::new());
    // Larger numbers take a byte more.
    assert!(second.encoded_len() < first.encoded_len() * 102 / 100);
}
