//! Keeps the songs that are wanted on this machine: fetches their segments in the order in which
//! they sound, at the quality that the line carries, from any node.
//!
//! What is here plays on whatever happens to the cluster, so fetching early is what carries the
//! music through an outage.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use arc_swap::ArcSwap;
use jam_audio::{SampleSource, SongSource};
use jam_proto::event;
use jam_proto::ids::TrackId;
use jam_proto::quality::Quality;
use jam_proto::wire::v1 as wire;
use tokio::sync::watch;

use super::disk::DiskCache;
use super::downloads::Downloads;
use super::fetch::{FetchError, Fetcher};
use super::local::LocalSongs;
use super::plan::{FetchJob, TrackState, WantedTrack, before_awaited_rendition, plan_with_window};
use super::quality::{BitrateSelector, QualityLimit};
use super::track_source::{SegmentReader, TrackSource};
use super::window::Window;
use crate::net::connection::nodes::NodeDirectory;
use crate::net::news::Reporter;

/// What the nodes have of a song is asked for anew so often, where another quality is wished for.
pub(super) const ASK_AGAIN: Duration = Duration::from_secs(10);
/// While less is ahead than this, only what sounds next is fetched, and nothing better than the
/// line carries: seconds.
pub(super) const THIN_S: f64 = 3.0;
/// What is fetched ahead while the disk takes nothing: a minute and a half of a CD.
const MEMORY_BYTES_MAX: u64 = 16 << 20;

/// The songs that are here, and the task that makes them so.
pub struct SongCache {
    pub(super) segments: SegmentReader,
    pub(super) fetcher: Fetcher,
    pub(super) reporter: Reporter,
    pub(super) limit: QualityLimit,
    nodes: Arc<NodeDirectory>,
    pub(super) known: ArcSwap<BTreeMap<TrackId, TrackState>>,
    /// Which quality the line carries, and of which song it was asked.
    pub(super) selector: Mutex<BitrateSelector>,
    /// It was told that segments can't be written. They are kept in memory then, and once is
    /// enough.
    pub(super) told_unwritable: AtomicBool,
    /// The last segment could not be written.
    is_unwritable: AtomicBool,
    /// That of the latest plan.
    pub(super) window: ArcSwap<Window>,
    /// Held while a file is written, so that two never count on the same free space.
    writing: Arc<Mutex<()>>,
}

/// What a fetch brought.
pub(super) enum Brought {
    Manifests(Vec<wire::Rendition>),
    Segment,
}

/// The quality at which each song is fetched for now.
pub(super) type Choices = BTreeMap<TrackId, Quality>;

impl SongSource for SongCache {
    fn open(&self, entry: &event::Entry) -> Option<Result<Box<dyn SampleSource>, String>> {
        let known = self.known.load();
        let song = known.get(&entry.track)?.song.clone();
        Some(Ok(Box::new(TrackSource::new(song, self.segments.clone()))))
    }

    fn has(&self, track: &TrackId, from: u64, to: u64) -> bool {
        self.known.load().get(track).is_some_and(|known| known.song.covers(from, to))
    }

    fn here_until(&self, track: &TrackId, frame: u64) -> u64 {
        self.known.load().get(track).map_or(frame, |known| known.song.here_until(frame))
    }
}

impl SongCache {
    /// Segments in `disk`, fetched from `nodes`, at most at `quality`.
    pub fn new(
        disk: DiskCache,
        nodes: Arc<NodeDirectory>,
        limit: QualityLimit,
        reporter: Reporter,
    ) -> Arc<Self> {
        Arc::new(Self {
            segments: SegmentReader { disk, lost: Arc::default() },
            fetcher: Fetcher::new(nodes.clone()),
            reporter,
            limit,
            nodes,
            known: ArcSwap::default(),
            selector: Mutex::default(),
            told_unwritable: AtomicBool::new(false),
            is_unwritable: AtomicBool::new(false),
            window: ArcSwap::default(),
            writing: Arc::default(),
        })
    }

    /// What shows the cluster that this listener has fetched sound; empty: it has not.
    pub fn receipt(&self) -> Vec<u8> {
        self.fetcher.receipt()
    }

    /// Fetches what is wanted, the most urgent first, for ever.
    pub async fn run(self: Arc<Self>, wanted: watch::Receiver<Vec<WantedTrack>>) {
        tokio::select! {
            () = self.keep_fetched(wanted) => {}
            _ = async { tokio::join!(self.keep_checked(), self.earn_receipt()) } => {}
        }
    }

    async fn keep_fetched(&self, mut wanted: watch::Receiver<Vec<WantedTrack>>) {
        let mut downloads = Downloads::new(self);
        loop {
            let wishes = wanted.borrow_and_update().clone();
            downloads.start_due(&wishes).await;
            if !downloads.wait(&mut wanted).await {
                return;
            }
        }
    }

    /// Seconds of sound that are here from where it plays on; a whole song counts as a minute more.
    pub(super) fn ahead_s(&self, wishes: &[WantedTrack]) -> f64 {
        let known = self.known.load();
        wishes.first().map_or(0.0, |wish| {
            let until = known.get(&wish.track).map_or(0, |one| one.song.here_until(wish.frame));
            let whole = if until >= wish.frames { 60.0 } else { 0.0 };
            until.saturating_sub(wish.frame) as f64 / f64::from(wish.rate.max(1)) + whole
        })
    }

    /// Whether what is on its way is still of use. While there is time, what was begun is brought
    /// to its end, also if another quality would be chosen now.
    pub(super) fn goes_on(&self, job: FetchJob, choices: &Choices, ahead_s: f64) -> bool {
        let FetchJob::Segment(track, quality, index) = job else { return true };
        let known = self.known.load();
        let Some(known) = known.get(&track) else { return false };
        let Some(rendition) = known.song.rendition(quality) else { return false };
        let bytes = f64::from(rendition.manifest.segments()[index].bytes);
        let in_time = self.selector().bytes_per_s().is_none_or(|line| bytes / line < ahead_s);
        in_time || choices.get(&track).is_none_or(|now| quality <= *now)
    }

    /// The quality of each song; staying with one is about the song that plays.
    pub(super) fn choose(&self, wishes: &[WantedTrack], ahead_s: f64) -> Choices {
        let known = self.known.load();
        let mut selector = self.selector();
        let mut choices = Choices::new();
        for (place, wish) in wishes.iter().enumerate() {
            let offers = known.get(&wish.track).map_or(&[][..], |known| &known.offers);
            let quality = match place {
                0 => selector.choose(offers, ahead_s),
                _ => selector.fitting(offers, ahead_s),
            };
            // A song that is repeated is wanted twice.
            if let Some(quality) = quality {
                choices.entry(wish.track).or_insert(quality);
            }
        }
        choices
    }

    /// Whether it is what sounds now, or in a moment.
    pub(super) fn is_due(&self, job: FetchJob, wishes: &[WantedTrack]) -> bool {
        let Some(first) = wishes.first().filter(|first| first.track == job.track()) else {
            return false;
        };
        let FetchJob::Segment(track, quality, index) = job else { return true };
        let known = self.known.load();
        let rendition = known.get(&track).and_then(|known| known.song.rendition(quality));
        rendition.is_some_and(|rendition| {
            let (start, end) = rendition.span(index);
            end > first.frame && start < first.frame + THIN_S as u64 * u64::from(first.rate)
        })
    }

    pub(super) fn plan(
        &self,
        wishes: &[WantedTrack],
        choices: &Choices,
        running: &BTreeSet<FetchJob>,
    ) -> Vec<FetchJob> {
        let known = self.known.load();
        let quality = |track: &TrackId| choices.get(track).copied().unwrap_or(Quality::Original);
        let wishes = before_awaited_rendition(wishes, &known, choices);
        let mut bytes_max = self.segments.disk.kept_bytes_max();
        if self.is_unwritable.load(Ordering::Relaxed) {
            bytes_max = bytes_max.min(MEMORY_BYTES_MAX);
        }
        let (jobs, window) = plan_with_window(wishes, &known, running, quality, bytes_max);
        self.window.store(Arc::new(window));
        jobs
    }

    /// What is not wanted any more may be evicted, so it is not promised either. What is new is
    /// looked for on the disk.
    pub(super) async fn keep_only(&self, wishes: &[WantedTrack], songs: &mut LocalSongs) {
        let known = self.known.load_full();
        let wanted = |track: &TrackId| wishes.iter().any(|wish| wish.track == *track);
        if known.keys().all(wanted) && wishes.iter().all(|wish| known.contains_key(&wish.track)) {
            return;
        }
        let mut next = BTreeMap::clone(&known);
        next.retain(|track, _| wanted(track));
        for wish in wishes {
            if let Entry::Vacant(place) = next.entry(wish.track) {
                let song = songs.begin(wish.track, wish.frames, wish.rate);
                let offers = self.kept_offers(&song).await;
                place.insert(TrackState { song, offers });
            }
        }
        self.known.store(Arc::new(next));
    }

    pub(super) async fn run_job(&self, job: FetchJob) -> Result<Brought, FetchError> {
        match job {
            FetchJob::Manifest(track, quality) => {
                self.fetcher.manifests(track, quality).await.map(Brought::Manifests)
            }
            FetchJob::Segment(track, quality, index) => self.segment(track, quality, index).await,
        }
    }

    /// Gets a segment ready, from the disk or from a node.
    async fn segment(
        &self,
        track: TrackId,
        quality: Quality,
        index: usize,
    ) -> Result<Brought, FetchError> {
        let known = self.known.load().get(&track).map(|known| known.song.clone());
        let Some(rendition) = known.and_then(|song| song.rendition(quality)) else {
            return Err(FetchError::Changed);
        };
        let hash = rendition.manifest.segments()[index].hash;
        let disk = self.segments.disk.clone();
        if let Ok(Some(_)) = self.on_disk(move || disk.load(&hash)).await {
            rendition.set_ready(index, true);
            return Ok(Brought::Segment);
        }
        let bytes = self.fetcher.segment(track, &rendition, index).await?;
        let bytes = Arc::new(bytes);
        let written = bytes.clone();
        let stored = self.write(bytes.len(), move |disk| disk.store(&hash, &written)).await;
        self.is_unwritable.store(stored.is_err(), Ordering::Relaxed);
        if stored.inspect_err(|error| self.tell_unwritable(error)).unwrap_or(false) {
            rendition.set_ready(index, true);
        } else {
            release_outside(&self.window.load(), &self.known.load());
            rendition.hold(index, Arc::unwrap_or_clone(bytes));
        }
        Ok(Brought::Segment)
    }

    /// Writes a file of so many bytes, after evicting what lies outside the window if need be.
    /// False: it would exceed the limit.
    pub(super) async fn write(
        &self,
        bytes: usize,
        write: impl FnOnce(&DiskCache) -> io::Result<()> + Send + 'static,
    ) -> io::Result<bool> {
        let writing = self.writing.clone();
        let disk = self.segments.disk.clone();
        let window = self.window.load_full();
        let known = self.known.load_full();
        let work = move || {
            let _turn = writing.lock().unwrap_or_else(PoisonError::into_inner);
            let keep = || {
                release_outside(&window, &known);
                window.hashes()
            };
            let fits = disk.make_room(bytes as u64, keep)?;
            if fits {
                write(&disk)?;
            }
            Ok(fits)
        };
        self.on_disk(work).await
    }

    pub(super) async fn on_disk<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> io::Result<T> + Send + 'static,
    ) -> io::Result<T> {
        self.nodes.dialer().world().try_blocking(work).await
    }

    pub(super) fn selector(&self) -> std::sync::MutexGuard<'_, BitrateSelector> {
        self.selector.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn release_outside(window: &Window, known: &BTreeMap<TrackId, TrackState>) {
    known.values().for_each(|known| window.release_others(&known.song));
}
