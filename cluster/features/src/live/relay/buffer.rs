//! The recent chunks of one stream at one node.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};
use std::time::Duration;

use jam_engine::error::api_error::ApiError;
use jam_engine::task::bucket::Bucket;
use jam_proto::live::chunk::FETCHED_MAX;
use jam_proto::phrase::Phrased;
use jam_proto::wire::v1::LiveChunk;
use tokio::sync::watch;
use tokio::time::{Instant, timeout_at};

/// How long a listener's request waits for a chunk.
pub const POLL_HOLD: Duration = Duration::from_secs(1);
/// Chunks may overtake each other between nodes. One that follows a hole is withheld for this long,
/// in case the hole fills.
const HOLE_WAIT: Duration = Duration::from_millis(400);
/// This covers more than the longest delay plus the time that played chunks are kept.
const CHUNKS_MAX: usize = 64;
/// A sender that reconnects may push all that it has twice over, and then ten times the rate of its
/// sound.
const PUSH_BURST: u32 = 128;
const PUSH_EVERY: Duration = Duration::from_millis(50);
/// A node stops pulling a stream this long after its last listener's request.
const PULL_TIMEOUT: Duration = Duration::from_secs(10);

pub struct Buffer {
    inner: Mutex<Inner>,
    arrivals: watch::Sender<()>,
}

struct Inner {
    /// The clock epoch of `chunks`, which is the newest that was seen.
    epoch: u64,
    chunks: BTreeMap<i64, Arc<BufferedChunk>>,
    activity: SenderActivity,
    pushes: Bucket,
    asked_at: Instant,
    is_pulled: bool,
}

/// A chunk in a buffer.
pub struct BufferedChunk {
    pub chunk: LiveChunk,
    arrived: Instant,
    /// It is decoded once, for all pages that have no decoder.
    pub(super) pcm: OnceLock<Vec<u8>>,
}

/// The answer to a listener.
#[derive(Default)]
pub struct Fetched {
    /// Their numbers are consecutive.
    pub chunks: Vec<Arc<BufferedChunk>>,
    /// The chunk before the first, as preroll.
    pub(super) previous: Option<Arc<BufferedChunk>>,
    pub problem: Phrased,
}

/// When a stream's sender was last heard from, and what it reported.
#[derive(Clone, Default)]
pub struct SenderActivity {
    pub pushed_at: Option<Instant>,
    /// When the last new chunk arrived.
    pub new_chunk_at: Option<Instant>,
    pub problem: Phrased,
}

impl Default for Buffer {
    fn default() -> Self {
        let now = Instant::now();
        let inner = Inner {
            epoch: 0,
            chunks: BTreeMap::new(),
            activity: SenderActivity::default(),
            pushes: Bucket::new(PUSH_BURST, PUSH_EVERY, now),
            asked_at: now,
            is_pulled: false,
        };
        Self { inner: Mutex::new(inner), arrivals: watch::Sender::new(()) }
    }
}

impl Buffer {
    /// Counts a push against the sender's rate.
    pub fn count_push(&self, chunks: usize) -> Result<(), ApiError> {
        let count = chunks.clamp(1, PUSH_BURST as usize) as u32;
        let now = Instant::now();
        let mut inner = self.lock();
        if inner.pushes.take(count, now) {
            return Ok(());
        }
        let wait_ms = inner.pushes.wait(count, now).as_millis() as u64 + 1;
        Err(ApiError::RateLimited { what: "chunks of live sound", wait_ms })
    }

    /// Keeps the chunks that are new. The first version of a chunk stays, because listeners may
    /// have it.
    pub fn insert(&self, chunks: Vec<LiveChunk>, problem: Phrased) {
        let now = Instant::now();
        let mut inner = self.lock();
        inner.activity.pushed_at = Some(now);
        inner.activity.problem = problem;

        let mut has_new = false;
        for chunk in chunks {
            if chunk.epoch > inner.epoch {
                inner.epoch = chunk.epoch;
                inner.chunks.clear();
            }
            let number = chunk.number;
            if chunk.epoch == inner.epoch && !inner.chunks.contains_key(&number) {
                let kept = BufferedChunk { chunk, arrived: now, pcm: OnceLock::new() };
                inner.chunks.insert(number, Arc::new(kept));
                has_new = true;
            }
            if inner.chunks.len() > CHUNKS_MAX {
                inner.chunks.pop_first();
            }
        }

        if has_new {
            inner.activity.new_chunk_at = Some(now);
            self.arrivals.send_replace(());
        }
    }

    /// Waits for the chunks from `from` on, for [`POLL_HOLD`] at most.
    pub async fn wait(&self, epoch: u64, from: i64) -> Fetched {
        let deadline = Instant::now() + POLL_HOLD;
        let mut arrivals = self.arrivals.subscribe();
        self.lock().asked_at = Instant::now();

        loop {
            let ready_at = self.lock().ready_at(epoch, from);
            let now = Instant::now();
            if ready_at.is_some_and(|at| at <= now) {
                return self.lock().consecutive_from(from);
            }
            if now >= deadline {
                return Fetched { problem: self.activity().problem, ..Fetched::default() };
            }

            let until = ready_at.map_or(deadline, |at| at.min(deadline));
            // After an arrival as after a timeout, the loop checks again.
            let _ = timeout_at(until, arrivals.changed()).await;
        }
    }

    /// The title of the last chunk up to `number`.
    pub fn title_at(&self, number: i64) -> String {
        let inner = self.lock();
        let last = inner.chunks.range(..=number).next_back();
        last.map(|(_, kept)| kept.chunk.title.clone()).unwrap_or_default()
    }

    pub fn activity(&self) -> SenderActivity {
        self.lock().activity.clone()
    }

    /// The time of the last push or request.
    pub fn used_at(&self) -> Instant {
        let inner = self.lock();
        inner.activity.pushed_at.map_or(inner.asked_at, |at| at.max(inner.asked_at))
    }

    /// Drops the chunks of earlier epochs, and those of `epoch` before `number`.
    pub fn drop_before(&self, epoch: u64, number: i64) {
        self.lock()
            .chunks
            .retain(|_, kept| (kept.chunk.epoch, kept.chunk.number) >= (epoch, number));
    }

    /// Marks the stream as pulled. Returns true if it was not, so that the caller has to start the
    /// pull.
    pub fn begin_pull(&self) -> bool {
        let mut inner = self.lock();
        inner.asked_at = Instant::now();
        !std::mem::replace(&mut inner.is_pulled, true)
    }

    /// Whether the pull goes on. If not, the next listener starts another.
    pub fn continue_pull(&self) -> bool {
        let mut inner = self.lock();
        inner.is_pulled = inner.asked_at.elapsed() < PULL_TIMEOUT;
        inner.is_pulled
    }

    fn lock(&self) -> MutexGuard<'_, Inner> {
        // Nothing that holds it can panic halfway through a change.
        self.inner.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Inner {
    /// When the first chunk from `from` on may go out, if there is one.
    fn ready_at(&self, epoch: u64, from: i64) -> Option<Instant> {
        if epoch != self.epoch {
            return None;
        }
        let (number, kept) = self.chunks.range(from..).next()?;
        Some(if *number == from { kept.arrived } else { kept.arrived + HOLE_WAIT })
    }

    /// The first chunk from `from` on, and those that follow it without a hole.
    fn consecutive_from(&self, from: i64) -> Fetched {
        let first = self.chunks.range(from..).next().map_or(from, |(number, _)| *number);
        let numbers = (first..=i64::MAX).take(FETCHED_MAX);
        Fetched {
            chunks: numbers.map_while(|number| self.chunks.get(&number).cloned()).collect(),
            previous: first.checked_sub(1).and_then(|number| self.chunks.get(&number).cloned()),
            problem: self.activity.problem.clone(),
        }
    }
}

#[cfg(test)]
mod tests {
    use tokio::time::sleep;

    use super::*;

    fn insert(buffer: &Buffer, epoch: u64, numbers: impl IntoIterator<Item = i64>) {
        let chunk = |number| LiveChunk { epoch, number, ..LiveChunk::default() };
        buffer.insert(numbers.into_iter().map(chunk).collect(), Phrased::default());
    }

    async fn numbers(buffer: &Buffer, epoch: u64, from: i64) -> Vec<i64> {
        buffer.wait(epoch, from).await.chunks.iter().map(|kept| kept.chunk.number).collect()
    }

    #[tokio::test(start_paused = true)]
    async fn a_chunk_that_was_overtaken_is_not_skipped_and_a_lost_one_is() {
        let buffer = Buffer::default();
        insert(&buffer, 1, [10, 12, 14]);
        assert_eq!(numbers(&buffer, 1, 10).await, [10]);

        let late = async {
            sleep(HOLE_WAIT / 2).await;
            insert(&buffer, 1, [11]);
        };
        assert_eq!(tokio::join!(numbers(&buffer, 1, 11), late).0, [11, 12]);

        assert_eq!(numbers(&buffer, 1, 13).await, [14]);
        assert!(numbers(&buffer, 1, 15).await.is_empty());
    }

    #[tokio::test(start_paused = true)]
    async fn only_a_bounded_number_of_chunks_of_the_newest_epoch_is_kept() {
        let buffer = Buffer::default();
        insert(&buffer, 1, 0..100);
        assert_eq!(numbers(&buffer, 1, i64::MIN).await, Vec::from_iter(36..44));

        insert(&buffer, 2, [500]);
        insert(&buffer, 1, [501]);
        assert!(numbers(&buffer, 1, 0).await.is_empty());
        assert_eq!(numbers(&buffer, 2, 0).await, [500]);
    }

    #[tokio::test(start_paused = true)]
    async fn a_sender_gets_a_burst_and_then_the_rate() {
        let buffer = Buffer::default();
        assert_eq!((0..200).filter(|_| buffer.count_push(0).is_ok()).count(), 128);
        sleep(Duration::from_secs(1)).await;
        assert_eq!((0..200).filter(|_| buffer.count_push(2).is_ok()).count(), 10);
    }
}
