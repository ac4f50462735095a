//! Connections to other nodes: one long-lived channel to each address, opened when it is needed.

use std::error::Error as _;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, OnceLock};
use std::time::Duration;

use jam_link::{Address, ChannelPool, KeepAlive, Options};
use jam_proto::error_code::{ErrorCode, never_sent};
use jam_proto::phrase::Phrase;
use jam_world::World;
use tonic::metadata::MetadataValue;
use tonic::transport::Channel;
use tonic::{Code, Request, Status};

use crate::error::api_error::ApiError;
use crate::net::credential::Credential;
use crate::task::request;

/// The metadata key that marks a forwarded request. Such a request is served here or refused, and
/// never forwarded again. It is accepted only with a node's credential and on the peer port (see
/// `services/admission.rs` in `jam-api`).
pub const FORWARDED_KEY: &str = "jam-forwarded";

/// Enough for the TCP and TLS handshakes with another continent.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(1);
/// The connect timeout for requests that a client waits for, while all voters are near.
const NEAR_CONNECT_TIMEOUT: Duration = Duration::from_millis(500);
const NEAR_ROUND_TRIP_MAX: Duration = Duration::from_millis(100);

/// Only requests that are sent before this detects a dead peer have an unknown outcome. Later ones
/// are refused.
const KEEP_ALIVE: KeepAlive = KeepAlive::millis(250, 500);
const FAR_KEEP_ALIVE: KeepAlive = KeepAlive::millis(500, 1500);
/// Longer than the pause between bursts of clock probes, which notice a silent peer themselves.
const PROBED_KEEP_ALIVE: KeepAlive = KeepAlive::millis(1200, 800);

/// The measured round trip to the farthest voter.
#[derive(Debug, Default)]
pub struct Distance {
    micros: AtomicU64,
}

impl Distance {
    pub fn set(&self, round_trip: Duration) {
        self.micros.store(round_trip.as_micros() as u64, Ordering::Relaxed);
    }

    /// Returns zero if the round trip is not known.
    pub fn round_trip(&self) -> Duration {
        Duration::from_micros(self.micros.load(Ordering::Relaxed))
    }

    /// Returns the timeout of an exchange that may take `near` on a LAN. It adds two round trips to
    /// connect, one for the call, and two for the leader to hear a majority.
    pub fn extend_timeout(&self, near: Duration) -> Duration {
        near + self.round_trip() * 5
    }
}

/// Returns the options for connections to peers. Each kind of traffic chooses how soon a silent
/// peer is given up.
pub const fn options(keep_alive: KeepAlive) -> Options {
    Options {
        connect_timeout: Some(CONNECT_TIMEOUT),
        keep_alive: Some(keep_alive),
        window_bytes: None,
    }
}

/// Parses a peer address from the membership.
pub fn parse(address: &str) -> Result<Address, ApiError> {
    Address::parse(address).map_err(|error| ApiError::Unavailable(error.to_string()))
}

/// Channels to the other nodes. A channel reconnects automatically.
#[derive(Debug)]
pub struct NodeChannels {
    credential: Credential,
    near: ChannelPool,
    far: ChannelPool,
    probed: ChannelPool,
    distance: OnceLock<Arc<Distance>>,
}

impl NodeChannels {
    /// Creates the channel pools. Each call carries `credential`.
    pub fn new(world: &World, credential: Credential) -> Self {
        let near = Options { connect_timeout: Some(NEAR_CONNECT_TIMEOUT), ..options(KEEP_ALIVE) };
        Self {
            credential,
            near: ChannelPool::new(world, near),
            far: ChannelPool::new(world, options(FAR_KEEP_ALIVE)),
            probed: ChannelPool::new(world, options(PROBED_KEEP_ALIVE)),
            distance: OnceLock::new(),
        }
    }

    /// Uses longer timeouts from now on whenever the voters are far away.
    pub(crate) fn adapt_to(&self, distance: Arc<Distance>) {
        self.distance.get_or_init(|| distance);
    }

    fn channels(&self) -> &ChannelPool {
        let is_far = self.distance.get().is_some_and(|it| it.round_trip() > NEAR_ROUND_TRIP_MAX);
        if is_far { &self.far } else { &self.near }
    }

    /// The shared channel to a member. One that does not vote may be farther away than any voter.
    pub fn to_member(&self, address: &str, votes: bool) -> Result<Channel, ApiError> {
        if votes { self.to(address) } else { self.to_distant(address) }
    }

    /// The shared channel to `address` that has the longer timeouts of a learner.
    pub fn to_distant(&self, address: &str) -> Result<Channel, ApiError> {
        Ok(self.far.to(&parse(address)?, ()))
    }

    /// The shared channel to `address`.
    pub fn to(&self, address: &str) -> Result<Channel, ApiError> {
        Ok(self.channels().to(&parse(address)?, ()))
    }

    /// Returns a dedicated channel to `address`, which carries no other traffic.
    pub fn own(&self, address: &str) -> Result<Channel, ApiError> {
        Ok(self.channels().own(&parse(address)?))
    }

    /// As [`Self::own`], for a stream of clock probes.
    pub(crate) fn for_probes(&self, address: &str) -> Result<Channel, ApiError> {
        Ok(self.probed.own(&parse(address)?))
    }

    /// Builds a request to a peer. It carries the credential and the request id, and is marked as
    /// forwarded.
    pub fn request<T>(&self, message: T) -> Request<T> {
        let mut request = Request::new(message);
        let metadata = request.metadata_mut();
        metadata.insert(FORWARDED_KEY, MetadataValue::from_static("1"));
        self.credential.sign(metadata);
        request::propagate(metadata);
        request
    }

    /// Returns the credential that each call carries.
    pub fn credential(&self) -> &Credential {
        &self.credential
    }
}

/// Whether another node forwarded this request.
pub fn is_forwarded<T>(request: &Request<T>) -> bool {
    request.metadata().contains_key(FORWARDED_KEY)
}

/// Classifies a failed call to a peer. The error's [`kind`](ApiError::kind) says whether the peer
/// may have executed the request.
pub fn classify(status: &Status) -> ApiError {
    match ErrorCode::of(status) {
        Some(code) => {
            classify_code(status.code(), code.with_phrase(Phrase::of(status)), status.message())
        }
        None if never_sent(status) => ApiError::NoQuorum,
        None if status.code() == Code::Unimplemented => {
            ApiError::Unavailable("the leader runs another version of jamd".to_owned())
        }
        None => ApiError::Unknown,
    }
}

/// As [`classify`], for an error that came with a stable code. One with a phrase is relayed.
pub fn classify_code(grpc: Code, code: ErrorCode, message: &str) -> ApiError {
    match code {
        ErrorCode::NotLeader => ApiError::NotLeader,
        // The leader has lost its majority. Another one may have been elected, so this node decides
        // for itself whether to retry.
        ErrorCode::NoQuorum => ApiError::NoQuorum,
        ErrorCode::NoLeader => ApiError::NoLeader,
        ErrorCode::Unavailable => ApiError::Unavailable(message.to_owned()),
        // The fault lies between the nodes, not with the client.
        ErrorCode::PeerToken => ApiError::Unavailable(format!(
            "the leader refuses this node's calls, so try another node: {message}"
        )),
        ErrorCode::Unknown => ApiError::Unknown,
        code => ApiError::Relayed { grpc, code, message: message.to_owned() },
    }
}

/// Makes a call that changes nothing, and repeats it once if its connection fails. A shared channel
/// may still hold a connection to the process that had the address before, so one failure does not
/// show that a node is down.
pub async fn probe<T, F>(call: impl Fn() -> F) -> Result<T, Status>
where
    F: Future<Output = Result<T, Status>>,
{
    match call().await {
        // An error that the node has sent has no source.
        Err(status) if status.source().is_some() => call().await,
        answer => answer,
    }
}

#[cfg(test)]
mod tests {
    use jam_proto::error_code::ErrorKind;

    use super::*;

    #[tokio::test]
    async fn a_request_to_a_peer_that_is_down_counts_as_never_sent() {
        let listener = std::net::TcpListener::bind("127.0.0.1:0").expect("a port");
        let address = listener.local_addr().expect("its address").to_string();
        drop(listener);
        let links = NodeChannels::new(&World::real(), Credential::default());
        let channel = links.to(&address).expect("a channel");
        let mut rooms = jam_proto::wire::v1::rooms_client::RoomsClient::new(channel);
        let request = links.request(jam_proto::wire::v1::ListRoomsRequest {});
        assert!(is_forwarded(&request));
        let status = rooms.list_rooms(request).await.expect_err("nobody is there");
        assert_eq!(classify(&status), ApiError::NoQuorum);
    }

    #[test]
    fn a_request_that_may_have_run_is_not_classified_as_refused() {
        assert_eq!(classify(&ApiError::Unknown.into()), ApiError::Unknown);
        assert_eq!(classify(&Status::unavailable("connection reset")), ApiError::Unknown);
        assert_eq!(classify(&ApiError::NotLeader.into()), ApiError::NotLeader);
    }

    #[test]
    fn a_refusal_is_passed_on_as_it_was() {
        let status = Status::from(ApiError::Limit("too long".to_owned()));
        let refusal = classify(&status);
        assert_eq!(refusal.kind(), ErrorKind::Refused);
        let relayed = Status::from(refusal);
        assert_eq!(relayed.code(), status.code());
        assert_eq!(
            (ErrorCode::of(&relayed), relayed.message()),
            (Some(ErrorCode::Limit), "too long")
        );
    }

    #[tokio::test]
    async fn a_probe_is_repeated_once_and_only_after_a_failed_connection() {
        let broken = || Err(Status::from_error(Box::new(std::io::Error::other("closed"))));
        let refused = || Err(Status::unavailable("starting"));
        let cases = [
            (vec![broken(), Ok(())], true),
            (vec![broken(), broken()], false),
            (vec![refused()], false),
        ];

        for (answers, succeeds) in cases {
            let answers = std::cell::RefCell::new(answers.into_iter());
            let next = || std::future::ready(answers.borrow_mut().next().expect("no further call"));
            assert_eq!(probe(next).await.is_ok(), succeeds);
            assert_eq!(answers.borrow().len(), 0);
        }
    }
}
