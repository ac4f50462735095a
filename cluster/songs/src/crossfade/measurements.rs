//! Measures the audible part of queued songs in the background, and keeps the results while the
//! songs are queued.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use jam_engine::group::shard::Group;
use jam_proto::crossfade::Audible;
use jam_proto::ids::{ContentHash, TrackId};
use tokio::task::JoinSet;
use tokio::time::{Instant, timeout};

use crate::blobs::{Blobs, SongError};

/// A room's next plan needs its current song and the next one.
const URGENT_SONGS: usize = 2;
/// No further song is measured ahead while this many measurements run.
const RUNNING_AHEAD_MAX: usize = 2;
/// The limit for songs that a plan waits for. Each measurement takes a thread.
const RUNNING_MAX: usize = 64;
/// This includes the time to fetch the song from another node.
const TIMEOUT: Duration = Duration::from_secs(60);
/// The pause after a temporary failure, such as a song that is not here yet.
const RETRY_AFTER: Duration = Duration::from_secs(5);

/// What is known of one song.
#[derive(Clone, Copy)]
pub(super) enum Measurement {
    Running,
    /// It failed, and is repeated at this time.
    Postponed(Instant),
    /// The song can't be decoded.
    Refused,
    Done(Audible),
}

pub(super) struct Measurements {
    blobs: Arc<Blobs>,
    songs: BTreeMap<TrackId, Measurement>,
    tasks: JoinSet<(TrackId, Measurement)>,
}

impl Measurements {
    pub fn new(blobs: Arc<Blobs>) -> Self {
        Self { blobs, songs: BTreeMap::new(), tasks: JoinSet::new() }
    }

    pub fn of(&self, track: TrackId) -> Option<Measurement> {
        self.songs.get(&track).copied()
    }

    /// Collects the results, and starts to measure the songs of `queues` that have none. Each queue
    /// begins with its room's current song.
    pub fn follow(&mut self, group: &Group, queues: &[Vec<TrackId>]) {
        while let Some(finished) = self.tasks.try_join_next() {
            match finished {
                Ok((track, measurement)) => {
                    self.songs.insert(track, measurement);
                }
                Err(error) => tracing::warn!(%error, "measuring a song for a fade failed"),
            }
        }

        let queued: BTreeSet<&TrackId> = queues.iter().flatten().collect();
        self.songs.retain(|track, measurement| match measurement {
            Measurement::Postponed(until) => *until > Instant::now(),
            _ => queued.contains(track),
        });

        for track in queues.iter().flat_map(|queue| queue.iter().take(URGENT_SONGS)) {
            self.start(group, *track, RUNNING_MAX);
        }
        for track in queues.iter().flatten() {
            self.start(group, *track, RUNNING_AHEAD_MAX);
        }
    }

    fn start(&mut self, group: &Group, track: TrackId, running_max: usize) {
        if self.tasks.len() >= running_max || self.songs.contains_key(&track) {
            return;
        }
        let Some(stored) = group.read(|shard| shard.track(&track).cloned()) else { return };
        if stored.provisional.is_some() {
            return;
        }

        let blobs = self.blobs.clone();
        self.songs.insert(track, Measurement::Running);
        self.tasks.spawn(async move {
            let measuring = blobs.measure_audible(ContentHash::from(track), stored);
            let measurement = match timeout(TIMEOUT, measuring).await {
                Ok(Ok(audible)) => Measurement::Done(audible),
                Ok(Err(SongError::Unsupported(refusal))) => {
                    tracing::warn!(song = %track, %refusal, "a song can't be measured, so it does not fade");
                    Measurement::Refused
                }
                Ok(Err(error)) => postpone(track, &error),
                Err(elapsed) => postpone(track, &elapsed),
            };
            (track, measurement)
        });
    }
}

fn postpone(track: TrackId, error: &impl std::fmt::Display) -> Measurement {
    tracing::debug!(song = %track, %error, "could not measure a song for a fade yet");
    Measurement::Postponed(Instant::now() + RETRY_AFTER)
}
