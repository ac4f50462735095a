//! The nodes that a listener knows: the servers it was given, and those that they told it of since.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use arc_swap::ArcSwap;
use jam_link::{Address, first_success};
use tokio::sync::watch;
use tokio::time::Instant;

use crate::net::connection::{Dialer, NodeClient};

/// A node that was not up to date is asked after the others for so long.
const SHUN_FOR: Duration = Duration::from_secs(10);

/// Shared by all that needs any node.
pub struct NodeDirectory {
    dialer: Dialer,
    addresses: ArcSwap<Vec<Address>>,
    /// The members, as the leader listed them last.
    members: watch::Sender<Vec<Address>>,
    next: AtomicUsize,
    /// Nodes that were not up to date, with when.
    shunned: Mutex<BTreeMap<Address, Instant>>,
}

impl NodeDirectory {
    /// Starting at a random one, so that many listeners spread over the nodes.
    pub fn new(dialer: Dialer, addresses: Vec<Address>) -> Arc<Self> {
        let next = AtomicUsize::new(rand::random_range(0..addresses.len().max(1)));
        Arc::new(Self {
            dialer,
            addresses: ArcSwap::from_pointee(addresses),
            members: watch::Sender::default(),
            next,
            shunned: Mutex::default(),
        })
    }

    /// All of them.
    pub fn all(&self) -> Arc<Vec<Address>> {
        self.addresses.load_full()
    }

    /// One more was heard of.
    pub fn learn(&self, address: Address) {
        if self.addresses.load().contains(&address) {
            return;
        }
        self.addresses.rcu(|known| {
            let mut more = Vec::clone(known);
            if !more.contains(&address) {
                more.push(address.clone());
            }
            more
        });
    }

    /// Adopts the leader's list of members, which arrived from `source`, and forgets former members.
    ///
    /// An address that no member ever had stays, because it may be a proxy's. An older node sends an empty list.
    pub(crate) fn set_members(&self, members: Vec<Address>, source: &Address) {
        if members.is_empty() || *self.members.borrow() == members {
            return;
        }
        let former = self.members.send_replace(members.clone());
        self.addresses.rcu(|known| {
            let mut all = Vec::clone(known);
            all.retain(|it| it == source || members.contains(it) || !former.contains(it));
            add_missing(&mut all, &members);
            all
        });
    }

    /// Writes each change of the members to the saved login, if there is one.
    pub(crate) async fn keep_login_current(self: Arc<Self>) {
        let Some(login) = self.dialer.login() else { return };
        let mut changes = self.members.subscribe();
        changes.mark_changed();
        while changes.changed().await.is_ok() {
            let members = changes.borrow_and_update().iter().map(Address::to_string).collect();
            login.save_nodes(members).await;
        }
    }

    /// How connections are opened.
    pub fn dialer(&self) -> &Dialer {
        &self.dialer
    }

    /// All of them, each time beginning with another one. Those that were not up to date just now come last.
    pub fn in_turn(&self) -> Vec<Address> {
        let mut order = Vec::clone(&self.all());
        let turn = self.next.fetch_add(1, Ordering::Relaxed);
        if !order.is_empty() {
            let first = turn % order.len();
            order.rotate_left(first);
        }
        let now = Instant::now();
        let mut shunned = self.shunned();
        shunned.retain(|_, since| now.saturating_duration_since(*since) < SHUN_FOR);
        order.sort_by_key(|address| shunned.contains_key(address));
        order
    }

    /// This one is not up to date.
    pub fn shun(&self, address: &Address) {
        self.shunned().insert(address.clone(), Instant::now());
    }

    /// A connection to one of them, each time to another; `None`: none answered. One that does not does not hold up the rest.
    pub async fn dial_next(&self) -> Option<NodeClient> {
        let order = self.in_turn();
        let attempts: Vec<_> = order.iter().map(|address| self.dialer.dial(address)).collect();
        first_success(attempts).await.ok()
    }

    fn shunned(&self) -> MutexGuard<'_, BTreeMap<Address, Instant>> {
        self.shunned.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Appends the addresses that `all` lacks.
pub(crate) fn add_missing(all: &mut Vec<Address>, more: &[Address]) {
    for address in more {
        if !all.contains(address) {
            all.push(address.clone());
        }
    }
}

/// The valid ones among addresses that a node has sent.
pub(crate) fn parse_all(addresses: &[String]) -> Vec<Address> {
    addresses.iter().filter_map(|address| Address::parse(address).ok()).collect()
}

#[cfg(test)]
mod tests {
    use jam_link::Bearer;
    use jam_world::World;

    use super::*;

    #[test]
    fn members_come_and_go_and_a_proxy_stays() {
        let list = |text: &str| text.parse::<jam_link::Addresses>().expect("addresses").0;
        let nodes =
            NodeDirectory::new(Dialer::new(World::real(), Bearer::default()), list("proxy:1 a:1"));
        for (members, source, known) in [
            ("a:1 b:1", "a:1", "proxy:1 a:1 b:1"),
            ("", "a:1", "proxy:1 a:1 b:1"),
            ("b:1 c:1", "b:1", "proxy:1 b:1 c:1"),
            ("renamed:1", "b:1", "proxy:1 b:1 renamed:1"),
        ] {
            nodes.set_members(list(members), &list(source)[0]);
            assert_eq!(*nodes.all(), list(known), "{members}");
        }
    }

    #[test]
    fn each_one_has_its_turn_and_the_outdated_come_last() {
        let addresses: Vec<Address> = (1..=3)
            .map(|port| Address::parse(&format!("127.0.0.1:{port}")).expect("an address"))
            .collect();
        let nodes =
            NodeDirectory::new(Dialer::new(World::real(), Bearer::default()), addresses.clone());
        let firsts: Vec<Address> = (0..3).map(|_| nodes.in_turn().swap_remove(0)).collect();
        assert!(addresses.iter().all(|address| firsts.contains(address)), "{firsts:?}");
        nodes.shun(&addresses[1]);
        for _ in 0..3 {
            let order = nodes.in_turn();
            assert_eq!((order.len(), &order[2]), (3, &addresses[1]));
        }
    }
}
