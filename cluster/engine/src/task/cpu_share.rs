//! Charges CPU time to the client that causes it.
//!
//! A client's requests are served by the tasks of its connection. These delegate work to Raft's runtime, and to threads that
//! encode large responses. That work uses the same machine's CPU, so the client is charged for it too. A query that many clients
//! share is charged to one of them, a different one each time.

use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use jam_proto::ids::{DeviceId, InviteId};
use jam_world::Clock;
use pin_project_lite::pin_project;

/// An account that CPU time is charged to.
pub trait Payer: Send + Sync {
    /// Returns the clock that measures CPU time.
    fn clock(&self) -> &dyn Clock;
    /// Charges `used_us` microseconds of CPU time.
    fn charge(&self, used_us: u32);
    /// Returns a future that completes when the account is within its share again, or `None` if it already is.
    fn turn(&self) -> Option<BoxFuture<'static, ()>>;
    /// Lets the polls up to the next clock probe run without throttling. After the first probe, this is granted only if the
    /// client `has_waited` for its turn.
    fn expect_probe(&self, has_waited: bool);
    /// See [`admit_guest`].
    fn admit_guest(&self, device: DeviceId, invite: InviteId);
}

tokio::task_local! {
    /// The account that the running task works for.
    static PAYER: Arc<dyn Payer>;
}

/// Runs `work`, and charges the work that it delegates to `payer`. The CPU time of `work` itself is not charged here.
pub fn on_behalf_of<T>(
    payer: Arc<dyn Payer>,
    work: impl Future<Output = T>,
) -> impl Future<Output = T> {
    PAYER.scope(payer, work)
}

/// Like [`on_behalf_of`], but for one synchronous step.
pub fn step_on_behalf_of<T>(payer: Arc<dyn Payer>, step: impl FnOnce() -> T) -> T {
    PAYER.sync_scope(payer, step)
}

/// Wraps `work` for another task, so that its CPU time is charged to the running task's account.
pub fn passed_on<F: Future>(work: F) -> impl Future<Output = F::Output> + use<F> {
    match payer() {
        Some(payer) => PAYER.scope(payer.clone(), Charged { payer, work }).left_future(),
        None => work.right_future(),
    }
}

pin_project! {
    /// A future whose polls are charged to an account.
    struct Charged<F> {
        payer: Arc<dyn Payer>,
        #[pin]
        work: F,
    }
}

impl<F: Future> Future for Charged<F> {
    type Output = F::Output;

    fn poll(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<F::Output> {
        let this = self.project();
        charged(this.payer.as_ref(), || this.work.poll(context))
    }
}

/// Like [`passed_on`], but for work on another thread.
pub fn passed_to_thread<T>(work: impl FnOnce() -> T) -> impl FnOnce() -> T {
    let payer = payer();
    move || match payer {
        Some(payer) => charged(payer.as_ref(), work),
        None => work(),
    }
}

/// Records that the running task's client has shown a valid invite. Its login is charged to the invite, and its address is
/// refunded the cost of a page load. The caller limits how often this happens.
pub fn admit_guest(device: DeviceId, invite: InviteId) {
    payer().into_iter().for_each(|payer| payer.admit_guest(device, invite));
}

/// Announces that the running task is about to receive its first clock probe.
pub fn expect_first_probe() {
    payer().into_iter().for_each(|payer| payer.expect_probe(false));
}

/// Waits until the client is within its share. Call it between a clock probe's two stamps: the client subtracts that time, while
/// a wait anywhere else would shift its clock.
pub async fn wait_between_stamps() {
    let Some(payer) = payer() else { return };
    if let Some(turn) = payer.turn() {
        turn.await;
    }
    payer.expect_probe(true);
}

/// Runs `work`, and returns its result and the CPU time that it used, in microseconds.
pub fn timed<T>(clock: &dyn Clock, work: impl FnOnce() -> T) -> (T, u32) {
    let began_ns = clock.processor_ns();
    let done = work();
    let used_us = (clock.processor_ns() - began_ns).max(0) / 1000;
    (done, u32::try_from(used_us).unwrap_or(u32::MAX))
}

fn payer() -> Option<Arc<dyn Payer>> {
    PAYER.try_with(Arc::clone).ok()
}

fn charged<T>(payer: &dyn Payer, work: impl FnOnce() -> T) -> T {
    let (done, used_us) = timed(payer.clock(), work);
    payer.charge(used_us);
    done
}
