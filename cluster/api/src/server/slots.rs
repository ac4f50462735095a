//! The connection slots of a port, and the choice of which connection to evict. The caller supplies the time.
//!
//! Unauthenticated connections, clients and nodes have separate pools, so that no class can take the slots of another.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::mem;
use std::net::SocketAddr;
use std::time::Duration;

use jam_engine::net::prefix::Prefix;
use tokio::time::Instant;

use super::proxies::Proxies;

/// The maximum number of unauthenticated connections on a port. Each of them authenticates or is closed within seconds.
pub const STRANGERS_MAX: usize = 1024;
/// The maximum number of client connections, unless `--max-connections` overrides it.
pub const CLIENTS_MAX: usize = 6912;
/// The maximum number of connections from nodes. Each node has about six to every other one.
pub(super) const NODES_MAX: usize = 1024;
/// An address with more unauthenticated connections than this is the first to lose one when all slots are taken. It is not a
/// hard limit, because a browser loads the page over six connections, and a whole party may be behind one address.
pub const STRANGERS_PER_ADDRESS: usize = 256;
/// How many of the oldest unauthenticated connections are examined for each new one, which bounds the cost of a flood.
const CANDIDATES_MAX: usize = 128;
/// When all slots are taken, an unauthenticated connection of this age may be evicted for a new one.
pub(super) const UNDISTURBED: Duration = Duration::from_secs(1);

/// What a connection has authenticated as.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Who {
    /// It has not authenticated yet.
    Stranger,
    /// It has met the requirements for clients.
    Client,
    /// It has presented a node's credentials.
    Node,
}

/// No slot is available for the connection.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Full;

/// The table of a port's connection slots. `V` is the handle through which an unauthenticated connection is evicted.
#[derive(Debug)]
pub struct Slots<V> {
    per_address: Option<usize>,
    proxies: Proxies,
    next: u64,
    /// Keyed by slot number, and so in order of arrival.
    strangers: BTreeMap<u64, Stranger<V>>,
    /// The number of unauthenticated connections of each address prefix.
    prefixes: BTreeMap<Prefix, usize>,
    clients: usize,
    pub(super) clients_max: usize,
    nodes: usize,
}

#[derive(Debug)]
struct Stranger<V> {
    prefix: Prefix,
    came: Instant,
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
    /// Creates an empty table. `per_address` limits the unauthenticated connections of one address. With `None`, an address may
    /// use all slots, as trusted `proxies` always may.
    pub fn new(per_address: Option<usize>, proxies: Proxies) -> Self {
        Self {
            per_address,
            proxies,
            next: 0,
            strangers: BTreeMap::new(),
            prefixes: BTreeMap::new(),
            clients: 0,
            clients_max: CLIENTS_MAX,
            nodes: 0,
        }
    }

    /// Returns when one more unauthenticated connection can be accepted, whose address is not known yet.
    pub fn room_at(&self, now: Instant) -> Instant {
        self.next_to_go().next().map_or(now, |(_, oldest)| oldest.came + UNDISTURBED)
    }

    /// Registers an unauthenticated connection. Returns its slot, and the connection that was evicted for it, if any.
    ///
    /// # Errors
    /// The address has reached its limit of unauthenticated connections.
    pub fn arrive(
        &mut self,
        from: SocketAddr,
        visit: V,
        now: Instant,
    ) -> Result<(Slot, Option<V>), Full> {
        let prefix = self.enter_prefix(from)?;
        let mut goes = None;
        let number = self.next_to_go().next().map(|(number, _)| *number);
        if let Some(oldest) = number.and_then(|number| self.strangers.remove(&number)) {
            self.leave_prefix(oldest.prefix);
            goes = Some(oldest.visit);
        }
        let number = self.next;
        self.next += 1;
        self.strangers.insert(number, Stranger { prefix, came: now, visit });
        Ok((Slot { number, who: Who::Stranger }, goes))
    }

    /// Moves an unauthenticated connection to the client address that a proxy has reported.
    ///
    /// # Errors
    /// That address has reached its limit of unauthenticated connections.
    pub fn comes_from(&mut self, slot: &Slot, from: SocketAddr) -> Result<(), Full> {
        if !self.strangers.contains_key(&slot.number) {
            return Ok(());
        }
        let prefix = self.enter_prefix(from)?;
        if let Some(stranger) = self.strangers.get_mut(&slot.number) {
            let proxy = mem::replace(&mut stranger.prefix, prefix);
            self.leave_prefix(proxy);
        }
        Ok(())
    }

    /// Moves a connection to the pool for `who`. A client may turn out to be a node, but no connection is ever demoted.
    ///
    /// # Errors
    /// That pool is full.
    pub fn admit(&mut self, slot: &mut Slot, who: Who) -> Result<(), Full> {
        match (slot.who, who) {
            (Who::Node, _) | (_, Who::Stranger) | (Who::Client, Who::Client) => return Ok(()),
            (_, Who::Client) if self.clients >= self.clients_max => return Err(Full),
            (_, Who::Node) if self.nodes >= NODES_MAX => return Err(Full),
            (_, Who::Client) => self.clients += 1,
            (_, Who::Node) => self.nodes += 1,
        }
        self.give_up(slot);
        slot.who = who;
        Ok(())
    }

    /// Frees the slot of a closed or evicted connection.
    pub fn leave(&mut self, slot: &Slot) {
        self.give_up(slot);
    }

    fn give_up(&mut self, slot: &Slot) {
        match slot.who {
            // An evicted connection has already been removed.
            Who::Stranger => {
                if let Some(stranger) = self.strangers.remove(&slot.number) {
                    self.leave_prefix(stranger.prefix);
                }
            }
            Who::Client => self.clients -= 1,
            Who::Node => self.nodes -= 1,
        }
    }

    /// Returns the unauthenticated connections of which one must be evicted before `from` can connect: its own, if it is at its
    /// limit. The list is empty if a slot is free.
    pub fn crowding(&self, from: SocketAddr) -> Vec<V>
    where
        V: Clone,
    {
        if !self.is_at_limit(from) {
            let oldest = self.next_to_go().take(CANDIDATES_MAX);
            return oldest.map(|(_, it)| it.visit.clone()).collect();
        }
        let prefix = Prefix::of(from.ip());
        self.strangers
            .values()
            .filter(|it| it.prefix == prefix)
            .map(|it| it.visit.clone())
            .collect()
    }

    /// While all slots are taken, yields the unauthenticated connections of the address that is furthest above its share, or
    /// all of them if no address is. The oldest come first.
    fn next_to_go(&self) -> impl Iterator<Item = (&u64, &Stranger<V>)> {
        let is_full = self.strangers.len() >= STRANGERS_MAX;
        let candidates = is_full.then(|| {
            let above = self.prefixes.iter().filter(|(_, count)| **count > STRANGERS_PER_ADDRESS);
            let crowded = above.max_by_key(|(_, count)| **count).map(|(prefix, _)| *prefix);
            self.strangers.iter().filter(move |(_, it)| crowded.is_none_or(|of| of == it.prefix))
        });
        candidates.into_iter().flatten()
    }

    fn enter_prefix(&mut self, from: SocketAddr) -> Result<Prefix, Full> {
        if self.is_at_limit(from) {
            return Err(Full);
        }
        let prefix = Prefix::of(from.ip());
        *self.prefixes.entry(prefix).or_default() += 1;
        Ok(prefix)
    }

    fn is_at_limit(&self, from: SocketAddr) -> bool {
        let limit = self.per_address.filter(|_| !self.proxies.trusts(from.ip()));
        let count = self.prefixes.get(&Prefix::of(from.ip())).copied().unwrap_or(0);
        limit.is_some_and(|limit| count >= limit)
    }

    fn leave_prefix(&mut self, prefix: Prefix) {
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
    async fn an_address_has_its_share_of_strangers() {
        let now = Instant::now();
        for (given, first, same, other, share) in [
            (Some(256), "10.0.0.1", "::ffff:10.0.0.1", "10.0.0.2", 256),
            (Some(256), "2001:db8::1", "2001:db8::ffff:2", "2001:db8:0:1::1", 256),
            (Some(3), "127.0.0.1", "127.0.0.1", "127.0.0.2", 3),
        ] {
            let mut slots = Slots::new(given, Proxies::default());
            let mut held: Vec<Slot> = (0..share)
                .map(|_| slots.arrive(address(first), (), now).expect("its share").0)
                .collect();
            assert_eq!(slots.arrive(address(same), (), now), Err(Full), "{same}");
            assert!(slots.arrive(address(other), (), now).is_ok(), "{other}");
            slots.admit(&mut held[0], Who::Client).expect("a place");
            assert!(slots.arrive(address(same), (), now).is_ok(), "a client is no stranger");
            slots.leave(&held[1]);
            assert!(slots.arrive(address(same), (), now).is_ok(), "one has left");
        }
    }

    #[tokio::test(start_paused = true)]
    async fn a_proxy_has_no_share_and_those_behind_it_have() {
        let now = Instant::now();
        let mut slots = Slots::new(Some(3), "10.0.0.1".parse().expect("a proxy"));
        let mut come = || slots.arrive(address("10.0.0.1"), (), now).expect("a place").0;
        let came: Vec<Slot> = (0..10).map(|_| come()).collect();
        let client = address("192.0.2.1");
        for slot in &came[..3] {
            assert_eq!(slots.comes_from(slot, client), Ok(()));
        }
        assert_eq!(slots.comes_from(&came[3], client), Err(Full));
        assert_eq!(slots.arrive(client, (), now), Err(Full), "nor without the proxy");
        slots.leave(&came[0]);
        assert_eq!(slots.comes_from(&came[3], client), Ok(()));
        came[1..].iter().for_each(|slot| slots.leave(slot));
        assert!(slots.prefixes.is_empty());
    }

    #[tokio::test(start_paused = true)]
    async fn this_machine_may_fill_the_place_for_strangers() {
        let mut slots = Slots::new(None, Proxies::default());
        let now = Instant::now();
        for _ in 0..STRANGERS_MAX {
            assert!(slots.arrive(address("127.0.0.1"), (), now).is_ok());
        }
        assert_eq!(slots.arrive(address("127.0.0.1"), (), now).map(|(_, goes)| goes), Ok(Some(())));
    }

    #[tokio::test(start_paused = true)]
    async fn an_address_above_its_share_makes_room_for_itself_and_for_others() {
        let mut slots = Slots::new(None, Proxies::default());
        let now = Instant::now();
        let crowded = ip(1);
        slots.arrive(ip(0), 0, now).expect("a slot");
        for number in 1..STRANGERS_MAX {
            assert_eq!(slots.arrive(crowded, number, now).expect("a slot").1, None);
        }
        assert!(!slots.crowding(ip(2)).contains(&0));
        let mut evicted = |from| slots.arrive(from, 0, now).expect("a slot").1;
        assert_eq!([crowded, ip(2), crowded].map(&mut evicted), [1, 2, 3].map(Some));
    }

    #[tokio::test(start_paused = true)]
    async fn who_came_first_makes_room_and_clients_stay() {
        let mut slots = Slots::new(None, Proxies::default());
        let now = Instant::now();
        let (mut client, _) = slots.arrive(ip(0), 0, now).expect("a place");
        slots.admit(&mut client, Who::Client).expect("a place");
        let came: Vec<Slot> = (1..=STRANGERS_MAX)
            .map(|number| slots.arrive(ip(number), number, now).expect("a place").0)
            .collect();
        let later = now + UNDISTURBED / 2;
        assert_eq!(slots.room_at(later), now + UNDISTURBED, "nobody is sent away at once");
        let (_, goes) = slots.arrive(ip(2000), 2000, now + UNDISTURBED).expect("a place");
        assert_eq!(goes, Some(1));
        // The evicted connection closes later.
        slots.leave(&came[0]);
        assert_eq!(slots.strangers.len(), STRANGERS_MAX);
        slots.leave(&came[1]);
        assert_eq!(slots.room_at(later), later);
    }

    #[tokio::test(start_paused = true)]
    async fn clients_and_nodes_have_places_of_their_own() {
        let mut slots = Slots::new(None, Proxies::default());
        let now = Instant::now();
        let mut enter = |who| {
            let (mut slot, _) = slots.arrive(ip(1), (), now).expect("a place");
            let admitted = slots.admit(&mut slot, who);
            if admitted.is_err() {
                slots.leave(&slot);
            }
            admitted.map(|()| slot)
        };
        let clients: Vec<Slot> =
            (0..CLIENTS_MAX).map(|_| enter(Who::Client).expect("in")).collect();
        assert_eq!(enter(Who::Client), Err(Full));
        let mut nodes: Vec<Slot> = (0..NODES_MAX).map(|_| enter(Who::Node).expect("in")).collect();
        assert_eq!(enter(Who::Node), Err(Full));
        slots.admit(&mut nodes[0], Who::Client).expect("it stays a node");
        slots.leave(&clients[0]);
        slots.leave(&nodes[0]);
        assert_eq!((slots.clients, slots.nodes), (CLIENTS_MAX - 1, NODES_MAX - 1));
    }
}
