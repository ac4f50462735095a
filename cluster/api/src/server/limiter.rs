//! Admits new connections to a port. It limits the accept rate, and shares the table of [`Slots`]
//! among the connections.

use std::net::SocketAddr;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use jam_engine::task::bucket::Bucket;
use jam_engine::task::lock;
use tokio::sync::Notify;
use tokio::time::{Instant, sleep_until};

use super::proxies::Proxies;
use super::slots::{Full, Slot, Slots, Who};
use super::visit::{CloseReason, Visit};

/// The burst and the sustained rate of accepted connections. Setting one up takes a quarter of a
/// millisecond on the thread that serves all the others, so a client that opens a thousand must not
/// get that time all at once.
const ACCEPT_BURST: u32 = 32;
const ACCEPT_EVERY: Duration = Duration::from_millis(1);

/// Limits the connections of one port.
pub struct Limiter {
    slots: Mutex<Slots<Arc<Visit>>>,
    accept_rate: Mutex<Bucket>,
    slot_freed: Notify,
}

impl Limiter {
    /// Creates a limiter without connections. See [`Slots::new`] for the arguments.
    pub fn new(per_address: Option<usize>, proxies: Proxies) -> Self {
        let accept_rate = Bucket::new(ACCEPT_BURST, ACCEPT_EVERY, Instant::now());
        let slots = Slots::new(per_address, proxies);
        Self {
            slots: Mutex::new(slots),
            accept_rate: Mutex::new(accept_rate),
            slot_freed: Notify::new(),
        }
    }

    pub(super) fn limit_clients(&self, clients_max: usize) {
        self.slots().clients_max = clients_max;
    }

    /// Waits until another connection may be accepted.
    pub async fn wait_for_capacity(&self) {
        loop {
            let now = Instant::now();
            let slot_free_at = self.slots().capacity_at(now);
            let rate_allows_at = now + lock(&self.accept_rate).wait(1, now);
            let at = slot_free_at.max(rate_allows_at);
            if at <= now {
                return;
            }

            tokio::select! {
                () = self.slot_freed.notified() => {}
                () = sleep_until(at) => {}
            }
        }
    }

    /// Registers a new connection as unauthenticated, and evicts another one if that is necessary.
    ///
    /// # Errors
    /// The address has reached its limit of unauthenticated connections.
    pub fn register(self: &Arc<Self>, from: SocketAddr) -> Result<Arc<Visit>, Full> {
        let now = Instant::now();
        lock(&self.accept_rate).reserve(1, now);
        self.evict_idle(from, now);

        let visit = Arc::new(Visit::new(self.clone(), now));
        let (slot, evicted) = self.slots().register(from, visit.clone(), now)?;
        visit.set_slot(slot);
        if let Some(evicted) = evicted {
            evicted.close(CloseReason::MakesRoom);
        }
        Ok(visit)
    }

    /// If there is no slot for `from`, closes the unauthenticated connection that has been idle
    /// longest. Those that were served are evicted first, because a browser retries a request that
    /// fails on a reused connection, but not on a new one.
    pub(super) fn evict_idle(&self, from: SocketAddr, now: Instant) {
        // A visit locks the slots while it holds its own lock, so the slots must be unlocked before
        // any visit is called.
        let candidates = self.slots().eviction_candidates(from);
        let idle = candidates.iter().filter_map(|visit| Some((visit.idle_since(now)?, visit)));
        let first = idle.min_by_key(|(since, visit)| (!visit.has_had_request(), *since));
        if let Some((_, visit)) = first {
            visit.evict();
        }
    }

    /// See [`Slots::set_client_address`].
    pub(super) fn set_client_address(&self, slot: &Slot, from: SocketAddr) -> Result<(), Full> {
        self.slots().set_client_address(slot, from)
    }

    /// Calls [`Slots::admit`], and returns the resulting class of the connection.
    pub(super) fn admit(&self, slot: &mut Slot, who: Who) -> Result<Who, Full> {
        let admitted = self.slots().admit(slot, who);
        self.slot_freed.notify_one();
        admitted.map(|()| slot.who())
    }

    /// Frees the slot of a closed or evicted connection.
    pub(super) fn release(&self, slot: &Slot) {
        self.slots().release(slot);
        self.slot_freed.notify_one();
    }

    fn slots(&self) -> MutexGuard<'_, Slots<Arc<Visit>>> {
        lock(&self.slots)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn idle_connections_of_an_address_are_evicted_and_busy_ones_stay() {
        let limiter = Arc::new(Limiter::new(Some(2), Proxies::default()));
        let register = || limiter.register(([192, 0, 2, 1], 1).into());
        let [busy, idle] = [(); 2].map(|()| register().expect("within the limit"));
        assert!(register().is_err(), "both may be about to send a request");

        let _open = busy.enter(Who::Unauthenticated, 1).expect("a request");
        drop(idle.enter(Who::Unauthenticated, 1).expect("a request"));
        let silent = register().expect("in place of the idle one");
        assert_eq!(idle.close_requested().await, CloseReason::MakesRoom);
        assert!(register().is_err());

        tokio::time::advance(Duration::from_secs(1)).await;
        assert!(register().is_ok());
        assert_eq!(silent.close_requested().await, CloseReason::MakesRoom);
    }
}
