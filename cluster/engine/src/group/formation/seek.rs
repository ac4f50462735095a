//! Looks for members at their `--peers` addresses when they do not answer at the addresses in the
//! membership.
//!
//! A member that has moved notifies the leader ([`super::moved`]), and the leader commits its new
//! address. But an election needs a majority that can reach each other, which the membership alone
//! can't provide if all nodes have moved. So a node that hears no leader tries the addresses in its
//! flags. The node that answers there is accepted as the member only if it has that member's data
//! folder.
//!
//! Nodes that joined by token have no `--peers`. While there is no leader, each announces its own
//! address to every address that it knows. The receiver trusts the announcement only if the caller
//! has the member's certificate.

use std::collections::BTreeSet;
use std::sync::Weak;
use std::time::Duration;

use futures_util::future::join_all;
use jam_proto::wire::peer::v1::{HelloReply, HelloRequest};
use tokio::time::{Instant, timeout};

use super::GroupConfig;
use crate::disk::identity::Identity;
use crate::raft::handle::Handle;
use crate::raft::link::{RaftChannels, Traffic};
use crate::raft::types::PeerNode;
use crate::raft::{contact, reach};
use crate::task::poll;

/// The interval between rounds of searching.
const POLL_INTERVAL: Duration = Duration::from_millis(500);
/// The timeout of one call to a peer.
const ASK_TIMEOUT: Duration = Duration::from_secs(1);

/// Searches for moved members for as long as Raft runs.
pub(super) struct Seeker {
    pub(super) config: GroupConfig,
    pub(super) own: Identity,
    pub(super) links: RaftChannels,
    /// Whether this node announces its address to the others while it hears no leader.
    pub(super) announces: bool,
}

impl Seeker {
    pub(super) async fn run(self, raft: Weak<Handle>) {
        while let Some(handle) = raft.upgrade() {
            let candidates = self.candidates(&handle);
            let announce_to = self.announcement_targets(&handle);
            let own = if self.announces { handle.address_hints.lock().own.clone() } else { None };
            let own = own.unwrap_or_default();
            let interval = POLL_INTERVAL * if handle.heard.is_alone() { 2 } else { 1 };
            drop(handle);
            tokio::join!(
                join_all(candidates.iter().map(|it| self.seek(it, &own))),
                join_all(announce_to.iter().map(|address| self.hello(address, &own))),
            );
            poll::pause(interval).await;
        }
    }

    /// Returns the other members that may be at a new address, and consumes the addresses that they
    /// have claimed. The address in `--peers` is tried only while this node hears no leader.
    fn candidates(&self, handle: &Handle) -> Vec<AddressCandidate> {
        let claims = std::mem::take(&mut handle.address_hints.lock().claims);
        // Hearing a majority is not enough: it may consist of a node that has found this one, and
        // whose log is too short to lead.
        let silent = handle.heard.silent_for(Instant::now()).duration();
        let lacks_leader = silent >= reach::timeout(handle.election_max());
        let candidates = handle.latest_members().into_iter().filter_map(|(id, member)| {
            let flag = if lacks_leader { self.config.peers.get(&member.node_id) } else { None };
            let candidate = claims.get(&member.node_id).or(flag)?.clone();
            let current = handle.peer_address(id, &member.addresses.peers);
            (self.own.node != Some(id) && candidate != current).then_some(AddressCandidate {
                id,
                member,
                current,
                candidate,
            })
        });
        candidates.collect()
    }

    fn announcement_targets(&self, handle: &Handle) -> BTreeSet<String> {
        let contact =
            contact::classify(handle.heard.silent_for(Instant::now()), handle.election_max());
        if !self.announces || contact.is_live() {
            return BTreeSet::new();
        }
        let hints = handle.address_hints.lock().hints.clone();
        let others =
            handle.latest_members().into_iter().filter(|(id, _)| self.own.node != Some(*id));
        others.map(|(id, it)| handle.peer_address(id, &it.addresses.peers)).chain(hints).collect()
    }

    /// Redirects calls to a member's candidate address, if it answers there and not at its current
    /// address.
    async fn seek(
        &self,
        AddressCandidate { id, member, current, candidate }: &AddressCandidate,
        own: &str,
    ) {
        let is_member = |reply: Option<HelloReply>| {
            reply.is_some_and(|reply| reply.incarnation[..] == member.incarnation[..])
        };
        let known = &member.addresses.peers;
        if !is_member(self.hello(current, "").await)
            && is_member(self.hello(candidate, own).await)
            && self.links.call_instead(*id, known, candidate)
        {
            let found = if self.announces { "a new address" } else { "its address in --peers" };
            tracing::info!(
                node = member.node_id,
                known,
                reported = candidate,
                "a member answers at {found}; using that address until the leader records it"
            );
        }
    }

    /// Asks which node is at `address`. Also announces `own` as this node's address, unless it is
    /// empty.
    async fn hello(&self, address: &str, own: &str) -> Option<HelloReply> {
        let hello = HelloRequest {
            node_id: self.own.node_id,
            incarnation: self.own.incarnation.0.to_vec().into(),
            address: own.to_owned(),
            ..HelloRequest::default()
        };
        let mut client = self.links.client(address, Traffic::Quick).ok()?;
        let asked = timeout(ASK_TIMEOUT, client.hello(self.links.request(hello, ASK_TIMEOUT)));
        Some(asked.await.ok()?.ok()?.into_inner())
    }
}

/// A member that may have moved from the address at which it is called to a candidate address.
struct AddressCandidate {
    id: u64,
    member: PeerNode,
    current: String,
    candidate: String,
}
