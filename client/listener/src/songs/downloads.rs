//! The downloads of a [`SongCache`]: which ones run, when the next one starts, and what came of
//! them.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use futures_util::future::{AbortHandle, Aborted, BoxFuture, abortable};
use futures_util::stream::FuturesUnordered;
use futures_util::{FutureExt, StreamExt};
use jam_audio::SongSource;
use jam_proto::ids::TrackId;
use tokio::sync::watch;
use tokio::time::{Instant, sleep, sleep_until};

use super::cache::{ASK_AGAIN, Brought, Choices, SongCache, THIN_S};
use super::fetch::FetchError;
use super::local::LocalSongs;
use super::plan::{FetchJob, WantedTrack};
use super::retry_queue::RetryQueue;
use super::throughput::ThroughputMeter;
use crate::net::news::News;

/// Downloads that run at the same time: enough that a long line has no pauses.
const AT_ONCE: usize = 3;
/// How often the plan is checked while a download runs.
const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// While more is ahead than this, the line gets a rest after each segment, half as long as that
/// took: seconds.
const CALM_S: f64 = 10.0;
const REST_MAX: Duration = Duration::from_secs(1);
const REST_MIN: Duration = Duration::from_millis(20);
/// A line that nothing came over for this long carries nothing.
const SILENT_AFTER: Duration = Duration::from_secs(1);
/// A song is reported as ready once this part of a second is cached from where it starts: 50 ms.
const BEGINS_WITH: u32 = 20;
/// A node refuses a song that has just left the queue. So an upcoming one is reported only if it is
/// still wanted after this time.
const REFUSAL_GRACE: Duration = Duration::from_secs(1);

/// The downloads that run, and what decides when the next one starts.
pub(super) struct Downloads<'a> {
    cache: &'a SongCache,
    running: FuturesUnordered<BoxFuture<'a, Ended>>,
    handles: BTreeMap<FetchJob, AbortHandle>,
    meter: ThroughputMeter,
    later: RetryQueue,
    /// Refusals that were not reported yet, and when each came.
    refusals: BTreeMap<TrackId, (Instant, String)>,
    songs: LocalSongs,
    /// When the nodes were last asked for a song's manifests.
    asked_at: BTreeMap<TrackId, Instant>,
    /// Songs that were reported as ready.
    reported: BTreeSet<TrackId>,
    /// Nothing is started before this, unless it is urgent.
    rest_until: Instant,
    rests: bool,
    /// Bytes that the line brought so far, and when the last of them came.
    received: u64,
    received_at: Instant,
}

/// A download that came to its end, or was cancelled.
struct Ended {
    job: FetchJob,
    began: Instant,
    result: Result<Result<Brought, FetchError>, Aborted>,
}

impl<'a> Downloads<'a> {
    pub(super) fn new(cache: &'a SongCache) -> Self {
        let now = Instant::now();
        Self {
            cache,
            running: FuturesUnordered::new(),
            handles: BTreeMap::new(),
            meter: ThroughputMeter::new(&cache.fetcher),
            later: RetryQueue::default(),
            refusals: BTreeMap::new(),
            songs: LocalSongs::default(),
            asked_at: BTreeMap::new(),
            reported: BTreeSet::new(),
            rest_until: now,
            rests: false,
            received: cache.fetcher.received(),
            received_at: now,
        }
    }

    /// Cancels what is of no use any more, and starts what is due of `wishes`.
    pub(super) async fn start_due(&mut self, wishes: &[WantedTrack]) {
        if !self.handles.is_empty() {
            self.meter.look(&self.cache.fetcher, &self.cache.selector, false);
        }
        self.cache.keep_only(wishes, &mut self.songs).await;
        self.forget_unwanted(wishes);
        self.report_ready(wishes);
        self.report_refusals(wishes);
        let ahead_s = self.cache.ahead_s(wishes);
        // `ahead_s` has a bonus for a complete song, but the next one is due at its end.
        let left_s = wishes.first().map_or(0.0, |wish| {
            wish.frames.saturating_sub(wish.frame) as f64 / f64::from(wish.rate.max(1))
        });
        self.cache.fetcher.cdn.set_buffered(Duration::from_secs_f64(ahead_s.min(left_s)));
        // Once, so that what is cancelled is not planned again in the same turn.
        let choices = self.cache.choose(wishes, ahead_s);
        self.cancel_useless(wishes, &choices, ahead_s);
        let due = self.due(wishes, &choices);
        let at_once = self.at_once();
        self.rests = ahead_s > CALM_S && Instant::now() < self.rest_until;
        if ahead_s < THIN_S && self.handles.len() >= at_once {
            self.make_way(wishes, due.first());
        }
        for job in due {
            if self.handles.len() >= at_once || self.rests {
                break;
            }
            if !self.handles.contains_key(&job) {
                self.start(job);
            }
        }
    }

    /// Waits until a download ends, other songs are wanted, or it is time to plan again. False:
    /// nobody wants songs any more.
    pub(super) async fn wait(&mut self, wanted: &mut watch::Receiver<Vec<WantedTrack>>) -> bool {
        let now = Instant::now();
        tokio::select! {
            Some(ended) = self.running.next() => self.settle(ended).await,
            changed = wanted.changed() => return changed.is_ok(),
            () = self.cache.segments.lost.notified() => {}
            () = sleep(POLL_INTERVAL), if !self.handles.is_empty() => {}
            // Timers may be early by a little: then the rest is over all the same.
            () = sleep_until(self.rest_until), if self.rests => self.rest_until = Instant::now(),
            () = sleep_until(self.later.next(now).unwrap_or(now + ASK_AGAIN)) => {}
        }
        true
    }

    fn forget_unwanted(&mut self, wishes: &[WantedTrack]) {
        self.asked_at.retain(|track, _| is_wanted(wishes, *track));
        self.reported.retain(|track| is_wanted(wishes, *track));
        let tracks: Vec<_> = wishes.iter().map(|wish| wish.track).collect();
        let due = self.cache.fetcher.set_wanted(&tracks);
        self.later.retain(|job| is_wanted(wishes, job.track()) && !due.contains(&job.track()));
    }

    fn report_ready(&mut self, wishes: &[WantedTrack]) {
        for wish in wishes {
            let enough = wish.frame + u64::from(wish.rate / BEGINS_WITH);
            if !self.reported.contains(&wish.track)
                && self.cache.has(&wish.track, wish.frame, enough)
            {
                self.reported.insert(wish.track);
                self.cache.reporter.tell(News::SongReady(wish.track));
            }
        }
    }

    fn cancel_useless(&mut self, wishes: &[WantedTrack], choices: &Choices, ahead_s: f64) {
        let cache = self.cache;
        self.handles.retain(|job, handle| {
            let goes_on = is_wanted(wishes, job.track()) && cache.goes_on(*job, choices, ahead_s);
            if !goes_on {
                handle.abort();
            }
            goes_on
        });
    }

    /// What may start now, the most urgent first.
    fn due(&self, wishes: &[WantedTrack], choices: &Choices) -> Vec<FetchJob> {
        let now = Instant::now();
        let passed = self.handles.keys().copied().chain(self.later.lasting(now)).collect();
        let mut due = self.cache.plan(wishes, choices, &passed);
        due.extend(self.cache.to_ask_again(wishes, choices, &self.asked_at));
        due.retain(|job| !self.later.waits(*job, now));
        due
    }

    /// How many downloads may run. A line that nobody knows yet, or that is poor, carries one at a
    /// time: what else it carries, such as the leader's time, gets its turn before what is not
    /// urgent. A line that carries nothing keeps nobody from what is on the disk.
    fn at_once(&mut self) -> usize {
        let received = self.cache.fetcher.received();
        if received != self.received {
            (self.received, self.received_at) = (received, Instant::now());
        }
        let carries = self.received_at.elapsed() < SILENT_AFTER;
        if self.cache.selector().is_poor() && carries { 1 } else { AT_ONCE }
    }

    /// What is due does not wait for what is not: one such download is cancelled for it.
    fn make_way(&mut self, wishes: &[WantedTrack], first: Option<&FetchJob>) {
        let cache = self.cache;
        if first.is_some_and(|job| cache.is_due(*job, wishes))
            && let Some(other) =
                self.handles.keys().find(|one| !cache.is_due(**one, wishes)).copied()
            && let Some(handle) = self.handles.remove(&other)
        {
            handle.abort();
        }
    }

    fn start(&mut self, job: FetchJob) {
        if let FetchJob::Manifest(track, _) = job {
            self.asked_at.insert(track, Instant::now());
        }
        if self.handles.is_empty() {
            self.meter.rest(&self.cache.fetcher);
        }
        let (task, handle) = abortable(self.cache.run_job(job));
        self.handles.insert(job, handle);
        let began = Instant::now();
        self.running.push(async move { Ended { job, began, result: task.await } }.boxed());
    }

    async fn settle(&mut self, Ended { job, began, result }: Ended) {
        let Ok(result) = result else { return };
        self.handles.remove(&job);
        self.meter.look(&self.cache.fetcher, &self.cache.selector, true);
        let rest = (began.elapsed() / 2).min(REST_MAX);
        self.rest_until = Instant::now() + if rest < REST_MIN { Duration::ZERO } else { rest };
        match result {
            Ok(brought) => {
                self.later.done(job);
                self.take(job, brought).await;
            }
            Err(error) => self.failed(job, error),
        }
    }

    /// Has the cache know what a download brought.
    async fn take(&mut self, job: FetchJob, brought: Brought) {
        let Brought::Manifests(renditions) = brought else { return };
        let Some(known) = self.cache.known.load().get(&job.track()).cloned() else { return };
        if let Err(why) = self.cache.take_manifests(&known, renditions).await {
            let why = format!("a node sent segments that do not match the song: {why}");
            self.failed(job, FetchError::Lasting(why));
        }
    }

    /// It is tried again later, and nothing else waits for it.
    fn failed(&mut self, job: FetchJob, error: FetchError) {
        let lasting = match error {
            FetchError::Changed => {
                let (FetchJob::Manifest(track, quality) | FetchJob::Segment(track, quality, _)) =
                    job;
                if let Some(known) = self.cache.known.load().get(&track) {
                    known.song.remove(quality);
                }
                // A node may keep refusing the manifest that another node gives.
                None
            }
            FetchError::Lasting(why) => Some(why),
            FetchError::Passing => None,
        };
        if self.later.failed(job, Instant::now(), lasting.is_some())
            && let Some(why) = lasting
        {
            self.refusals.entry(job.track()).or_insert((Instant::now(), why));
        }
    }

    fn report_refusals(&mut self, wishes: &[WantedTrack]) {
        self.refusals.retain(|track, (since, why)| {
            let is_current = wishes.first().is_some_and(|wish| wish.track == *track);
            let is_due = is_current || since.elapsed() >= REFUSAL_GRACE;
            if is_due && is_wanted(wishes, *track) {
                self.cache.reporter.tell(News::Trouble(std::mem::take(why)));
            }
            !is_due
        });
    }
}

fn is_wanted(wishes: &[WantedTrack], track: TrackId) -> bool {
    wishes.iter().any(|wish| wish.track == track)
}
