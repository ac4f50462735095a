//! Reports to the leader which files a node holds. After the first answer, only the hashes of new
//! files cross the network.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use jam_proto::ids::ContentHash;
use jam_proto::wire::peer::v1::inventory_client::InventoryClient;
use jam_proto::wire::peer::v1::inventory_server::{self, InventoryServer};
use jam_proto::wire::peer::v1::{ListHeldReply, ListHeldRequest};
use tokio::time::timeout;
use tonic::{Request, Response, Status};

use super::peers::signed;
use super::{Blobs, Neighbour};

/// How many hashes one message holds, which makes 34 kB.
const PAGE: usize = 1024;
const TIMEOUT: Duration = Duration::from_secs(2);

/// The files that a node has reported. It may have lost some since.
#[derive(Default)]
pub struct Inventory {
    pub held: BTreeSet<ContentHash>,
    /// The node's process that gave the last answer.
    process: u64,
    /// The number of the last copy that this process has reported.
    after: u64,
}

impl Blobs {
    /// The members that keep songs and will stay, including this node.
    pub fn keepers(&self) -> Vec<Neighbour> {
        let members = self.cluster.members().into_iter();
        members.filter(|node| !node.is_replaced && !jam_proto::node_id::is_edge(node.id)).collect()
    }

    /// Brings a node's inventory up to date. Of the files in `check`, it then has only those that
    /// the node still holds.
    pub async fn update_inventory(
        &self,
        node: &Neighbour,
        inventory: &mut Inventory,
        mut check: &[ContentHash],
    ) -> Result<(), Status> {
        loop {
            let (page, rest) = check.split_at(check.len().min(PAGE));
            let request = ListHeldRequest {
                process: inventory.process,
                after: inventory.after,
                check: to_wire(page),
            };
            let reply = self.list_held_at(node, request).await?;

            // A node that has restarted lists all its files again.
            if reply.process != inventory.process {
                inventory.held.clear();
            }
            inventory.process = reply.process;
            inventory.after = reply.after;
            inventory.held.extend(from_wire(&reply.added));
            for id in from_wire(&reply.lacking) {
                inventory.held.remove(&id);
            }

            check = rest;
            if !reply.has_more && check.is_empty() {
                return Ok(());
            }
        }
    }

    async fn list_held_at(
        &self,
        node: &Neighbour,
        request: ListHeldRequest,
    ) -> Result<ListHeldReply, Status> {
        if node.id == self.cluster.own_id() {
            return Ok(self.list_held(&request));
        }

        let request = signed(&*self.cluster, node.id, request)?;
        let mut client = InventoryClient::new(self.peers.channel(node)?);
        let reply = timeout(TIMEOUT, client.list_held(request)).await;
        Ok(reply.map_err(|_| Status::deadline_exceeded("the node does not answer"))??.into_inner())
    }

    /// Returns a page of the files that were added since the caller's position, and those of its
    /// `check` list that this node lacks. A position from another process starts over.
    fn list_held(&self, request: &ListHeldRequest) -> ListHeldReply {
        let after = if request.process == self.process { request.after } else { 0 };
        let (numbers, added): (Vec<_>, Vec<_>) =
            self.store.added_after(after).into_iter().take(PAGE).unzip();

        let mut lacking = from_wire(&request.check);
        lacking.retain(|id| self.store.held(id).is_none());

        ListHeldReply {
            process: self.process,
            after: numbers.last().copied().unwrap_or(after),
            has_more: added.len() == PAGE,
            added: to_wire(&added),
            lacking: to_wire(&lacking),
        }
    }
}

fn to_wire(ids: &[ContentHash]) -> Vec<Bytes> {
    ids.iter().map(|id| id.to_wire().into()).collect()
}

fn from_wire(ids: &[Bytes]) -> Vec<ContentHash> {
    ids.iter().filter_map(|id| ContentHash::from_wire(id).ok()).collect()
}

/// The service through which the leader asks for this node's inventory.
pub fn inventory_service(blobs: Arc<Blobs>) -> InventoryServer<impl inventory_server::Inventory> {
    InventoryServer::new(Service(blobs))
}

struct Service(Arc<Blobs>);

#[tonic::async_trait]
impl inventory_server::Inventory for Service {
    async fn list_held(
        &self,
        request: Request<ListHeldRequest>,
    ) -> Result<Response<ListHeldReply>, Status> {
        self.0.cluster.admit(request.metadata())?;
        Ok(Response::new(self.0.list_held(request.get_ref())))
    }
}
