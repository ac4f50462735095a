//! A timeout that starts over whenever a transfer advances.

use std::pin::pin;
use std::time::Duration;

use tokio::sync::Notify;
use tokio::time::timeout;

/// Runs `transfer`, and returns `None` if `progress` is not notified for a whole `idle_max`.
pub(super) async fn unless_stalled<T>(
    transfer: impl Future<Output = T>,
    progress: &Notify,
    idle_max: Duration,
) -> Option<T> {
    let mut transfer = pin!(transfer);
    loop {
        tokio::select! {
            biased;
            done = &mut transfer => return Some(done),
            advanced = timeout(idle_max, progress.notified()) => advanced.ok()?,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn only_a_pause_ends_a_transfer() {
        for (step_secs, expected) in [(9, Some(())), (11, None)] {
            let progress = Notify::new();
            let transfer = async {
                for _ in 0..100 {
                    tokio::time::sleep(Duration::from_secs(step_secs)).await;
                    progress.notify_one();
                }
            };
            assert_eq!(
                unless_stalled(transfer, &progress, Duration::from_secs(10)).await,
                expected
            );
        }
    }
}
