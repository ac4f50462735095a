//! Fault injection.

use crate::time::site::{Event, HOSTS, MILLI, NODES, Site};

impl Site {
    /// Injects a fault or changes the leader, and schedules the next fault.
    pub fn inject_fault(&mut self) {
        let calm_ns = match self.draws.below(4) {
            0 => self.draws.millis(50, 1500),
            1 => self.draws.millis(10_000, 40_000),
            _ => self.draws.millis(1500, 10_000),
        };
        self.after(calm_ns, Event::Breaks);
        let all_well = self.electable().len() == NODES;
        match (self.draws.below(16), self.group.leader) {
            (..2, _) => self.listener_fault(),
            (2..7, Some(_)) => self.hands_over(),
            // Only one node fails at a time, because two of three must be healthy.
            _ if !all_well => {}
            (7..9, Some(leader)) => self.kills(leader),
            (9..11, Some(leader)) => self.pauses(leader),
            (11, Some(leader)) => self.cuts(leader),
            (12, _) => self.kills_all(),
            (13, Some(leader)) => self.isolate_then_elect((leader + 1) % NODES),
            (_, Some(leader)) => self.follower_fault((leader + 2) % NODES),
            _ => {}
        }
    }

    fn listener_fault(&mut self) {
        let host = NODES + self.draws.below(HOSTS - NODES);
        let until_ns = self.now_ns + self.draws.millis(300, 15_000);
        match self.draws.below(4) {
            0 => self.restart_listener(host, 10 * MILLI),
            1 => self.pauses_until(host, until_ns),
            _ => self.hosts[host].cut_until_ns = until_ns,
        }
    }

    /// Transfers the leadership cleanly.
    fn hands_over(&mut self) {
        self.deposes();
        let after_ns = self.draws.millis(1, 20);
        self.schedule_election(after_ns, None);
    }

    /// Deposes the leader, and elects a new one after an election timeout.
    fn elect_after_timeout(&mut self) {
        self.deposes();
        let after_ns = self.draws.millis(60, 400);
        self.schedule_election(after_ns, None);
    }

    fn kills(&mut self, node: usize) {
        self.checker.statistics.restarts += 1;
        if self.draws.one_in(3) {
            // A graceful stop leaves time to save the clock.
            self.nodes[node].saves();
        }
        let host = &mut self.hosts[node];
        host.down = true;
        host.incarnation += 1;
        self.askers[node].turn += 1;
        if self.group.leader == Some(node) {
            self.elect_after_timeout();
        }
        let down_ns = match self.draws.below(3) {
            0 => self.draws.millis(50, 500),
            _ => self.draws.millis(500, 20_000),
        };
        self.after(down_ns, Event::Starts { node });
    }

    fn kills_all(&mut self) {
        (0..NODES).for_each(|node| self.kills(node));
    }

    /// Pauses the process while its machine keeps running.
    fn pauses(&mut self, node: usize) {
        self.checker.statistics.pauses += 1;
        let until_ns = self.now_ns + self.draws.millis(200, 10_000);
        self.pauses_until(node, until_ns);
        if self.group.leader == Some(node) {
            self.elect_after_timeout();
        }
    }

    /// Pauses a host, which defers its events. This never shortens a current pause.
    fn pauses_until(&mut self, host: usize, until_ns: i64) {
        let host = &mut self.hosts[host];
        host.paused_until_ns = host.paused_until_ns.max(until_ns);
    }

    fn cuts(&mut self, node: usize) {
        self.hosts[node].cut_until_ns = self.now_ns + self.draws.millis(300, 15_000);
        if self.group.leader == Some(node) {
            self.elect_after_timeout();
        }
    }

    fn follower_fault(&mut self, node: usize) {
        match self.draws.below(3) {
            0 => self.kills(node),
            1 => self.pauses(node),
            _ => self.cuts(node),
        }
    }

    /// Cuts a follower off for a long time. It is elected as soon as it returns.
    fn isolate_then_elect(&mut self, node: usize) {
        let away_ns = self.draws.millis(3000, 30_000);
        self.hosts[node].cut_until_ns = self.now_ns + away_ns;
        // Like a paused virtual machine, the node will believe that no time has passed.
        if self.file_draws.one_in(2) {
            let until_ns = self.now_ns + away_ns;
            self.pauses_until(node, until_ns);
            self.nodes[node].machine.stands_still(self.now_ns, until_ns);
            self.nodes[node].stood_still = true;
            self.checker.statistics.stood_still += 1;
        }
        self.after(away_ns, Event::Returns { node });
    }

    /// Handles the return of the follower that was cut off.
    pub fn returns(&mut self, node: usize) {
        // A node whose clocks were frozen is either elected, or detects the freeze as a follower.
        let follows = self.nodes[node].stood_still && self.file_draws.one_in(2);
        if self.group.leader != Some(node) && !follows {
            self.deposes();
            let after_ns = self.draws.millis(1, 50);
            self.schedule_election(after_ns, Some(node));
        }
    }
}
