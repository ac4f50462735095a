//! Channels to the other nodes, and the metadata that every call on them carries.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use jam_link::{ChannelPool, KeepAlive};
use jam_proto::node_id;
use jam_proto::wire::peer::v1::PeerHeader;
use jam_proto::wire::peer::v1::peer_client::PeerClient;
use jam_world::World;
use prost::Message;
use tonic::metadata::{Binary, MetadataMap, MetadataValue};
use tonic::transport::Channel;
use tonic::{Request, Status};

use super::pace::Pace;
use super::types::PeerNode;
use crate::disk::identity::{Id, Identity};
use crate::net::credential::{CERTIFIED_NODE_ID_KEY, Credential};
use crate::net::peers;

/// The metadata key of the header that identifies a call's sender and recipient.
pub const HEADER_KEY: &str = "jam-peer-bin";

const KEEP_ALIVE: KeepAlive = KeepAlive::millis(500, 750);
/// On a slow link, a ping waits for seconds behind the bytes of a large snapshot.
const LARGE_KEEP_ALIVE: KeepAlive = KeepAlive::millis(2000, 60_000);
const LARGE_SNAPSHOT_BYTES: usize = 256 << 10;
/// Exceeds the largest message of log entries, which is one entry over the budget of a read.
pub const MESSAGE_BYTES_MAX: usize = 16 << 20;

/// A class of traffic. Each has its own connection, so that none waits for another.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Traffic {
    /// Heartbeats, votes, and other small messages.
    Quick,
    /// Log entries.
    Log,
    /// Snapshots.
    Bulk,
}

/// Channels by address. A channel connects when it is first used, and reconnects as needed.
#[derive(Clone, Debug)]
pub struct RaftChannels {
    credential: Credential,
    channels: Arc<ChannelPool<Traffic>>,
    large_snapshots: Arc<ChannelPool>,
    /// The members' addresses in the latest membership. Raft keeps its clients when a node's
    /// address changes.
    members: Arc<Mutex<BTreeMap<u64, String>>>,
    /// Members that respond at another address: the address in the membership, and the one to call
    /// instead.
    elsewhere: Arc<Mutex<BTreeMap<u64, (String, String)>>>,
    pace: Arc<Pace>,
}

impl RaftChannels {
    /// Creates channels whose calls carry `credential`.
    pub fn new(world: &World, credential: Credential) -> Self {
        Self {
            credential,
            channels: Arc::new(ChannelPool::new(world, peers::options(KEEP_ALIVE))),
            large_snapshots: Arc::new(ChannelPool::new(world, peers::options(LARGE_KEEP_ALIVE))),
            members: Arc::default(),
            elsewhere: Arc::default(),
            pace: Arc::default(),
        }
    }

    pub(super) fn pace(&self) -> &Arc<Pace> {
        &self.pace
    }

    /// Returns a client for the node at `address`.
    pub fn client(&self, address: &str, lane: Traffic) -> Result<PeerClient<Channel>, Status> {
        let client = PeerClient::new(self.channels.to(&peers::parse(address)?, lane));
        Ok(client
            .max_decoding_message_size(MESSAGE_BYTES_MAX)
            .max_encoding_message_size(MESSAGE_BYTES_MAX))
    }

    /// Closes the shared connection to an address, once its calls have ended.
    pub(crate) fn close(&self, address: &str, lane: Traffic) {
        // An address that does not parse has no connection.
        if let Ok(address) = peers::parse(address) {
            self.channels.forget(&address, lane);
        }
    }

    /// Updates the members' addresses.
    pub fn know(&self, members: BTreeMap<u64, String>) {
        // A member may return to an earlier address.
        let mut elsewhere = self.elsewhere.lock().unwrap_or_else(PoisonError::into_inner);
        elsewhere.retain(|node, (known, _)| members.get(node) == Some(&*known));
        drop(elsewhere);
        *self.members.lock().unwrap_or_else(PoisonError::into_inner) = members;
    }

    /// Calls a member at `address` for as long as its address in the membership is `known`. Returns
    /// false if that was already so.
    pub fn call_instead(&self, node: u64, known: &str, address: &str) -> bool {
        let mut elsewhere = self.elsewhere.lock().unwrap_or_else(PoisonError::into_inner);
        let instead = (known.to_owned(), address.to_owned());
        elsewhere.insert(node, instead.clone()).is_none_or(|before| before != instead)
    }

    /// Returns the address at which to call a member. `first` is the fallback while no known
    /// membership lists it.
    pub(super) fn address_of(&self, node: u64, first: &str) -> String {
        let members = self.members.lock().unwrap_or_else(PoisonError::into_inner);
        let known = members.get(&node).map_or(first, String::as_str);
        let elsewhere = self.elsewhere.lock().unwrap_or_else(PoisonError::into_inner);
        let instead = elsewhere.get(&node).filter(|(instead_of, _)| instead_of == known);
        instead.map_or(known, |(_, address)| address).to_owned()
    }

    /// Creates a request without the peer header, for use before there is a membership.
    pub fn request<T>(&self, message: T, ttl: Duration) -> Request<T> {
        let mut request = Request::new(message);
        request.set_timeout(ttl);
        self.credential.sign(request.metadata_mut());
        request
    }

    /// Logs, at a limited rate, that the node at `address` refuses this node's credential, if
    /// `status` says so.
    pub fn log_refusal(&self, address: &str, status: &Status) {
        self.credential.log_refusal(address, status);
    }
}

/// The link from one member to another.
#[derive(Clone, Debug)]
pub struct Link {
    links: RaftChannels,
    header: MetadataValue<Binary>,
    target: u64,
    /// The target's address when the link was created.
    address: String,
}

impl Link {
    /// Creates a link from the member `own` to the member `target`.
    pub fn new(links: RaftChannels, own: &Identity, target: u64, node: &PeerNode) -> Self {
        let address = node.addresses.peers.clone();
        Self { links, header: header(own, target, node), target, address }
    }

    /// Returns a client for a class of traffic.
    pub fn client(&self, lane: Traffic) -> Result<PeerClient<Channel>, Status> {
        self.links.client(&self.address(), lane)
    }

    /// Returns a client for sending one snapshot of this size.
    pub(super) fn snapshot_client(&self, bytes: usize) -> Result<PeerClient<Channel>, Status> {
        if bytes < LARGE_SNAPSHOT_BYTES {
            return self.client(Traffic::Bulk);
        }
        Ok(PeerClient::new(self.links.large_snapshots.own(&peers::parse(&self.address())?)))
    }

    pub(super) fn pace(&self) -> &Pace {
        &self.links.pace
    }

    fn address(&self) -> String {
        self.links.address_of(self.target, &self.address)
    }

    /// As [`RaftChannels::log_refusal`], for this member.
    pub fn log_refusal(&self, status: &Status) {
        self.links.log_refusal(&self.address(), status);
    }

    /// Creates a request with the peer header. Streams pass no `ttl`, since they monitor their own
    /// progress.
    pub fn request<T>(&self, message: T, ttl: Option<Duration>) -> Request<T> {
        let mut request = Request::new(message);
        if let Some(ttl) = ttl {
            request.set_timeout(ttl);
        }
        self.links.credential.sign(request.metadata_mut());
        request.metadata_mut().insert_bin(HEADER_KEY, self.header.clone());
        request
    }
}

/// Returns the header that identifies a call from the member `own` to the member `target`.
pub fn header(own: &Identity, target: u64, node: &PeerNode) -> MetadataValue<Binary> {
    let header = PeerHeader {
        cluster: own.cluster.map_or_else(Default::default, |id| id.0.to_vec().into()),
        // The Raft id 0 stands for none.
        from: own.node.unwrap_or(0),
        from_incarnation: own.incarnation.0.to_vec().into(),
        to: target,
        to_incarnation: node.incarnation.to_vec().into(),
    };
    MetadataValue::from_bytes(&header.encode_to_vec())
}

/// Checks that a call is addressed to the node `own`, and comes from a node that may call it.
/// `known` looks a node up in the membership.
pub fn check(
    metadata: &MetadataMap,
    own: &Identity,
    known: impl FnOnce(u64) -> Option<PeerNode>,
) -> Result<PeerHeader, Status> {
    let header = metadata.get_bin(HEADER_KEY).and_then(|value| value.to_bytes().ok());
    let header = header.and_then(|bytes| PeerHeader::decode(bytes).ok());
    let header = header.ok_or_else(|| {
        Status::invalid_argument("a call between nodes must name its sender and recipient")
    })?;
    let refuse = |message: String| Err(Status::failed_precondition(message));
    if own.cluster.is_none() || Id::from_wire(&header.cluster) != own.cluster {
        let name = |id: Option<Id>| id.map_or("none".to_owned(), String::from);
        return refuse(format!(
            "this node belongs to another cluster ({}) than node {} ({}): one of them has a data folder from before a restore, \
             or a wrong one; stop that node",
            name(own.cluster),
            node_id::of(header.from),
            name(Id::from_wire(&header.cluster)),
        ));
    }
    if own.node != Some(header.to) || Id::from_wire(&header.to_incarnation) != Some(own.incarnation)
    {
        return refuse(format!(
            "this is node {} with data folder {}, not the node {} that was meant",
            own.node_id,
            own.incarnation,
            node_id::of(header.to)
        ));
    }
    // A sender that is not in this node's membership may be a newer member, which Raft handles. A
    // known sender with another folder has lost its disk, and with it its votes and acknowledged
    // entries.
    let Some(sender) = known(header.from) else { return Ok(header) };
    if sender.incarnation[..] != header.from_incarnation[..] {
        return refuse(format!(
            "node {} came back with another data folder; replace it",
            sender.node_id
        ));
    }
    let certified = metadata.get(CERTIFIED_NODE_ID_KEY).and_then(|node_id| node_id.to_str().ok());
    if let Some(node_id) = certified.filter(|node_id| *node_id != sender.node_id.to_string()) {
        return refuse(format!(
            "the certificate of node {} is for node id {node_id}; give it its own with --peer-cert",
            sender.node_id
        ));
    }
    Ok(header)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::raft::addresses::Addresses;

    #[test]
    fn a_member_is_called_elsewhere_until_the_membership_changes() {
        let credential = Credential::new(None, None).expect("no token is a credential");
        let links = RaftChannels::new(&World::real(), credential);
        assert_eq!(links.address_of(2, "a:1"), "a:1");
        assert!(links.call_instead(2, "a:1", "b:1"));
        assert!(!links.call_instead(2, "a:1", "b:1"), "that is known");
        assert_eq!(links.address_of(2, "a:1"), "b:1");
        links.know(BTreeMap::from([(2, "a:1".to_owned())]));
        assert_eq!(links.address_of(2, "x:1"), "b:1");
        links.know(BTreeMap::from([(2, "c:1".to_owned())]));
        assert_eq!(links.address_of(2, "x:1"), "c:1");
        links.know(BTreeMap::from([(2, "a:1".to_owned())]));
        assert_eq!(links.address_of(2, "x:1"), "a:1", "it has moved back");
    }

    #[test]
    fn only_the_node_that_is_meant_takes_a_call() -> Result<(), Box<dyn std::error::Error>> {
        let folder =
            |node_id| -> Result<(tempfile::TempDir, Identity), Box<dyn std::error::Error>> {
                let path = tempfile::tempdir()?;
                let opened =
                    crate::disk::identity::Folder::open(&World::real(), path.path(), node_id)?;
                let identity = opened.identity();
                Ok((path, Identity { cluster: Some(Id([9; 16])), node: Some(node_id), ..identity }))
            };
        let (_one, one) = folder(1)?;
        let (_two, two) = folder(2)?;
        let node = |identity: &Identity| PeerNode {
            addresses: Addresses::one("a:1".to_owned()),
            node_id: identity.node_id,
            incarnation: identity.incarnation.0,
        };
        let credential = Credential::new(Some("secret"), None)?;
        let links = RaftChannels::new(&World::real(), credential);
        let call = |from: &Identity, to: &PeerNode| {
            Link::new(links.clone(), from, 2, to).request((), None).into_parts().0
        };

        let good = call(&one, &node(&two));
        assert!(check(&good, &two, |_| Some(node(&one))).is_ok());
        assert!(check(&good, &two, |_| None).is_ok());
        assert!(good.get("authorization").is_some());
        for (node_id, is_taken) in [("1", true), ("2", false)] {
            let mut certified = good.clone();
            certified.insert(CERTIFIED_NODE_ID_KEY, node_id.parse()?);
            let checked = check(&certified, &two, |_| Some(node(&one)));
            assert_eq!(checked.is_ok(), is_taken, "by a certificate for place {node_id}");
        }
        let wiped = Identity { incarnation: Id([1; 16]), ..two.clone() };
        assert!(check(&good, &wiped, |_| None).is_err());
        assert!(check(&good, &two, |_| Some(node(&wiped))).is_err());
        assert!(
            check(&good, &Identity { cluster: Some(Id([8; 16])), ..two.clone() }, |_| None)
                .is_err()
        );
        assert!(check(&good, &Identity { cluster: None, ..two.clone() }, |_| None).is_err());
        assert!(check(&MetadataMap::new(), &two, |_| None).is_err());
        Ok(())
    }
}
