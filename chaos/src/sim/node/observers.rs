//! Records what a simulated node applies, when it leads, and what its clock says.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use jam_cluster::group::shard::Group;
use jam_cluster::node::observer::NodeObserver;
use jam_cluster::raft::observer::{AppliedEntry, ApplyObserver, Payload};
use jam_cluster::time::clock::NodeClock;
use jam_proto::shard::Shard;

use super::SimNode;
use crate::history::recorder::HistoryRecorder;
use crate::history::{Digest, Entry, Hex, TimeSample, What};
use crate::promises::copies;
use crate::promises::sometimes::LOG_RESUMED;

/// Between two looks at a node's clock.
const POLL_INTERVAL: Duration = Duration::from_millis(50);
/// Every so many entries, and at each snapshot, the whole state is compared.
const DIGEST_EVERY: u64 = 16;

/// Sees what a process of a node does.
#[derive(Clone)]
pub(super) struct Eyes {
    pub sim_node: SimNode,
    pub life: u32,
}

impl Eyes {
    pub fn observer(self) -> NodeObserver {
        let looking = self.clone();
        let started = move |group: &Group, clock: &Arc<NodeClock>| {
            let look = LeadershipProbe {
                recorder: looking.sim_node.recorder.clone(),
                life: looking.life,
                group: group.clone(),
                clock: clock.clone(),
                led: 0,
            };
            tokio::spawn(look.run());
        };
        NodeObserver { log: Arc::new(self), started: Arc::new(started), ..NodeObserver::default() }
    }

    fn note_digest(&self, index: u64, state: &Shard) {
        let (node, life, digest) = (self.sim_node.id(), self.life, Digest::of_shard(state));
        self.sim_node.recorder.note(What::Digest { node, life, index, digest });
    }
}

impl ApplyObserver for Eyes {
    fn joined(&self, node: u64) {
        self.sim_node.node.store(node, Ordering::Relaxed);
        if let Some(census) = &self.sim_node.census {
            census.add(node, self.sim_node.machine.clone(), self.sim_node.data());
        }
        self.sim_node.recorder.note(What::Started { node, life: self.life });
    }

    fn applied(&self, entry: &AppliedEntry<'_>, state: &Shard) {
        let (node, life) = (self.sim_node.id(), self.life);
        let (term, index) = (entry.term, entry.index);
        *self.sim_node.lock_state() = Some((index, state.clone()));
        if let Some(count) = self.sim_node.census.as_ref().and_then(|it| it.count(entry, state)) {
            self.sim_node.recorder.note_as(copies::TOPIC, &count);
        }
        let entry = match &entry.payload {
            Payload::Blank => Entry::Blank,
            Payload::Members(text) => Entry::Membership(text.clone()),
            Payload::Batch(bytes) => Entry::Batch(Hex(bytes.to_vec())),
        };
        self.sim_node.recorder.note(What::Applied { node, life, index, term, entry });
        if index.is_multiple_of(DIGEST_EVERY) {
            self.note_digest(index, state);
        }
    }

    fn snapshot_installed(&self, term: u64, index: u64, state: &Shard) {
        let (node, life) = (self.sim_node.id(), self.life);
        *self.sim_node.lock_state() = Some((index, state.clone()));
        self.sim_node.recorder.note(What::Installed { node, life, index, term });
        self.note_digest(index, state);
    }
}

/// Looks at a node's clock and its leadership.
struct LeadershipProbe {
    recorder: HistoryRecorder,
    life: u32,
    group: Group,
    clock: Arc<NodeClock>,
    /// The last term in which it was seen to lead.
    led: u64,
}

impl LeadershipProbe {
    async fn run(mut self) {
        let mut was_stalled = false;
        while !self.group.is_stopped() {
            tokio::time::sleep(POLL_INTERVAL).await;
            let is_stalled = self.group.stall().is_some();
            if std::mem::replace(&mut was_stalled, is_stalled) && !is_stalled {
                self.recorder.sometimes(LOG_RESUMED);
            }
            let status = self.group.status();
            let (node, life, term) = (status.id, self.life, status.term);
            let leads = status.leads_with_lease && self.clock.leads_in() == Some(term);
            if leads && self.led < term {
                self.led = term;
                self.recorder.note(What::Leads { node, life, term });
            }
            self.recorder.note(What::Time(TimeSample {
                node,
                life,
                term,
                epoch: self.clock.epoch(),
                leads,
                shared: self.clock.now().0,
                bound_ns: self.clock.error_bound_ns(),
                bound_term: self.clock.bound_term(),
                asked_ns: self.recorder.now_ns(),
            }));
        }
    }
}
