//! Decides when an HTTP/2 connection that does not answer pings counts as dead.
//!
//! A gRPC client that misses a ping must be dropped within seconds, because its listener is removed
//! with it. Apps and browsers fetch whole songs, and on a slow link a ping waits behind megabytes
//! of audio. Hyper takes its ping settings before the first request reveals the kind of client, so
//! the distinction is made in the timer that hyper uses for pings.

use std::pin::Pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::task::{Context, Poll, ready};
use std::time::{Duration, Instant};

use http::{HeaderMap, header};
use hyper::rt::{Sleep, Timer};

pub(super) const PING_EVERY: Duration = Duration::from_secs(5);
pub(super) const PING_TIMEOUT: Duration = Duration::from_secs(5);
/// Extends the interval and the timeout on connections without gRPC. Linux buffers up to 4 MiB for
/// a socket, which takes nine minutes to drain at 64 kbit/s.
const EXTENSION: Duration = Duration::from_secs(600);

/// The timer for the pings of one connection.
#[derive(Clone, Default)]
pub(super) struct PingTimer(Arc<Requests>);

/// The kinds of requests that a connection has made so far.
#[derive(Default)]
struct Requests {
    has_grpc: AtomicBool,
    has_other: AtomicBool,
}

/// A sleep that is extended while the connection has made only requests other than gRPC.
struct PingSleep {
    sleep: Pin<Box<tokio::time::Sleep>>,
    /// The deadline with the full [`EXTENSION`].
    latest: tokio::time::Instant,
    requests: Arc<Requests>,
}

impl PingTimer {
    pub fn note_request(&self, headers: &HeaderMap) {
        let content_type = headers.get(header::CONTENT_TYPE);
        if content_type.is_some_and(|value| value.as_bytes().starts_with(b"application/grpc")) {
            self.0.has_grpc.store(true, Relaxed);
        } else {
            self.0.has_other.store(true, Relaxed);
        }
    }
}

impl Timer for PingTimer {
    fn sleep(&self, duration: Duration) -> Pin<Box<dyn Sleep>> {
        self.sleep_until(self.now() + duration)
    }

    fn sleep_until(&self, deadline: Instant) -> Pin<Box<dyn Sleep>> {
        Box::pin(PingSleep {
            sleep: Box::pin(tokio::time::sleep_until(deadline.into())),
            latest: (deadline + EXTENSION).into(),
            requests: self.0.clone(),
        })
    }

    fn now(&self) -> Instant {
        tokio::time::Instant::now().into_std()
    }
}

impl Future for PingSleep {
    type Output = ();

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<()> {
        loop {
            ready!(self.sleep.as_mut().poll(context));

            let Requests { has_grpc, has_other } = &*self.requests;
            // Extend the sleep in steps, because a gRPC call may still arrive.
            let next = self.sleep.deadline() + PING_EVERY;
            if has_grpc.load(Relaxed) || !has_other.load(Relaxed) || next > self.latest {
                return Poll::Ready(());
            }
            self.sleep.as_mut().reset(next);
        }
    }
}

impl Sleep for PingSleep {}
