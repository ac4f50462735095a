//! What to fetch, in which order: what sounds first, first.
//!
//! The segment that is due, then what follows within half a minute, then the first segment of the
//! next song, which a skip needs at once; then the rest of both; then more, and last what has
//! sounded already. The plan ends where the cache is full, also within a song.
//!
//! Pure: a plan is made anew whenever something has come, or what is wanted has changed.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use jam_proto::ids::TrackId;
use jam_proto::quality::Quality;

use super::local::{LocalRendition, LocalSong};
use super::quality::Offer;
use super::window::Window;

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
    /// Which qualities there are, as far as the listener allows them, from low to high; empty:
    /// nobody was asked yet.
    pub offers: Vec<Offer>,
}

/// Jobs that a plan names at most.
pub const JOBS_MAX: usize = 8;
/// Seconds that come before the rest of a song.
const NEAR_S: u64 = 30;
/// Seconds from where it plays, within which any quality will do: a better one would come too late.
const SOON_S: u64 = 6;
/// Seconds ahead that are fetched however small the cache is. The bitrate selector needs 12 to
/// choose a better quality.
const NEEDED_S: u64 = 15;
/// Seconds behind the room's position that stay, because a player may lag behind it.
const BEHIND_S: u64 = 2;

/// Frames of a wanted song.
struct Stretch<'a> {
    wish: &'a WantedTrack,
    from: u64,
    to: u64,
    /// Playback needs it, even if it does not fit into the cache.
    is_needed: bool,
}

/// The next jobs, the most urgent first, besides those that are `running`. `quality`: what each
/// song is fetched at. `bytes_max`: what the segments of all songs may take, unless the next few
/// seconds need more.
pub fn plan(
    wishes: &[WantedTrack],
    known: &BTreeMap<TrackId, TrackState>,
    running: &BTreeSet<FetchJob>,
    quality: impl Fn(&TrackId) -> Quality,
    bytes_max: u64,
) -> Vec<FetchJob> {
    plan_with_window(wishes, known, running, quality, bytes_max).0
}

/// As [`plan`], and the segments that must not be evicted meanwhile.
pub(super) fn plan_with_window(
    wishes: &[WantedTrack],
    known: &BTreeMap<TrackId, TrackState>,
    running: &BTreeSet<FetchJob>,
    quality: impl Fn(&TrackId) -> Quality,
    bytes_max: u64,
) -> (Vec<FetchJob>, Window) {
    let window = Window::default();
    let mut plan = Plan { known, running, quality: &quality, jobs: Vec::new(), window };
    let Some(first) = wishes.first() else { return (plan.jobs, plan.window) };
    let ahead = stretches_ahead(first, &wishes[1..]);
    let behind = first.frame.saturating_sub(BEHIND_S * u64::from(first.rate));
    plan.admit(first, behind, first.frame, u64::MAX);
    for needed in ahead.iter().filter(|stretch| stretch.is_needed) {
        plan.admit(needed.wish, needed.from, needed.to, u64::MAX);
    }
    for Stretch { wish, from, to, is_needed } in ahead {
        let to = if is_needed { to } else { plan.admit(wish, from, to, bytes_max) };
        plan.range(wish, from, to);
    }
    // What has sounded serves only a seek. It is fetched whole or not at all, and leaves space for
    // earlier songs.
    if plan.window.bytes() + plan.bytes_behind(first) <= bytes_max / 2 {
        let to = plan.admit(first, 0, first.frame, bytes_max);
        plan.range(first, 0, to);
    }
    (plan.jobs, plan.window)
}

/// All that is still to sound, the most urgent first. Stretches overlap.
fn stretches_ahead<'a>(first: &'a WantedTrack, following: &'a [WantedTrack]) -> Vec<Stretch<'a>> {
    let rest = |wish: &'a WantedTrack| Stretch {
        wish,
        from: wish.frame,
        to: wish.frames,
        is_needed: false,
    };
    let head = |wish: &'a WantedTrack, seconds: u64, is_needed: bool| {
        let to = (wish.frame + seconds * u64::from(wish.rate)).min(wish.frames);
        Stretch { to, is_needed, ..rest(wish) }
    };
    let left_s = first.frames.saturating_sub(first.frame) / u64::from(first.rate.max(1));
    let mut stretches = vec![head(first, NEEDED_S, true), head(first, NEAR_S, false)];
    if let Some(next) = following.first() {
        stretches.push(head(next, NEEDED_S.saturating_sub(left_s).max(1), true));
        stretches.push(head(next, NEAR_S.saturating_sub(left_s), false));
    }
    stretches.push(rest(first));
    stretches.extend(following.iter().map(rest));
    stretches
}

/// Whether the current song is fetched as a rendition.
pub(super) fn takes_rendition(
    wishes: &[WantedTrack],
    choices: &BTreeMap<TrackId, Quality>,
) -> bool {
    let current = wishes.first().and_then(|wish| choices.get(&wish.track));
    current.is_some_and(|quality| *quality != Quality::Original)
}

/// The wishes before the first song that is about to get a rendition, and is not near. Its original
/// would waste the link.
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
    window: Window,
}

impl Plan<'_> {
    /// Returns the frame up to which a song fits into the window.
    fn admit(&mut self, wish: &WantedTrack, from: u64, to: u64, bytes_max: u64) -> u64 {
        let Some(known) = self.known.get(&wish.track) else { return from };
        let quality = (self.quality)(&wish.track);
        self.window.admit(&known.song, quality, from, to.min(wish.frames), bytes_max)
    }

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

    /// What a song takes up to where it plays, at the quality that is chosen.
    fn bytes_behind(&self, wish: &WantedTrack) -> u64 {
        let Some(known) = self.known.get(&wish.track) else { return 0 };
        let quality = (self.quality)(&wish.track);
        let chosen = known.offers.iter().find(|offer| offer.quality == quality);
        let seconds = wish.frame / u64::from(wish.rate.max(1));
        chosen.map_or(0, |offer| offer.bytes_per_s * seconds)
    }

    fn add(&mut self, job: FetchJob) {
        if !self.jobs.contains(&job) && !self.running.contains(&job) {
            self.jobs.push(job);
        }
    }
}

#[cfg(test)]
mod tests;
