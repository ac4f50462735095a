//! Calls to the other nodes. Song data has connections of its own, so that nothing else waits
//! behind it.

use std::time::Duration;

use bytes::Bytes;
use futures_util::stream::BoxStream;
use jam_engine::net::peers;
use jam_engine::task::request;
use jam_link::{ChannelPool, KeepAlive};
use jam_proto::wire::peer::v1::blobs_client::BlobsClient;
use jam_world::World;
use tonic::transport::Channel;
use tonic::{Request, Status};

use super::{Neighbour, NodeContext, SongError};

/// On `Hold`: the node also verifies the song in the song store.
pub(super) const TO_STORE_HEADER: &str = "jam-to-store";
/// On `Read`: the caller has no song store, so the node fetches what its cache lacks.
pub(super) const FETCH_HEADER: &str = "jam-fetch";
/// On `Hold`: nobody waits, so the node copies in the background.
pub(super) const BACKGROUND_HEADER: &str = "jam-background";
/// A transfer is abandoned when the other node has sent nothing for this long.
pub(super) const STALL_TIMEOUT: Duration = Duration::from_secs(5);

/// The incoming bytes of a song.
pub(super) type Chunks = BoxStream<'static, Result<Bytes, SongError>>;

const KEEP_ALIVE: KeepAlive = KeepAlive::millis(1000, 2000);

/// One long-lived channel to each address.
#[derive(Debug)]
pub(super) struct Peers(ChannelPool);

impl Peers {
    /// Creates an empty pool.
    pub(super) fn new(world: &World) -> Self {
        Self(ChannelPool::new(world, peers::options(KEEP_ALIVE)))
    }

    /// Returns a client for a node's song service.
    pub(super) fn to(&self, node: &Neighbour) -> Result<BlobsClient<Channel>, Status> {
        self.channel(node).map(BlobsClient::new)
    }

    pub(super) fn channel(&self, node: &Neighbour) -> Result<Channel, Status> {
        Ok(self.0.to(&peers::parse(&node.address)?, ()))
    }
}

/// Builds a request to a node, with this node's credentials and the current request id.
pub(super) fn signed<T>(
    cluster: &dyn NodeContext,
    node: u64,
    message: T,
) -> Result<Request<T>, Status> {
    let mut request = Request::new(message);
    cluster.sign(node, request.metadata_mut())?;
    request::propagate(request.metadata_mut());
    Ok(request)
}
