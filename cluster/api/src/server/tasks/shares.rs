//! The CPU shares of a port's thread, and how much of each has been used.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use jam_engine::net::prefix::Prefix;
use jam_engine::task::bucket::Bucket;
use jam_engine::task::fair::RecentClients;
use jam_engine::task::lock;
use jam_proto::ids::{DeviceId, InviteId, PersonId, TrackId};
use jam_world::Clock;
use tokio::time::Instant;

/// One microsecond of a share is refilled in this time, which makes an eighth of a thread.
const REFILL_EVERY: Duration = Duration::from_micros(8);
/// The CPU time that may be used in one burst.
pub(super) const BURST_US: u32 = 10_000;
/// A group of devices gets half of the thread, however many guests its invite link admits.
const GROUP_REFILL_EVERY: Duration = Duration::from_micros(2);
/// Enough to send one change to every page of a large party without a pause.
const GROUP_BURST_US: u32 = 100_000;

/// The owner of a share. Work without a login is charged to its address, and work with one to its
/// device and that device's group.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum ShareOwner {
    Address(Prefix),
    Device(DeviceId),
    /// The group of all guests who joined through one invite link.
    Invite(InviteId),
    /// The group of an account's devices.
    Person(PersonId),
    /// Requests with a signed URL of this track.
    Track(TrackId),
    /// The group of all requests with a signed URL.
    Caches,
}

impl ShareOwner {
    /// Returns the burst in µs, and the time in which one µs is refilled.
    fn allowance(self) -> (u32, Duration) {
        match self {
            Self::Address(_) | Self::Device(_) | Self::Track(_) => (BURST_US, REFILL_EVERY),
            Self::Invite(_) | Self::Person(_) | Self::Caches => {
                (GROUP_BURST_US, GROUP_REFILL_EVERY)
            }
        }
    }
}

/// Divides the CPU time of a port's thread.
#[derive(Debug)]
pub struct Shares {
    pub(super) clock: Arc<dyn Clock>,
    inner: Mutex<Inner>,
}

#[derive(Debug, Default)]
struct Inner {
    /// The shares that are in use or have not been refilled yet.
    shares: BTreeMap<ShareOwner, Arc<Share>>,
    /// Unused shares are dropped when the map reaches this size.
    sweep_at: usize,
    /// The addresses and devices that are active.
    clients: RecentClients<ShareOwner>,
    /// The addresses and groups that are active.
    groups: RecentClients<ShareOwner>,
}

/// The CPU share of one owner.
#[derive(Debug)]
pub(super) struct Share {
    pub owner: ShareOwner,
    usage: Mutex<Usage>,
}

#[derive(Debug)]
pub(super) struct Usage {
    pub bucket: Bucket,
    /// The estimated CPU time of the next step.
    pub step_us: u32,
}

impl Shares {
    /// Creates a table without shares. `clock` times the steps.
    pub fn new(clock: Arc<dyn Clock>) -> Self {
        Self { clock, inner: Mutex::default() }
    }

    /// Returns the share of `owner`, and creates it if there is none.
    pub(super) fn share(&self, owner: ShareOwner) -> Arc<Share> {
        let mut inner = lock(&self.inner);
        if let Some(known) = inner.shares.get(&owner) {
            return known.clone();
        }

        let now = Instant::now();
        if inner.shares.len() >= inner.sweep_at {
            inner.shares.retain(|_, share| Arc::strong_count(share) > 1 || !share.is_unused(now));
            inner.sweep_at = 2 * inner.shares.len();
        }

        let (burst_us, every) = owner.allowance();
        let usage = Usage { bucket: Bucket::new(burst_us, every, now), step_us: 0 };
        let share = Arc::new(Share { owner, usage: Mutex::new(usage) });
        inner.shares.insert(owner, share.clone());
        share
    }

    /// Notes that a client is active, and returns those of its shares (its own, then its group's)
    /// that have competition.
    pub(super) fn contested<'a>(&self, own: &'a [Arc<Share>], now: Instant) -> &'a [Arc<Share>] {
        let (Some(client), Some(group)) = (own.first(), own.last()) else { return &[] };

        let mut inner = lock(&self.inner);
        inner.clients.record(client.owner, now);
        inner.groups.record(group.owner, now);

        if inner.groups.has_others(&group.owner, now) {
            own
        } else if inner.clients.has_others(&client.owner, now) {
            &own[..1]
        } else {
            &[]
        }
    }
}

impl Share {
    pub fn usage(&self) -> MutexGuard<'_, Usage> {
        lock(&self.usage)
    }

    /// Whether the bucket is full, so that a new share would be equivalent.
    fn is_unused(&self, now: Instant) -> bool {
        let (burst_us, _) = self.owner.allowance();
        self.usage().bucket.wait(burst_us, now).is_zero()
    }
}
