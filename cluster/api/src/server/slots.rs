//! The connection slots of a port, and the choice of which connection to evict. The caller supplies
//! the time.
//!
//! Unauthenticated connections, clients and nodes have separate pools, so that no class can take
//! the slots of another.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::mem;
use std::net::SocketAddr;
use std::time::Duration;

use jam_engine::net::prefix::Prefix;
use tokio::time::Instant;

use super::proxies::Proxies;

/// The maximum number of unauthenticated connections on a port. Each of them authenticates or is
/// closed within seconds.
pub const UNAUTHENTICATED_MAX: usize = 1024;
/// The maximum number of client connections, unless `--max-connections` overrides it.
pub const CLIENTS_MAX: usize = 6912;
/// The maximum number of connections from nodes. Each node has about six to every other one.
pub(super) const NODES_MAX: usize = 1024;
/// An address with more unauthenticated connections than this is the first to lose one when all
/// slots are taken. It is not a hard limit, because a browser loads the page over six connections,
/// and a whole party may be behind one address.
pub const UNAUTHENTICATED_PER_ADDRESS: usize = 256;
/// How many of the oldest unauthenticated connections are examined for each new one, which bounds
/// the cost of a flood.
const CANDIDATES_MAX: usize = 128;
/// When all slots are taken, an unauthenticated connection of this age may be evicted for a new
/// one.
pub(super) const EVICTION_AGE_MIN: Duration = Duration::from_secs(1);

/// What a connection has authenticated as.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Who {
    /// It has not authenticated yet.
    Unauthenticated,
    /// It has met the requirements for clients.
    Client,
    /// It has presented a node's credentials.
    Node,
}

/// No slot is available for the connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Full;

/// The table of a port's connection slots. `V` is the handle through which an unauthenticated
/// connection is evicted.
#[derive(Debug)]
pub struct Slots<V> {
    per_address: Option<usize>,
    proxies: Proxies,
    next_number: u64,
    /// Keyed by slot number, and so in order of arrival.
    unauthenticated: BTreeMap<u64, Unauthenticated<V>>,
    /// The number of unauthenticated connections of each address prefix.
    prefixes: BTreeMap<Prefix, usize>,
    clients: usize,
    pub(super) clients_max: usize,
    nodes: usize,
}

#[derive(Debug)]
struct Unauthenticated<V> {
    prefix: Prefix,
    accepted_at: Instant,
    visit: V,
}

/// One connection's entry in [`Slots`].
#[derive(Debug, PartialEq, Eq)]
pub struct Slot {
    number: u64,
    who: Who,
}

impl Slot {
    /// Returns the class that the connection was admitted as.
    pub fn who(&self) -> Who {
        self.who
    }
}

impl<V> Slots<V> {
    /// Creates an empty table. `per_address` limits the unauthenticated connections of one address.
    /// With `None`, an address may use all slots, as trusted `proxies` always may.
    pub fn new(per_address: Option<usize>, proxies: Proxies) -> Self {
        Self {
            per_address,
            proxies,
            next_number: 0,
            unauthenticated: BTreeMap::new(),
            prefixes: BTreeMap::new(),
            clients: 0,
            clients_max: CLIENTS_MAX,
            nodes: 0,
        }
    }

    /// Returns when one more unauthenticated connection can be accepted, whose address is not known
    /// yet.
    pub fn capacity_at(&self, now: Instant) -> Instant {
        self.next_to_evict().map_or(now, |(_, oldest)| oldest.accepted_at + EVICTION_AGE_MIN)
    }

    /// Registers an unauthenticated connection. Returns its slot, and the connection that was
    /// evicted for it, if any.
    ///
    /// # Errors
    /// The address has reached its limit of unauthenticated connections.
    pub fn register(
        &mut self,
        from: SocketAddr,
        visit: V,
        now: Instant,
    ) -> Result<(Slot, Option<V>), Full> {
        let prefix = self.count_address(from)?;

        let mut evicted = None;
        let number = self.next_to_evict().map(|(number, _)| *number);
        if let Some(oldest) = number.and_then(|number| self.unauthenticated.remove(&number)) {
            self.uncount_address(oldest.prefix);
            evicted = Some(oldest.visit);
        }

        let number = self.next_number;
        self.next_number += 1;
        self.unauthenticated.insert(number, Unauthenticated { prefix, accepted_at: now, visit });
        Ok((Slot { number, who: Who::Unauthenticated }, evicted))
    }

    /// Moves an unauthenticated connection to the client address that a proxy has reported.
    ///
    /// # Errors
    /// That address has reached its limit of unauthenticated connections.
    pub fn set_client_address(&mut self, slot: &Slot, from: SocketAddr) -> Result<(), Full> {
        if !self.unauthenticated.contains_key(&slot.number) {
            return Ok(());
        }

        let prefix = self.count_address(from)?;
        if let Some(entry) = self.unauthenticated.get_mut(&slot.number) {
            let proxy = mem::replace(&mut entry.prefix, prefix);
            self.uncount_address(proxy);
        }
        Ok(())
    }

    /// Moves a connection to the pool for `who`. A client may turn out to be a node, but no
    /// connection is ever demoted.
    ///
    /// # Errors
    /// That pool is full.
    pub fn admit(&mut self, slot: &mut Slot, who: Who) -> Result<(), Full> {
        match (slot.who, who) {
            (Who::Node, _) | (_, Who::Unauthenticated) | (Who::Client, Who::Client) => {
                return Ok(());
            }
            (_, Who::Client) if self.clients >= self.clients_max => return Err(Full),
            (_, Who::Node) if self.nodes >= NODES_MAX => return Err(Full),
            (_, Who::Client) => self.clients += 1,
            (_, Who::Node) => self.nodes += 1,
        }

        self.remove_from_pool(slot);
        slot.who = who;
        Ok(())
    }

    /// Frees the slot of a closed or evicted connection.
    pub fn release(&mut self, slot: &Slot) {
        self.remove_from_pool(slot);
    }

    fn remove_from_pool(&mut self, slot: &Slot) {
        match slot.who {
            // An evicted connection has already been removed.
            Who::Unauthenticated => {
                if let Some(entry) = self.unauthenticated.remove(&slot.number) {
                    self.uncount_address(entry.prefix);
                }
            }
            Who::Client => self.clients -= 1,
            Who::Node => self.nodes -= 1,
        }
    }

    /// Returns the unauthenticated connections of which one must be evicted before `from` can
    /// connect: its own, if it is at its limit. The list is empty if a slot is free.
    pub fn eviction_candidates(&self, from: SocketAddr) -> Vec<V>
    where
        V: Clone,
    {
        if self.is_at_limit(from) {
            let prefix = Prefix::of(from.ip());
            let own = self.unauthenticated.values().filter(|entry| entry.prefix == prefix);
            return own.map(|entry| entry.visit.clone()).collect();
        }
        if !self.is_full() {
            return Vec::new();
        }

        let oldest = self.eviction_order().take(CANDIDATES_MAX);
        oldest.map(|(_, entry)| entry.visit.clone()).collect()
    }

    /// Whether all slots for unauthenticated connections are taken.
    fn is_full(&self) -> bool {
        self.unauthenticated.len() >= UNAUTHENTICATED_MAX
    }

    /// Returns the connection that a new one would evict, or `None` if a slot is free.
    fn next_to_evict(&self) -> Option<(&u64, &Unauthenticated<V>)> {
        if !self.is_full() {
            return None;
        }
        self.eviction_order().next()
    }

    /// Yields the unauthenticated connections of the address that is furthest above its share, or
    /// all of them if no address is. The oldest come first.
    fn eviction_order(&self) -> impl Iterator<Item = (&u64, &Unauthenticated<V>)> {
        let above_share =
            self.prefixes.iter().filter(|(_, count)| **count > UNAUTHENTICATED_PER_ADDRESS);
        let crowded = above_share.max_by_key(|(_, count)| **count).map(|(prefix, _)| *prefix);
        self.unauthenticated
            .iter()
            .filter(move |(_, entry)| crowded.is_none_or(|prefix| prefix == entry.prefix))
    }

    /// Counts one more unauthenticated connection of `from`, and returns the prefix that it is
    /// counted under.
    fn count_address(&mut self, from: SocketAddr) -> Result<Prefix, Full> {
        if self.is_at_limit(from) {
            return Err(Full);
        }
        let prefix = Prefix::of(from.ip());
        *self.prefixes.entry(prefix).or_default() += 1;
        Ok(prefix)
    }

    fn is_at_limit(&self, from: SocketAddr) -> bool {
        let Some(limit) = self.per_address else { return false };
        if self.proxies.trusts(from.ip()) {
            return false;
        }

        let count = self.prefixes.get(&Prefix::of(from.ip())).copied().unwrap_or(0);
        count >= limit
    }

    fn uncount_address(&mut self, prefix: Prefix) {
        if let Entry::Occupied(mut present) = self.prefixes.entry(prefix) {
            *present.get_mut() -= 1;
            if *present.get() == 0 {
                present.remove();
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::net::IpAddr;

    use super::*;

    fn address(ip: &str) -> SocketAddr {
        (ip.parse::<IpAddr>().expect("an address"), 4000).into()
    }

    fn ip(number: usize) -> SocketAddr {
        address(&format!("10.0.{}.{}", number / 250, number % 250))
    }

    #[tokio::test(start_paused = true)]
    async fn unauthenticated_connections_are_limited_per_address() {
        let now = Instant::now();
        for (given, first, same, other, share) in [
            (Some(256), "10.0.0.1", "::ffff:10.0.0.1", "10.0.0.2", 256),
            (Some(256), "2001:db8::1", "2001:db8::ffff:2", "2001:db8:0:1::1", 256),
            (Some(3), "127.0.0.1", "127.0.0.1", "127.0.0.2", 3),
        ] {
            let mut slots = Slots::new(given, Proxies::default());
            let mut held: Vec<Slot> = (0..share)
                .map(|_| slots.register(address(first), (), now).expect("within the limit").0)
                .collect();
            assert_eq!(slots.register(address(same), (), now), Err(Full), "{same}");
            assert!(slots.register(address(other), (), now).is_ok(), "{other}");

            slots.admit(&mut held[0], Who::Client).expect("a slot");
            assert!(
                slots.register(address(same), (), now).is_ok(),
                "a client does not count as unauthenticated"
            );

            slots.release(&held[1]);
            assert!(slots.register(address(same), (), now).is_ok(), "a slot was released");
        }
    }

    #[tokio::test(start_paused = true)]
    async fn the_limit_applies_to_the_clients_of_a_proxy_and_not_to_the_proxy() {
        let now = Instant::now();
        let mut slots = Slots::new(Some(3), "10.0.0.1".parse().expect("a proxy"));
        let mut connect = || slots.register(address("10.0.0.1"), (), now).expect("a slot").0;
        let held: Vec<Slot> = (0..10).map(|_| connect()).collect();

        let client = address("192.0.2.1");
        for slot in &held[..3] {
            assert_eq!(slots.set_client_address(slot, client), Ok(()));
        }
        assert_eq!(slots.set_client_address(&held[3], client), Err(Full));
        assert_eq!(slots.register(client, (), now), Err(Full), "nor without the proxy");

        slots.release(&held[0]);
        assert_eq!(slots.set_client_address(&held[3], client), Ok(()));

        for slot in &held[1..] {
            slots.release(slot);
        }
        assert!(slots.prefixes.is_empty());
    }

    #[tokio::test(start_paused = true)]
    async fn without_a_limit_one_address_may_take_all_unauthenticated_slots() {
        let mut slots = Slots::new(None, Proxies::default());
        let now = Instant::now();
        for _ in 0..UNAUTHENTICATED_MAX {
            assert!(slots.register(address("127.0.0.1"), (), now).is_ok());
        }
        assert_eq!(
            slots.register(address("127.0.0.1"), (), now).map(|(_, evicted)| evicted),
            Ok(Some(()))
        );
    }

    #[tokio::test(start_paused = true)]
    async fn an_address_above_its_share_is_evicted_first() {
        let mut slots = Slots::new(None, Proxies::default());
        let now = Instant::now();
        let crowded = ip(1);
        slots.register(ip(0), 0, now).expect("a slot");
        for number in 1..UNAUTHENTICATED_MAX {
            assert_eq!(slots.register(crowded, number, now).expect("a slot").1, None);
        }

        assert!(!slots.eviction_candidates(ip(2)).contains(&0));
        let mut evicted = |from| slots.register(from, 0, now).expect("a slot").1;
        assert_eq!([crowded, ip(2), crowded].map(&mut evicted), [1, 2, 3].map(Some));
    }

    #[tokio::test(start_paused = true)]
    async fn the_oldest_unauthenticated_connection_is_evicted_and_clients_stay() {
        let mut slots = Slots::new(None, Proxies::default());
        let now = Instant::now();
        let (mut client, _) = slots.register(ip(0), 0, now).expect("a slot");
        slots.admit(&mut client, Who::Client).expect("a slot");
        let held: Vec<Slot> = (1..=UNAUTHENTICATED_MAX)
            .map(|number| slots.register(ip(number), number, now).expect("a slot").0)
            .collect();

        let later = now + EVICTION_AGE_MIN / 2;
        assert_eq!(
            slots.capacity_at(later),
            now + EVICTION_AGE_MIN,
            "a new connection is not evicted"
        );

        let (_, evicted) = slots.register(ip(2000), 2000, now + EVICTION_AGE_MIN).expect("a slot");
        assert_eq!(evicted, Some(1));

        // The evicted connection closes later.
        slots.release(&held[0]);
        assert_eq!(slots.unauthenticated.len(), UNAUTHENTICATED_MAX);
        slots.release(&held[1]);
        assert_eq!(slots.capacity_at(later), later);
    }

    #[tokio::test(start_paused = true)]
    async fn clients_and_nodes_have_separate_pools() {
        let mut slots = Slots::new(None, Proxies::default());
        let now = Instant::now();
        let mut enter = |who| {
            let (mut slot, _) = slots.register(ip(1), (), now).expect("a slot");
            let admitted = slots.admit(&mut slot, who);
            if admitted.is_err() {
                slots.release(&slot);
            }
            admitted.map(|()| slot)
        };

        let clients: Vec<Slot> =
            (0..CLIENTS_MAX).map(|_| enter(Who::Client).expect("a slot")).collect();
        assert_eq!(enter(Who::Client), Err(Full));
        let mut nodes: Vec<Slot> =
            (0..NODES_MAX).map(|_| enter(Who::Node).expect("a slot")).collect();
        assert_eq!(enter(Who::Node), Err(Full));

        slots.admit(&mut nodes[0], Who::Client).expect("it stays a node");
        slots.release(&clients[0]);
        slots.release(&nodes[0]);
        assert_eq!((slots.clients, slots.nodes), (CLIENTS_MAX - 1, NODES_MAX - 1));
    }
}
