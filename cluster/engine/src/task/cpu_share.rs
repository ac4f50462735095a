//! Charges CPU time to the client that causes it.
//!
//! A client's requests are served by the tasks of its connection. These delegate work to Raft's
//! runtime, and to threads that encode large responses. That work uses the same machine's CPU, so
//! the client is charged for it too. A query that many clients share is charged to one of them, a
//! different one each time.

use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};

use futures_util::FutureExt;
use futures_util::future::BoxFuture;
use jam_proto::ids::{DeviceId, InviteId};
use jam_world::Clock;
use pin_project_lite::pin_project;

/// An account that CPU time is charged to.
pub trait CpuAccount: Send + Sync {
    /// Returns the clock that measures CPU time.
    fn clock(&self) -> &dyn Clock;
    /// Charges `used_us` microseconds of CPU time.
    fn charge(&self, used_us: u32);
    /// Returns a future that completes when the account is within its share again, or `None` if it
    /// already is.
    fn turn(&self) -> Option<BoxFuture<'static, ()>>;
    /// Lets the polls up to the next clock probe run without throttling. After the first probe,
    /// this is granted only if the client `has_waited` for its turn.
    fn expect_probe(&self, has_waited: bool);
    /// See [`admit_guest`].
    fn admit_guest(&self, device: DeviceId, invite: InviteId);
}

tokio::task_local! {
    /// The account that the running task works for.
    static CPU_ACCOUNT: Arc<dyn CpuAccount>;
}

/// Runs `work`, and charges the work that it delegates to `cpu_account`. The CPU time of `work`
/// itself is not charged here.
pub fn on_behalf_of<T>(
    cpu_account: Arc<dyn CpuAccount>,
    work: impl Future<Output = T>,
) -> impl Future<Output = T> {
    CPU_ACCOUNT.scope(cpu_account, work)
}

/// Like [`on_behalf_of`], but for one synchronous step.
pub fn step_on_behalf_of<T>(cpu_account: Arc<dyn CpuAccount>, step: impl FnOnce() -> T) -> T {
    CPU_ACCOUNT.sync_scope(cpu_account, step)
}

/// Wraps `work` for another task, so that its CPU time is charged to the running task's account.
pub fn delegated<F: Future>(work: F) -> impl Future<Output = F::Output> + use<F> {
    match cpu_account() {
        Some(cpu_account) => {
            CPU_ACCOUNT.scope(cpu_account.clone(), Charged { cpu_account, work }).left_future()
        }
        None => work.right_future(),
    }
}

pin_project! {
    /// A future whose polls are charged to an account.
    struct Charged<F> {
        cpu_account: Arc<dyn CpuAccount>,
        #[pin]
        work: F,
    }
}

impl<F: Future> Future for Charged<F> {
    type Output = F::Output;

    fn poll(self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<F::Output> {
        let this = self.project();
        charged(this.cpu_account.as_ref(), || this.work.poll(context))
    }
}

/// Like [`delegated`], but for work on another thread.
pub fn delegated_to_thread<T>(work: impl FnOnce() -> T) -> impl FnOnce() -> T {
    let cpu_account = cpu_account();
    move || match cpu_account {
        Some(cpu_account) => charged(cpu_account.as_ref(), work),
        None => work(),
    }
}

/// Records that the running task's client has shown a valid invite. Its login is charged to the
/// invite, and its address is refunded the cost of a page load. The caller limits how often this
/// happens.
pub fn admit_guest(device: DeviceId, invite: InviteId) {
    if let Some(account) = cpu_account() {
        account.admit_guest(device, invite);
    }
}

/// Announces that the running task is about to receive its first clock probe.
pub fn expect_first_probe() {
    if let Some(account) = cpu_account() {
        account.expect_probe(false);
    }
}

/// Waits until the client is within its share. Call it between a clock probe's two stamps: the
/// client subtracts that time, while a wait anywhere else would shift its clock.
pub async fn wait_between_stamps() {
    let Some(cpu_account) = cpu_account() else { return };
    if let Some(turn) = cpu_account.turn() {
        turn.await;
    }
    cpu_account.expect_probe(true);
}

/// Runs `work`, and returns its result and the CPU time that it used, in microseconds.
pub fn timed<T>(clock: &dyn Clock, work: impl FnOnce() -> T) -> (T, u32) {
    let began_ns = clock.processor_ns();
    let done = work();
    let used_us = (clock.processor_ns() - began_ns).max(0) / 1000;
    (done, u32::try_from(used_us).unwrap_or(u32::MAX))
}

fn cpu_account() -> Option<Arc<dyn CpuAccount>> {
    CPU_ACCOUNT.try_with(Arc::clone).ok()
}

fn charged<T>(cpu_account: &dyn CpuAccount, work: impl FnOnce() -> T) -> T {
    let (done, used_us) = timed(cpu_account.clock(), work);
    cpu_account.charge(used_us);
    done
}
