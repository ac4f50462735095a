//! A workload that adds and moves songs in a music folder, which is sometimes unmounted, while
//! several rooms shuffle the whole library.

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
/// In each cycle of this many rounds, the folder is unmounted for the last [`ROUNDS_UNMOUNTED`].
const ROUNDS: u64 = 12;
const ROUNDS_UNMOUNTED: u64 = 3;
/// The most rows that one page has.
const ROWS: u32 = 500;
/// The length of a RIFF chunk's id and size.
const RIFF_HEADER_BYTES: usize = 8;

/// A file of the folder.
pub(crate) struct MusicFile {
    pub name: String,
    pub bytes: Vec<u8>,
}

/// Makes the folder contain exactly these files, without touching those that it already has.
pub(crate) type Mount = Box<dyn Fn(&[MusicFile]) + Send + Sync>;

struct Collector {
    context: WorkloadContext,
    nodes: Nodes,
    random: Stream,
    files: Vec<MusicFile>,
    rooms: Vec<ShuffleRoom>,
}

#[derive(Clone)]
struct ShuffleRoom {
    code: RoomCode,
    /// Whether its shuffle was acknowledged.
    is_shuffled: bool,
}

/// Runs until all faults are healed and every room has every song, or until the workload ends.
pub(crate) async fn run(world: World, context: WorkloadContext, mount: Mount) {
    let mut random = Stream::new(context.seed, USER);
    let rooms = (0..ROOMS)
        .map(|_| ShuffleRoom { code: RoomCode::from_random(random.draw()), is_shuffled: false })
        .collect();
    let nodes = Nodes::of(&world, &context, &mut random);
    let mut collector =
        Collector { context: context.clone(), nodes, random, files: Vec::new(), rooms };

    let rounds = async {
        for round in 0.. {
            let is_healed = context.recorder.now_ns() >= context.healed_ns;
            if !is_healed {
                collector.change_files(round);
            }

            let is_mounted = is_healed || round % ROUNDS < ROUNDS - ROUNDS_UNMOUNTED;
            mount(if is_mounted { &collector.files } else { &[] });
            if collector.run_round().await == Some(true) && is_healed {
                return;
            }
        }
    };
    // A timeout is the normal end of the workload.
    let _ = timeout(context.time_left(), rounds).await;

    collector.note(&Step::Ended { titles: (0..collector.files.len()).map(title).collect() });
}

impl Collector {
    /// Adds the songs that are due by now, and renames a random file.
    fn change_files(&mut self, round: u64) {
        let due = 2 + SONGS * self.context.recorder.now_ns() / self.context.healed_ns;
        for number in self.files.len()..due as usize {
            let sound = wav(&position_coded(self.random.draw(), SONG_RATE, 0.5), 1, SONG_RATE);
            self.files.push(MusicFile {
                name: format!("{number}.wav"),
                bytes: with_tags(sound, &[("INAM", &title(number))]),
            });
        }

        let moved = self.random.below(self.files.len() as u64) as usize;
        self.files[moved].name = format!("{moved} moved {round}.wav");
    }

    /// Runs one round at the next node. Returns whether every room has every song, or `None` if a
    /// call failed.
    async fn run_round(&mut self) -> Option<bool> {
        self.nodes.go_on();
        let status =
            try_call(SourcesClient::new(self.nodes.current()).scan(wire::ScanRequest::default()))
                .await;
        sleep(PAUSE).await;
        if let Some(status) = status
            && status.sources.iter().any(|source| !source.online && source.items > 0)
        {
            self.context.recorder.sometimes(SOURCE_OFFLINE);
        }

        let list = wire::ListRequest { r#type: "song".into(), limit: ROWS, ..Default::default() };
        let rows = try_call(CatalogClient::new(self.nodes.current()).list(list)).await?.rows;
        let mut is_complete = rows.len() == self.files.len();
        self.note(&Step::Listed {
            songs: rows.into_iter().map(|row| (row.title, row.id)).collect(),
        });

        for (number, ShuffleRoom { code, is_shuffled }) in
            self.rooms.clone().into_iter().enumerate()
        {
            if !is_shuffled {
                self.shuffle(&code).await?;
                self.rooms[number].is_shuffled = true;
                self.note(&Step::Shuffled { room: code.to_string() });
            }

            let status = wire::StatusRequest { room: code.to_string() };
            let reply = try_call(RoomsClient::new(self.nodes.current()).status(status)).await?;
            let room = Room::from_wire(&reply.room?).ok()?;
            is_complete &= room.entries() >= self.files.len();
        }
        Some(is_complete)
    }

    /// Creates a room and shuffles the library into it. Each step is safe to repeat. The last one
    /// is always repeated, as by a client that lost the answer.
    async fn shuffle(&mut self, code: &RoomCode) -> Option<()> {
        // The checkers of order ignore sessions with this mark.
        let session = [SESSION_MARK, &self.random.draw().to_be_bytes()].concat();
        let session = SessionId::from_wire(&session).ok()?;
        let mut rooms = RoomsClient::new(self.nodes.current());
        let open = wire::OpenSessionRequest {
            session: session.to_wire(),
            user: USER.into(),
            deadline_ms: 0,
        };
        try_call(rooms.open_session(open)).await?;

        let create = RoomCommand {
            session,
            number: 1,
            room: code.clone(),
            command: Command::Create { name: "shuffle".into() },
        };
        try_call(rooms.submit(create.to_request(0))).await?;

        let queue = wire::QueueRequest {
            room: code.to_string(),
            id: "library".into(),
            shuffle: true,
            request: code.to_string(),
            user: USER.into(),
            ..Default::default()
        };

        let mut library = LibraryClient::new(self.nodes.current());
        try_call(library.queue(queue.clone())).await?;
        try_call(library.queue(queue)).await.map(drop)
    }

    fn note(&self, step: &Step) {
        self.context.recorder.note_as(TOPIC, step);
    }
}

/// Returns `None` if the call fails or times out. Faults make that normal, and the next round tries
/// again.
async fn try_call<T>(call: impl Future<Output = Result<Response<T>, Status>>) -> Option<T> {
    Some(timeout(TIMEOUT, call).await.ok()?.ok()?.into_inner())
}

/// The title has seven bytes, so that with its final zero it needs no padding in a RIFF chunk.
fn title(number: usize) -> String {
    format!("tune {number:02}")
}

/// Appends `INFO` tags to a WAV file. Each text must have an odd number of bytes, because no
/// padding is added.
pub(super) fn with_tags(wav: Vec<u8>, tags: &[(&str, &str)]) -> Vec<u8> {
    let chunk = |id: &[u8], parts: &[&[u8]]| {
        let body = parts.concat();
        [id, &(body.len() as u32).to_le_bytes(), &body].concat()
    };
    let tags = tags.iter().flat_map(|(id, text)| chunk(id.as_bytes(), &[text.as_bytes(), &[0]]));
    let info = chunk(b"LIST", &[b"INFO", &Vec::from_iter(tags)]);
    chunk(b"RIFF", &[&wav[RIFF_HEADER_BYTES..], &info])
}
