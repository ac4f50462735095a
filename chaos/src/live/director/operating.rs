//! Faults that are an operator's actions on a healthy node.

use anyhow::Context;
use jam_link::Options;
use jam_proto::wire::v1::DrainRequest;
use jam_proto::wire::v1::cluster_client::ClusterClient;
use tokio::time::timeout;

use super::{Director, EFFECT_TIMEOUT};
use crate::harness::reach;
use crate::history::{Stop, What};
use crate::live::fault::FaultKind;
use crate::promises::sometimes::NODE_DRAINED;

/// This many voters tolerate the loss of the one node that stays down at the end of a run.
const VOTERS_MIN: usize = 3;

impl Director {
    /// Whether the only target is a voter, and enough voters remain without it.
    pub(super) fn may_leave(&self, targets: &[u64]) -> bool {
        let mut staying = self.standing.borrow().voters.clone();
        staying.retain(|voter| self.leaving.values().all(|leaving| leaving != voter));

        let [node_id] = targets else { return false };
        let is_voter = staying.remove(node_id);
        is_voter && staying.len() >= VOTERS_MIN
    }

    /// Removes, drains or upgrades a node. Ignores other kinds of fault.
    pub(super) fn operate(
        &mut self,
        number: usize,
        kind: &FaultKind,
        node_id: u64,
    ) -> anyhow::Result<()> {
        let managed = self.managed_nodes.get_mut(&node_id).context("there is no such node")?;

        match kind {
            FaultKind::Leave { .. } => {
                self.leaving.insert(number, node_id);
                let is_out = true;
                self.orders.want_out(node_id, is_out);
            }
            FaultKind::Drain { .. } => self.drain(node_id),
            FaultKind::Upgrade { .. } => {
                managed.down.insert(number);
                match managed.frozen {
                    Some(_) => managed.kill(Stop::Crash)?,
                    None => tokio::task::block_in_place(|| managed.stop())?,
                }
                managed.older = None;
            }
            _ => {}
        }
        Ok(())
    }

    /// Sends one drain request, bypassing the proxies. A node that is down, or leads alone, stays
    /// as it is.
    fn drain(&self, node: u64) {
        let channel =
            reach::node(&self.mesh.past_links(), &self.mesh.address(node), Options::default());
        let mut cluster = ClusterClient::new(channel);
        let recorder = self.recorder.clone();

        tokio::spawn(async move {
            let request = DrainRequest { node, undo: false };
            let outcome = timeout(EFFECT_TIMEOUT, cluster.drain(request)).await;
            if matches!(outcome, Ok(Ok(_))) {
                recorder.note(What::Sometimes { name: NODE_DRAINED.to_owned() });
            }
        });
    }
}
