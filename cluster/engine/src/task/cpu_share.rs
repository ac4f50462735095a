//! Whom the processor's time is charged to.
//!
//! A client's requests are served by tasks of its connection, and these have others work for them: on Raft's runtime, on
//! threads that encode large answers. That is the time of the same machine, so the client is charged for it as well. A question
//! that many share is charged to one of them, each time to another one.

use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use jam_proto::ids::{DeviceId, InviteId};
use jam_world::Clock;
use pin_project_lite::pin_project;

/// Somebody who uses the processor.
pub trait Payer: Send + Sync {
    /// What time is measured by.
    fn clock(&self) -> &dyn Clock;
    /// So much was used, µs.
    fn charge(&self, used_us: u32);
    /// Ends when it is within its share again. `None`: it is now.
    fn turn(&self) -> Option<BoxFuture<'static, ()>>;
    /// Lets the steps up to the next clock probe run without waiting. Only the first time is free of a wait for its turn.
    fn expect_probe(&self, has_waited: bool);
    /// See [`admit_guest`].
    fn admit_guest(&self, device: DeviceId, invite: InviteId);
}

tokio::task_local! {
    /// Whom the running task works for.
    static PAYER: Arc<dyn Payer>;
}

/// `work`, which has others work for `payer`. Its own time is not charged here.
pub fn on_behalf_of<T>(
    payer: Arc<dyn Payer>,
    work: impl Future<Output = T>,
) -> impl Future<Output = T> {
    PAYER.scope(payer, work)
}

/// As [`on_behalf_of`], for one step of what is no future.
pub fn step_on_behalf_of<T>(payer: Arc<dyn Payer>, step: impl FnOnce() -> T) -> T {
    PAYER.sync_scope(payer, step)
}

/// `work` that another task is to do, charged to whom the running one works for.
pub fn passed_on<F: Future>(work: F) -> impl Future<Output = F::Output> + use<F> {
    match payer() {
        Some(payer) => PAYER.scope(payer.clone(), Charged { payer, work }).left_future(),
        None => work.right_future(),
    }
}

pin_project! {
    /// Work whose steps are charged to somebody.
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

/// As [`passed_on`], for what a thread is to do.
pub fn passed_to_thread<T>(work: impl FnOnce() -> T) -> impl FnOnce() -> T {
    let payer = payer();
    move || match payer {
        Some(payer) => charged(payer.as_ref(), work),
        None => work(),
    }
}

/// The running task's client has shown a valid invite. Its login is charged to that, and its address gets back what a page load
/// costs. The caller limits how often this happens.
pub fn admit_guest(device: DeviceId, invite: InviteId) {
    payer().into_iter().for_each(|payer| payer.admit_guest(device, invite));
}

/// The running task is about to receive its first clock probe.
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

/// Does `work`, and says for how long it had the processor, µs.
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
