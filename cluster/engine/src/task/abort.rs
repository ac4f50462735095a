//! Tasks that other tasks can abort.
//!
//! Hyper does not poll a response body while the client reads nothing, so the body can't end the
//! response by itself. Aborting the task that sends it does: the stream is reset, and its buffered
//! data is freed.

use futures_util::FutureExt;
use futures_util::future::{AbortHandle, abortable};

tokio::task_local! {
    /// Aborts the running task.
    static ABORT_HANDLE: AbortHandle;
}

/// Makes `work` abortable. This is not an `async fn`, which would store a second copy of `work` for
/// each of many requests.
pub fn with_abort_handle<F: Future<Output = ()>>(work: F) -> impl Future<Output = ()> + use<F> {
    let (work, handle) = abortable(work);
    // An error only means that the task was aborted.
    ABORT_HANDLE.scope(handle, work).map(drop)
}

/// Returns the handle that aborts the running task, if the task is abortable.
pub fn current_handle() -> Option<AbortHandle> {
    ABORT_HANDLE.try_with(Clone::clone).ok()
}
