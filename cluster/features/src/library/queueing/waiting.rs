//! Waits for the copy of a song on behalf of a request. A request that asks for progress gets a
//! reply every half second and is then sent again, so a copy may take longer than any deadline of a
//! client or a proxy.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use jam_engine::error::api_error::ApiError;
use jam_proto::error_code::ErrorCode;
use jam_proto::ids::TrackId;
use jam_proto::library::ItemId;
use jam_proto::wire::log::v1::Caller;
use jam_proto::wire::v1::QueueReply;
use tokio::task::JoinHandle;
use tokio::time::{Instant, sleep, timeout};

use crate::library::sources::{Sources, is_temporary};

const REPORT_AFTER: Duration = Duration::from_millis(500);
const RETRY_AFTER: Duration = Duration::from_secs(1);
/// A request that is not sent again within this time counts as abandoned.
const ABANDONED_AFTER: Duration = Duration::from_secs(60);
/// Progress renews a client's deadline, so only the node can end the retries of a slow copy that
/// keeps failing.
const FAILURES_MAX: u32 = 3;

/// The requests that were answered with progress, by their ids.
#[derive(Default)]
pub struct Waits(Mutex<BTreeMap<Vec<u8>, Suspended>>);

/// A request that was answered with progress, and has not been sent again yet.
struct Suspended {
    answered_at: Instant,
    history: History,
}

/// What has happened to a request in all of its sendings.
#[derive(Default)]
struct History {
    running: Option<RunningCopy>,
    /// The items whose copies were refused. A repeat skips them at once, because finding their
    /// damage again may take minutes.
    refused: BTreeMap<ItemId, ApiError>,
    failures: u32,
    percent: u32,
    /// The reply to the sending that has queued a song before its copy.
    first_reply: Option<QueueReply>,
}

struct RunningCopy {
    item: ItemId,
    task: JoinHandle<Result<TrackId, ApiError>>,
}

/// One sending of a request.
pub(crate) struct Wait<'a> {
    waits: &'a Waits,
    sources: &'a Arc<Sources>,
    /// The id of the request, or `None` if it does not ask for progress.
    request: Option<Vec<u8>>,
    /// Whether an earlier sending was answered with progress.
    pub is_repeat: bool,
    history: History,
    /// Whether the request can do without this source. It then waits no longer than one that does
    /// not ask for progress.
    pub has_fallback: bool,
    /// Whether its song may be queued with a provisional track.
    pub may_begin_early: bool,
}

impl Waits {
    /// Begins one sending of a request, with the history of its earlier ones. `reporting_to` is
    /// the caller, if they have asked for reports of progress.
    pub(crate) fn resume<'a>(
        &'a self,
        sources: &'a Arc<Sources>,
        reporting_to: Option<&Caller>,
    ) -> Wait<'a> {
        let request = reporting_to.map(|caller| caller.request.clone());
        let mut waits = self.lock();
        waits.retain(|_, suspended| suspended.answered_at.elapsed() < ABANDONED_AFTER);

        let earlier = request.as_ref().and_then(|request| waits.remove(request));
        let is_repeat = earlier.is_some();
        let history = earlier.map(|suspended| suspended.history).unwrap_or_default();
        Wait {
            waits: self,
            sources,
            request,
            is_repeat,
            history,
            has_fallback: false,
            may_begin_early: false,
        }
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<Vec<u8>, Suspended>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Wait<'_> {
    /// As [`Sources::copy`]. Returns `None` once the song is copied. A percentage means that the
    /// copy continues, and is the answer to the request.
    pub async fn copy(&mut self, item: ItemId) -> Result<Option<u32>, ApiError> {
        let Some(request) = self.request.clone() else {
            return self.sources.copy(item).await.map(|_| None);
        };
        if let Some(refusal) = self.history.refused.get(&item) {
            return Err(refusal.clone());
        }

        let mut task = self.copy_task(item);
        // From the outside in, the results are those of the timeout, the task and the copy.
        let failure = match timeout(REPORT_AFTER, &mut task).await {
            Ok(Ok(Ok(_))) => return Ok(None),
            Ok(Ok(Err(error))) if !is_temporary(&error) => {
                self.history.refused.insert(item, error.clone());
                return Err(error);
            }
            Ok(Ok(Err(error))) if self.has_fallback || !self.is_repeat => return Err(error),
            Ok(Ok(Err(error))) => Some(error),
            Ok(Err(error)) => return Err(ApiError::Unavailable(error.to_string())),
            Err(_elapsed) => {
                self.history.running = Some(RunningCopy { item, task });
                None
            }
        };

        // `Sources::copy` also fails when it has waited long enough for a copy that continues, so
        // an error counts as a failure only if there is no progress.
        let copied_percent = self.sources.copied_percent(item).await;
        match (copied_percent, failure) {
            (Some(percent), _) => self.history.percent = percent,
            (None, Some(error)) => self.count_failure(&error).await?,
            (None, None) => {}
        }

        let percent = self.history.percent;
        let history = std::mem::take(&mut self.history);
        self.waits.lock().insert(request, Suspended { answered_at: Instant::now(), history });
        Ok(Some(percent))
    }

    /// Gives a reply the list that the request has replaced, which only its first sending saw.
    pub fn with_replaced_list(&mut self, reply: QueueReply) -> QueueReply {
        let first = self.history.first_reply.get_or_insert_with(|| reply.clone());
        let QueueReply { replaced, replaced_phrase, replaced_kind, .. } = first.clone();
        QueueReply { replaced, replaced_phrase, replaced_kind, ..reply }
    }

    /// Whether the last error ends the request, although no file is to blame for it.
    pub fn has_given_up(&self) -> bool {
        self.history.failures >= FAILURES_MAX
    }

    /// The task that copies an item, which is started unless an earlier sending has done so. As a
    /// task, the copy continues between two sendings.
    fn copy_task(&mut self, item: ItemId) -> JoinHandle<Result<TrackId, ApiError>> {
        let sources = Arc::clone(self.sources);
        match self.history.running.take() {
            Some(running) if running.item == item => running.task,
            _ => tokio::spawn(async move { sources.copy(item).await }),
        }
    }

    /// Fails after [`FAILURES_MAX`] failures. Until then it pauses, to space out the retries.
    async fn count_failure(&mut self, error: &ApiError) -> Result<(), ApiError> {
        self.history.failures += 1;
        if self.has_given_up() {
            return Err(ApiError::phrased(ErrorCode::NotCopied, error.clone().into()));
        }
        sleep(RETRY_AFTER).await;
        Ok(())
    }
}
