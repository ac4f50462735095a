//! The founder's part of formation: it has each peer persist the new cluster id, and initializes
//! the log.

use std::collections::BTreeMap;

use jam_proto::wire::peer::v1::AdoptRequest;
use tonic::Code;

use super::{ASK_TIMEOUT, Local, ROUND_EVERY, StartError};
use crate::disk::identity::{Id, Identity};
use crate::raft::addresses::Addresses;
use crate::raft::handle::Handle;
use crate::raft::link::Traffic;
use crate::raft::types::PeerNode;

impl Local {
    /// Adopts all peers and initializes the log.
    pub(super) async fn found(&self, own: &Identity, handle: &Handle) -> Result<(), StartError> {
        handle.found(self.adopt_all(own).await?).await.map_err(StartError::Raft)?;
        tracing::info!(cluster = ?own.cluster.map(String::from), "formed a new cluster");
        Ok(())
    }

    /// Adopts all peers and returns the initial members.
    pub(super) async fn adopt_all(
        &self,
        own: &Identity,
    ) -> Result<BTreeMap<u64, PeerNode>, StartError> {
        let mut members = BTreeMap::new();
        let own_addresses = self.config.addresses.clone();
        let member = |node_id, addresses, incarnation: Id| PeerNode {
            addresses,
            node_id,
            incarnation: incarnation.0,
        };
        members.insert(own.node_id, member(own.node_id, own_addresses, own.incarnation));
        for (node_id, address) in self.others() {
            let (incarnation, clients) = self.adopt(own, node_id, address).await?;
            members.insert(
                node_id,
                member(node_id, Addresses::advertised(&clients, address), incarnation),
            );
        }
        Ok(members)
    }

    /// Adopts one peer, retrying until it answers. Returns its incarnation and its client address.
    async fn adopt(
        &self,
        own: &Identity,
        node_id: u64,
        address: &str,
    ) -> Result<(Id, String), StartError> {
        let cluster = own.cluster.map(|id| id.0.to_vec().into()).unwrap_or_default();
        let request = AdoptRequest { cluster, node_id, founder: own.node_id };

        loop {
            let attempt = async {
                let mut client = self.links.client(address, Traffic::Quick)?;
                client.adopt(self.links.request(request.clone(), ASK_TIMEOUT)).await
            };

            match tokio::time::timeout(ASK_TIMEOUT, attempt).await {
                Ok(Ok(reply)) => {
                    let reply = reply.into_inner();
                    let incarnation = Id::from_wire(&reply.incarnation).ok_or_else(|| {
                        StartError::CantForm(format!("node {node_id} has no incarnation"))
                    })?;
                    return Ok((incarnation, reply.client_address));
                }
                Ok(Err(status)) if status.code() == Code::FailedPrecondition => {
                    return Err(StartError::CantForm(format!(
                        "node {node_id} refuses: {}",
                        status.message()
                    )));
                }
                Ok(Err(status)) => tracing::info!(
                    node_id,
                    reason = status.message(),
                    "waiting for a peer, to form a cluster"
                ),
                Err(_) => tracing::info!(node_id, "waiting for a peer, to form a cluster"),
            }

            tokio::time::sleep(ROUND_EVERY).await;
        }
    }
}
