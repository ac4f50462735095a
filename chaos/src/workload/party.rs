//! An owner and three guests try random actions in a room with rules. They act one at a time, each
//! time at a random node.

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
/// The pause before each call.
const PAUSE: Duration = Duration::from_millis(80);
const GUESTS: [&str; 3] = ["Ida", "Jo", "Kim"];
/// Each room takes three of the hundred invites that unverified people have together.
const ROOMS: u64 = 8;
/// The number of attempts in one room before its owner closes it.
const ATTEMPTS: usize = 120;
/// The id of an entry that does not exist, and so belongs to nobody.
const NO_ENTRY: EntryId = EntryId(1 << 40);

/// The owner's index in [`Party::people`].
const OWNER: usize = 0;
/// The first guest's index in [`Party::people`].
const FIRST_GUEST: usize = 1;

/// The workload that tests permissions, in one room after another.
pub struct Party {
    world: World,
    context: WorkloadContext,
    addresses: Vec<Address>,
    random: Stream,
    room: RoomCode,
    /// The owner, followed by the guests.
    people: Vec<Person>,
    /// The number of the last command, in whichever session.
    number: u64,
    /// The room as it was last read.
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
    /// Creates the party on the machine of `world`.
    pub fn new(world: &World, context: WorkloadContext) -> Self {
        Self {
            world: world.clone(),
            // The harness generates these addresses, so all of them parse.
            addresses: context
                .addresses
                .iter()
                .flat_map(|address| Address::parse(address))
                .collect(),
            random: Stream::new(context.seed, "party"),
            context,
            room: RoomCode::from_random(0),
            people: Vec::new(),
            number: 0,
            seen: None,
        }
    }

    /// Runs until all rooms are used or the workload ends.
    pub async fn run(mut self) {
        let time_left = self.context.time_left();
        let rooms = async {
            for number in 0..ROOMS {
                self.use_room(number).await;
            }
        };
        // A timeout is a normal end of the workload.
        let _ = timeout(time_left, rooms).await;
    }

    /// Creates a room, makes random attempts in it, and closes it. Returns `None` if the room was
    /// abandoned because the outcome of a command is unknown.
    async fn use_room(&mut self, number: u64) -> Option<()> {
        self.room = RoomCode::from_random(self.random.draw());
        self.people = Vec::new();
        self.add(Attempt::OWNER, Dialer::new(self.world.clone(), Bearer::default())).await?;
        self.call_until_final(OWNER, &Request::Send(Command::Create { name: "party".into() }))
            .await?;
        let admit_visitors = Command::Configure(Setting::Visitors(Role::Listener));
        self.call_until_final(OWNER, &Request::Send(admit_visitors)).await?;

        for name in GUESTS.map(|name| format!("{name}{number}")) {
            let dialer = self.invite(&name).await;
            self.add(&name, dialer).await?;
        }

        // Each guest adopts the identity under which the room lists them.
        self.attempt(OWNER, "look").await?;
        for (member, _) in self.seen.as_ref()?.members() {
            let person =
                self.people.iter_mut().find(|person| person.author.name() == member.name())?;
            person.author = member.clone();
        }

        for _ in 0..ATTEMPTS {
            // An item that is listed more than once is picked more often.
            let who = self.pick(&[OWNER, OWNER, 1, 2, 3]);
            let verb = match (who, self.random.below(2)) {
                (OWNER, _) => self.pick(&["look", "add", "set", "member", "member"]),
                (_, 0) => self.pick(&["look", "vote", "vote", "member"]),
                _ => self.pick(&[
                    "add", "add-next", "skip", "pause", "seek", "move", "remove", "clear",
                    "rename", "set", "close",
                ]),
            };
            self.attempt(who, verb).await?;
        }

        // A closed room must refuse both a guest and its owner.
        self.attempt(OWNER, "close").await?;
        self.attempt(FIRST_GUEST, "look").await?;
        self.attempt(OWNER, "add").await
    }

    /// Invites a guest to the room, and returns a dialer with their login. Retries until it
    /// succeeds.
    async fn invite(&self, name: &str) -> Dialer {
        let WorkloadContext { home, seed, .. } = &self.context;
        loop {
            sleep(PAUSE).await;
            let inviting = async {
                let cluster = ClusterConnection::find(
                    self.people[OWNER].dialer.clone(),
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

    /// Adds a person to the party, and opens their session.
    async fn add(&mut self, name: &str, dialer: Dialer) -> Option<()> {
        // The checkers of order ignore sessions with this mark. The checker of rules covers them.
        let session = [SESSION_MARK, &self.random.draw().to_be_bytes()].concat();
        let session = SessionId::from_wire(&session).ok()?;

        self.people.push(Person { author: name.into(), dialer, session });
        self.call_until_final(self.people.len() - 1, &Request::Open).await.map(drop)
    }

    /// Lets a person try an action, and records the outcome.
    async fn attempt(&mut self, who: usize, verb: &str) -> Option<()> {
        let request = self.command(verb).map_or(Request::Look, Request::Send);
        let what = match &request {
            Request::Send(Command::Configure(setting)) => {
                format!("{verb} {} {}", setting.name(), setting.value())
            }
            Request::Send(Command::Member { person, change }) => {
                format!("{verb} {person} {}", change.as_str())
            }
            _ => verb.to_owned(),
        };
        let outcome = self.call_until_final(who, &request).await?;

        let recorder = &self.context.recorder;
        match (verb, outcome.as_str()) {
            ("vote", "ok") => recorder.sometimes(sometimes::VOTED),
            (_, "not_member") => recorder.sometimes(sometimes::KEPT_OUT),
            _ => {}
        }

        let room = self.room.to_string();
        let who = self.people[who].author.to_string();
        recorder.note(What::Tried(Box::new(Attempt { room, who, what, outcome })));
        Some(())
    }

    /// Builds the command for a verb. Returns `None` for `look`, which is a read.
    fn command(&mut self, verb: &str) -> Option<Command> {
        let track = TrackId(self.context.songs.first().map_or([0; 32], |song| song.track));
        Some(match verb {
            "add" | "add-next" => {
                Command::Enqueue { track, next: verb != "add", title: String::new() }
            }
            "skip" => Command::Skip { entry: NO_ENTRY },
            "pause" => Command::Pause { entry: None },
            "seek" => Command::Seek { entry: NO_ENTRY, position: Flicks::ZERO },
            "move" => Command::Shuffle { seed: self.random.draw() },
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
                let target = self.pick(&[1, 2, 3]);
                Command::Member {
                    person: self.people[target].author.clone(),
                    change: MemberChange::parse(change)?,
                }
            }
            _ => return None,
        })
    }

    /// Repeats a request until it succeeds or is refused. Returns `ok` or the code of the refusal,
    /// or `None` if an earlier attempt may still be applied.
    async fn call_until_final(&mut self, who: usize, request: &Request) -> Option<String> {
        self.number += 1;
        let mut may_be_under_way = false;
        loop {
            sleep(PAUSE).await;
            let code = match timeout(TIMEOUT, self.call_once(who, request)).await {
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

    /// Sends a request once, to a random node. Returns `ok` or the code of the room's rejection.
    async fn call_once(&mut self, who: usize, request: &Request) -> Result<String, Status> {
        let address = &self.addresses[self.random.below(self.addresses.len() as u64) as usize];
        let Person { author, dialer, session } = &self.people[who];
        let room = self.room.clone();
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
                let reply = node.submit(sent.to_request(0)).await?.into_inner();
                if let Some(rejection) = reply.rejection {
                    return Ok(rejection.code);
                }
            }
        }

        Ok("ok".to_owned())
    }

    fn pick<T: Copy>(&mut self, among: &[T]) -> T {
        among[self.random.below(among.len() as u64) as usize]
    }
}
