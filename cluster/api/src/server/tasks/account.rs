//! Decides which shares a connection's work is charged to, and when that work has to wait.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicU32, Ordering::Relaxed};
use std::time::Duration;

use arc_swap::ArcSwap;
use futures_util::future::BoxFuture;
use jam_engine::task::cpu_share::CpuAccount;
use jam_proto::ids::{DeviceId, InviteId};
use jam_world::Clock;
use tokio::time::{Instant, sleep};

use super::shares::{Share, ShareOwner, Shares};
use crate::server::visit::Visit;

/// The number of steps from the reply to one clock probe until the next probe is timestamped:
/// writes, a report, pings and the read. They are charged but never delayed. A connection that
/// takes more is doing something else.
const PROBE_STEPS: u32 = 16;
/// A generous allowance for serving the page's files to one phone, TLS handshakes included.
const PAGE_LOAD_US: u32 = 25_000;
/// The estimate of a step's CPU time is a moving average in which each step has a weight of one in
/// this number. That covers about the last dozen steps.
const STEP_AVERAGE_DIVISOR: u32 = 16;

/// The shares that a connection's CPU time is charged to.
pub(super) struct Account {
    pub shares: Arc<Shares>,
    pub visit: Arc<Visit>,
    /// The share of an address, or those of a device and its group. A proxy has none.
    pub own: ArcSwap<Vec<Arc<Share>>>,
    /// How many of the next steps run without a delay, because a clock probe is expected.
    undelayed_steps: AtomicU32,
    has_probed: AtomicBool,
}

/// CPU time that is reserved for a step, in the shares that the connection had at that moment.
pub(super) struct Reservation {
    own: Arc<Vec<Arc<Share>>>,
    /// How many of the shares in `own`, from the first, the time was taken from.
    contested: usize,
    step_us: u32,
    /// How long the step must wait.
    pub wait: Duration,
}

impl Account {
    pub fn new(shares: Arc<Shares>, own: Vec<Arc<Share>>, visit: Arc<Visit>) -> Arc<Self> {
        Arc::new(Self {
            shares,
            visit,
            own: ArcSwap::from_pointee(own),
            undelayed_steps: AtomicU32::new(0),
            has_probed: AtomicBool::new(false),
        })
    }

    /// Switches to the shares of `device` and its group. It has no effect on a proxy's account,
    /// which has no shares, or if the account already has that device's.
    pub fn log_in(&self, device: ShareOwner, group: impl FnOnce() -> ShareOwner) {
        let has_other_owner = self.own.load().first().is_some_and(|share| share.owner != device);
        if has_other_owner {
            let shares = [device, group()].map(|owner| self.shares.share(owner));
            self.own.store(Arc::new(shares.into()));
        }
    }

    /// Reserves time for the next step. Returns `None` if the step is not charged.
    pub fn reserve(&self) -> Option<Reservation> {
        let mut reserved = self.reserve_in_turn()?;
        let decremented =
            self.undelayed_steps.try_update(Relaxed, Relaxed, |left| left.checked_sub(1));
        if decremented.is_ok() {
            reserved.wait = Duration::ZERO;
        }
        Some(reserved)
    }

    /// Like [`Self::reserve`], but never skips the wait.
    fn reserve_in_turn(&self) -> Option<Reservation> {
        let own = self.own.load_full();
        let now = Instant::now();
        let contested = self.contested(&own, now);
        let step_us = contested.first()?.usage().step_us.max(1);
        let wait = take(contested, step_us, now);
        Some(Reservation { contested: contested.len(), own, step_us, wait })
    }

    /// Returns the shares to charge. Nodes are not limited, and neither is the only active client.
    fn contested<'a>(&self, own: &'a [Arc<Share>], now: Instant) -> &'a [Arc<Share>] {
        if self.visit.is_node() { &[] } else { self.shares.contested(own, now) }
    }
}

/// Takes time from each share, and returns how long it takes until all of them have that much.
fn take(shares: &[Arc<Share>], micros: u32, now: Instant) -> Duration {
    let mut longest_wait = Duration::ZERO;
    for share in shares {
        let wait = share.usage().bucket.reserve(micros, now);
        longest_wait = longest_wait.max(wait);
    }
    longest_wait
}

impl Reservation {
    /// Replaces the reservation with the time that the step took. `None` means that it never ran.
    pub fn settle(self, took_us: Option<u32>) {
        let now = Instant::now();
        for share in &self.own[..self.contested] {
            let usage = &mut *share.usage();
            usage.bucket.refill(self.step_us, now);
            if let Some(took_us) = took_us {
                usage.bucket.reserve(took_us, now);
                usage.step_us = usage.step_us - usage.step_us / STEP_AVERAGE_DIVISOR
                    + took_us / STEP_AVERAGE_DIVISOR;
            }
        }
    }
}

impl CpuAccount for Account {
    fn clock(&self) -> &dyn Clock {
        self.shares.clock.as_ref()
    }

    fn charge(&self, used_us: u32) {
        if used_us > 0 {
            let now = Instant::now();
            take(self.contested(&self.own.load(), now), used_us, now);
        }
    }

    fn admit_guest(&self, device: DeviceId, invite: InviteId) {
        // Refund the page load, which was charged to the address before the guest had a login.
        if let [address] = &self.own.load()[..] {
            address.usage().bucket.refill(PAGE_LOAD_US, Instant::now());
        }
        self.log_in(ShareOwner::Device(device), || ShareOwner::Invite(invite));
    }

    fn turn(&self) -> Option<BoxFuture<'static, ()>> {
        // Time is set aside during the wait, or all waiting replies would be due at once and delay
        // the probes that follow them.
        let reserved = self.reserve_in_turn()?;
        if reserved.wait.is_zero() {
            reserved.settle(None);
            return None;
        }

        Some(Box::pin(async move {
            sleep(reserved.wait).await;
            reserved.settle(None);
        }))
    }

    fn expect_probe(&self, has_waited: bool) {
        let had_probed = self.has_probed.swap(true, Relaxed);
        if !had_probed || has_waited {
            self.undelayed_steps.store(PROBE_STEPS, Relaxed);
        }
    }
}
