//! What operators do to a node that is well.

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

/// So many voters stand the loss of the one node that stays down at the end of a run.
const VOTERS_MIN: usize = 3;

impl Director {
    /// Whether one node is named that votes, and enough voters stay without it.
    pub(super) fn may_leave(&self, places: &[u64]) -> bool {
        let mut staying = self.standing.borrow().voters.clone();
        staying.retain(|voter| self.leaving.values().all(|leaving| leaving != voter));
        matches!(places, [place] if staying.remove(place)) && staying.len() >= VOTERS_MIN
    }

    /// Removes, drains or upgrades a node. Other faults are none of it.
    pub(super) fn operate(
        &mut self,
        number: usize,
        kind: &FaultKind,
        place: u64,
    ) -> anyhow::Result<()> {
        let managed = self.managed_nodes.get_mut(&place).context("there is no such node")?;
        match kind {
            FaultKind::Leave { .. } => {
                self.leaving.insert(number, place);
                self.orders.want_out(place, true);
            }
            FaultKind::Drain { .. } => self.drain(place),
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

    /// Asks once, past all links. A node that is down, or leads alone, stays as it is.
    fn drain(&self, node: u64) {
        let channel =
            reach::node(&self.mesh.past_links(), &self.mesh.address(node), Options::default());
        let (mut cluster, recorder) = (ClusterClient::new(channel), self.recorder.clone());
        tokio::spawn(async move {
            let asked =
                timeout(EFFECT_TIMEOUT, cluster.drain(DrainRequest { node, undo: false })).await;
            if matches!(asked, Ok(Ok(_))) {
                recorder.note(What::Sometimes { name: NODE_DRAINED.to_owned() });
            }
        });
    }
}
