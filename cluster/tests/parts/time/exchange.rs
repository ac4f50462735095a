//! Bursts of probes, one event for each probe: what `cluster/engine/src/time/follow.rs` and
//! `client/listener/src/listener/clock/link.rs` do in tasks.
//! Whom to ask when, and what counts, `proto/src/sync/clock_follower` says here as there.

use std::time::Duration;

use jam_proto::sync::Probe;
use jam_proto::sync::clock_follower::{
    Burst, LeaderBurst, LeaderClock, LinkId, ProbePolicy, Prober, Train,
};
use jam_proto::time::SharedTime;
use jam_proto::wire::v1::TimeReply;

use crate::time::site::{Event, MILLI, NODES, Site};

/// One that asks one node at a time.
pub struct Asker {
    /// The node, or the listener behind the nodes.
    pub host: usize,
    pub target: usize,
    /// Counts what it began: events of an earlier turn are void.
    pub turn: u64,
    /// Waits for its next turn: new policy don't let it wait.
    pub rests: bool,
    sent_ns: i64,
    /// When the last reply came: none overtakes another.
    back_ns: i64,
    target_life: u32,
    asks: Asks,
}

/// What a burst is made by.
enum Asks {
    /// A node's, to whoever leads.
    Leader(LeaderBurst),
    /// A listener's, to one node. `next_ns`: when its next turn is due.
    Node { prober: Box<Prober>, next_ns: i64, burst: Burst },
}

impl Asker {
    /// A node that asks whoever leads, or a listener's link to one node.
    pub fn new(host: usize, target: usize) -> Self {
        let asks = if host < NODES {
            Asks::Leader(LeaderBurst::default())
        } else {
            let prober = Box::new(Prober::new(LinkId(target)));
            Asks::Node { prober, next_ns: 0, burst: Burst::default() }
        };
        Self { host, target, turn: 0, rests: false, sent_ns: 0, back_ns: 0, target_life: 0, asks }
    }

    fn reply_ns_max(&self) -> i64 {
        match &self.asks {
            Asks::Leader(_) => nanos(LeaderClock::REPLY_TIMEOUT),
            Asks::Node { prober, .. } => nanos(prober.reply_timeout()),
        }
    }

    fn train(&self) -> Option<Train> {
        match &self.asks {
            Asks::Leader(_) => None,
            Asks::Node { prober, .. } => prober.train(),
        }
    }

    /// Takes a probe; true: the burst is complete.
    fn takes(&mut self, probe: Probe, reply: TimeReply) -> bool {
        match &mut self.asks {
            Asks::Leader(burst) => !burst.take(probe, reply),
            Asks::Node { prober, burst, .. } => match prober.take(probe, reply) {
                Some(complete) => {
                    *burst = complete;
                    true
                }
                None => false,
            },
        }
    }
}

impl Site {
    /// An asker's next turn comes after so long.
    pub fn turns_in(&mut self, asker: usize, after_ns: i64) {
        let this = &mut self.askers[asker];
        this.turn += 1;
        this.rests = true;
        let turn = this.turn;
        self.after(after_ns, Event::Turn { asker, turn });
    }

    pub fn turn(&mut self, asker: usize) {
        let (host, now_ns) = (self.askers[asker].host, self.now_ns);
        if host < NODES {
            let Some(leader) = self.nodes[host].status.leader.filter(|leader| *leader != host)
            else {
                return;
            };
            self.askers[asker].target = leader;
        }
        let this = &mut self.askers[asker];
        match &mut this.asks {
            Asks::Leader(burst) => *burst = LeaderBurst::default(),
            Asks::Node { prober, next_ns, .. } => {
                let listener = &self.listeners[host - NODES];
                let raw_ns = listener.machine.raw_at(now_ns);
                *next_ns = now_ns + nanos(prober.begin(listener.follower.policy(), raw_ns));
            }
        }
        (this.target_life, this.rests) = (self.hosts[this.target].life, false);
        this.back_ns = now_ns;
        self.sends(asker, now_ns);
    }

    fn sends(&mut self, asker: usize, sent_ns: i64) {
        let this = &mut self.askers[asker];
        this.sent_ns = sent_ns;
        let (turn, host, target) = (this.turn, this.host, this.target);
        let delay_ns = self.paths[host][target].there.delay_ns(sent_ns);
        // One of a train left before the one ahead of it arrived, and does not overtake that.
        self.at(self.now_ns.max(sent_ns + delay_ns), Event::Arrives { asker, turn });
    }

    /// A probe is at its node, if that is there.
    pub fn arrives(&mut self, asker: usize) {
        let Asker { host, target, turn, sent_ns, target_life, .. } = self.askers[asker];
        let late_ns = sent_ns + self.askers[asker].reply_ns_max();
        let (server, now_ns) = (&self.hosts[target], self.now_ns);
        if server.life != target_life || server.down {
            return self.after(MILLI / 5, Event::Fails { asker, turn });
        }
        let cut_until_ns = server.cut_until_ns.max(self.hosts[host].cut_until_ns);
        let held_until_ns = server.paused_until_ns.max(cut_until_ns);
        if now_ns.max(held_until_ns) > late_ns {
            return self.at(late_ns, Event::Fails { asker, turn });
        }
        if held_until_ns > now_ns {
            return self.at(held_until_ns + MILLI / 2, Event::Arrives { asker, turn });
        }
        let received_ns = self.nodes[target].machine.raw_at(now_ns);
        let left_ns = now_ns + self.draws.exponential(15e3) as i64;
        self.set_now(left_ns);
        let reply = self.nodes[target].replies(received_ns);
        if reply.leads {
            let said = SharedTime(reply.received);
            self.judge.told((reply.epoch, reply.term), said, now_ns);
        }
        let back_ns = left_ns + self.paths[host][target].back.delay_ns(left_ns);
        let back_ns = back_ns.max(self.hosts[host].paused_until_ns);
        self.comes_back(asker, reply, back_ns.min(late_ns), back_ns > late_ns);
        self.set_now(now_ns);
    }

    fn comes_back(&mut self, asker: usize, reply: TimeReply, back_ns: i64, late: bool) {
        let this = &mut self.askers[asker];
        let (train, back_ns) = (this.train(), back_ns.max(this.back_ns));
        this.back_ns = back_ns;
        let (turn, machine) = (this.turn, &self.machines[this.host]);
        let raw_ns = |true_ns| machine.raw_at(true_ns);
        let probe = Probe::answered(raw_ns(this.sent_ns), &reply, raw_ns(back_ns));
        if late {
            self.at(back_ns, Event::Fails { asker, turn });
        } else if this.takes(probe.expect("instants that can be"), reply) {
            self.at(back_ns, Event::Back { asker, turn });
        } else if let Some(train) = train {
            let again_ns = this.sent_ns + nanos(train.spacing);
            self.sends(asker, again_ns);
        } else {
            let again_ns = back_ns + self.draws.exponential(10e3) as i64;
            self.sends(asker, again_ns);
        }
    }

    /// A burst is complete.
    pub fn back(&mut self, asker: usize) {
        let this = &mut self.askers[asker];
        let (host, link) = (this.host, LinkId(this.target));
        match &mut this.asks {
            Asks::Leader(burst) => {
                let measured = std::mem::take(burst).measured();
                self.node_learns(asker, measured);
            }
            Asks::Node { next_ns, burst, .. } => {
                let (next_ns, burst) = (*next_ns, std::mem::take(burst));
                self.looks_at_listener(host);
                let listener = &mut self.listeners[host - NODES];
                let policy = listener.follower.policy();
                listener.follower.observe(link, &burst, listener.machine.raw_at(self.now_ns));
                self.publishes(host);
                self.turns_in(asker, next_ns - self.now_ns);
                self.obeys(host, policy);
            }
        }
    }

    fn node_learns(&mut self, asker: usize, measured: Option<Burst>) {
        let host = self.askers[asker].host;
        let Some(burst) = measured else {
            return self.turns_in(asker, nanos(LeaderClock::OPENING_PAUSE));
        };
        // Just before it learns, what it knows is oldest.
        self.looks_at_node(host);
        let contradicted = self.nodes[host].learns(&burst);
        self.judge.figures.contradicted += u64::from(contradicted);
        self.looks_at_node(host);
        self.turns_in(asker, nanos(self.nodes[host].known.pause()));
    }

    /// A reply doesn't come, or the connection is gone.
    pub fn fails(&mut self, asker: usize) {
        let this = &mut self.askers[asker];
        let (host, link) = (this.host, LinkId(this.target));
        let Asks::Node { prober, .. } = &mut this.asks else {
            return self.turns_in(asker, nanos(LeaderClock::RETRY_PAUSE));
        };
        **prober = Prober::new(link);
        let follower = &mut self.listeners[host - NODES].follower;
        let policy = follower.policy();
        follower.miss(link);
        let pause_ns = nanos(Prober::retry_pause(follower.policy())) as f64;
        let pause_ns = (pause_ns * self.draws.within(0.7, 1.0)) as i64;
        self.turns_in(asker, pause_ns);
        self.obeys(host, policy);
    }

    /// Orders that have changed wake all links that rest.
    fn obeys(&mut self, host: usize, before: ProbePolicy) {
        if self.listeners[host - NODES].follower.policy() == before {
            return;
        }
        let links = self.links_of(host);
        for asker in links {
            if self.askers[asker].rests {
                self.turns_in(asker, MILLI);
            }
        }
    }
}

fn nanos(span: Duration) -> i64 {
    span.as_nanos() as i64
}
