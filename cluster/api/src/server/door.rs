//! Admits new connections to a port. It limits the accept rate, and shares the table of [`Slots`] among the connections.

use std::net::SocketAddr;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use jam_engine::task::bucket::Bucket;
use tokio::sync::Notify;
use tokio::time::{Instant, sleep_until};

use super::proxies::Proxies;
use super::slots::{Full, Slot, Slots, Who};
use super::visit::{End, Visit};

/// The burst and the sustained rate of accepted connections. Setting one up takes a quarter of a millisecond on the thread that
/// serves all the others, so a client that opens a thousand must not get that time all at once.
const ARRIVALS_BURST: u32 = 32;
const ARRIVAL_EVERY: Duration = Duration::from_millis(1);

/// Limits the connections of one port.
pub struct Door {
    slots: Mutex<Slots<Arc<Visit>>>,
    arrivals: Mutex<Bucket>,
    left: Notify,
}

impl Door {
    /// Creates a limiter without connections. See [`Slots::new`] for the arguments.
    pub fn new(strangers_per_address: Option<usize>, proxies: Proxies) -> Self {
        let arrivals = Bucket::new(ARRIVALS_BURST, ARRIVAL_EVERY, Instant::now());
        let slots = Slots::new(strangers_per_address, proxies);
        Self { slots: Mutex::new(slots), arrivals: Mutex::new(arrivals), left: Notify::new() }
    }

    pub(super) fn limit_clients(&self, clients_max: usize) {
        self.slots().clients_max = clients_max;
    }

    /// Waits until another connection may be accepted.
    pub async fn room(&self) {
        loop {
            let now = Instant::now();
            let at = self.slots().room_at(now).max(now + self.arrivals().wait(1, now));
            if at <= now {
                return;
            }
            tokio::select! {
                () = self.left.notified() => {}
                () = sleep_until(at) => {}
            }
        }
    }

    /// Registers a new connection as unauthenticated, and evicts another one if that is necessary.
    ///
    /// # Errors
    /// The address has reached its limit of unauthenticated connections.
    pub fn arrive(self: &Arc<Self>, from: SocketAddr) -> Result<Arc<Visit>, Full> {
        let now = Instant::now();
        self.arrivals().reserve(1, now);
        self.evict_idle(from, now);
        let visit = Arc::new(Visit::new(self.clone(), now));
        let (slot, goes) = self.slots().arrive(from, visit.clone(), now)?;
        visit.takes(slot);
        if let Some(goes) = goes {
            goes.end(End::MakesRoom);
        }
        Ok(visit)
    }

    /// If there is no slot for `from`, closes the unauthenticated connection that has been idle longest. Those that were served
    /// are evicted first, because a browser retries a request that fails on a reused connection, but not on a new one.
    pub(super) fn evict_idle(&self, from: SocketAddr, now: Instant) {
        // A visit locks the slots while it holds its own lock, so the slots must be unlocked before any visit is called.
        let crowding = self.slots().crowding(from);
        let idle = crowding.iter().filter_map(|visit| Some((visit.idle_since(now)?, visit)));
        if let Some((_, visit)) = idle.min_by_key(|(since, visit)| (!visit.has_asked(), *since)) {
            visit.evict();
        }
    }

    /// See [`Slots::set_client_address`].
    pub(super) fn comes_from(&self, slot: &Slot, from: SocketAddr) -> Result<(), Full> {
        self.slots().comes_from(slot, from)
    }

    /// Calls [`Slots::admit`], and returns the resulting class of the connection.
    pub(super) fn admit(&self, slot: &mut Slot, who: Who) -> Result<Who, Full> {
        let admitted = self.slots().admit(slot, who);
        self.left.notify_one();
        admitted.map(|()| slot.who())
    }

    /// Frees the slot of a closed or evicted connection.
    pub(super) fn leave(&self, slot: &Slot) {
        self.slots().leave(slot);
        self.left.notify_one();
    }

    fn arrivals(&self) -> MutexGuard<'_, Bucket> {
        self.arrivals.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn slots(&self) -> MutexGuard<'_, Slots<Arc<Visit>>> {
        self.slots.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test(start_paused = true)]
    async fn idle_connections_of_an_address_give_way_and_busy_ones_stay() {
        let door = Arc::new(Door::new(Some(2), Proxies::default()));
        let arrive = || door.arrive(([192, 0, 2, 1], 1).into());
        let [busy, idle] = [(); 2].map(|()| arrive().expect("within the limit"));
        assert!(arrive().is_err(), "both may be about to send a request");
        let _open = busy.enter(Who::Stranger, 1).expect("a request");
        drop(idle.enter(Who::Stranger, 1).expect("a request"));
        let silent = arrive().expect("in place of the idle one");
        assert_eq!(idle.ended().await, End::MakesRoom);
        assert!(arrive().is_err());
        tokio::time::advance(Duration::from_secs(1)).await;
        assert!(arrive().is_ok());
        assert_eq!(silent.ended().await, End::MakesRoom);
    }
}
