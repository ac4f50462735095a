//! Who has a share of a port's thread, and how much of it they have used.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use jam_engine::net::prefix::Prefix;
use jam_engine::task::bucket::Bucket;
use jam_engine::task::fair::Company;
use jam_proto::ids::{DeviceId, InviteId, PersonId, TrackId};
use jam_world::Clock;
use tokio::time::Instant;

/// An eighth of a thread: each microsecond that is used comes back in this time.
const EVERY: Duration = Duration::from_micros(8);
/// What may be used at once, µs.
pub(super) const BURST_US: u32 = 10_000;
/// A group of devices has half of the thread, however many guests its link lets in.
const GROUP_EVERY: Duration = Duration::from_micros(2);
/// Enough to send one change to every page of a large party without a pause.
const GROUP_BURST_US: u32 = 100_000;

/// Who has a share. Work without a login counts for its address; work with one counts for its device and that device's group.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Holder {
    Address(Prefix),
    Device(DeviceId),
    /// The group of all guests who came by one link.
    Invite(InviteId),
    /// The group of an account's devices.
    Person(PersonId),
    /// Requests with a signed URL of this track.
    Track(TrackId),
    /// The group of all requests with a signed URL.
    Caches,
}

impl Holder {
    /// Its burst in µs, and the time in which one µs comes back.
    fn allowance(self) -> (u32, Duration) {
        match self {
            Self::Address(_) | Self::Device(_) | Self::Track(_) => (BURST_US, EVERY),
            Self::Invite(_) | Self::Person(_) | Self::Caches => (GROUP_BURST_US, GROUP_EVERY),
        }
    }
}

/// The time of a port's thread.
#[derive(Debug)]
pub struct Shares {
    pub(super) clock: Arc<dyn Clock>,
    inner: Mutex<Inner>,
}

#[derive(Debug, Default)]
struct Inner {
    /// Those in use, and those that were used up a moment ago.
    shares: BTreeMap<Holder, Arc<Share>>,
    /// With so many shares, those that are of no use are forgotten.
    sweep_at: usize,
    /// The addresses and devices that are active.
    clients: Company<Holder>,
    /// The addresses and groups that are active.
    groups: Company<Holder>,
}

/// What one holder uses.
#[derive(Debug)]
pub(super) struct Share {
    pub holder: Holder,
    used: Mutex<Used>,
}

#[derive(Debug)]
pub(super) struct Used {
    pub bucket: Bucket,
    /// What a step takes, as far as is known before it: µs.
    pub step_us: u32,
}

impl Shares {
    /// Nobody has used anything. `clock`: what steps are timed by.
    pub fn new(clock: Arc<dyn Clock>) -> Self {
        Self { clock, inner: Mutex::default() }
    }

    pub(super) fn share(&self, holder: Holder) -> Arc<Share> {
        let mut inner = lock(&self.inner);
        if let Some(known) = inner.shares.get(&holder) {
            return known.clone();
        }
        let now = Instant::now();
        if inner.shares.len() >= inner.sweep_at {
            inner.shares.retain(|_, share| Arc::strong_count(share) > 1 || !share.is_whole(now));
            inner.sweep_at = 2 * inner.shares.len();
        }
        let (burst_us, every) = holder.allowance();
        let used = Used { bucket: Bucket::new(burst_us, every, now), step_us: 0 };
        let share = Arc::new(Share { holder, used: Mutex::new(used) });
        inner.shares.insert(holder, share.clone());
        share
    }

    /// Notes that a client is active, and returns those of its shares (its own, then its group's) that have competition.
    pub(super) fn contested<'a>(&self, own: &'a [Arc<Share>], now: Instant) -> &'a [Arc<Share>] {
        let (Some(client), Some(group)) = (own.first(), own.last()) else { return &[] };
        let mut inner = lock(&self.inner);
        inner.clients.note(client.holder, now);
        inner.groups.note(group.holder, now);
        if inner.groups.has_others(&group.holder, now) {
            return own;
        }
        &own[..usize::from(inner.clients.has_others(&client.holder, now))]
    }
}

impl Share {
    pub fn used(&self) -> MutexGuard<'_, Used> {
        lock(&self.used)
    }

    /// Whether nothing of it is used: then another one is as good.
    fn is_whole(&self, now: Instant) -> bool {
        self.used().bucket.wait(self.holder.allowance().0, now).is_zero()
    }
}

fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    // Nothing that holds one can panic half-way through a change that matters.
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}
