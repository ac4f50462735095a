//! The nodes that a listener knows: the servers that it was given, and those that they have
//! reported since.

mod home;
mod ranking;

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use arc_swap::ArcSwap;
use jam_link::{Address, NoAnswer, first_success};
use jam_proto::node_id;
use jam_proto::wire::v1::{ClusterStatusReply, ClusterStatusRequest, TimeReply};
use tokio::sync::watch;
use tokio::time::{Instant, timeout};

use crate::net::connection::addresses::add_missing;
use crate::net::connection::{Dialer, NodeClient};

pub(crate) use home::Departure;
use home::{Home, SoundConnection};
pub use ranking::Ranked;
use ranking::Ranking;

/// How long a new connection may stay silent before it is used all the same. The link may be slow.
const FIRST_ANSWER_TIMEOUT: Duration = Duration::from_secs(2);

/// The known nodes. All parts of a listener that need a node share it.
pub struct NodeDirectory {
    dialer: Dialer,
    addresses: ArcSwap<Vec<Address>>,
    /// The members, as the leader listed them last.
    members: watch::Sender<Vec<Address>>,
    next: AtomicUsize,
    ranking: Mutex<Ranking>,
    home: watch::Sender<Option<Home>>,
    /// The open connections for fetching sound.
    sound: Mutex<BTreeMap<Address, SoundConnection>>,
}

impl NodeDirectory {
    /// Creates a directory whose rotation starts at a random node, so that many listeners spread
    /// over the nodes.
    pub fn new(dialer: Dialer, addresses: Vec<Address>) -> Arc<Self> {
        let next = AtomicUsize::new(rand::random_range(0..addresses.len().max(1)));
        Arc::new(Self {
            dialer,
            addresses: ArcSwap::from_pointee(addresses),
            members: watch::Sender::default(),
            next,
            ranking: Mutex::default(),
            home: watch::Sender::default(),
            sound: Mutex::default(),
        })
    }

    /// Learns the roles from a status. If the first address is an edge's, that edge is preferred
    /// from now on.
    pub(super) fn note_status(&self, status: &ClusterStatusReply) {
        let mut ranking = self.ranking();
        for node in &status.nodes {
            let Ok(address) = Address::parse(&node.address) else { continue };
            if node.id == status.leader {
                ranking.leader = Some((node.id, address.clone()));
            }
            if !node.alive || node.is_drained {
                ranking.failed.insert(address.clone(), Instant::now());
            }
            ranking.ids.insert(address, node.id);
        }

        let Some(first) = self.all().first().cloned() else { return };
        let id = ranking.ids.get(&first).copied().unwrap_or(status.answered_by);
        if node_id::is_edge(id) {
            ranking.ids.insert(first.clone(), id);
            ranking.entry = Some(first);
        }
    }

    /// Learns the roles from a reply that came from `source`.
    pub(crate) fn note_reply(&self, source: &Address, reply: &TimeReply) {
        let mut ranking = self.ranking();
        for (member, id) in reply.members.iter().zip(&reply.member_ids) {
            if let Ok(address) = Address::parse(member) {
                ranking.ids.entry(address).or_insert(*id);
            }
        }
        ranking.ids.insert(source.clone(), reply.node);
        if node_id::is_edge(reply.node) && self.all().first() == Some(source) {
            ranking.entry.get_or_insert_with(|| source.clone());
        }

        if let Ok(leader) = Address::parse(&reply.leader_address) {
            self.learn(leader.clone());
            ranking.leader = Some((reply.leader, leader));
        }
    }

    /// The leader that was named last.
    pub(crate) fn leader(&self) -> Option<Ranked> {
        let ranking = self.ranking();
        ranking.leader.as_ref().map(|(_, address)| ranking.describe(address))
    }

    pub(crate) fn describe(&self, address: &Address) -> Ranked {
        self.ranking().describe(address)
    }

    /// All nodes, best first.
    pub fn ranked(&self) -> Vec<Ranked> {
        let home = self.home.borrow().as_ref().map(|home| home.address.clone());
        self.ranking().sort(&self.all(), home.as_ref())
    }

    /// The addresses of [`Self::ranked`].
    pub(crate) fn best_first(&self) -> Vec<Address> {
        self.ranked().into_iter().map(|node| node.address).collect()
    }

    /// All known addresses.
    pub fn all(&self) -> Arc<Vec<Address>> {
        self.addresses.load_full()
    }

    /// Adds an address, unless it is known already.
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

    /// Adopts the leader's list of members, which arrived from `source`, and forgets former
    /// members.
    ///
    /// An address that no member ever had stays, because it may be a proxy's.
    pub(crate) fn set_members(&self, members: Vec<Address>, source: &Address) {
        if members.is_empty() || *self.members.borrow() == members {
            return;
        }

        let former = self.members.send_replace(members.clone());
        self.addresses.rcu(|known| {
            let mut all = Vec::clone(known);
            all.retain(|address| {
                address == source || members.contains(address) || !former.contains(address)
            });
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

    /// All addresses in round-robin order: each call starts with another one. Those that were
    /// [shunned](Self::shun) recently come last.
    pub fn in_turn(&self) -> Vec<Address> {
        let mut order = Vec::clone(&self.all());
        let turn = self.next.fetch_add(1, Ordering::Relaxed);
        if !order.is_empty() {
            let first = turn % order.len();
            order.rotate_left(first);
        }
        order.sort_by_cached_key(|address| self.is_shunned(address));
        order
    }

    /// Ranks a node last for a while, because it has failed or is not up to date.
    pub fn shun(&self, address: &Address) {
        self.ranking().failed.insert(address.clone(), Instant::now());
    }

    /// The listener's connection to its home node. Without one, it opens a new connection, each
    /// time to another node. Returns `None` if no node answers.
    pub async fn dial_next(&self) -> Option<NodeClient> {
        match self.home() {
            Some(home) => Some(home),
            None => self.dial_other().await,
        }
    }

    /// A new connection, each time to another node. One that does not answer does not hold up the
    /// rest.
    pub async fn dial_other(&self) -> Option<NodeClient> {
        let order = self.in_turn();
        let attempts: Vec<_> = order.iter().map(|address| self.reach(address)).collect();
        first_success(attempts).await.ok()
    }

    /// Connects to a node and waits for any answer, because the system of a frozen node still
    /// accepts connections.
    async fn reach(&self, address: &Address) -> Result<NodeClient, NoAnswer> {
        let node = self.dialer.dial(address).await?;
        // A refusal is an answer too, and the caller handles a node that stays silent.
        let _ = timeout(FIRST_ANSWER_TIMEOUT, node.cluster().status(ClusterStatusRequest {})).await;
        Ok(node)
    }

    fn is_shunned(&self, address: &Address) -> bool {
        self.describe(address).is_shunned
    }

    fn ranking(&self) -> MutexGuard<'_, Ranking> {
        self.ranking.lock().unwrap_or_else(PoisonError::into_inner)
    }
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
    fn addresses_rotate_and_shunned_ones_come_last() {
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
