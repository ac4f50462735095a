//! What to fetch, in which order: what sounds first, first.
//!
//! The segment that is due, then what follows within half a minute, then the first segment of the next song, which a
//! skip needs at once; then the rest of both; then more, as far as the cache reaches, and last what has sounded already.
//!
//! Pure: a plan is made anew whenever something has come, or what is wanted has changed.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use jam_proto::ids::TrackId;
use jam_proto::quality::Quality;

use super::local::{LocalRendition, LocalSong};
use super::quality::Offer;

/// A song that is to be played.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct WantedTrack {
    /// The song.
    pub track: TrackId,
    /// From which frame on.
    pub frame: u64,
    /// How many it has.
    pub frames: u64,
    /// Frames a second.
    pub rate: u32,
}

/// Something to fetch.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum FetchJob {
    /// What a song is cut into, at a quality.
    Manifest(TrackId, Quality),
    /// A segment of it.
    Segment(TrackId, Quality, usize),
}

impl FetchJob {
    /// Which song it is for.
    pub fn track(&self) -> TrackId {
        let (Self::Manifest(track, _) | Self::Segment(track, ..)) = self;
        *track
    }
}

/// What is known of one of the songs.
#[derive(Clone, Debug)]
pub struct TrackState {
    /// What of it is here.
    pub song: Arc<LocalSong>,
    /// Which qualities there are, as far as the listener allows them, from low to high; empty: nobody was asked yet.
    pub offers: Vec<Offer>,
}

/// Jobs that a plan names at most.
pub const JOBS_MAX: usize = 8;
/// Seconds that come before the rest of a song.
const NEAR_S: u64 = 30;
/// Seconds from where it plays, within which any quality will do: a better one would come too late.
const SOON_S: u64 = 6;

/// The next jobs, the most urgent first, besides those that are `running`. `quality`: what each song is fetched
/// at.
pub fn plan(
    wishes: &[WantedTrack],
    known: &BTreeMap<TrackId, TrackState>,
    running: &BTreeSet<FetchJob>,
    quality: impl Fn(&TrackId) -> Quality,
    bytes_max: u64,
) -> Vec<FetchJob> {
    let mut plan = Plan { known, running, quality: &quality, jobs: Vec::new() };
    let Some(first) = wishes.first() else { return Vec::new() };
    let near = |wish: &WantedTrack, seconds: u64| {
        (wish.frame + seconds * u64::from(wish.rate)).min(wish.frames)
    };
    let left_s = (first.frames - first.frame.min(first.frames)) / u64::from(first.rate.max(1));
    plan.range(first, first.frame, near(first, NEAR_S));
    if let Some(next) = wishes.get(1) {
        plan.range(next, next.frame, near(next, NEAR_S.saturating_sub(left_s).max(1)));
    }
    plan.range(first, first.frame, first.frames);
    if let Some(next) = wishes.get(1) {
        plan.range(next, next.frame, near(next, NEAR_S));
        plan.range(next, next.frame, next.frames);
    }
    // The first two are fetched whatever they take.
    let mut bytes: u64 = wishes.iter().take(2).map(|wish| plan.bytes(wish)).sum();
    for later in wishes.iter().skip(2) {
        if bytes >= bytes_max {
            return plan.jobs;
        }
        plan.range(later, later.frame, later.frames);
        bytes += plan.bytes(later);
    }
    if bytes < bytes_max {
        plan.range(first, 0, first.frame.min(first.frames));
    }
    plan.jobs
}

/// Whether the current song is fetched as a rendition.
pub(super) fn takes_rendition(
    wishes: &[WantedTrack],
    choices: &BTreeMap<TrackId, Quality>,
) -> bool {
    let current = wishes.first().and_then(|wish| choices.get(&wish.track));
    current.is_some_and(|quality| *quality != Quality::Original)
}

/// The wishes before the first song that is about to get a rendition, and is not near. Its original would waste the link.
pub(super) fn before_awaited_rendition<'a>(
    wishes: &'a [WantedTrack],
    known: &BTreeMap<TrackId, TrackState>,
    choices: &BTreeMap<TrackId, Quality>,
) -> &'a [WantedTrack] {
    if !takes_rendition(wishes, choices) {
        return wishes;
    }
    let mut starts_in_s = 0;
    let awaited = wishes.iter().position(|wish| {
        let is_far = starts_in_s > NEAR_S;
        starts_in_s += wish.frames.saturating_sub(wish.frame) / u64::from(wish.rate.max(1));
        let lowest = known.get(&wish.track).and_then(|state| state.offers.first());
        is_far && lowest.is_some_and(|offer| offer.quality == Quality::Original)
    });
    &wishes[..awaited.unwrap_or(wishes.len())]
}

struct Plan<'a> {
    known: &'a BTreeMap<TrackId, TrackState>,
    running: &'a BTreeSet<FetchJob>,
    quality: &'a dyn Fn(&TrackId) -> Quality,
    jobs: Vec<FetchJob>,
}

impl Plan<'_> {
    /// Adds what is missing of a song from one frame to another.
    fn range(&mut self, wish: &WantedTrack, from: u64, to: u64) {
        if self.jobs.len() >= JOBS_MAX || from >= to {
            return;
        }
        let Some(known) = self.known.get(&wish.track) else { return };
        if known.offers.is_empty() {
            return self.add(FetchJob::Manifest(wish.track, Quality::Original));
        }
        let quality = (self.quality)(&wish.track);
        let Some(chosen) = known.song.rendition(quality) else {
            return self.add(FetchJob::Manifest(wish.track, quality));
        };
        let soon = wish.frame + SOON_S * u64::from(wish.rate);
        let renditions = known.song.renditions();
        let mut at = from;
        while at < to && self.jobs.len() < JOBS_MAX {
            let ready = |one: &Arc<LocalRendition>| {
                let index = one.segment_at(at)?;
                let good = at < soon || one.quality >= quality;
                let comes =
                    self.running.contains(&FetchJob::Segment(wish.track, one.quality, index));
                (comes || good && one.is_ready(index)).then(|| one.span(index).1)
            };
            at = match renditions.iter().filter_map(ready).max() {
                Some(end) => end,
                None => {
                    let Some(index) = chosen.segment_at(at) else { return };
                    self.add(FetchJob::Segment(wish.track, quality, index));
                    chosen.span(index).1
                }
            };
        }
    }

    /// What a song takes, at the quality that is chosen.
    fn bytes(&self, wish: &WantedTrack) -> u64 {
        let Some(known) = self.known.get(&wish.track) else { return 0 };
        let quality = (self.quality)(&wish.track);
        let chosen = known.offers.iter().find(|offer| offer.quality == quality);
        let seconds = wish.frames / u64::from(wish.rate.max(1)) + 1;
        chosen.map_or(0, |offer| offer.bytes_per_s * seconds)
    }

    fn add(&mut self, job: FetchJob) {
        if !self.jobs.contains(&job) && !self.running.contains(&job) {
            self.jobs.push(job);
        }
    }
}

#[cfg(test)]
mod tests {
    use jam_media::{Manifest, Refusal};

    use std::num::NonZeroU32;

    use super::*;

    const RATE: u32 = 8000;
    /// A segment's frames: as many of the demuxer's packets as there are in five seconds.
    const SEGMENT: u64 = 34 * 1152;

    fn track(number: u8) -> TrackId {
        TrackId([number; 32])
    }

    /// From within a segment on, of so many.
    fn wish(number: u8, from: u64, segments: u64) -> WantedTrack {
        let frame = if from > 0 { from * SEGMENT + 77 } else { 0 };
        WantedTrack { track: track(number), frame, frames: segments * SEGMENT, rate: RATE }
    }

    fn manifest(frames: u64) -> Manifest {
        let mut whole = std::io::Cursor::new(Vec::new());
        let spec = hound::WavSpec {
            channels: 1,
            sample_rate: RATE,
            bits_per_sample: 16,
            sample_format: hound::SampleFormat::Int,
        };
        let mut writer = hound::WavWriter::new(&mut whole, spec).expect("a cursor takes all");
        (0..frames).for_each(|n| writer.write_sample(n as i16).expect("a cursor takes all"));
        writer.finalize().expect("a cursor takes all");
        let length = whole.get_ref().len() as u64;
        whole.set_position(0);
        let source = jam_media::source(whole, length);
        let cut = jam_media::cut(source, frames, RATE, |_, _| Ok::<_, Refusal>(()));
        cut.expect("a song")
    }

    const SMALL: Quality = Quality::Opus(NonZeroU32::new(24).expect("it is not 0"));
    const OFFERS: [Offer; 2] = [
        Offer { quality: SMALL, bytes_per_s: 3000 },
        Offer { quality: Quality::Original, bytes_per_s: 16_000 },
    ];

    /// Songs whose manifests are here, at both qualities.
    fn known(wishes: &[WantedTrack]) -> BTreeMap<TrackId, TrackState> {
        let of = |wish: &WantedTrack| {
            let song = Arc::new(LocalSong::new(wish.track, wish.frames, wish.rate));
            for quality in [Quality::Original, SMALL] {
                song.add(quality, manifest(wish.frames));
            }
            (wish.track, TrackState { song, offers: OFFERS.to_vec() })
        };
        wishes.iter().map(of).collect()
    }

    /// Carries out all that is planned; in which order.
    fn carry_out(
        wishes: &[WantedTrack],
        known: &BTreeMap<TrackId, TrackState>,
        quality: Quality,
    ) -> Vec<FetchJob> {
        let mut order = Vec::new();
        loop {
            let jobs = plan(wishes, known, &BTreeSet::new(), |_| quality, u64::MAX);
            let Some(first) = jobs.first().copied() else { return order };
            let FetchJob::Segment(track, quality, index) = first else { panic!("{first:?}") };
            known[&track].song.rendition(quality).expect("it is here").set_ready(index, true);
            order.push(first);
        }
    }

    #[test]
    fn what_sounds_first_comes_first() {
        let wishes = [wish(1, 1, 12), wish(2, 0, 8), wish(3, 0, 2)];
        let known = known(&wishes);
        let segments = |number, indexes: std::ops::Range<usize>| {
            indexes.map(move |index| FetchJob::Segment(track(number), Quality::Original, index))
        };
        let due: Vec<FetchJob> = segments(1, 1..8)
            .chain(segments(2, 0..1))
            .chain(segments(1, 8..12))
            .chain(segments(2, 1..8))
            .chain(segments(3, 0..2))
            .chain(segments(1, 0..1))
            .collect();
        assert_eq!(carry_out(&wishes, &known, Quality::Original), due);
    }

    #[test]
    fn a_listener_of_renditions_fetches_no_original_before_it_is_near() {
        let fetched = |from, qualities: [Quality; 3]| {
            let wishes = [wish(1, from, 12), wish(2, 0, 12), wish(3, 0, 12)];
            let choices: BTreeMap<_, _> = (1..=3).map(track).zip(qualities).collect();
            let mut known = known(&wishes);
            for (track, state) in &mut known {
                state.offers.retain(|offer| offer.quality >= choices[track]);
            }
            before_awaited_rendition(&wishes, &known, &choices).len()
        };
        assert_eq!(fetched(0, [SMALL, Quality::Original, SMALL]), 1);
        assert_eq!(fetched(10, [SMALL, Quality::Original, Quality::Original]), 2);
        assert_eq!(fetched(0, [SMALL; 3]), 3);
        assert_eq!(fetched(0, [Quality::Original; 3]), 3);
    }

    #[test]
    fn near_its_end_the_next_song_comes_before_the_rest() {
        let wishes = [wish(1, 10, 12), wish(2, 0, 12)];
        let known = known(&wishes);
        let order = carry_out(&wishes, &known, Quality::Original);
        let first: Vec<TrackId> = order.iter().take(6).map(FetchJob::track).collect();
        assert_eq!(first, [1, 1, 2, 2, 2, 2].map(track));
    }

    #[test]
    fn manifests_come_before_segments_and_the_cache_is_not_overrun() {
        let wishes = [wish(1, 0, 2), wish(2, 0, 2), wish(3, 0, 2)];
        let mut known = known(&wishes);
        known.get_mut(&track(1)).expect("known").song.remove(SMALL);
        known.get_mut(&track(2)).expect("known").offers.clear();
        let planned = plan(&wishes, &known, &BTreeSet::new(), |_| SMALL, 0);
        assert_eq!(
            planned,
            [FetchJob::Manifest(track(1), SMALL), FetchJob::Manifest(track(2), Quality::Original)]
        );
    }

    #[test]
    fn a_better_quality_replaces_what_is_not_due_soon_and_nothing_is_fetched_twice() {
        let wishes = [wish(1, 0, 6)];
        let known = known(&wishes);
        assert_eq!(carry_out(&wishes, &known, SMALL).len(), 6);
        assert_eq!(plan(&wishes, &known, &BTreeSet::new(), |_| SMALL, u64::MAX), []);
        let running = BTreeSet::from([FetchJob::Segment(track(1), SMALL, 3)]);
        let better = plan(&wishes, &known, &running, |_| Quality::Original, u64::MAX);
        let due = [2, 4, 5].map(|index| FetchJob::Segment(track(1), Quality::Original, index));
        assert_eq!(better, due);
        // What is better than needed will do.
        carry_out(&wishes, &known, Quality::Original);
        assert_eq!(plan(&wishes, &known, &BTreeSet::new(), |_| SMALL, u64::MAX), []);
    }
}
