//! A request stream that can be taken back from the HTTP connection.
//!
//! All of openraft's request streams to one node share a lock and a position. The connection polls
//! a request body even after its call has failed, so an abandoned stream would block the next one
//! and take its requests.

use std::sync::{Arc, Mutex, PoisonError};
use std::task::{Poll, Waker};

use futures_util::{Stream, StreamExt, stream};

/// Dropping it drops the stream at once, and ends it for its reader.
pub(super) struct Owner<S>(Arc<Mutex<Option<(S, Waker)>>>);

/// Splits a stream into its owner and its reading end.
pub(super) fn split<S: Stream + Unpin>(inner: S) -> (Owner<S>, impl Stream<Item = S::Item>) {
    let shared = Arc::new(Mutex::new(Some((inner, Waker::noop().clone()))));
    let owner = Owner(shared.clone());
    let reader = stream::poll_fn(move |context| {
        let mut slot = shared.lock().unwrap_or_else(PoisonError::into_inner);
        let Some((inner, waker)) = slot.as_mut() else { return Poll::Ready(None) };
        waker.clone_from(context.waker());
        inner.poll_next_unpin(context)
    });
    (owner, reader)
}

impl<S> Drop for Owner<S> {
    fn drop(&mut self) {
        let taken = self.0.lock().unwrap_or_else(PoisonError::into_inner).take();
        if let Some((_, reader)) = taken {
            reader.wake();
        }
    }
}

#[cfg(test)]
mod tests {
    use tokio::sync::mpsc;
    use tokio_stream::wrappers::ReceiverStream;

    use super::*;

    #[tokio::test]
    async fn the_stream_is_released_before_its_reader_runs_again() {
        let (sender, receiver) = mpsc::channel(1);
        let (owner, reader) = split(ReceiverStream::new(receiver));
        let reading = tokio::spawn(reader.collect::<Vec<u8>>());
        for item in [1, 2] {
            sender.send(item).await.expect("it is open");
        }
        drop(owner);
        assert!(sender.is_closed());
        assert_eq!(reading.await.expect("it ends"), [1]);
    }
}
