//! An owner and three guests who try everything in a room with rules, one after the other, each
//! time at another node.

use std::time::Duration;

use jam_link::{Address, Bearer};
use jam_listener::net::connection::{ClusterConnection, Dialer};
use jam_proto::author::Author;
use jam_proto::command::{Command, RoomCommand};
use jam_proto::error_code::{ErrorCode, ErrorKind};
use jam_proto::ids::{EntryId, RoomCode, SessionId, TrackId};
use jam_proto::room::Room;
use jam_proto::rules::{MemberChange, Role, Setting, Switch};
use jam_proto::time::Flicks;
use jam_proto::wire::v1::{OpenSessionRequest, StatusRequest};
use jam_world::World;
use tokio::time::{sleep, timeout};
use tonic::Status;

use super::{WorkloadContext, guest};
use crate::harness::attack::SESSION_MARK;
use crate::history::seed::Stream;
use crate::history::{Attempt, What};
use crate::promises::sometimes;

const TIMEOUT: Duration = Duration::from_millis(1500);
/// Before each call.
const PAUSE: Duration = Duration::from_millis(80);
const GUESTS: [&str; 3] = ["Ida", "Jo", "Kim"];
/// Each room takes three of the hundred invites that unverified people have together.
const ROOMS: u64 = 8;
/// In one room, before its owner closes it.
const ATTEMPTS: usize = 120;
/// An entry that is nobody's own.
const NO_ENTRY: EntryId = EntryId(1 << 40);

/// The people of one room after another.
pub struct Party {
    world: World,
    context: WorkloadContext,
    addresses: Vec<Address>,
    draws: Stream,
    room: RoomCode,
    /// The owner first.
    people: Vec<Person>,
    /// The number of the last command, in whichever session.
    number: u64,
    /// As somebody saw it last.
    seen: Option<Room>,
}

struct Person {
    author: Author,
    dialer: Dialer,
    session: SessionId,
}

enum Request {
    Open,
    Look,
    Send(Command),
}

impl Party {
    /// On a machine.
    pub fn new(world: &World, context: WorkloadContext) -> Self {
        Self {
            world: world.clone(),
            addresses: context
                .addresses
                .iter()
                .flat_map(|address| Address::parse(address))
                .collect(),
            draws: Stream::new(context.seed, "party"),
            context,
            room: RoomCode::from_random(0),
            people: Vec::new(),
            number: 0,
            seen: None,
        }
    }

    /// Until it is time to rest.
    pub async fn run(mut self) {
        let left_ns = self.context.until_ns - self.context.recorder.now_ns();
        let rooms = async {
            for number in 0..ROOMS {
                self.use_room(number).await;
            }
        };
        let _ = timeout(Duration::from_nanos(left_ns.max(0) as u64), rooms).await;
    }

    /// `None`: the room was given up, since the outcome of a command is not known.
    async fn use_room(&mut self, number: u64) -> Option<()> {
        (self.room, self.people) = (RoomCode::from_random(self.draws.draw()), Vec::new());
        self.add(Attempt::OWNER, Dialer::new(self.world.clone(), Bearer::default())).await?;
        self.settle(0, &Request::Send(Command::Create { name: "party".into() })).await?;
        self.settle(0, &Request::Send(Command::Configure(Setting::Visitors(Role::Listener))))
            .await?;
        for name in GUESTS.map(|name| format!("{name}{number}")) {
            let dialer = self.invite(&name).await;
            self.add(&name, dialer).await?;
        }
        self.attempt(0, "look").await?;
        for (member, _) in self.seen.as_ref()?.members() {
            self.people.iter_mut().find(|it| it.author.name() == member.name())?.author =
                member.clone();
        }
        for _ in 0..ATTEMPTS {
            let who = self.pick(&[0, 0, 1, 2, 3]);
            let verb = match (who, self.draws.below(2)) {
                (0, _) => self.pick(&["look", "add", "set", "member", "member"]),
                (_, 0) => self.pick(&["look", "vote", "vote", "member"]),
                _ => self.pick(&[
                    "add", "add-next", "skip", "pause", "seek", "move", "remove", "clear",
                    "rename", "set", "close",
                ]),
            };
            self.attempt(who, verb).await?;
        }
        self.attempt(0, "close").await?;
        self.attempt(1, "look").await?;
        self.attempt(0, "add").await
    }

    async fn invite(&self, name: &str) -> Dialer {
        let WorkloadContext { home, seed, .. } = &self.context;
        loop {
            sleep(PAUSE).await;
            let inviting = async {
                let cluster = ClusterConnection::find(
                    self.people[0].dialer.clone(),
                    self.addresses.clone(),
                    TIMEOUT,
                )
                .await?;
                guest::dialer(&cluster, name, &self.room, home, *seed).await
            };
            if let Ok(Ok(dialer)) = timeout(2 * TIMEOUT, inviting).await {
                return dialer;
            }
        }
    }

    async fn add(&mut self, name: &str, dialer: Dialer) -> Option<()> {
        // The judges of order leave these sessions to the judge of rules.
        let session =
            SessionId::from_wire(&[SESSION_MARK, &self.draws.draw().to_be_bytes()].concat())
                .ok()?;
        self.people.push(Person { author: name.into(), dialer, session });
        self.settle(self.people.len() - 1, &Request::Open).await.map(drop)
    }

    async fn attempt(&mut self, who: usize, verb: &str) -> Option<()> {
        let request = self.command(verb).map_or(Request::Look, Request::Send);
        let what = match &request {
            Request::Send(Command::Configure(it)) => format!("{verb} {} {}", it.name(), it.value()),
            Request::Send(Command::Member { person, change }) => {
                format!("{verb} {person} {}", change.as_str())
            }
            _ => verb.to_owned(),
        };
        let outcome = self.settle(who, &request).await?;
        let recorder = &self.context.recorder;
        match (verb, outcome.as_str()) {
            ("vote", "ok") => recorder.sometimes(sometimes::VOTED),
            (_, "not_member") => recorder.sometimes(sometimes::KEPT_OUT),
            _ => {}
        }
        let (room, who) = (self.room.to_string(), self.people[who].author.to_string());
        recorder.note(What::Tried(Box::new(Attempt { room, who, what, outcome })));
        Some(())
    }

    fn command(&mut self, verb: &str) -> Option<Command> {
        let track = TrackId(self.context.songs.first().map_or([0; 32], |song| song.track));
        Some(match verb {
            "add" | "add-next" => {
                Command::Enqueue { track, next: verb != "add", title: String::new() }
            }
            "skip" => Command::Skip { entry: NO_ENTRY },
            "pause" => Command::Pause { entry: None },
            "seek" => Command::Seek { entry: NO_ENTRY, position: Flicks::ZERO },
            "move" => Command::Shuffle { seed: self.draws.draw() },
            "remove" => Command::Remove { entry: NO_ENTRY },
            "clear" => Command::Clear,
            "rename" => Command::Rename { name: "mine".into() },
            "close" => Command::Close,
            "set" => Command::Configure(Setting::Switch(
                self.pick(&Switch::ALL),
                self.pick(&[true, true, false]),
            )),
            "vote" => {
                let current =
                    self.seen.as_ref().and_then(|room| room.at(room.last_effective()).entry);
                Command::Vote { entry: current.map_or(NO_ENTRY, |entry| entry.id), present: 1 }
            }
            "member" => {
                let change = self.pick(&[
                    "listener", "guest", "guest", "guest", "dj", "kick", "ban", "unban", "unban",
                    "unban",
                ]);
                let whom = self.pick(&[1, 2, 3]);
                Command::Member {
                    person: self.people[whom].author.clone(),
                    change: MemberChange::parse(change)?,
                }
            }
            _ => return None,
        })
    }

    /// Repeats a request until it is settled. Returns `ok` or the code of its refusal.
    async fn settle(&mut self, who: usize, request: &Request) -> Option<String> {
        self.number += 1;
        let mut may_be_under_way = false;
        loop {
            sleep(PAUSE).await;
            let code = match timeout(TIMEOUT, self.ask(who, request)).await {
                Ok(Ok(outcome)) => return Some(outcome),
                Ok(Err(status)) => ErrorCode::of(&status).unwrap_or(ErrorCode::Unknown),
                Err(_) => ErrorCode::Unknown,
            };
            match code.kind() {
                // A kick that was lost may be applied later, when its sender has become a DJ.
                ErrorKind::Unknown => {
                    may_be_under_way |= matches!(
                        request,
                        Request::Send(Command::Member { change: MemberChange::Kick, .. })
                    )
                }
                ErrorKind::Refused if code != ErrorCode::LevelNeeded => {
                    return (!may_be_under_way).then(|| code.to_string());
                }
                _ => {}
            }
        }
    }

    async fn ask(&mut self, who: usize, request: &Request) -> Result<String, Status> {
        let address = &self.addresses[self.draws.below(self.addresses.len() as u64) as usize];
        let (Person { author, dialer, session }, room) = (&self.people[who], self.room.clone());
        let mut node =
            dialer.dial(address).await.map_err(|why| Status::unavailable(why.to_string()))?.rooms();
        match request {
            Request::Open => {
                node.open_session(OpenSessionRequest {
                    session: session.to_wire(),
                    user: author.to_string(),
                    deadline_ms: 0,
                })
                .await?;
            }
            Request::Look => {
                let status =
                    node.status(StatusRequest { room: room.to_string() }).await?.into_inner();
                self.seen = status.room.and_then(|room| Room::from_wire(&room).ok());
            }
            Request::Send(command) => {
                let sent = RoomCommand {
                    session: *session,
                    number: self.number,
                    room,
                    command: command.clone(),
                };
                if let Some(rejection) =
                    node.submit(sent.to_request(0)).await?.into_inner().rejection
                {
                    return Ok(rejection.code);
                }
            }
        }
        Ok("ok".to_owned())
    }

    fn pick<T: Copy>(&mut self, among: &[T]) -> T {
        among[self.draws.below(among.len() as u64) as usize]
    }
}
