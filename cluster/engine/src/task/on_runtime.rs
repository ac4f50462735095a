//! Runs work in a separate task, on the caller's runtime or on another one.

use tokio::runtime::Handle;
use tokio::task::JoinSet;

use crate::task::cpu_share;
use crate::task::request;

/// Runs `work` on `runtime`, and charges its CPU time to the caller's client. Dropping the returned
/// future cancels the work.
pub async fn run<T: Send + 'static>(
    runtime: &Handle,
    work: impl Future<Output = T> + Send + 'static,
) -> T {
    let mut task = JoinSet::new();
    task.spawn_on(cpu_share::delegated(work), runtime);
    match task.join_next().await.expect("it was spawned") {
        Ok(done) => done,
        Err(error) if error.is_panic() => std::panic::resume_unwind(error.into_panic()),
        // The runtime has ended, and the node with it.
        Err(_) => std::future::pending().await,
    }
}

/// As [`run`], on the caller's runtime: for work that takes a lock or a permit which other clients
/// wait for.
///
/// A client's tasks are throttled when it has used up its CPU share. If one of them held the permit
/// or were next to get it, all other clients would wait too, which is a priority inversion.
pub async fn in_own_task<T: Send + 'static>(work: impl Future<Output = T> + Send + 'static) -> T {
    run(&Handle::current(), request::scope(request::current(), work)).await
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;
    use std::time::Duration;

    use futures_util::FutureExt;
    use jam_world::World;
    use tokio::time::timeout;

    use super::*;

    #[tokio::test]
    async fn waiting_for_a_runtime_that_shuts_down_does_not_panic() {
        let apart = World::real().apart("ends").expect("a thread");
        let handle = apart.handle().clone();
        let begun = Arc::new(tokio::sync::Notify::new());
        let begins = begun.clone();
        let never = run(&handle, async move {
            begins.notify_one();
            std::future::pending::<()>().await;
        });
        tokio::pin!(never);
        assert!(never.as_mut().now_or_never().is_none());
        begun.notified().await;
        drop(apart);
        let later = timeout(Duration::from_millis(50), never).await;
        assert!(later.is_err(), "it waits, and its node ends");
    }
}
