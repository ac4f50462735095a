//! Somebody adds and moves songs in a music folder that is sometimes unmounted, while several rooms
//! shuffle the whole library.

use std::time::Duration;

use jam_proto::command::{Command, RoomCommand};
use jam_proto::ids::{RoomCode, SessionId};
use jam_proto::room::Room;
use jam_proto::wire::v1 as wire;
use jam_proto::wire::v1::catalog_client::CatalogClient;
use jam_proto::wire::v1::library_client::LibraryClient;
use jam_proto::wire::v1::rooms_client::RoomsClient;
use jam_proto::wire::v1::sources_client::SourcesClient;
use jam_world::World;
use tokio::time::{sleep, timeout};
use tonic::{Response, Status};

use super::{Nodes, WorkloadContext};
use crate::coded_noise::{position_coded, wav};
use crate::harness::attack::SESSION_MARK;
use crate::history::seed::Stream;
use crate::promises::library::{SOURCE_OFFLINE, Step, TOPIC};

const USER: &str = "collector";
const SONGS: i64 = 24;
const ROOMS: usize = 3;
const SONG_RATE: u32 = 8000;
const TIMEOUT: Duration = Duration::from_millis(1500);
const PAUSE: Duration = Duration::from_millis(700);
/// Of so many rounds, the folder is unmounted for the last few.
const ROUNDS: u64 = 12;
const ROUNDS_UNMOUNTED: u64 = 3;

/// A file of the folder.
pub(crate) struct MusicFile {
    pub name: String,
    pub bytes: Vec<u8>,
}

/// Makes the folder hold exactly these files, and leaves those alone that it has.
pub(crate) type Mount = Box<dyn Fn(&[MusicFile]) + Send + Sync>;

struct Collector {
    context: WorkloadContext,
    nodes: Nodes,
    draws: Stream,
    files: Vec<MusicFile>,
    /// Each with whether its shuffle was acknowledged.
    rooms: Vec<(RoomCode, bool)>,
}

/// Runs until all is healed and every room has every song, or until it is time to rest.
pub(crate) async fn run(world: World, context: WorkloadContext, mount: Mount) {
    let mut draws = Stream::new(context.seed, USER);
    let rooms = (0..ROOMS).map(|_| (RoomCode::from_random(draws.draw()), false)).collect();
    let nodes = Nodes::of(&world, &context, &mut draws);
    let mut collector =
        Collector { context: context.clone(), nodes, draws, files: Vec::new(), rooms };
    let rounds = async {
        for round in 0.. {
            let is_healed = context.recorder.now_ns() >= context.healed_ns;
            if !is_healed {
                collector.change_files(round);
            }
            let is_mounted = is_healed || round % ROUNDS < ROUNDS - ROUNDS_UNMOUNTED;
            mount(if is_mounted { &collector.files } else { &[] });
            if collector.look().await == Some(true) && is_healed {
                return;
            }
        }
    };
    let left_ns = context.until_ns - context.recorder.now_ns();
    let _ = timeout(Duration::from_nanos(left_ns.max(0) as u64), rounds).await;
    collector.note(&Step::Ended { titles: (0..collector.files.len()).map(title).collect() });
}

impl Collector {
    fn change_files(&mut self, round: u64) {
        let due = 2 + SONGS * self.context.recorder.now_ns() / self.context.healed_ns;
        for number in self.files.len()..due as usize {
            let sound = wav(&position_coded(self.draws.draw(), SONG_RATE, 0.5), 1, SONG_RATE);
            self.files.push(MusicFile {
                name: format!("{number}.wav"),
                bytes: with_tags(sound, &[("INAM", &title(number))]),
            });
        }
        let moved = self.draws.below(self.files.len() as u64) as usize;
        self.files[moved].name = format!("{moved} moved {round}.wav");
    }

    /// One round at the next node. Answers whether every room has every song; `None` if a call
    /// failed.
    async fn look(&mut self) -> Option<bool> {
        self.nodes.go_on();
        let status =
            answer(SourcesClient::new(self.nodes.current()).scan(wire::ScanRequest::default()))
                .await;
        sleep(PAUSE).await;
        if status
            .is_some_and(|it| it.sources.iter().any(|source| !source.online && source.items > 0))
        {
            self.context.recorder.sometimes(SOURCE_OFFLINE);
        }
        let list = wire::ListRequest { r#type: "song".into(), limit: 500, ..Default::default() };
        let rows = answer(CatalogClient::new(self.nodes.current()).list(list)).await?.rows;
        let mut is_complete = rows.len() == self.files.len();
        self.note(&Step::Listed {
            songs: rows.into_iter().map(|row| (row.title, row.id)).collect(),
        });
        for (number, (code, is_shuffled)) in self.rooms.clone().into_iter().enumerate() {
            if !is_shuffled {
                self.shuffle(&code).await?;
                self.rooms[number].1 = true;
                self.note(&Step::Shuffled { room: code.to_string() });
            }
            let status = wire::StatusRequest { room: code.to_string() };
            let room = answer(RoomsClient::new(self.nodes.current()).status(status)).await?.room?;
            is_complete &= Room::from_wire(&room).ok()?.entries() >= self.files.len();
        }
        Some(is_complete)
    }

    /// Each step may be repeated. The last one always is, as by a client that lost the answer.
    async fn shuffle(&mut self, code: &RoomCode) -> Option<()> {
        // The checkers of order leave sessions with this mark alone.
        let session =
            SessionId::from_wire(&[SESSION_MARK, &self.draws.draw().to_be_bytes()].concat())
                .ok()?;
        let mut rooms = RoomsClient::new(self.nodes.current());
        let open = wire::OpenSessionRequest {
            session: session.to_wire(),
            user: USER.into(),
            deadline_ms: 0,
        };
        answer(rooms.open_session(open)).await?;
        let create = RoomCommand {
            session,
            number: 1,
            room: code.clone(),
            command: Command::Create { name: "shuffle".into() },
        };
        answer(rooms.submit(create.to_request(0))).await?;
        let (room, request) = (code.to_string(), code.to_string());
        let queue = wire::QueueRequest {
            room,
            id: "library".into(),
            shuffle: true,
            request,
            user: USER.into(),
            ..Default::default()
        };
        let mut library = LibraryClient::new(self.nodes.current());
        answer(library.queue(queue.clone())).await?;
        answer(library.queue(queue)).await.map(drop)
    }

    fn note(&self, step: &Step) {
        self.context.recorder.note_as(TOPIC, step);
    }
}

async fn answer<T>(call: impl Future<Output = Result<Response<T>, Status>>) -> Option<T> {
    Some(timeout(TIMEOUT, call).await.ok()?.ok()?.into_inner())
}

/// Seven bytes, so that with its final zero it needs no padding in a RIFF chunk.
fn title(number: usize) -> String {
    format!("tune {number:02}")
}

/// Each text has an odd number of bytes.
pub(super) fn with_tags(wav: Vec<u8>, tags: &[(&str, &str)]) -> Vec<u8> {
    let chunk = |id: &[u8], parts: &[&[u8]]| {
        let body = parts.concat();
        [id, &(body.len() as u32).to_le_bytes(), &body].concat()
    };
    let tags = tags.iter().flat_map(|(id, text)| chunk(id.as_bytes(), &[text.as_bytes(), &[0]]));
    let info = chunk(b"LIST", &[b"INFO", &Vec::from_iter(tags)]);
    chunk(b"RIFF", &[&wav[8..], &info])
}
