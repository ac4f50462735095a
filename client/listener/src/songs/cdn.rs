//! Fetches segments from the HTTP cache that the nodes name. The cache is not trusted: it sees no
//! login, its bytes are verified, and it gets only the time that the buffer can spare.
//! `client/web/sound/cdn.js` follows the same rules.

use std::collections::VecDeque;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use anyhow::{Result, anyhow, ensure};
use futures_util::future::BoxFuture;
use jam_proto::ids::TrackId;
use jam_proto::quality::Quality;
use reqwest::{Client, Response, StatusCode, redirect};
use tokio::sync::OnceCell;
use tokio::time::{Instant, sleep};

use super::local::LocalRendition;

/// nginx holds concurrent requests for a new segment for 500 ms. With less, a whole room would turn
/// to the nodes.
const TIMEOUT_MIN: Duration = Duration::from_millis(800);
/// This is less than a segment's playing time.
const TIMEOUT_MAX: Duration = Duration::from_secs(4);
/// A skip or a seek shortens the timeout of a running request.
const POLL_INTERVAL: Duration = Duration::from_millis(100);
/// How long the cache is not used after a failure.
const BACKOFF: Duration = Duration::from_secs(30);
/// This is more than the number of songs that are fetched at a time.
const URLS_MAX: usize = 16;

/// A segment to fetch.
pub(super) struct Wanted<'a> {
    pub track: TrackId,
    pub rendition: &'a LocalRendition,
    pub index: usize,
    /// Counts bytes as they arrive.
    pub received: &'a AtomicU64,
}

/// The cache, as one listener knows it.
#[derive(Default)]
pub(super) struct Cdn {
    state: Mutex<State>,
    plain: OnceCell<Client>,
    secure: OnceCell<Client>,
}

#[derive(Default)]
struct State {
    /// Signed URLs, the newest first.
    urls: VecDeque<(TrackId, String)>,
    /// Whether the last manifest came without a URL.
    is_absent: bool,
    buffered: Duration,
    /// Set from a failure until the next success.
    retry_at: Option<Instant>,
}

impl State {
    fn timeout(&self) -> Duration {
        (self.buffered / 2).clamp(TIMEOUT_MIN, TIMEOUT_MAX)
    }

    fn is_urgent(&self) -> bool {
        self.timeout() == TIMEOUT_MIN
    }

    /// A cache that has failed is tried again only with a segment that can wait.
    fn is_usable(&self) -> bool {
        !self.is_absent && self.retry_at.is_none_or(|at| at <= Instant::now() && !self.is_urgent())
    }
}

impl Cdn {
    /// Takes the signed URL that came with a manifest.
    pub fn learn(&self, track: TrackId, url: Option<&str>) {
        let mut state = self.state();
        state.is_absent = url.is_none();
        state.urls.retain(|(known, _)| *known != track);
        if let Some(url) = url {
            state.urls.push_front((track, url.to_owned()));
            state.urls.truncate(URLS_MAX);
        }
    }

    /// How long the current song plays without another segment.
    pub fn set_buffered(&self, buffered: Duration) {
        self.state().buffered = buffered;
    }

    /// Verified bytes, or `None` if a node has to be asked. `renew` gets a new URL from a node, and
    /// is only run if one is needed.
    pub async fn segment(&self, wanted: Wanted<'_>, renew: BoxFuture<'_, ()>) -> Option<Vec<u8>> {
        if !self.state().is_usable() {
            return None;
        }

        let (fetched, backoff) = tokio::select! {
            biased;
            fetched = self.fetch(&wanted, renew) => (fetched.transpose()?, BACKOFF),
            backoff = self.time_out() => (Err(anyhow!("it is too slow")), backoff),
        };

        let mut state = self.state();
        match &fetched {
            Ok(_) => state.retry_at = state.retry_at.filter(|at| *at > Instant::now()),
            Err(error) => {
                if !state.urls.is_empty() {
                    tracing::info!("fetching from the nodes instead of the CDN: {error:#}");
                }
                state.retry_at = state.retry_at.max(Some(Instant::now() + backoff));
                state.urls.retain(|(known, _)| *known != wanted.track);
            }
        }
        fetched.ok()
    }

    /// Waits until the request has taken too long, and returns the backoff. There is none after the
    /// shortest timeout, since a cold cache may miss that.
    async fn time_out(&self) -> Duration {
        let began = Instant::now();
        loop {
            sleep(POLL_INTERVAL).await;
            let state = self.state();
            if began.elapsed() >= state.timeout() {
                return if state.is_urgent() { Duration::ZERO } else { BACKOFF };
            }
        }
    }

    /// Returns `None` if no node has signed a URL, which is not the cache's fault.
    async fn fetch(
        &self,
        wanted: &Wanted<'_>,
        renew: BoxFuture<'_, ()>,
    ) -> Result<Option<Vec<u8>>> {
        let refusals = [StatusCode::UNAUTHORIZED, StatusCode::FORBIDDEN];
        let mut response = self.request(wanted).await?;
        if response.as_ref().is_none_or(|response| refusals.contains(&response.status())) {
            self.state().urls.retain(|(known, _)| *known != wanted.track);
            renew.await;
            response = self.request(wanted).await?;
        }

        let Some(mut response) = response else { return Ok(None) };
        ensure!(response.status() == StatusCode::OK, "it answers {}", response.status());

        let manifest = &wanted.rendition.manifest;
        let length = manifest.segments()[wanted.index].bytes as usize;
        let mut bytes = Vec::with_capacity(length);
        while let Some(chunk) = response.chunk().await.map_err(reqwest::Error::without_url)? {
            ensure!(bytes.len() + chunk.len() <= length, "it sends too much");
            wanted.received.fetch_add(chunk.len() as u64, Ordering::Relaxed);
            bytes.extend_from_slice(&chunk);
        }
        ensure!(manifest.check(wanted.index, &bytes).is_ok(), "its data does not match the hash");
        Ok(Some(bytes))
    }

    /// Returns `None` if the track has no signed URL.
    async fn request(&self, wanted: &Wanted<'_>) -> Result<Option<Response>> {
        let Some(url) = self.url_of(wanted) else { return Ok(None) };
        let is_secure = url.starts_with("https:");
        let cell = if is_secure { &self.secure } else { &self.plain };
        let client = cell.get_or_try_init(|| client(is_secure)).await?;
        Ok(Some(client.get(url).send().await.map_err(reqwest::Error::without_url)?))
    }

    fn url_of(&self, wanted: &Wanted<'_>) -> Option<String> {
        let state = self.state();
        let (_, url) = state.urls.iter().find(|(known, _)| *known == wanted.track)?;
        let (song, query) = url.split_once('?')?;
        let quality = match wanted.rendition.quality {
            Quality::Original => "original".to_owned(),
            Quality::Opus(kbps) => kbps.to_string(),
        };
        let hash = hex::encode(wanted.rendition.manifest.segments()[wanted.index].hash);
        Some(format!("{song}/{quality}/{}/{hash}?{query}", wanted.index))
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

async fn client(is_secure: bool) -> Result<Client> {
    // This fails only if a provider is installed already.
    #[expect(deprecated, reason = "rustls' other provider builds a C library for minutes")]
    let _ = rustls::crypto::ring::default_provider().install_default();
    let build = move || {
        let builder = Client::builder()
            .no_proxy()
            .redirect(redirect::Policy::none())
            .user_agent(concat!("Jam/", env!("CARGO_PKG_VERSION")));
        // The system's certificates are read from disk, and it may have none.
        if is_secure { builder.build() } else { builder.tls_certs_only([]).build() }
    };
    Ok(tokio::task::spawn_blocking(build).await??)
}
