//! Opens the first variant that can be played. Those that have failed come last, and on a slow link
//! so do those that it can't carry.

use jam_fetch::{Fetcher, Url, address};
use jam_sender::hls::{self, HlsError, Playlist, Variant};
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
            });
        }

        let mut problem = None;
        while !waiting.is_empty() {
            // The sort is stable, so the variants within the limit keep their order.
            let bandwidth_max = self.failures.bandwidth_max();
            waiting.sort_by_cached_key(|choice| {
                (self.failures.latest(&choice.route), choice.variant.bandwidth.max(bandwidth_max))
            });
            let choice = waiting.remove(0);
            let lowest_other = waiting.iter().map(|other| other.variant.bandwidth).min();

            match self.open_variant(choice, lowest_other).await {
                Ok(opened) => return Ok(opened),
                // One variant that may come back is a reason to try again.
                Err(newer @ Problem::Temporary(_)) => problem = Some(newer),
                Err(newer) => problem = problem.or(Some(newer)),
            }
            if Instant::now() >= self.deadline {
                break;
            }
        }
        Err(problem.unwrap_or_else(|| HlsError::NoSound.into()))
    }

    /// `lowest_other` is the least bandwidth among the variants that are still to be tried.
    async fn open_variant(
        &self,
        choice: Choice,
        lowest_other: Option<u32>,
    ) -> Result<Hls, Problem> {
        let Choice { route, variant: Variant { link, bandwidth }, has_fallback } = choice;
        let url = address::resolve(self.url, &link)?;
        let requests = Requests(self.fetcher.clone());

        // A variant that does not answer must leave time for the next one.
        let left = self.deadline.duration_since(Instant::now());
        let limit = if lowest_other.is_some() { left / 2 } else { left };
        let playlist = requests::within(limit.min(REQUEST_GRACE), requests.playlist(&url)).await?;

        // If this one would have arrived in time, one of half its size does in the second half.
        let has_smaller =
            lowest_other.is_some_and(|lowest| bandwidth > 0 && lowest <= bandwidth / 2);
        let left = self.deadline.duration_since(Instant::now());
        let limit = if has_smaller { left / 2 } else { left };
        let examining = Hls::examine(requests, playlist, route.clone());
        let Ok(examined) = timeout(limit, examining).await else {
            // The link's speed is unknown, so the smallest variant comes next.
            self.failures.record_slow_link(0);
            self.failures.record(&route);
            return Err(requests::no_answer());
        };

        let mut opened = examined?;
        if has_fallback {
            opened.fallback_bandwidth = Some(bandwidth / 2);
        }
        Ok(opened)
    }
}
