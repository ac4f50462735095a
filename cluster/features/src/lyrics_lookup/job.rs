//! The leader looks up the songs that rooms are about to play, one request at a time.
//!
//! Every answer is committed. So a new leader repeats only the lookup that was under way.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

use anyhow::Result;
use jam_engine::time::leader_jobs::{Job, Leader, Needs};
use jam_fetch::Fetcher;
use jam_proto::ids::TrackId;
use jam_proto::library::LOOKED_UP_LYRICS;
use jam_proto::shard::Shard;
use jam_proto::time::SharedTime;
use jam_proto::wire::log::v1::change_lyrics_lookup::Kind;
use tokio::time::{Instant, sleep};

use super::lrclib::Failure;
use super::{change, is_provisional, open_query};
use crate::changes::{Changes, NO_CALLER};
use crate::library::sources::{Sources, lyrics_to_wire};

/// Also the pause between two requests.
const INTERVAL: Duration = Duration::from_secs(1);
/// How many entries of each queue are considered. Later ones move up.
const ENTRIES: usize = 10;
/// The pause of all lookups after one has failed, unless the service asks for a longer one.
const PAUSE_MIN: Duration = Duration::from_secs(10);
const PAUSE_MAX: Duration = Duration::from_secs(24 * 3600);
/// The wait before a failed song is tried again. It doubles each time, and others go first.
const FIRST_WAIT: Duration = Duration::from_secs(15);
const WAIT_MAX: Duration = Duration::from_secs(3600);

pub struct LookUpLyrics {
    changes: Changes,
    sources: Arc<Sources>,
    fetcher: Fetcher,
    progress: Progress,
}

/// What this node has learned since the lookup was turned on.
#[derive(Default)]
struct Progress {
    /// The service that it applies to.
    url: String,
    /// The log index at which nothing was left to do.
    idle_at: Option<u64>,
    paused_until: Option<Instant>,
    /// The queued songs that have lyrics of their own, so that their files are read only once.
    with_own_lyrics: BTreeSet<TrackId>,
    retries: BTreeMap<TrackId, Retry>,
}

struct Retry {
    due: Instant,
    wait: Duration,
}

impl Job for LookUpLyrics {
    const NEEDS: Needs = Needs::LeaseAndClock;

    fn interval(&self) -> Duration {
        INTERVAL
    }

    async fn run(&mut self, leader: &Leader) {
        let enabled = leader.group.read_at(|applied, state| {
            state.lyrics_lookup().is_enabled().then(|| (applied, state.clone()))
        });
        let Some((applied, state)) = enabled else {
            self.progress = Progress::default();
            return;
        };

        let url = state.lyrics_lookup().url();
        if self.progress.url != url {
            self.progress = Progress { url: url.to_owned(), ..Progress::default() };
        }
        let is_paused = self.progress.paused_until.is_some_and(|until| Instant::now() < until);
        if is_paused || self.progress.idle_at == Some(applied) {
            return;
        }

        // If the search panics, the next round searches again.
        let now = leader.clock.now();
        let Ok(open) = self.changes.compute(move || open_tracks(&state, now)).await else { return };
        let Some(track) = self.progress.choose(&open) else {
            self.progress.idle_at = self.progress.retries.is_empty().then_some(applied);
            return;
        };

        match self.look_up(leader, track).await {
            Ok(()) => _ = self.progress.retries.remove(&track),
            Err(error) => {
                tracing::warn!(song = %track, %error, "could not look up a song's lyrics");
                self.progress.postpone(track, &error);
            }
        }
    }
}

impl LookUpLyrics {
    pub fn new(changes: Changes, sources: Arc<Sources>, fetcher: Fetcher) -> Self {
        Self { changes, sources, fetcher, progress: Progress::default() }
    }

    /// Stores a track's lyrics or its miss, unless it has lyrics of its own.
    async fn look_up(&mut self, leader: &Leader, track: TrackId) -> Result<()> {
        let state = leader.group.read(Shard::clone);
        if !self.sources.lyrics_of_track(&state, track).await?.lines.is_empty() {
            self.progress.with_own_lyrics.insert(track);
            return Ok(());
        }

        // Before each request, the lookup may have been turned off, or another node may lead.
        let current_query = || {
            if !leader.has(Self::NEEDS) {
                return None;
            }
            leader.group.read(|state| open_query(state, track))
        };
        let Some(mut query) = current_query() else { return Ok(()) };
        let key = query.key();
        let is_open = || current_query().is_some_and(|current| current.key() == key);

        let mut found = query.send(&self.fetcher).await?;
        while found.is_none() {
            let Some(broader) = query.clone().broadened() else { break };
            query = broader;

            sleep(INTERVAL).await;
            if !is_open() {
                return Ok(());
            }
            found = query.send(&self.fetcher).await?;
        }

        let mut lyrics = found.unwrap_or_default();
        if !lyrics.is_synced && !lyrics.lines.is_empty() {
            sleep(INTERVAL).await;
            if !is_open() {
                return Ok(());
            }
            match query.search_timed(&self.fetcher).await {
                Ok(timed) => lyrics = timed.unwrap_or(lyrics),
                Err(limited @ Failure::Limited(_)) => return Err(limited.into()),
                // The words alone are better than none, and a mirror may have no search.
                Err(error) => tracing::debug!(%error, "could not search for timed lyrics"),
            }
        }

        let lyrics = lyrics_to_wire(lyrics);
        if lyrics.lines.is_empty() {
            self.changes.propose(change(NO_CALLER, Kind::Miss(key))).await?;
        } else {
            self.sources.store_lyrics(track, LOOKED_UP_LYRICS, &lyrics).await?;
        }
        Ok(())
    }
}

impl Progress {
    /// The first of these tracks that has not failed, or else the first whose retry is due. Forgets
    /// all other tracks.
    fn choose(&mut self, open: &[TrackId]) -> Option<TrackId> {
        let all = BTreeSet::from_iter(open);
        self.with_own_lyrics.retain(|track| all.contains(track));
        self.retries.retain(|track, _| all.contains(track));

        let now = Instant::now();
        let due = open.iter().copied().filter(|track| {
            !self.with_own_lyrics.contains(track)
                && self.retries.get(track).is_none_or(|retry| retry.due <= now)
        });
        due.min_by_key(|track| self.retries.contains_key(track))
    }

    fn postpone(&mut self, track: TrackId, error: &anyhow::Error) {
        let now = Instant::now();
        let pause = match error.downcast_ref() {
            Some(Failure::Limited(asked)) => (*asked).clamp(PAUSE_MIN, PAUSE_MAX),
            _ => PAUSE_MIN,
        };
        self.paused_until = Some(now + pause);

        let doubled = self.retries.get(&track).map(|retry| WAIT_MAX.min(retry.wait * 2));
        let wait = doubled.unwrap_or(FIRST_WAIT);
        self.retries.insert(track, Retry { due: now + wait, wait });
    }
}

/// The tracks near the front of a queue that have an open query, the foremost first. Looks at every
/// room.
fn open_tracks(state: &Shard, now: SharedTime) -> Vec<TrackId> {
    // Lyrics are stored with a song's copy, and only that has the exact length.
    let is_open = |track| !is_provisional(state, track) && open_query(state, track).is_some();

    let mut open = Vec::new();
    for (_, room) in state.rooms() {
        let entries = room.queue_head_at(now.max(room.last_effective()), ENTRIES);
        let tracks = entries.iter().map(|entry| entry.track).enumerate();
        open.extend(tracks.filter(|(_, track)| is_open(*track)));
    }

    open.sort_unstable();
    open.into_iter().map(|(_, track)| track).collect()
}
