//! Opens the first variant that can be played. Those that have stopped or failed come last, and on
//! a slow link so do those that it can't carry.

use std::time::Duration;

use futures_util::future::join_all;
use jam_fetch::{Fetcher, Url, address};
use jam_sender::hls::{self, Playlist, Variant};
use tokio::time::{Instant, timeout};

use super::requests::{self, Loaded, Requests};
use super::{Hls, REQUEST_GRACE};
use crate::live::station_client::history::{Failures, Route};
use crate::live::station_client::problem::Problem;

/// A playlist that has just been fetched.
pub(in crate::live::station_client) struct Opening<'a> {
    pub fetcher: &'a Fetcher,
    pub failures: &'a Failures,
    pub url: &'a Url,
    pub route: Route,
    pub deadline: Instant,
}

struct Choice {
    route: Route,
    variant: Variant,
    /// Whether another variant needs no more bandwidth.
    has_fallback: bool,
    /// Whether its playlist is missing, or seems to have stopped.
    is_idle: bool,
}

/// The least is tried first.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Rank {
    /// Whether a smaller variant has just run out of time.
    is_too_large: bool,
    is_idle: bool,
    failed_at: Option<Instant>,
    /// It is the same for all variants that the link is trusted with.
    bandwidth: u32,
    slow_at: Option<Instant>,
}

/// Why a variant was not opened.
enum Miss {
    TooSlow,
    Failed(Problem),
}

impl Opening<'_> {
    pub(in crate::live::station_client) async fn open(&self, text: &[u8]) -> Result<Hls, Problem> {
        let media = match hls::parse(text)? {
            Playlist::Master(variants) => return self.open_first(&variants).await,
            Playlist::Media(media) => media,
        };

        let playlist = Loaded::new(self.url.clone(), self.url.clone(), media, Instant::now());
        let requests = Requests(self.fetcher.clone());
        let examining = Hls::examine(requests, playlist, self.route.clone());
        requests::within(self.deadline.duration_since(Instant::now()), examining).await
    }

    async fn open_first(&self, variants: &[Variant]) -> Result<Hls, Problem> {
        let mut waiting = Vec::new();
        for (index, variant) in variants.iter().enumerate() {
            let no_larger = variants.iter().filter(|other| other.bandwidth <= variant.bandwidth);
            let has_fallback = no_larger.count() > 1;
            waiting.push(Choice {
                route: self.route.then(index),
                variant: variant.clone(),
                has_fallback,
                is_idle: false,
            });
        }

        if self.failures.latest(&self.route).is_some() {
            self.mark_idle(&mut waiting).await;
        }

        let mut problem = None;
        let mut slow_bandwidth: Option<u32> = None;
        while !waiting.is_empty() && Instant::now() < self.deadline {
            // The sort is stable, so the variants within the limit keep their order.
            waiting.sort_by_cached_key(|choice| self.rank(choice, slow_bandwidth));
            let choice = waiting.remove(0);
            let lowest_other = waiting.iter().map(|other| other.variant.bandwidth).min();

            match self.open_variant(&choice, lowest_other).await {
                Ok(opened) => return Ok(opened),
                Err(Miss::TooSlow) => {
                    // The link's speed is unknown, so the smallest variant comes next.
                    self.failures.record_slow_link(&choice.route, 0);
                    slow_bandwidth = Some(choice.variant.bandwidth);
                    problem = Some(Problem::no_answer());
                }
                // One variant that may come back is a reason to try again.
                Err(Miss::Failed(newer @ Problem::Temporary(_))) => problem = Some(newer),
                Err(Miss::Failed(newer)) => problem = problem.or(Some(newer)),
            }
        }

        if waiting.is_empty() && slow_bandwidth.is_none() {
            // The whole station has failed, so no variant is worse than another.
            self.failures.forget_behind(&self.route);
        }
        Err(problem.unwrap_or_else(Problem::no_answer))
    }

    /// Loads all playlists at once. Waiting for each stopped one in turn would outlast the station.
    async fn mark_idle(&self, choices: &mut [Choice]) {
        let mut loading = Vec::new();
        for choice in choices.iter() {
            loading.push(self.is_idle(choice));
        }
        let answers = join_all(loading).await;
        for (choice, is_idle) in choices.iter_mut().zip(answers) {
            choice.is_idle = is_idle;
        }

        if choices.iter().all(|choice| choice.is_idle) {
            // The encoder may be restarting, so the best variant is the one to wait for.
            self.failures.forget_behind(&self.route);
        }
    }

    async fn is_idle(&self, choice: &Choice) -> bool {
        let Ok(playlist) = self.load(choice, REQUEST_GRACE).await else { return true };
        let Some(newest) = playlist.newest_sequence() else { return true };
        self.failures.record_sequence(&choice.route, newest)
    }

    /// `slow_bandwidth` is that of the variant that has just run out of time.
    fn rank(&self, choice: &Choice, slow_bandwidth: Option<u32>) -> Rank {
        let bandwidth = choice.variant.bandwidth;
        Rank {
            is_too_large: slow_bandwidth.is_some_and(|slow| bandwidth > slow),
            is_idle: choice.is_idle,
            failed_at: self.failures.latest(&choice.route),
            bandwidth: bandwidth.max(self.failures.bandwidth_max()),
            slow_at: self.failures.slow_at(&choice.route),
        }
    }

    async fn load(&self, choice: &Choice, limit: Duration) -> Result<Loaded, Problem> {
        let url = address::resolve(self.url, &choice.variant.link)?;
        let requests = Requests(self.fetcher.clone());
        requests::within(limit, requests.playlist(&url)).await
    }

    /// `lowest_other` is the least bandwidth among the variants that are still to be tried.
    async fn open_variant(&self, choice: &Choice, lowest_other: Option<u32>) -> Result<Hls, Miss> {
        // A variant that does not answer must leave time for the next one.
        let left = self.deadline.duration_since(Instant::now());
        let limit = if lowest_other.is_some() { left / 2 } else { left };
        let playlist = self.load(choice, limit.min(REQUEST_GRACE)).await.map_err(Miss::Failed)?;

        let bandwidth = choice.variant.bandwidth;
        let duration = playlist.media.longest_segment();
        let left = self.deadline.duration_since(Instant::now());
        let limit = match lowest_other {
            None => left,
            // If this one would have arrived in time, one of half its size does in the second half.
            Some(lowest) if bandwidth > 0 && lowest <= bandwidth / 2 => {
                (left / 2).min(duration + REQUEST_GRACE)
            }
            // No other is much smaller, so this one may take as long as it plays.
            Some(_) => duration.clamp(left / 2, left),
        };

        let requests = Requests(self.fetcher.clone());
        let examining = Hls::examine(requests, playlist, choice.route.clone());
        let examined = timeout(limit, examining).await.map_err(|_| Miss::TooSlow)?;
        let mut opened = examined.map_err(Miss::Failed)?;
        if choice.has_fallback {
            opened.fallback_bandwidth = Some(bandwidth / 2);
        }
        Ok(opened)
    }
}
