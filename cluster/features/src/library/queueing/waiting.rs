//! Waits for the copy of a song on behalf of a request. One that asks for progress is answered
//! every second and sent again, so a copy may take longer than any deadline of a client or a proxy.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use jam_engine::error::api_error::ApiError;
use jam_proto::command::Rejection;
use jam_proto::error_code::{ErrorCode, ErrorKind};
use jam_proto::ids::TrackId;
use jam_proto::library::ItemId;
use jam_proto::wire::log::v1::Caller;
use tokio::task::JoinHandle;
use tokio::time::{Instant, sleep, timeout};

use crate::library::sources::Sources;

const REPORT_AFTER: Duration = Duration::from_secs(1);
/// A request that is not sent again within this time was given up.
const KEPT: Duration = Duration::from_secs(60);
/// Progress renews a client's deadline, so only the node can end the retries of a slow copy that
/// keeps failing.
const FAILURES_MAX: u32 = 3;

/// The requests that were answered with progress, by their ids, and when.
#[derive(Default)]
pub struct Waits(Mutex<BTreeMap<Vec<u8>, (Instant, History)>>);

/// What a request has met so far.
#[derive(Default)]
struct History {
    running: Option<(ItemId, JoinHandle<Result<TrackId, ApiError>>)>,
    /// A repeat passes over these at once. Finding their damage again may take minutes.
    refused: BTreeMap<ItemId, ApiError>,
    failures: u32,
    percent: u32,
}

/// One sending of a request.
pub(crate) struct Wait<'a> {
    waits: &'a Waits,
    sources: &'a Arc<Sources>,
    /// `None`: it does not ask for progress.
    request: Option<Vec<u8>>,
    is_repeat: bool,
    history: History,
    /// The request can do without this source, so it waits no longer than one that does not ask for
    /// progress.
    pub has_fallback: bool,
}

impl Waits {
    pub(crate) fn resume<'a>(
        &'a self,
        sources: &'a Arc<Sources>,
        caller: &Caller,
        reports_progress: bool,
    ) -> Wait<'a> {
        let request = reports_progress.then(|| caller.request.clone());
        let mut waits = self.lock();
        waits.retain(|_, (answered_at, _)| answered_at.elapsed() < KEPT);
        let earlier = request.as_ref().and_then(|request| waits.remove(request));
        let is_repeat = earlier.is_some();
        let history = earlier.map(|(_, history)| history).unwrap_or_default();
        Wait { waits: self, sources, request, is_repeat, history, has_fallback: false }
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<Vec<u8>, (Instant, History)>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Wait<'_> {
    /// As [`Sources::copy`]. A percentage means that the copy goes on, and is the answer to the
    /// request.
    pub async fn copy(&mut self, item: ItemId) -> Result<Option<u32>, ApiError> {
        let Some(request) = self.request.clone() else {
            return self.sources.copy(item).await.map(|_| None);
        };
        if let Some(refusal) = self.history.refused.get(&item) {
            return Err(refusal.clone());
        }
        let mut task = self.join(item);
        let failure = match timeout(REPORT_AFTER, &mut task).await {
            Ok(Ok(Ok(_))) => return Ok(None),
            Ok(Ok(Err(error))) if !is_temporary(&error) => {
                self.history.refused.insert(item, error.clone());
                return Err(error);
            }
            Ok(Ok(Err(error))) if self.has_fallback || !self.is_repeat => return Err(error),
            Ok(Ok(Err(error))) => Some(error),
            Ok(Err(error)) => return Err(ApiError::Unavailable(error.to_string())),
            Err(_) => {
                self.history.running = Some((item, task));
                None
            }
        };
        // `Sources::copy` also fails when it has waited long enough for a copy that goes on.
        match (self.sources.copied_percent(item).await, failure) {
            (Some(percent), _) => self.history.percent = percent,
            (None, Some(error)) => self.count_failure(&error).await?,
            (None, None) => {}
        }
        let percent = self.history.percent;
        self.waits.lock().insert(request, (Instant::now(), std::mem::take(&mut self.history)));
        Ok(Some(percent))
    }

    /// Whether the last error ends the request, although no file is to blame for it.
    pub fn has_given_up(&self) -> bool {
        self.history.failures >= FAILURES_MAX
    }

    /// The call has a task of its own, so that it goes on between two sendings.
    fn join(&mut self, item: ItemId) -> JoinHandle<Result<TrackId, ApiError>> {
        let sources = Arc::clone(self.sources);
        match self.history.running.take() {
            Some((running, task)) if running == item => task,
            _ => tokio::spawn(async move { sources.copy(item).await }),
        }
    }

    async fn count_failure(&mut self, error: &ApiError) -> Result<(), ApiError> {
        self.history.failures += 1;
        if self.has_given_up() {
            return Err(Rejection::other(ErrorCode::NotCopied, error.to_string()).into());
        }
        sleep(REPORT_AFTER).await;
        Ok(())
    }
}

/// Whether a copy failed for a reason other than its file.
pub(crate) fn is_temporary(error: &ApiError) -> bool {
    error.kind() != ErrorKind::Refused
        || matches!(
            error.code(),
            ErrorCode::TooFewCopies
                | ErrorCode::DiskFull
                | ErrorCode::Incomplete
                | ErrorCode::TracksFull
        )
}
