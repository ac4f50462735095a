//! Several ways to one end, tried a little apart until one succeeds (RFC 8305, "Happy Eyeballs").

use std::future::Future;
use std::time::Duration;

use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use tokio::time::sleep;

/// An attempt gets so long before the next one is made as well: what RFC 8305, section 5,
/// recommends.
pub const ATTEMPT_DELAY: Duration = Duration::from_millis(250);

/// Makes the first attempt, and each further one when one has failed or after [`ATTEMPT_DELAY`].
/// Those before it go on meanwhile, until one succeeds.
///
/// # Errors
/// If all failed: every error, in the order in which they came. None if there was no attempt.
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
