//! Relays the chunks of live sound from senders to listeners, in memory.
//!
//! The node that takes a push checks it, and passes it on to every voter. A sender pushes to two
//! nodes, so each voter gets each chunk twice, and no single failure delays it. Other nodes pull
//! from two voters while they have listeners. Nothing here waits for the leader or the disk.

mod buffer;
mod pcm;
mod peers;

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use jam_engine::error::api_error::ApiError;
use jam_people::Requester;
use jam_proto::command::Rejection;
use jam_proto::error_code::ErrorCode;
use jam_proto::ids::{EntryId, RoomCode};
use jam_proto::live::{Live, chunk};
use jam_proto::people::Actor;
use jam_proto::phrase::Phrased;
use jam_proto::time::Flicks;
use jam_proto::wire::log::v1::change_live::Kind as Change;
use jam_proto::wire::log::v1::{ChangeLive, library_change};
use jam_proto::wire::v1::{FetchChunksRequest, LiveChunk, PushChunksRequest, ShowLiveReply};
use tokio::time::{Instant, sleep};

use self::buffer::{Buffer, POLL_HOLD};
pub use self::buffer::{BufferedChunk, Fetched, SenderActivity};
use crate::changes::{Changes, NO_CALLER, operation};

/// Chunks are kept for this long after they were due, as preroll and for outputs whose clock is
/// behind.
const KEPT_PAST: Flicks = Flicks::from_secs(3);
/// A chunk may be due this much later than its delay explains, since a sender's buffer varies.
const AHEAD_SLACK: Flicks = Flicks::from_secs(2);
/// The buffer of a stream that nobody has pushed or fetched for this long is dropped.
const UNUSED_TIMEOUT: Duration = Duration::from_secs(90);

/// Identifies one live stream.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Key {
    pub room: RoomCode,
    pub stream: EntryId,
}

impl Key {
    pub(super) fn change(&self, kind: Change) -> ChangeLive {
        let room = self.room.to_string();
        ChangeLive { room, stream: self.stream.0, kind: Some(kind), failed_phrase: Vec::new() }
    }

    /// The change that ends a station for a problem.
    pub(super) fn failure(&self, problem: &Phrased) -> ChangeLive {
        let change = self.change(Change::Failed(chunk::clean_text(&problem.english)));
        ChangeLive { failed_phrase: problem.phrase.to_stored(), ..change }
    }
}

pub struct Relay {
    changes: Changes,
    buffers: Mutex<BTreeMap<Key, Arc<Buffer>>>,
}

impl Relay {
    pub fn new(changes: Changes) -> Self {
        Self { changes, buffers: Mutex::default() }
    }

    /// Takes a push from a client.
    pub async fn push(&self, who: &Requester, pushed: PushChunksRequest) -> Result<(), ApiError> {
        let key = key_of(&pushed.room, pushed.stream)?;
        who.expect_enter(&key.room).await?;

        let device = match who.actor() {
            Actor::Device(device) => Some(device),
            _ => None,
        };
        // In this order, a stream that ends in between is reported as ended.
        let is_sender = self.changes.group.read(|state| {
            state.live().is_live_sender(state.core(), &key.room, device, &pushed.user)
        });
        let live = self.live(&key)?;
        if !is_sender {
            let message = "only the device that started this live sound may send it";
            return Err(Rejection::for_programs(ErrorCode::NotAllowed, message).into());
        }

        self.buffer(&key).count_push(pushed.chunks.len())?;
        // Other people's pages would word the phrase, so a client may not choose one.
        self.accept(&key, &live, PushChunksRequest { problem_phrase: Vec::new(), ..pushed })
    }

    /// Takes a chunk of a station that this node fetches.
    pub fn publish(
        &self,
        room: &RoomCode,
        stream: EntryId,
        chunk: LiveChunk,
    ) -> Result<(), ApiError> {
        self.push_own(&Key { room: room.clone(), stream }, vec![chunk], &Phrased::default())
    }

    /// Says why a station has no sound at the moment. Every member sees `problem`, until the next
    /// chunk.
    pub fn report(&self, room: &RoomCode, stream: EntryId, problem: &Phrased) {
        let key = Key { room: room.clone(), stream };
        if let Err(error) = self.push_own(&key, Vec::new(), problem) {
            tracing::debug!(%error, "could not report a station's problem");
        }
    }

    /// Ends a station that cannot be played. Every member sees `problem`.
    pub async fn fail(&self, room: &RoomCode, stream: EntryId, problem: &Phrased) {
        // If the proposal is lost, the watchdog ends the station with this problem.
        self.report(room, stream, problem);
        let key = Key { room: room.clone(), stream };
        self.propose(key.failure(problem)).await;
    }

    /// Waits for the chunks that a client asks for.
    pub async fn fetch(
        &self,
        who: &Requester,
        asked: &FetchChunksRequest,
    ) -> Result<Fetched, ApiError> {
        let room = who.enter(&asked.room).await?;
        let key = Key { room, stream: EntryId(asked.stream) };
        let live = self.live(&key)?;

        // The sender of a paused microphone goes on pushing, and nobody may hear that, not even
        // afterwards.
        if !live.is_relayed() {
            sleep(POLL_HOLD).await;
            return Ok(Fetched::default());
        }

        let from = asked.from.max(chunk::number_at(live.from) - 1);
        let fetched = self.demand(&key).wait(asked.epoch, from).await;
        // The listener may have been kicked meanwhile.
        who.expect_enter(&key.room).await?;
        Ok(fetched)
    }

    /// As [`Self::fetch`], in the form for pages: with the chunks' packets, or decoded.
    pub async fn fetch_for_page(
        &self,
        who: &Requester,
        asked: &FetchChunksRequest,
        decodes: bool,
    ) -> Result<Vec<u8>, ApiError> {
        let fetched = self.fetch(who, asked).await?;
        if decodes {
            return self.changes.compute(move || pcm::write(&fetched)).await;
        }

        let mut body = Vec::new();
        for kept in &fetched.chunks {
            chunk::write_for_page(&kept.chunk, &kept.chunk.packets, &mut body);
        }
        Ok(body)
    }

    /// The title that is due now, and the sender's problem.
    pub(super) async fn show(&self, room: &RoomCode, live: &Live) -> ShowLiveReply {
        let mut shown = ShowLiveReply { stream: live.stream.0, ..ShowLiveReply::default() };
        if live.hold.is_none() {
            let buffer = self.demand(&Key { room: room.clone(), stream: live.stream });
            let number = chunk::number_at(self.changes.clock.now());
            // Non-voters pull on demand, so the current chunk may not be here yet.
            if !peers::is_voter(&self.changes) {
                buffer.wait(self.changes.clock.epoch(), number).await;
            }
            shown.title = buffer.title_at(number);
            let problem = buffer.activity().problem;
            shown.problem = problem.english;
            shown.problem_phrase = problem.phrase.to_wire();
        }
        shown
    }

    /// Takes a push that another node has checked. This node may not have applied the stream's
    /// start yet.
    pub(super) fn take_from_node(&self, pushed: PushChunksRequest) -> Result<(), ApiError> {
        let key = key_of(&pushed.room, pushed.stream)?;
        self.buffer(&key)
            .insert(pushed.chunks, Phrased::from_wire(pushed.problem, &pushed.problem_phrase));
        Ok(())
    }

    pub(super) async fn fetch_for_node(
        &self,
        asked: &FetchChunksRequest,
    ) -> Result<Fetched, ApiError> {
        let buffer = self.buffer(&key_of(&asked.room, asked.stream)?);
        Ok(buffer.wait(asked.epoch, asked.from).await)
    }

    /// Whether any sound of a stream has reached this node.
    pub(crate) fn has_had_sound(&self, room: &RoomCode, stream: EntryId) -> bool {
        self.activity(&Key { room: room.clone(), stream }).new_chunk_at.is_some()
    }

    pub(super) fn activity(&self, key: &Key) -> SenderActivity {
        self.lock().get(key).map(|buffer| buffer.activity()).unwrap_or_default()
    }

    /// Commits a change that this node has decided on. A failure is logged, and whatever caused the
    /// change causes it again.
    pub(super) async fn propose(&self, change: ChangeLive) {
        let op = operation(NO_CALLER, library_change::Kind::ChangeLive(change));
        if let Err(error) = self.changes.propose(op).await {
            tracing::debug!(%error, "could not change a room's live sound");
        }
    }

    /// Drops the chunks that have been played, and the buffers of streams that are over.
    pub(super) fn sweep(&self) {
        let buffers = self.lock().clone();
        for (key, buffer) in buffers {
            let room = self.changes.group.read(|state| state.room(&key.room).cloned());
            if room.is_some_and(|room| room.has_ended(key.stream))
                || Instant::now() >= buffer.used_at() + UNUSED_TIMEOUT
            {
                self.lock().remove(&key);
            } else {
                buffer.drop_before(self.changes.clock.epoch(), self.oldest_number());
            }
        }
    }

    fn push_own(
        &self,
        key: &Key,
        chunks: Vec<LiveChunk>,
        problem: &Phrased,
    ) -> Result<(), ApiError> {
        let pushed = PushChunksRequest {
            room: key.room.to_string(),
            stream: key.stream.0,
            user: String::new(),
            chunks,
            problem: chunk::clean_text(&problem.english),
            problem_phrase: problem.phrase.to_wire(),
        };
        self.accept(key, &self.live(key)?, pushed)
    }

    /// Checks the size and the time of a push, keeps it, and passes it on.
    fn accept(
        &self,
        key: &Key,
        live: &Live,
        mut pushed: PushChunksRequest,
    ) -> Result<(), ApiError> {
        if pushed.chunks.len() > chunk::PUSHED_MAX {
            let limit = chunk::PUSHED_MAX;
            return Err(ApiError::bad_request(format!("push at most {limit} chunks at a time")));
        }
        chunk::check_text(&pushed.problem)?;

        let clock = &self.changes.clock;
        let latest = clock.now() + live.delay() + AHEAD_SLACK;
        for pushed_chunk in &pushed.chunks {
            chunk::check(pushed_chunk)?;
            if pushed_chunk.epoch != clock.epoch() {
                let message = "this node and the sender follow different clock epochs; try again";
                return Err(ApiError::Unavailable(message.to_owned()));
            }
            if chunk::due(pushed_chunk.number) > latest {
                let message =
                    "a chunk is due later than the stream's delay allows; send it in its time";
                return Err(ApiError::bad_request(message));
            }
        }

        let oldest = self.oldest_number();
        pushed.chunks.retain(|chunk| chunk.number >= oldest);
        peers::pass_on(&self.changes, &pushed);
        self.buffer(key)
            .insert(pushed.chunks, Phrased::from_wire(pushed.problem, &pushed.problem_phrase));
        Ok(())
    }

    /// Looks up a stream in the state that this node has applied.
    fn live(&self, Key { room: code, stream }: &Key) -> Result<Live, ApiError> {
        let room = self.changes.group.read(|state| state.room(code).cloned());
        if room.as_ref().is_some_and(|room| room.has_ended(*stream)) {
            return Err(Rejection::other(ErrorCode::NotCurrent, "this live sound has ended").into());
        }

        let live = room.as_ref().and_then(|room| room.live()).filter(|live| live.stream == *stream);
        let message = "this node does not know that live sound yet; try again, or try another node";
        live.cloned().ok_or_else(|| ApiError::Unavailable(message.to_owned()))
    }

    /// Returns the buffer of a stream for a listener. A node that is no voter starts to pull the
    /// stream, unless it does already.
    fn demand(&self, key: &Key) -> Arc<Buffer> {
        let buffer = self.buffer(key);
        if !peers::is_voter(&self.changes) && buffer.begin_pull() {
            tokio::spawn(peers::pull(self.changes.clone(), key.clone(), buffer.clone()));
        }
        buffer
    }

    fn buffer(&self, key: &Key) -> Arc<Buffer> {
        self.lock().entry(key.clone()).or_default().clone()
    }

    fn oldest_number(&self) -> i64 {
        chunk::number_at(self.changes.clock.now() - KEPT_PAST)
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<Key, Arc<Buffer>>> {
        // Nothing that holds it can panic halfway through a change.
        self.buffers.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn key_of(room: &str, stream: u64) -> Result<Key, ApiError> {
    Ok(Key { room: RoomCode::parse(room)?, stream: EntryId(stream) })
}
