//! The simulated site: three nodes and two listeners on five machines, and the event queue.

use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::ops::Range;
use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering::Relaxed};

use crate::time::checker::Checker;
use crate::time::draws::Draws;
use crate::time::exchange::Asker;
use crate::time::group::Group;
use crate::time::listener::Listener;
use crate::time::machine::{Machine, TrueTime};
use crate::time::node::Node;
use crate::time::path::{Network, Path};

pub const MILLI: i64 = 1_000_000;
pub const SECOND: i64 = 1_000_000_000;
pub const NODES: usize = 3;
pub const HOSTS: usize = 5;

/// A simulation event. An event of an earlier turn or incarnation is ignored.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Event {
    /// An asker begins a burst.
    Turn { asker: usize, turn: u64 },
    /// Its probe is at the node.
    Arrives { asker: usize, turn: u64 },
    /// The last reply of its burst is back.
    Back { asker: usize, turn: u64 },
    /// A reply doesn't come.
    Fails { asker: usize, turn: u64 },
    /// A node saves its map.
    Saves { node: usize, incarnation: u32 },
    /// A listener updates its published time.
    Publishes { host: usize, incarnation: u32 },
    /// A node applies the log up to the entry of leader number `leaders`.
    Hears { node: usize, incarnation: u32, leaders: usize },
    /// Raft tells a node who leads.
    Stands { node: usize, incarnation: u32, term: u64, leader: Option<usize> },
    /// A node's process starts.
    Starts { node: usize },
    /// An election ends. The preferred node wins if it is electable.
    Elects { election: u64, preferred: Option<usize> },
    /// A new leader opens its leadership, or asks the voters what time it is.
    Opens { node: usize, term: u64 },
    /// The voters have answered, or the leader has timed out.
    Answered { node: usize, term: u64 },
    /// A majority has its `ClockEpoch`.
    Commits { node: usize, term: u64 },
    /// Something is stamped.
    Stamps,
    /// All clocks are checked.
    Looks,
    /// A fault is injected.
    Breaks,
    /// A follower that was away for long is back.
    Returns { node: usize },
}

/// A process and its machine's network.
#[derive(Clone, Copy, Debug, Default)]
pub struct Host {
    pub paused_until_ns: i64,
    pub cut_until_ns: i64,
    pub down: bool,
    /// Counts the processes that have run on this host.
    pub incarnation: u32,
}

/// The site.
pub struct Site {
    pub now_ns: i64,
    now: TrueTime,
    pub draws: Draws,
    /// Decides what happens to saved maps while their node is down. It is a separate stream, so
    /// that it does not shift the other draws of a seed.
    pub file_draws: Draws,
    queue: BinaryHeap<Reverse<(i64, u64, Event)>>,
    order: u64,
    pub hosts: [Host; HOSTS],
    pub machines: Vec<Arc<Machine>>,
    pub nodes: Vec<Node>,
    pub listeners: Vec<Listener>,
    /// One for each node, and one for each listener and node.
    pub askers: Vec<Asker>,
    /// From each host to each node.
    pub paths: Vec<Vec<Path>>,
    pub group: Group,
    pub checker: Checker,
}

impl Site {
    /// Builds the site for a seed, with all processes started.
    pub fn new(seed: u64, network: Network) -> Self {
        let mut draws = Draws::new(seed, network as u64);
        let now: TrueTime = Arc::new(AtomicI64::new(0));
        let machines: Vec<_> =
            (0..HOSTS).map(|_| Arc::new(Machine::new(now.clone(), &mut draws))).collect();

        let nodes = machines[..NODES].iter().zip(0..);
        let paths = (0..HOSTS)
            .map(|host| (0..NODES).map(|_| Path::new(network, host < NODES, &mut draws)).collect());

        let askers = (0..NODES).map(|node| (node, node));
        let links = (NODES..HOSTS).flat_map(|host| (0..NODES).map(move |node| (host, node)));
        let askers = askers.chain(links);

        let mut site = Self {
            paths: paths.collect(),
            nodes: nodes.map(|(machine, id)| Node::new(id, machine.clone())).collect(),
            listeners: machines[NODES..].iter().cloned().map(Listener::new).collect(),
            askers: askers.map(|(host, target)| Asker::new(host, target)).collect(),
            now_ns: 0,
            now,
            draws,
            file_draws: Draws::new(seed, 1000 + network as u64),
            queue: BinaryHeap::new(),
            order: 0,
            hosts: [Host::default(); HOSTS],
            machines,
            group: Group::default(),
            checker: Checker::default(),
        };

        site.begins();
        site
    }

    fn begins(&mut self) {
        for node in 0..NODES {
            let first_ns = self.draws.millis(0, 1000);
            self.after(first_ns, Event::Saves { node, incarnation: 0 });
        }
        for host in NODES..HOSTS {
            let joins_ns = self.draws.millis(0, 8000);
            self.restart_listener(host, joins_ns);
        }
        self.schedule_election(100 * MILLI, None);
        self.after(200 * MILLI, Event::Stamps);
        self.after(300 * MILLI, Event::Looks);
        let calm_ns = self.draws.millis(2000, 30_000);
        self.after(calm_ns, Event::Breaks);
    }

    /// Restarts a listener without any state.
    pub fn restart_listener(&mut self, host: usize, after_ns: i64) {
        self.hosts[host].incarnation += 1;
        self.listeners[host - NODES] = Listener::new(self.machines[host].clone());
        let incarnation = self.hosts[host].incarnation;
        self.after(after_ns, Event::Publishes { host, incarnation });
        let links = self.links_of(host);
        links.for_each(|asker| self.schedule_turn(asker, after_ns));
    }

    /// A listener's askers.
    pub fn links_of(&self, host: usize) -> Range<usize> {
        let first = NODES + (host - NODES) * NODES;
        first..first + NODES
    }

    /// Schedules an event at a true instant.
    pub fn at(&mut self, true_ns: i64, event: Event) {
        self.order += 1;
        self.queue.push(Reverse((true_ns.max(self.now_ns), self.order, event)));
    }

    pub fn after(&mut self, span_ns: i64, event: Event) {
        self.at(self.now_ns.saturating_add(span_ns), event);
    }

    pub fn set_now(&mut self, true_ns: i64) {
        self.now_ns = true_ns;
        self.now.store(true_ns, Relaxed);
    }

    /// Runs all events up to `until_ns`.
    pub fn run_until(&mut self, until_ns: i64) {
        while let Some(Reverse((at_ns, _, event))) = self.queue.pop() {
            if at_ns > until_ns {
                break;
            }
            self.set_now(at_ns);
            if self.is_obsolete(&event) {
                continue;
            }
            let paused_until_ns =
                self.host_of(&event).map_or(0, |host| self.hosts[host].paused_until_ns);
            if paused_until_ns > at_ns {
                // Deferred events keep their order.
                self.at(paused_until_ns, event);
            } else {
                self.handle(event);
            }
        }
        self.checker.statistics.simulated_ns = until_ns;
    }

    fn is_obsolete(&self, event: &Event) -> bool {
        match *event {
            Event::Turn { asker, turn }
            | Event::Arrives { asker, turn }
            | Event::Back { asker, turn }
            | Event::Fails { asker, turn } => self.askers[asker].turn != turn,
            Event::Saves { node: host, incarnation }
            | Event::Publishes { host, incarnation }
            | Event::Hears { node: host, incarnation, .. }
            | Event::Stands { node: host, incarnation, .. } => {
                self.hosts[host].incarnation != incarnation || self.hosts[host].down
            }
            _ => false,
        }
    }

    /// The host whose process must be running to handle the event. A probe arrives regardless, and
    /// waits.
    fn host_of(&self, event: &Event) -> Option<usize> {
        match *event {
            Event::Turn { asker, .. } | Event::Back { asker, .. } | Event::Fails { asker, .. } => {
                Some(self.askers[asker].host)
            }
            Event::Saves { node: host, .. }
            | Event::Publishes { host, .. }
            | Event::Hears { node: host, .. }
            | Event::Stands { node: host, .. }
            | Event::Opens { node: host, .. }
            | Event::Answered { node: host, .. }
            | Event::Commits { node: host, .. } => Some(host),
            _ => None,
        }
    }

    fn handle(&mut self, event: Event) {
        match event {
            Event::Turn { asker, .. } => self.turn(asker),
            Event::Arrives { asker, .. } => self.arrives(asker),
            Event::Back { asker, .. } => self.back(asker),
            Event::Fails { asker, .. } => self.fails(asker),

            Event::Saves { node, .. } => {
                self.nodes[node].clock.notices_sleep();
                self.nodes[node].saves();
                self.after(SECOND, event);
            }
            Event::Publishes { host, .. } => {
                self.publishes(host);
                self.after(200 * MILLI, event);
            }

            Event::Hears { node, leaders, .. } => self.hears(node, leaders),
            Event::Stands { node, term, leader, .. } => self.stands(node, term, leader),
            Event::Starts { node } => self.starts(node),
            Event::Elects { election, preferred } => self.elects(election, preferred),
            Event::Opens { node, term } => self.opens(node, term),
            Event::Answered { node, term } => self.answered(node, term),
            Event::Commits { node, term } => self.commits(node, term),

            Event::Stamps => self.stamps(),
            Event::Looks => self.check_clocks(),
            Event::Breaks => self.inject_fault(),
            Event::Returns { node } => self.returns(node),
        }
    }

    /// Updates and checks a listener's published time.
    pub fn publishes(&mut self, host: usize) {
        let listener = &mut self.listeners[host - NODES];
        let old = listener.view;
        listener.publishes();
        let Some(new) = listener.view else { return };
        if let Some(old) = old {
            self.checker.republished(&old, &new, self.now_ns);
        }
        self.checker.view(&new, listener.machine.raw_at(self.now_ns), self.now_ns);
    }

    fn check_clocks(&mut self) {
        for host in 0..HOSTS {
            if self.hosts[host].down {
                continue;
            }
            match host {
                ..NODES => self.check_node(host),
                _ => self.check_listener(host),
            }
        }
        let next_ns = self.draws.millis(100, 600);
        self.after(next_ns, Event::Looks);
    }

    /// Checks a node's current clock and estimate.
    pub fn check_node(&mut self, host: usize) {
        let (node, checker, now_ns) = (&mut self.nodes[host], &mut self.checker, self.now_ns);
        let (before, now) = node.reads();
        if let Some(before) = before {
            checker.check_monotonic("a node's clock", before, now, now_ns);
        }
        let reign = (node.clock.epoch(), node.clock.bound_term());
        if node.stood_still {
            return;
        }
        checker.node(reign, now, node.clock.error_bound_ns(), now_ns);
        if let Some(estimate) = node.known.estimate(node.clock.raw_ns()) {
            let source = node.known.source();
            let unseen_ns = self.paths[host][source.node as usize].unseen_ns();
            checker.filter(true, (source.epoch, source.term), &estimate, unseen_ns, now_ns);
        }
    }

    /// Checks a listener's current estimate and published time.
    pub fn check_listener(&mut self, host: usize) {
        let listener = &self.listeners[host - NODES];
        if let Some((source, estimate)) =
            listener.follower.estimate(listener.machine.raw_at(self.now_ns))
        {
            let unseen_ns = self.paths[host][source.node as usize].unseen_ns();
            let reign = (source.epoch, source.term);
            self.checker.filter(false, reign, &estimate, unseen_ns, self.now_ns);
        }
        // A paused listener plays nothing.
        if let Some(view) =
            listener.view.filter(|_| self.hosts[host].paused_until_ns <= self.now_ns)
        {
            self.checker.view(&view, listener.machine.raw_at(self.now_ns), self.now_ns);
        }
    }
}
