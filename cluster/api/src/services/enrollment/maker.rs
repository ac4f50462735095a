//! The maker of a join token. A token gives full control of the cluster, so it is valid only for as
//! long as its maker has such control.

use jam_people::Requester;
use jam_proto::ids::DeviceId;
use jam_proto::people::Actor;
use jam_proto::shard::Shard;
use serde::{Deserialize, Serialize};
use tonic::Request;

/// The metadata in which a joined node names the maker when it forwards a request to the founder.
const METADATA_KEY: &str = "jam-token-maker";

/// Who asked for a join token. The default is the admin token of the node that made it.
#[derive(Clone, Copy, Default, Serialize, Deserialize)]
pub(super) struct Maker {
    /// The operator's login.
    device: Option<[u8; 16]>,
    /// The Raft id of the joined node that passed the request on.
    node: Option<u64>,
}

impl Maker {
    /// The caller's own login overrides the metadata, so that no client can name another maker.
    pub fn of<T>(request: &Request<T>) -> Self {
        if let Actor::Device(device) = Requester::of(request.extensions()).actor() {
            return Self { device: Some(device.0), node: None };
        }

        // Only `pass_on` writes this metadata. If it is missing or unreadable, the default applies.
        let named = request.metadata().get(METADATA_KEY);
        named.and_then(|json| serde_json::from_slice(json.as_bytes()).ok()).unwrap_or_default()
    }

    /// Names this maker in the request that `node` sends to the founder.
    pub fn pass_on<T>(self, node: u64, mut request: Request<T>) -> Request<T> {
        let json = serde_json::to_string(&Self { node: Some(node), ..self });
        let value = json.expect("it has only numbers").parse().expect("such JSON is ASCII");
        request.metadata_mut().insert(METADATA_KEY, value);
        request
    }

    /// Whether the login is still an operator's, and the node still a member.
    pub fn has_control(self, shard: &Shard) -> bool {
        let is_operator = |device| shard.people().is_operator(Actor::Device(DeviceId(device)));
        self.device.is_none_or(is_operator) && self.node.is_none_or(|id| !shard.is_superseded(id))
    }
}
