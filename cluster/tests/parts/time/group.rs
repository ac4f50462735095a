//! Models the outcomes of Raft, which are the leader and the log, and how
//! `cluster/engine/src/time/leadership.rs` reacts to each.

use jam_proto::shard::Shard;
use jam_proto::sync::readings::Reading;
use jam_proto::sync::{SharedMap, Succession};
use jam_proto::time::SharedTime;
use jam_proto::wire::log::v1::log_entry::Op;
use jam_proto::wire::log::v1::{ClockEpoch, LogEntry};

use crate::time::checker::Tenure;
use crate::time::node::File;
use crate::time::site::{Event, MILLI, NODES, Site};

/// The state of the Raft group.
#[derive(Default)]
pub struct Group {
    /// The committed state.
    pub shard: Shard,
    /// The succession after each `ClockEpoch` in the log.
    pub leaders: Vec<Succession>,
    pub term: u64,
    pub leader: Option<usize>,
    /// Counts elections, so that a superseded one is ignored.
    election: u64,
    /// The `ClockEpoch` that is proposed and not yet committed, with its node and its map.
    opening: Option<Opening>,
    /// The clock readings that the voters gave to the last leader that asked.
    readings: Vec<Reading>,
}

/// As in `cluster/engine/src/time/voters.rs`.
const ASK_NS_MAX: i64 = 300 * MILLI;

struct Opening {
    node: usize,
    opened: ClockEpoch,
    stamp: SharedTime,
    map: SharedMap,
}

impl Site {
    /// Nodes that can win an election now.
    pub fn electable(&self) -> Vec<usize> {
        let now_ns = self.now_ns;
        let well = |node: &usize| {
            let host = &self.hosts[*node];
            let runs = host.paused_until_ns <= now_ns && host.cut_until_ns <= now_ns;
            !host.down && runs && !self.has_undetected_freeze(*node)
        };
        (0..NODES).filter(well).collect()
    }

    /// Whether the node's clocks were frozen and no stamp reveals it. As leader it would continue
    /// with a time that is behind, and no node could detect that.
    fn has_undetected_freeze(&self, node: usize) -> bool {
        let (this, shard) = (&self.nodes[node], &self.group.shard);
        this.stood_still && this.clock.continues(shard.succession(), shard.last_stamp())
    }

    pub fn schedule_election(&mut self, after_ns: i64, preferred: Option<usize>) {
        self.group.election += 1;
        let election = self.group.election;
        self.after(after_ns, Event::Elects { election, preferred });
    }

    pub fn elects(&mut self, election: u64, preferred: Option<usize>) {
        if election != self.group.election || self.group.leader.is_some() {
            return;
        }
        let candidates = self.electable();
        if candidates.len() < 2 {
            return self.after(100 * MILLI, Event::Elects { election, preferred });
        }
        let drawn = candidates[self.draws.below(candidates.len())];
        let node = preferred.filter(|node| candidates.contains(node)).unwrap_or(drawn);
        self.group.term += 1 + self.draws.below(2) as u64;
        self.group.leader = Some(node);
        let term = self.group.term;
        self.schedule_status(node, 0);
        for other in (0..NODES).filter(|other| *other != node) {
            let beat_ns = self.draws.millis(1, 40);
            self.schedule_status(other, beat_ns);
        }
        let barrier_ns = self.trip_ns(node);
        self.after(barrier_ns, Event::Opens { node, term });
    }

    /// The round-trip time to one of the other nodes.
    fn trip_ns(&mut self, node: usize) -> i64 {
        let path = &mut self.paths[node][(node + 1) % NODES];
        path.there.delay_ns(self.now_ns) + path.back.delay_ns(self.now_ns)
    }

    /// Schedules when a node learns the leader, and when it then applies the log.
    pub fn schedule_status(&mut self, node: usize, after_ns: i64) {
        let incarnation = self.hosts[node].incarnation;
        let (term, leader, leaders) =
            (self.group.term, self.group.leader, self.group.leaders.len());
        // A node needs no message to notice that there is no leader.
        let cut_ns = (self.hosts[node].cut_until_ns - self.now_ns).max(0);
        let stands_ns = if leader.is_some() { after_ns + cut_ns } else { after_ns };
        self.after(stands_ns, Event::Stands { node, incarnation, term, leader });
        let applied_ns = cut_ns + after_ns + self.draws.millis(1, 100);
        self.after(applied_ns, Event::Hears { node, incarnation, leaders });
    }

    pub fn stands(&mut self, node: usize, term: u64, leader: Option<usize>) {
        let this = &mut self.nodes[node];
        let status = crate::time::node::Standing { term, leader };
        if this.status.term > term || this.status == status {
            return;
        }
        this.status = status;
        if leader != Some(node) {
            this.leased = false;
            this.clock.step_down();
        }
        self.schedule_turn(node, 0);
    }

    pub fn hears(&mut self, node: usize, leaders: usize) {
        let this = &mut self.nodes[node];
        for succession in self.group.leaders.get(this.heard..leaders).unwrap_or_default() {
            this.clock.hear(succession);
        }
        this.heard = this.heard.max(leaders);
    }

    /// `leadership::open` up to the voters' answers, if they have to be asked.
    pub fn opens(&mut self, node: usize, term: u64) {
        if !self.leads(node, term) {
            return;
        }
        self.group.readings.clear();
        let (this, shard) = (&self.nodes[node], &self.group.shard);
        let succession = shard.succession();
        if succession.epoch == 0 || this.clock.continues(succession, shard.last_stamp()) {
            return self.answered(node, term);
        }
        let others = (0..NODES).filter(|other| *other != node);
        let asked: Vec<_> = others.map(|other| self.asks(node, other)).collect();
        let waits_ns = asked.iter().map(|(_, took_ns)| *took_ns).max().unwrap_or(0);
        self.group.readings = asked.into_iter().filter_map(|(reading, _)| reading).collect();
        self.after(waits_ns, Event::Answered { node, term });
    }

    /// Models `voters::read_one`. Returns one node's reading, if it arrives in time, and how long
    /// that took.
    fn asks(&mut self, node: usize, other: usize) -> (Option<Reading>, i64) {
        let now_ns = self.now_ns;
        if !self.electable().contains(&other) {
            return (None, ASK_NS_MAX);
        }
        let path = &mut self.paths[node][other];
        let there_ns = now_ns + path.there.delay_ns(now_ns);
        let back_ns = there_ns + path.back.delay_ns(there_ns);
        if back_ns - now_ns > ASK_NS_MAX {
            return (None, ASK_NS_MAX);
        }
        let sent_raw_ns = self.nodes[node].clock.raw_ns();
        self.set_now(there_ns);
        let reply = self.nodes[other].clock.reported();
        self.set_now(back_ns);
        let back_raw_ns = self.nodes[node].clock.raw_ns();
        self.set_now(now_ns);
        let reading = Reading::answered(sent_raw_ns, &reply, back_raw_ns);
        (Some(reading.expect("an instant that can be")), back_ns - now_ns)
    }

    /// `leadership::open` up to the proposal.
    pub fn answered(&mut self, node: usize, term: u64) {
        if !self.leads(node, term) {
            return;
        }
        let (this, shard) = (&self.nodes[node], &self.group.shard);
        this.clock.notices_sleep();
        let raw_ns = this.clock.raw_ns();
        let (last_stamp, reign) = (shard.last_stamp(), (term, this.id));
        let opened =
            this.clock.open(shard.succession(), last_stamp, reign, &self.group.readings, raw_ns);
        let asked = !self.group.readings.is_empty();
        let this = &mut self.nodes[node];
        if std::mem::take(&mut this.stood_still) {
            this.known.forget();
            self.checker.statistics.caught += 1;
        }
        let this = &self.nodes[node];
        let stamp = this.clock.now();
        let map = SharedMap { raw_ns, shared: stamp, drift: this.clock.drift() };
        self.checker.opens(&opened, &map, &this.machine, asked, self.now_ns);
        self.group.opening = Some(Opening { node, opened, stamp, map });
        match self.draws.below(16) {
            // The proposal was lost, or its outcome is unknown, so the leader tries again.
            fate @ ..2 => {
                if fate == 0 {
                    self.group.opening = None;
                }
                self.commit_opening();
                self.nodes[node].clock.step_down();
                let after_ns = self.draws.millis(5, 300);
                self.after(after_ns, Event::Opens { node, term });
            }
            // Another election comes first.
            2 => {
                self.deposes();
                let after_ns = self.draws.millis(60, 200);
                self.schedule_election(after_ns, None);
            }
            _ => {
                let commit_ns = self.trip_ns(node);
                self.after(commit_ns, Event::Commits { node, term });
            }
        }
    }

    fn leads(&self, node: usize, term: u64) -> bool {
        !self.hosts[node].down && self.group.leader == Some(node) && self.group.term == term
    }

    /// Commits the pending `ClockEpoch`, whether or not its node learns of it.
    fn commit_opening(&mut self) {
        let Some(Opening { node, opened, stamp, map }) = self.group.opening.take() else { return };
        self.applies(Some(Op::ClockEpoch(opened)), stamp);
        let succession = *self.group.shard.succession();
        self.group.leaders.push(succession);
        let machine = self.nodes[node].machine.clone();
        let stood_ns = machine.stood_ns(self.now_ns);
        let tenure = Tenure { machine, map, succession, stood_ns };
        self.checker.committed(tenure, self.now_ns);
        let leaders = self.group.leaders.len();
        for other in (0..NODES).filter(|other| *other != node) {
            let (incarnation, after_ns) = (self.hosts[other].incarnation, self.draws.millis(1, 60));
            let cut_ns = (self.hosts[other].cut_until_ns - self.now_ns).max(0);
            self.after(cut_ns + after_ns, Event::Hears { node: other, incarnation, leaders });
        }
    }

    fn applies(&mut self, op: Option<Op>, stamp: SharedTime) {
        let entry = LogEntry {
            proposed_stamp: stamp.0,
            proposed_effective: stamp.0,
            op,
            ..LogEntry::default()
        };
        self.group.shard.apply(self.group.term, &entry);
        self.checker.stamped(self.group.shard.last_stamp(), self.now_ns);
    }

    /// `leadership::open` from the proposal on.
    pub fn commits(&mut self, node: usize, term: u64) {
        let is_its = self.group.opening.as_ref().is_some_and(|opening| opening.opened.term == term);
        if !is_its || !self.leads(node, term) {
            return;
        }
        self.commit_opening();
        let this = &mut self.nodes[node];
        this.clock.lead(self.group.shard.succession());
        this.leased = true;
        this.heard = self.group.leaders.len();
    }

    /// Deposes the leader, which notices if it is running. Its pending proposal may have been
    /// committed.
    pub fn deposes(&mut self) {
        if self.draws.one_in(2) {
            self.commit_opening();
        }
        self.group.opening = None;
        if let Some(node) = self.group.leader.take() {
            self.nodes[node].leased = false;
            self.schedule_status(node, 0);
        }
    }

    /// The leader stamps something.
    pub fn stamps(&mut self) {
        let next_ns = self.draws.millis(20, 300);
        self.after(next_ns, Event::Stamps);
        let Some(node) = self.group.leader.filter(|node| self.electable().contains(node)) else {
            return;
        };
        let this = &self.nodes[node];
        if this.leased && this.clock.leads_in() == Some(self.group.term) {
            let (epoch, now) = (this.clock.epoch(), this.clock.now());
            self.checker.reported((epoch, self.group.term), now, self.now_ns);
            self.applies(None, now);
        }
    }

    /// Starts a node's process, which reads its saved map and its part of the log.
    pub fn starts(&mut self, node: usize) {
        let rebooted = self.draws.one_in(8);
        self.hosts[node].down = false;
        let (incarnation, leaders) = (self.hosts[node].incarnation, self.nodes[node].heard);
        self.nodes[node].heard = 0;
        let fate = match self.file_draws.below(12) {
            0 => File::Lost,
            1 => File::Old,
            2 => File::Rotten(self.file_draws.draw()),
            _ => File::Kept,
        };
        self.nodes[node].starts(rebooted, fate);
        let replayed_ns = self.draws.millis(5, 100);
        self.after(replayed_ns, Event::Hears { node, incarnation, leaders });
        let saves_ns = self.draws.millis(0, 100);
        self.after(saves_ns, Event::Saves { node, incarnation });
        if self.group.leader.is_some() {
            let joins_ns = self.draws.millis(30, 300);
            self.schedule_status(node, joins_ns);
        }
    }
}
