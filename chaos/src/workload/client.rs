//! Clients that edit and read rooms at random.
//!
//! They call the public API directly, so that every request and every answer can be recorded.

use std::time::Duration;

use jam_proto::error_code::{ErrorCode, ErrorKind};
use jam_proto::time::Flicks;
use jam_proto::wire::v1 as wire;
use jam_proto::wire::v1::command::Kind;
use jam_proto::wire::v1::rooms_client::RoomsClient;
use jam_proto::wire::v1::songs_client::SongsClient;
use jam_world::World;
use prost::Message;
use tokio::time::{sleep, timeout};
use tonic::Status;

use super::{Nodes, Song, WorkloadContext};
use crate::history::seed::Stream;
use crate::history::{Answer, Digest, Hex, Request};

/// The client gives up on a request after this time.
const TIMEOUT: Duration = Duration::from_millis(2500);
/// The deadline for the node. It is shorter than [`TIMEOUT`], so that the node's own error arrives
/// first.
const DEADLINE_MS: u32 = 2000;
/// Songs are uploaded in chunks of this size.
const CHUNK_BYTES: usize = 64 << 10;
/// Commands refer to one of this many entries at the end of those that the client has seen.
const RECENT_ENTRIES: usize = 6;
/// The latest position to which a client seeks.
const SEEK_NS_MAX: i64 = 900_000_000;

/// A client with its own session.
pub struct Client {
    name: String,
    context: WorkloadContext,
    nodes: Nodes,
    random: Stream,
    session: [u8; 16],
    opened: bool,
    /// The number of the session's last command.
    number: u64,
    /// The entry ids that the client has seen, by room index.
    seen: Vec<Vec<u64>>,
}

/// The outcome of one attempt to submit a command.
enum Outcome {
    Reply(Box<wire::SubmitReply>),
    Refused,
    Unknown,
}

impl Client {
    /// Creates the client `name` in its incarnation `life`.
    pub fn new(name: &str, life: u32, world: &World, context: WorkloadContext) -> Self {
        let mut random = Stream::new(context.seed, &format!("client {name}, life {life}"));
        let nodes = Nodes::of(world, &context, &mut random);
        let seen = vec![Vec::new(); context.rooms.len()];
        let session = random_session_id(&mut random);

        Self {
            name: name.to_owned(),
            context,
            nodes,
            random,
            session,
            opened: false,
            number: 0,
            seen,
        }
    }

    /// Edits, reads and uploads at random until the workload ends.
    pub async fn run(mut self) {
        while !self.is_finished() {
            sleep(Duration::from_millis(self.random.below(120) + 1)).await;

            // The last room belongs to the host.
            let room = self.random.below(self.context.rooms.len() as u64 - 1) as usize;
            // A quarter of the turns read, one in 24 uploads, and the rest edit.
            match self.random.below(8) {
                0 | 1 => {
                    self.read(room).await;
                }
                2 if self.random.one_in(3) => {
                    let songs = self.context.songs.clone();
                    let song = self.random.below(songs.len() as u64) as usize;
                    self.upload(&songs[song]).await;
                }
                _ => {
                    let kind = self.random_command(room);
                    self.edit(room, kind).await;
                }
            }
        }
    }

    /// Whether the time for sending requests is over.
    pub(super) fn is_finished(&self) -> bool {
        self.context.recorder.now_ns() >= self.context.until_ns
    }

    /// Submits a command, and retries it at other nodes until it gets a reply or the client gives
    /// up.
    async fn edit(&mut self, room: usize, kind: Kind) {
        if !self.opened && !self.open().await {
            return;
        }

        let command = wire::Command { kind: Some(kind) };
        self.number += 1;
        loop {
            match self.submit(room, &command).await {
                Outcome::Reply(reply) => {
                    if reply.entry != 0 {
                        self.seen[room].push(reply.entry);
                    }

                    let code = reply.rejection.map(|rejection| rejection.code.as_str().into());
                    if matches!(code, Some(ErrorCode::SessionExpired | ErrorCode::Stale)) {
                        self.session = random_session_id(&mut self.random);
                        self.opened = false;
                        self.number = 0;
                    }
                    return;
                }
                Outcome::Refused => {
                    // A refused command is never applied, so the client may move on to another.
                    if self.random.one_in(2) {
                        return;
                    }
                }
                // Most clients retry. Some give up and never learn the outcome.
                Outcome::Unknown => {
                    if self.random.one_in(4) {
                        return;
                    }
                }
            }

            if self.is_finished() {
                return;
            }
            self.nodes.go_on();
            sleep(Duration::from_millis(self.random.below(200) + 10)).await;
        }
    }

    /// Draws a random command for a room.
    fn random_command(&mut self, room: usize) -> Kind {
        let song = &self.context.songs[self.random.below(self.context.songs.len() as u64) as usize];
        let track = song.track.to_vec();

        let seen = &self.seen[room];
        let newest = seen.len().saturating_sub(RECENT_ENTRIES);
        let pick = newest + self.random.below((seen.len() - newest) as u64) as usize;
        let entry = seen.get(pick).copied();

        // The width of each range is the command's weight. Without a known entry, the client
        // creates or enqueues.
        match (self.random.below(14), entry) {
            (0, _) => Kind::Create(wire::CreateRoom { name: format!("by {}", self.name) }),
            (1..=3, _) | (_, None) => Kind::Enqueue(wire::Enqueue {
                track,
                next: self.random.one_in(3),
                ..Default::default()
            }),
            (4, Some(entry)) => Kind::Remove(wire::RemoveEntry { entry }),
            (5, Some(entry)) => Kind::Move(wire::MoveEntry { entry, before: 0 }),
            (6, Some(entry)) => Kind::Pause(wire::Pause { entry }),
            (7 | 8, Some(entry)) => Kind::Play(wire::Play { entry }),
            (9, Some(entry)) => {
                let position = Flicks::from_nanos(self.random.within(0..=SEEK_NS_MAX)).0;
                Kind::Seek(wire::Seek { entry, position })
            }
            (10, Some(entry)) => Kind::Skip(wire::Skip { entry }),
            (11, Some(entry)) => Kind::Back(wire::Back { entry }),
            (_, Some(_)) => {
                let name = format!("{} {}", self.name, self.random.below(1000));
                Kind::Rename(wire::RenameRoom { name })
            }
        }
    }

    /// Tries once to open the session, and returns whether that succeeded.
    async fn open(&mut self) -> bool {
        let request =
            Request::Open { session: Hex(self.session.to_vec()), user: self.name.clone() };
        let op = self.context.recorder.invoked(&self.name, request);

        let request = wire::OpenSessionRequest {
            session: self.session.to_vec(),
            user: self.name.clone(),
            deadline_ms: DEADLINE_MS,
        };

        let mut rooms = RoomsClient::new(self.nodes.current());
        let sent = timeout(TIMEOUT, rooms.open_session(request)).await;
        self.opened = matches!(sent, Ok(Ok(_)));
        self.context.recorder.answered(op, self.answer(sent, |_| Answer::Opened));

        if !self.opened {
            self.nodes.go_on();
        }
        self.opened
    }

    /// Sends the session's current command once, to the current node, and records the request and
    /// its answer in the history.
    async fn submit(&mut self, room: usize, command: &wire::Command) -> Outcome {
        let code = self.context.rooms[room].as_str().to_owned();
        let request = Request::Command {
            session: Hex(self.session.to_vec()),
            number: self.number,
            room: code.clone(),
            command: Hex(command.encode_to_vec()),
        };
        let op = self.context.recorder.invoked(&self.name, request);

        let request = wire::SubmitRequest {
            session: self.session.to_vec(),
            number: self.number,
            room: code,
            command: Some(command.clone()),
            deadline_ms: DEADLINE_MS,
        };

        let mut rooms = RoomsClient::new(self.nodes.current());
        let sent = timeout(TIMEOUT, rooms.submit(request)).await;
        let reply = match &sent {
            Ok(Ok(reply)) => Some(reply.get_ref().clone()),
            _ => None,
        };
        let answer = self.answer(sent, |reply| Answer::Reply(Hex(reply.encode_to_vec())));

        let outcome = match (reply, &answer) {
            (Some(reply), _) => Outcome::Reply(Box::new(reply)),
            (None, Answer::Refused { .. }) => Outcome::Refused,
            (None, _) => Outcome::Unknown,
        };
        self.context.recorder.answered(op, answer);
        outcome
    }

    /// Reads a room, and returns the ids of its entries, the current one first. Returns none if the
    /// request failed.
    pub(super) async fn read(&mut self, room: usize) -> Vec<u64> {
        let code = self.context.rooms[room].as_str().to_owned();
        let op = self.context.recorder.invoked(&self.name, Request::Read { room: code.clone() });

        let mut rooms = RoomsClient::new(self.nodes.current());
        let sent = timeout(TIMEOUT, rooms.status(wire::StatusRequest { room: code })).await;
        if let Ok(Ok(reply)) = &sent
            && let Some(found) = &reply.get_ref().room
        {
            let entries = found.current.iter().chain(&found.upcoming).map(|entry| entry.id);
            self.seen[room] = entries.collect();
        }
        let failed = !matches!(sent, Ok(Ok(_)));

        let answer = self.answer(sent, |reply| match &reply.room {
            Some(room) => {
                Answer::Room { revision: room.revision, digest: Digest::of_snapshot(room) }
            }
            None => Answer::NoRoom,
        });
        self.context.recorder.answered(op, answer);

        if failed {
            self.nodes.go_on();
            return Vec::new();
        }
        self.seen[room].clone()
    }

    /// Uploads a song, and returns whether the cluster acknowledged it.
    pub(crate) async fn upload(&mut self, song: &Song) -> bool {
        let request = Request::Upload { track: Hex(song.track.to_vec()) };
        let op = self.context.recorder.invoked(&self.name, request);

        let start = wire::UploadStart {
            id: song.track.to_vec(),
            bytes: song.bytes.len() as u64,
            offset: 0,
            file_name: "song.wav".into(),
        };
        let first = wire::UploadChunk { start: Some(start), ..wire::UploadChunk::default() };
        let rest = song.bytes.chunks(CHUNK_BYTES).map(|data| wire::UploadChunk {
            data: data.to_vec().into(),
            ..wire::UploadChunk::default()
        });
        let chunks: Vec<_> = std::iter::once(first).chain(rest).collect();

        let mut client = SongsClient::new(self.nodes.current());
        let sent = timeout(TIMEOUT * 4, client.upload(tokio_stream::iter(chunks))).await;
        let stored = matches!(sent, Ok(Ok(_)));
        self.context.recorder.answered(op, self.answer(sent, |_| Answer::Stored));

        if !stored {
            self.nodes.go_on();
        }
        stored
    }

    /// Classifies the result of a call for the history. `on_success` converts a successful reply.
    fn answer<T>(
        &self,
        sent: Result<Result<tonic::Response<T>, Status>, tokio::time::error::Elapsed>,
        on_success: impl FnOnce(&T) -> Answer,
    ) -> Answer {
        match sent {
            Ok(Ok(reply)) => on_success(reply.get_ref()),
            Ok(Err(status)) => match ErrorCode::of(&status) {
                None => Answer::Unknown,
                Some(code) if code.kind() == ErrorKind::Unknown => Answer::Unknown,
                Some(ErrorCode::RoomUnknown) => Answer::NoRoom,
                Some(code) => Answer::Refused { code: code.to_string() },
            },
            Err(_) => Answer::Unknown,
        }
    }
}

fn random_session_id(random: &mut Stream) -> [u8; 16] {
    let mut session = [0; 16];
    session[..8].copy_from_slice(&random.draw().to_le_bytes());
    session[8..].copy_from_slice(&random.draw().to_le_bytes());
    session
}
