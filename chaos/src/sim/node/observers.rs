//! Records what a simulated node applies, when it leads, and what its clock says.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use jam_cluster::node::observer::NodeObserver;
use jam_engine::group::shard::Group;
use jam_engine::raft::observer::{AppliedEntry, ApplyObserver, Payload};
use jam_engine::time::clock::NodeClock;
use jam_proto::shard::Shard;

use super::{AppliedState, SimNode};
use crate::history::recorder::HistoryRecorder;
use crate::history::{Digest, Entry, Hex, TimeSample, What};
use crate::promises::copies;
use crate::promises::sometimes::LOG_RESUMED;

/// The interval at which a node's clock and leadership are sampled.
const POLL_INTERVAL: Duration = Duration::from_millis(50);
/// A digest of the whole state is recorded once in this many entries, and after each snapshot.
const DIGEST_EVERY: u64 = 16;

/// Records in the history what one process of a node does.
#[derive(Clone)]
pub(super) struct ProcessObserver {
    pub sim_node: SimNode,
    pub incarnation: u32,
}

impl ProcessObserver {
    /// Makes this the observer of the node's log, and spawns a probe of its leadership when the
    /// node has started.
    pub fn into_node_observer(self) -> NodeObserver {
        let recorder = self.sim_node.recorder.clone();
        let incarnation = self.incarnation;
        let started = move |group: &Group, clock: &Arc<NodeClock>| {
            let probe = LeadershipProbe {
                recorder: recorder.clone(),
                incarnation,
                group: group.clone(),
                clock: clock.clone(),
                last_led_term: 0,
            };
            tokio::spawn(probe.run());
        };

        NodeObserver { log: Arc::new(self), started: Arc::new(started), ..NodeObserver::default() }
    }

    fn record_digest(&self, index: u64, shard: &Shard) {
        let node = self.sim_node.raft_id();
        let digest = Digest::of_shard(shard);
        self.sim_node.recorder.note(What::Digest { node, life: self.incarnation, index, digest });
    }
}

impl ApplyObserver for ProcessObserver {
    fn joined(&self, raft_id: u64) {
        let sim_node = &self.sim_node;
        sim_node.raft_id.store(raft_id, Ordering::Relaxed);
        if let Some(counter) = &sim_node.copy_counter {
            counter.add(raft_id, sim_node.machine.clone(), sim_node.data_folder());
        }
        sim_node.recorder.note(What::Started { node: raft_id, life: self.incarnation });
    }

    fn applied(&self, entry: &AppliedEntry<'_>, shard: &Shard) {
        let index = entry.index;
        *self.sim_node.lock_state() = Some(AppliedState { index, shard: shard.clone() });

        if let Some(counter) = &self.sim_node.copy_counter
            && let Some(count) = counter.count(entry, shard)
        {
            self.sim_node.recorder.note_as(copies::TOPIC, &count);
        }

        let payload = match &entry.payload {
            Payload::Blank => Entry::Blank,
            Payload::Members(text) => Entry::Membership(text.clone()),
            Payload::Batch(bytes) => Entry::Batch(Hex(bytes.to_vec())),
        };
        self.sim_node.recorder.note(What::Applied {
            node: self.sim_node.raft_id(),
            life: self.incarnation,
            index,
            term: entry.term,
            entry: payload,
        });

        if index.is_multiple_of(DIGEST_EVERY) {
            self.record_digest(index, shard);
        }
    }

    fn snapshot_installed(&self, term: u64, index: u64, shard: &Shard) {
        let node = self.sim_node.raft_id();
        *self.sim_node.lock_state() = Some(AppliedState { index, shard: shard.clone() });
        self.sim_node.recorder.note(What::Installed { node, life: self.incarnation, index, term });
        self.record_digest(index, shard);
    }
}

/// Samples a node's clock and leadership until its Raft group stops.
struct LeadershipProbe {
    recorder: HistoryRecorder,
    incarnation: u32,
    group: Group,
    clock: Arc<NodeClock>,
    /// The last term in which the node was seen to lead.
    last_led_term: u64,
}

impl LeadershipProbe {
    /// Until the node stops, records samples of its shared time, each term in which it leads, and
    /// each end of a stall of its log.
    async fn run(mut self) {
        let mut was_stalled = false;
        while !self.group.is_stopped() {
            tokio::time::sleep(POLL_INTERVAL).await;

            let is_stalled = self.group.stall().is_some();
            if was_stalled && !is_stalled {
                self.recorder.sometimes(LOG_RESUMED);
            }
            was_stalled = is_stalled;

            let status = self.group.status();
            let node = status.id;
            let term = status.term;
            let leads = status.leads_with_lease && self.clock.leads_in() == Some(term);
            if leads && self.last_led_term < term {
                self.last_led_term = term;
                self.recorder.note(What::Leads { node, life: self.incarnation, term });
            }

            self.recorder.note(What::Time(TimeSample {
                node,
                life: self.incarnation,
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
