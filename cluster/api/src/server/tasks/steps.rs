//! Times and charges each step (poll) of a future or a body, and delays the next step if the share
//! is used up.

use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};

use axum::body::{Body, Bytes, HttpBody};
use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use http_body::{Frame, SizeHint};
use jam_engine::task::cpu_share::{self, timed};
use tokio::time::{Sleep, sleep};

use super::account::{Account, Reservation};

/// Decides when the next step may run.
struct Throttle {
    account: Arc<Account>,
    /// The reservation for the next step.
    reserved: Option<Reservation>,
    delay: Option<Pin<Box<Sleep>>>,
}

impl Throttle {
    fn new(account: Arc<Account>) -> Self {
        Self { account, reserved: None, delay: None }
    }

    /// Runs the next step as soon as the share allows it.
    fn poll<T>(
        &mut self,
        context: &mut Context<'_>,
        step: impl FnOnce(&mut Context<'_>) -> Poll<T>,
    ) -> Poll<T> {
        if self.reserved.is_none() {
            self.reserved = self.account.reserve();
            self.delay = match &self.reserved {
                Some(reserved) if !reserved.wait.is_zero() => Some(Box::pin(sleep(reserved.wait))),
                _ => None,
            };
        }

        if let Some(delay) = &mut self.delay {
            ready!(delay.as_mut().poll(context));
            self.delay = None;
        }

        let Some(reserved) = self.reserved.take() else { return step(context) };
        let (polled, took_us) = timed(self.account.shares.clock.as_ref(), || step(context));
        reserved.settle(Some(took_us));
        polled
    }
}

impl Drop for Throttle {
    fn drop(&mut self) {
        if let Some(reserved) = self.reserved.take() {
            reserved.settle(None);
        }
    }
}

/// A future whose CPU time is charged to a connection's shares.
pub struct Task<T = ()> {
    throttle: Throttle,
    work: BoxFuture<'static, T>,
}

impl<T: 'static> Task<T> {
    pub(super) fn new(
        account: Arc<Account>,
        work: impl Future<Output = T> + Send + 'static,
    ) -> Self {
        let work = cpu_share::on_behalf_of(account.clone(), work).boxed();
        Self { throttle: Throttle::new(account), work }
    }
}

impl<T> Future for Task<T> {
    type Output = T;

    fn poll(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<T> {
        let Self { throttle, work } = &mut *self;
        throttle.poll(context, |context| work.as_mut().poll(context))
    }
}

/// A response body whose CPU time is charged to a client. Hyper polls it in a task of the
/// connection, which may be a proxy's.
pub(super) struct MeteredBody {
    throttle: Throttle,
    body: Body,
}

impl MeteredBody {
    pub(super) fn new(account: Arc<Account>, body: Body) -> Self {
        Self { throttle: Throttle::new(account), body }
    }
}

impl HttpBody for MeteredBody {
    type Data = Bytes;
    type Error = axum::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, axum::Error>>> {
        let Self { throttle, body } = &mut *self;
        let cpu_account = throttle.account.clone();
        throttle.poll(context, |context| {
            cpu_share::step_on_behalf_of(cpu_account, || Pin::new(body).poll_frame(context))
        })
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}
