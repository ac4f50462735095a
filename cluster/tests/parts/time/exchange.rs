//! Bursts of probes, with one event for each probe. This models the tasks in
//! `cluster/engine/src/time/follow.rs` and `client/listener/src/listener/clock/link.rs`. As there,
//! `proto/src/sync/clock_follower` decides which node to probe, when, and which replies count.

use std::time::Duration;

use jam_proto::sync::Probe;
use jam_proto::sync::clock_follower::{
    Burst, LeaderBurst, LeaderClock, LinkId, ProbePolicy, Prober, Train,
};
use jam_proto::time::SharedTime;
use jam_proto::wire::v1::TimeReply;

use crate::time::site::{Event, MILLI, NODES, Site};

/// Sends probes to one node at a time.
pub struct Asker {
    /// The index of the probing host. Listeners are numbered after the nodes.
    pub host: usize,
    pub target: usize,
    /// Counts the bursts that were scheduled. Events of an earlier turn are ignored.
    pub turn: u64,
    /// Whether it is waiting for its next turn. A change of policy ends the wait.
    pub rests: bool,
    sent_ns: i64,
    /// When the last reply arrived. Replies are never reordered.
    back_ns: i64,
    target_incarnation: u32,
    asks: Asks,
}

/// The state of the current burst.
enum Asks {
    /// A node's burst to the current leader.
    Leader(LeaderBurst),
    /// A listener's burst to one node. `next_ns` is when its next turn is due.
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
        Self {
            host,
            target,
            turn: 0,
            rests: false,
            sent_ns: 0,
            back_ns: 0,
            target_incarnation: 0,
            asks,
        }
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

    /// Records a probe. Returns whether the burst is complete.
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
    /// Schedules an asker's next turn after this delay.
    pub fn schedule_turn(&mut self, asker: usize, after_ns: i64) {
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
        (this.target_incarnation, this.rests) = (self.hosts[this.target].incarnation, false);
        this.back_ns = now_ns;
        self.sends(asker, now_ns);
    }

    fn sends(&mut self, asker: usize, sent_ns: i64) {
        let this = &mut self.askers[asker];
        this.sent_ns = sent_ns;
        let (turn, host, target) = (this.turn, this.host, this.target);
        let delay_ns = self.paths[host][target].there.delay_ns(sent_ns);
        // A probe of a train may be sent before the previous one has arrived, but never overtakes
        // it.
        self.at(self.now_ns.max(sent_ns + delay_ns), Event::Arrives { asker, turn });
    }

    /// Handles the arrival of a probe at its node, which may be down.
    pub fn arrives(&mut self, asker: usize) {
        let Asker { host, target, turn, sent_ns, target_incarnation, .. } = self.askers[asker];
        let late_ns = sent_ns + self.askers[asker].reply_ns_max();
        let (server, now_ns) = (&self.hosts[target], self.now_ns);
        if server.incarnation != target_incarnation || server.down {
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
            self.checker.reported((reply.epoch, reply.term), said, now_ns);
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

    /// Handles a complete burst.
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
                self.check_listener(host);
                let listener = &mut self.listeners[host - NODES];
                let policy = listener.follower.policy();
                listener.follower.observe(link, &burst, listener.machine.raw_at(self.now_ns));
                self.publishes(host);
                self.schedule_turn(asker, next_ns - self.now_ns);
                self.wake_on_policy_change(host, policy);
            }
        }
    }

    fn node_learns(&mut self, asker: usize, measured: Option<Burst>) {
        let host = self.askers[asker].host;
        let Some(burst) = measured else {
            return self.schedule_turn(asker, nanos(LeaderClock::OPENING_PAUSE));
        };
        // The node's estimate is oldest just before it is updated.
        self.check_node(host);
        let contradicted = self.nodes[host].learns(&burst);
        self.checker.statistics.contradicted += u64::from(contradicted);
        self.check_node(host);
        self.schedule_turn(asker, nanos(self.nodes[host].known.pause()));
    }

    /// Handles a timeout or a lost connection.
    pub fn fails(&mut self, asker: usize) {
        let this = &mut self.askers[asker];
        let (host, link) = (this.host, LinkId(this.target));
        let Asks::Node { prober, .. } = &mut this.asks else {
            return self.schedule_turn(asker, nanos(LeaderClock::RETRY_PAUSE));
        };
        **prober = Prober::new(link);
        let follower = &mut self.listeners[host - NODES].follower;
        let policy = follower.policy();
        follower.miss(link);
        let pause_ns = nanos(Prober::retry_pause(follower.policy())) as f64;
        let pause_ns = (pause_ns * self.draws.within(0.7, 1.0)) as i64;
        self.schedule_turn(asker, pause_ns);
        self.wake_on_policy_change(host, policy);
    }

    /// Wakes all waiting links if the probe policy has changed.
    fn wake_on_policy_change(&mut self, host: usize, before: ProbePolicy) {
        if self.listeners[host - NODES].follower.policy() == before {
            return;
        }
        let links = self.links_of(host);
        for asker in links {
            if self.askers[asker].rests {
                self.schedule_turn(asker, MILLI);
            }
        }
    }
}

fn nanos(span: Duration) -> i64 {
    span.as_nanos() as i64
}
