//! The links of a run, one from each dialler to each node, and the faults that affect them.

use std::collections::BTreeMap;
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;

use jam_link::Detours;
use jam_link::tls::Connector;
use jam_world::World;

use super::fault::{Direction, Others};
use super::links::{End, Gate, Link, LinkCondition};

/// A participant that opens connections to the nodes.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Dialler {
    /// The node with this node id.
    Node(u64),
    /// The client with this name.
    Client(String),
}

/// All links of a run.
pub struct ProxyMesh {
    seed: u64,
    /// The port at which each node serves clients, in the order of the node ids, which start at 1.
    ports: Vec<u16>,
    /// The port at which each node serves the other nodes.
    peer_ports: Vec<u16>,
    /// The key is the dialler and the id of the target node.
    links: BTreeMap<(Dialler, u64), MeshLink>,
    /// The TLS connector for clients within this process, if the nodes use TLS.
    pub connector: Option<Arc<Connector>>,
}

/// A link with its active faults.
struct MeshLink {
    link: Link,
    /// The effect of each fault, by fault number.
    faults: BTreeMap<usize, Effect>,
}

/// What one fault does to a link.
#[derive(Default)]
struct Effect {
    /// The condition from the dialler to the target.
    there: LinkCondition,
    /// The condition from the target to the dialler.
    back: LinkCondition,
}

impl Effect {
    fn symmetric(condition: LinkCondition) -> Self {
        Self { there: condition.clone(), back: condition }
    }
}

fn local(port: u16) -> SocketAddr {
    (Ipv4Addr::LOCALHOST, port).into()
}

impl ProxyMesh {
    /// A mesh without links yet, for nodes that listen on these ports of 127.0.0.1. `peer_ports`
    /// are their ports for each other, if they have separate ones.
    pub fn new(seed: u64, ports: Vec<u16>, peer_ports: Option<Vec<u16>>) -> Self {
        let peer_ports = peer_ports.unwrap_or_else(|| ports.clone());
        Self { seed, ports, peer_ports, links: BTreeMap::new(), connector: None }
    }

    /// Where a node listens for clients.
    pub fn address(&self, node_id: u64) -> String {
        local(self.ports[node_id as usize - 1]).to_string()
    }

    /// Where a node listens for the others.
    pub fn peer_address(&self, node_id: u64) -> String {
        local(self.peer_ports[node_id as usize - 1]).to_string()
    }

    /// Where all nodes listen for each other, in the order of their ids.
    pub fn peer_addresses(&self) -> Vec<String> {
        self.node_ids().map(|node_id| self.peer_address(node_id)).collect()
    }

    /// Where all nodes listen for clients, in the order of their ids.
    pub fn addresses(&self) -> Vec<String> {
        self.node_ids().map(|node_id| self.address(node_id)).collect()
    }

    fn node_ids(&self) -> impl Iterator<Item = u64> + use<> {
        1..=self.ports.len() as u64
    }

    /// Opens a link from a dialler to each node. Returns the value of `--connect-to` that routes
    /// its connections over these links.
    ///
    /// # Errors
    /// If there is no port left.
    pub async fn connect(&mut self, dialler: &Dialler) -> std::io::Result<String> {
        let mut detours = Vec::new();
        for node_id in self.node_ids().filter(|node_id| *dialler != Dialler::Node(*node_id)) {
            let ports = match dialler {
                Dialler::Node(_) => &self.peer_ports,
                Dialler::Client(_) => &self.ports,
            };
            let target = local(ports[node_id as usize - 1]);
            let link = Link::open(&format!("{dialler:?} to {node_id}"), target, self.seed).await?;
            detours.push(format!("{target}={}", link.address()));
            let entry = MeshLink { link, faults: BTreeMap::new() };
            self.links.insert((dialler.clone(), node_id), entry);
        }
        Ok(detours.join(","))
    }

    /// Like [`Self::connect`], for a client within this process. Returns the [`World`] that the
    /// client must use.
    ///
    /// # Errors
    /// If there is no port left.
    pub async fn connect_here(&mut self, name: &str) -> std::io::Result<World> {
        let detours = self.connect(&Dialler::Client(name.to_owned())).await?;
        let detours: Detours = detours.parse().map_err(std::io::Error::other)?;
        Ok(self.encrypted(detours.apply_to(World::real())))
    }

    /// A [`World`] that reaches the nodes directly, bypassing all links.
    pub fn past_links(&self) -> World {
        self.encrypted(World::real())
    }

    fn encrypted(&self, world: World) -> World {
        match &self.connector {
            Some(connector) => connector.clone().apply_to(world),
            None => world,
        }
    }

    /// Drops the traffic between a node and some of its peers.
    pub fn cut(&mut self, fault: usize, node_id: u64, direction: Direction, others: Others) {
        let condition = |is_cut: bool| {
            if is_cut { LinkCondition::blackhole() } else { LinkCondition::default() }
        };
        let cuts_inbound = matches!(direction, Direction::Both | Direction::In);
        let cuts_outbound = matches!(direction, Direction::Both | Direction::Out);

        self.change_links_of(node_id, others, |entry, node_end| {
            let inbound = condition(cuts_inbound);
            let outbound = condition(cuts_outbound);
            let effect = match node_end {
                End::Dialler => Effect { there: outbound, back: inbound },
                End::Target => Effect { there: inbound, back: outbound },
            };
            entry.faults.insert(fault, effect);
        });
    }

    /// Partitions two nodes from each other.
    pub fn part(&mut self, fault: usize, one: u64, other: u64) {
        for (from, to) in [(one, other), (other, one)] {
            if let Some(entry) = self.links.get_mut(&(Dialler::Node(from), to)) {
                entry.faults.insert(fault, Effect::symmetric(LinkCondition::blackhole()));
                entry.apply_faults();
            }
        }
    }

    /// Adds a condition to both directions of all links of a node.
    pub fn worsen(&mut self, fault: usize, node_id: u64, condition: &LinkCondition) {
        self.change_links_of(node_id, Others::All, |entry, _| {
            entry.faults.insert(fault, Effect::symmetric(condition.clone()));
        });
    }

    /// Resets all connections of a node.
    pub fn reset(&mut self, node_id: u64) {
        self.change_links_of(node_id, Others::All, |entry, _| entry.link.reset());
    }

    /// Closes a node's end of all its connections, without notifying the peers.
    pub fn half_open(&mut self, fault: usize, node_id: u64) {
        self.change_links_of(node_id, Others::All, |entry, node_end| {
            // The empty effect makes `heal` include this link.
            entry.faults.insert(fault, Effect::default());
            entry.link.half_open(node_end);
        });
    }

    /// Removes a fault from all links.
    pub fn heal(&mut self, fault: usize) {
        for entry in self.links.values_mut() {
            if entry.faults.remove(&fault).is_none() {
                continue;
            }
            if entry.faults.is_empty() {
                entry.link.heal();
            } else {
                entry.apply_faults();
            }
        }
    }

    /// The bytes that all links together have discarded so far or are holding now.
    pub fn kept_bytes(&self) -> u64 {
        let kept = |entry: &MeshLink| {
            let tally = entry.link.tally();
            tally.there.swallowed + tally.back.swallowed + tally.there.held + tally.back.held
        };
        self.links.values().map(kept).sum()
    }

    /// Changes each link between a node and `others`, and applies the result. `change` also learns
    /// which end of the link the node is.
    fn change_links_of(
        &mut self,
        node_id: u64,
        others: Others,
        mut change: impl FnMut(&mut MeshLink, End),
    ) {
        for ((dialler, target), entry) in &mut self.links {
            let node_end = if *dialler == Dialler::Node(node_id) {
                End::Dialler
            } else if *target == node_id {
                End::Target
            } else {
                continue;
            };

            let is_client = matches!(dialler, Dialler::Client(_));
            let is_selected = match others {
                Others::All => true,
                Others::Clients => is_client,
                Others::Nodes => !is_client,
            };
            if is_selected {
                change(entry, node_end);
                entry.apply_faults();
            }
        }
    }
}

impl MeshLink {
    /// Sets the link to the combined effect of its faults.
    fn apply_faults(&self) {
        let mut there = LinkCondition::default();
        let mut back = LinkCondition::default();
        for effect in self.faults.values() {
            there = combine(&there, &effect.there);
            back = combine(&back, &effect.back);
        }
        self.link.set(there, back);
    }
}

/// The condition of a direction that has both faults at once. Delays add up, and otherwise the
/// worse value wins.
fn combine(one: &LinkCondition, other: &LinkCondition) -> LinkCondition {
    // A limit of 0 means that there is none.
    let tighter = |one: u64, other: u64| match (one, other) {
        (0, limit) | (limit, 0) => limit,
        (one, other) => one.min(other),
    };
    let gate = match (one.gate, other.gate) {
        (Gate::Blackhole, _) | (_, Gate::Blackhole) => Gate::Blackhole,
        (Gate::Hold, _) | (_, Gate::Hold) => Gate::Hold,
        _ => Gate::Open,
    };
    let stalls = if one.stall_ms >= other.stall_ms { one } else { other };

    LinkCondition {
        gate,
        delay_ms: one.delay_ms + other.delay_ms,
        jitter_ms: one.jitter_ms.max(other.jitter_ms),
        stall_every_ms: stalls.stall_every_ms,
        stall_ms: stalls.stall_ms,
        bytes_per_sec: tighter(one.bytes_per_sec, other.bytes_per_sec),
        slice_bytes: tighter(one.slice_bytes, other.slice_bytes),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn faults_add_up_and_heal_one_by_one() {
        let mut mesh = ProxyMesh::new(1, vec![1, 2, 3], None);
        for node_id in 1..=3 {
            mesh.connect(&Dialler::Node(node_id)).await.expect("ports");
        }
        mesh.connect_here("ann").await.expect("ports");
        let ways =
            |mesh: &ProxyMesh, from: u64, to| mesh.links[&(Dialler::Node(from), to)].link.ways();

        mesh.cut(1, 2, Direction::In, Others::Nodes);
        mesh.worsen(2, 2, &LinkCondition::delay(5, 0));
        let (there, back) = ways(&mesh, 1, 2);
        assert_eq!((there.gate, there.delay_ms), (Gate::Blackhole, 5));
        assert_eq!((back.gate, back.delay_ms), (Gate::Open, 5));
        let (there, back) = ways(&mesh, 2, 3);
        assert_eq!((there.gate, back.gate), (Gate::Open, Gate::Blackhole));
        assert_eq!(ways(&mesh, 1, 3), (LinkCondition::default(), LinkCondition::default()));
        let ann = |mesh: &ProxyMesh| {
            mesh.links[&(Dialler::Client("ann".to_owned()), 2)].link.ways().0.gate
        };
        assert_eq!(ann(&mesh), Gate::Open);

        mesh.heal(1);
        assert_eq!(ways(&mesh, 1, 2), (LinkCondition::delay(5, 0), LinkCondition::delay(5, 0)));

        mesh.part(3, 1, 3);
        mesh.cut(4, 1, Direction::Both, Others::Clients);
        assert_eq!(ways(&mesh, 3, 1).0.gate, Gate::Blackhole);

        mesh.heal(2);
        mesh.heal(3);
        mesh.heal(4);
        for entry in mesh.links.values() {
            assert_eq!(entry.link.ways(), (LinkCondition::default(), LinkCondition::default()));
        }
    }
}
