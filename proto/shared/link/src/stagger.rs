//! Staggered attempts, of which the first success wins (RFC 8305, "Happy Eyeballs").

use std::future::Future;
use std::time::Duration;

use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use tokio::time::sleep;

/// The head start of an attempt before the next one begins, as RFC 8305, section 5, recommends.
pub const ATTEMPT_DELAY: Duration = Duration::from_millis(250);

/// Starts the first attempt, and each further one after a failure or after [`ATTEMPT_DELAY`].
/// Earlier attempts keep running until one succeeds.
///
/// # Errors
/// If all failed: every error, in the order of arrival. The list is empty if there was no attempt.
pub async fn first_success<T, E, F>(attempts: impl IntoIterator<Item = F>) -> Result<T, Vec<E>>
where
    F: Future<Output = Result<T, E>>,
{
    let mut running = FuturesUnordered::new();
    let mut errors = Vec::new();

    for attempt in attempts {
        running.push(attempt);
        tokio::select! {
            biased;
            Some(ended) = running.next() => match ended {
                Ok(success) => return Ok(success),
                Err(error) => errors.push(error),
            },
            () = sleep(ATTEMPT_DELAY) => {}
        }
    }

    while let Some(ended) = running.next().await {
        match ended {
            Ok(success) => return Ok(success),
            Err(error) => errors.push(error),
        }
    }
    Err(errors)
}
