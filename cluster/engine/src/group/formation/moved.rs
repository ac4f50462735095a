//! Reports this node's addresses to the leader for as long as they differ from those in the
//! membership.

use std::collections::BTreeSet;
use std::sync::{Arc, Weak};
use std::time::Duration;

use jam_proto::wire::peer::v1::{ReaddressReply, ReaddressRequest};
use tokio::sync::watch;
use tokio::time::Instant;
use tonic::Status;

use super::seek::Seeker;
use super::{GroupConfig, Local};
use crate::disk::identity::Identity;
use crate::raft::addresses::Addresses;
use crate::raft::handle::Handle;
use crate::raft::link::{RaftChannels, Traffic};
use crate::raft::types::PeerNode;
use crate::task::poll;

/// The interval between checks. Until the others know the new address, they may be unable to reach
/// this node.
const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// By then, a leader has sent a new node the membership or its first entries.
pub(super) const UNREACHED_AFTER: Duration = Duration::from_secs(5);
/// The timeout of one call, during which the leader calls this node back and commits a membership
/// change.
const ASK_TIMEOUT: Duration = Duration::from_secs(7);

/// Spawns the tasks that report this node's address changes and search for moved peers. They run
/// for as long as Raft does.
pub(super) fn follow(local: &Local, own: &Identity, raft: &Arc<Handle>) {
    let config = local.config.clone();
    let own = own.clone();
    let links = local.links.clone();
    let advertised = local.advertised.subscribe();
    let announces = local.is_managed;
    raft.address_hints.lock().own = Some(config.addresses.peers.clone());
    let seeker =
        Seeker { config: config.clone(), own: own.clone(), links: links.clone(), announces };
    tokio::spawn(seeker.run(Arc::downgrade(raft)));
    tokio::spawn(
        AddressReporter { config, own, links, is_managed: announces }
            .run(Arc::downgrade(raft), advertised),
    );
}

/// Reports this node's addresses to the leader.
struct AddressReporter {
    config: GroupConfig,
    own: Identity,
    links: RaftChannels,
    is_managed: bool,
}

impl AddressReporter {
    /// Compares the advertised addresses with the membership until Raft has stopped, and reports
    /// any difference. A failure is logged only if its reason is new.
    async fn run(mut self, raft: Weak<Handle>, advertised: watch::Receiver<Addresses>) {
        let mut last_logged = String::new();
        let began = Instant::now();
        while let Some(handle) = raft.upgrade() {
            self.config.addresses = advertised.borrow().clone();
            let node = self.own.node.unwrap_or(0);
            // A node that joined with a wrong address has never been reached, and so has no
            // membership.
            let is_unreached = self.is_managed
                && began.elapsed() >= UNREACHED_AFTER
                && handle.latest_members().is_empty();
            let has_moved = |known: PeerNode| known.addresses != self.config.addresses;
            if handle.node(node).map_or(is_unreached, has_moved)
                && let Err(why) = self.report(&handle).await
                && why != last_logged
            {
                tracing::info!(
                    addresses = ?self.config.addresses,
                    why,
                    "the other nodes do not know yet where this one is"
                );
                last_logged = why;
            }
            let interval = POLL_INTERVAL * if handle.heard.is_alone() { 2 } else { 1 };
            drop(handle);
            poll::pause(interval).await;
        }
    }

    /// Tries this node and then the others, until the leader has answered. The error says why the
    /// change is not committed yet.
    async fn report(&self, handle: &Arc<Handle>) -> Result<(), String> {
        let mut why = "no leader is reachable".to_owned();
        let mut answer = handle.readdress(&self.request()).await;

        let own = &self.config.addresses.peers;
        let peers = self.config.peers.iter().filter(|(node_id, _)| **node_id != self.own.node_id);
        let mut addresses: Vec<String> = peers.map(|(_, address)| address.clone()).collect();
        addresses.extend(handle.address_hints.lock().hints.clone());
        let members = handle.members().into_iter();
        addresses.extend(members.map(|(id, it)| handle.peer_address(id, &it.addresses.peers)));

        let mut asked = BTreeSet::from([own.clone()]);
        loop {
            match answer {
                Ok(ReaddressReply { done: true, .. }) => return Ok(()),
                Ok(reply) if !reply.waiting_for.is_empty() => {
                    return Err(format!("waiting for {}", reply.waiting_for));
                }
                Ok(reply) if !reply.leader_address.is_empty() => {
                    addresses.push(reply.leader_address);
                }
                Ok(_) => {}
                Err(status) => why = status.message().to_owned(),
            }

            answer = loop {
                let Some(address) = addresses.pop() else { return Err(why) };
                if asked.insert(address.clone()) {
                    break self.ask(&address).await;
                }
            };
        }
    }

    async fn ask(&self, address: &str) -> Result<ReaddressReply, Status> {
        let asked = async {
            let mut client = self.links.client(address, Traffic::Quick)?;
            client.readdress(self.links.request(self.request(), ASK_TIMEOUT)).await
        };
        match tokio::time::timeout(ASK_TIMEOUT, asked).await {
            Ok(reply) => Ok(reply?.into_inner()),
            Err(_) => Err(Status::deadline_exceeded("no answer")),
        }
    }

    fn request(&self) -> ReaddressRequest {
        let Identity { cluster, node, incarnation, .. } = &self.own;
        ReaddressRequest {
            cluster: cluster.map(|id| id.0.to_vec().into()).unwrap_or_default(),
            node: node.unwrap_or(0),
            incarnation: incarnation.0.to_vec().into(),
            address: self.config.addresses.peers.clone(),
            client_address: self.config.addresses.clients.clone(),
        }
    }
}
