//! Tasks that others can end.
//!
//! Hyper asks an answer's body for nothing while its client takes nothing, so the body can't end the answer by itself. What can is the
//! end of the task that sends it: then its stream is reset, and what waited for it is freed.

use futures_util::FutureExt;
use futures_util::future::{AbortHandle, abortable};

tokio::task_local! {
    /// Ends the running task.
    static END: AbortHandle;
}

/// `work` as a task that can be ended. No `async fn`: that would hold a second copy of the work, and requests are many.
pub fn endable<F: Future<Output = ()>>(work: F) -> impl Future<Output = ()> + use<F> {
    let (work, end) = abortable(work);
    // An error says that it was ended.
    END.scope(end, work).map(drop)
}

/// What ends the running task, if it can be ended.
pub fn of_this_task() -> Option<AbortHandle> {
    END.try_with(Clone::clone).ok()
}
