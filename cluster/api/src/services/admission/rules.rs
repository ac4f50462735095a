//! Which door takes which request, and what a request needs. Pure.

use jam_engine::error::api_error::ApiError;

use crate::calls::{Call, Rights, paths};
use crate::server::Who;

const MISSING: &str = "a node accepts calls from other nodes only with a peer token: start the calling node with the \
                       --peer-token-file of this cluster";
const UNKNOWN: &str = "this node does not know the peer token that it was given: give both nodes the same \
                       --peer-token-file, and while tokens change give every node both of them";
const NO_CLIENT_TOKEN: &str = "this node has no --peer-token-file and asks nodes for the client token: start the calling \
                               node with the same --token-file, or give all nodes a --peer-token-file";
const USE_PEER_PORT: &str = "nodes use a separate port here (--peer-listen): the address of this node in --peers must be \
                          that of its --peer-advertise";
const USE_ADMIN_PORT: &str = "metrics and administration use a separate port here (--admin-listen): use that address, also as --servers \
                              for `jam cluster`";
const USE_CLIENT_PORT: &str =
    "this port is for metrics and administration (--admin-listen): use the address of --listen";
const NO_CERTIFICATE: &str = "a node accepts calls from other nodes only with a certificate: start the calling node with --peer-cert";
const EXPOSED: &str = "this node has a public --public-url or was called through a proxy, so node calls need credentials: give all \
                       nodes the same --peer-token-file";
const NOT_LOOPBACK: &str =
    "this node has no --peer-token-file, so it accepts calls from nodes on its own machine only";

/// Who comes in at a door.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Serves {
    /// Whoever listens.
    pub clients: bool,
    /// Other nodes.
    pub nodes: bool,
    /// Whoever runs the cluster, and what reads its metrics.
    pub operators: bool,
}

impl Serves {
    /// The node has one door.
    #[cfg(test)]
    pub const ALL: Self = Self { clients: true, nodes: true, operators: true };
    /// The door of nodes.
    pub const NODES: Self = Self { clients: false, nodes: true, operators: false };
    /// The door of operators.
    pub const OPERATORS: Self = Self { clients: false, nodes: false, operators: true };
}

/// What a call must present to pass for another node's.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PeerRule {
    /// A certificate of this cluster.
    Certificate,
    /// A known peer token.
    Token,
    /// A known peer token, or none: while the nodes of a cluster get theirs.
    TokenOrNone,
    /// It comes from this machine: the node listens on loopback and has no peer tokens.
    Loopback,
    /// The client token, from any machine: the node is in legacy mode.
    ClientToken,
    /// Nothing is enough: the node requires credentials, and has none for nodes.
    Closed,
}

/// The peer token that came with a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PeerToken {
    /// None came.
    Missing,
    /// One that this node does not know.
    Unknown,
    /// One that this node knows.
    Known,
}

/// What a request says of where it comes from, and what it presents.
#[derive(Clone, Copy, Debug)]
pub struct Arrival {
    /// What it asks for.
    pub call: Call,
    /// It says that another node passed it on.
    pub is_forwarded: bool,
    /// It comes from this machine.
    pub from_loopback: bool,
    /// It has the client token, or this node wants none.
    pub has_token: bool,
    /// It has an access token, the admin token or a signed address, and that is good.
    pub has_login: bool,
    /// It has the token that opens the metrics.
    pub has_metrics_token: bool,
    /// What it has of the peer tokens.
    pub peer_token: PeerToken,
    /// Its connection has shown the certificate of a node of this cluster.
    pub has_certificate: bool,
}

/// Whether a request may come in. A call between nodes is judged by its certificate or its peer
/// token, and all else by what a client presents: neither stands in for the other. The mark of a
/// request that was passed on counts as much as the peer services, since a node does for it what it
/// does for nodes only; were it ignored instead, two nodes without a common token could pass a
/// request to and fro.
///
/// # Errors
/// Why it may not.
pub fn authorize(serves: Serves, rule: PeerRule, arrival: Arrival) -> Result<Who, ApiError> {
    let call = arrival.call;
    let is_nodes = arrival.is_forwarded || call.is_for_nodes();
    if serves == Serves::NODES {
        if call.rights == Rights::JoiningNode && rule == PeerRule::Certificate {
            return Ok(Who::Stranger);
        }
        return authorize_node(rule, arrival).map(|()| Who::Node).map_err(ApiError::PeerToken);
    }
    if is_nodes && !serves.nodes {
        let elsewhere = if serves.clients { USE_PEER_PORT } else { USE_CLIENT_PORT };
        return Err(ApiError::Forbidden(elsewhere.to_owned()));
    }
    let is_public = call.rights == Rights::Anybody;
    let is_on_this_port = serves.clients || call.is_on_any_port;
    if is_public && !is_on_this_port {
        return Err(ApiError::Forbidden(USE_CLIENT_PORT.to_owned()));
    }
    let is_client = arrival.has_token || arrival.has_login;
    if is_public {
        return Ok(if is_client { Who::Client } else { Who::Stranger });
    }
    if is_nodes {
        return authorize_node(rule, arrival).map(|()| Who::Node).map_err(ApiError::PeerToken);
    }
    let is_metrics = call.path == paths::METRICS.path();
    let has_key = is_client || is_metrics && arrival.has_metrics_token;
    if !has_key {
        return Err(ApiError::Unauthenticated);
    }
    match matches!(call.rights, Rights::Monitor | Rights::Operator) {
        true if !serves.operators => Err(ApiError::Forbidden(USE_ADMIN_PORT.to_owned())),
        false if !is_on_this_port => Err(ApiError::Forbidden(USE_CLIENT_PORT.to_owned())),
        _ => Ok(Who::Client),
    }
}

fn authorize_node(rule: PeerRule, arrival: Arrival) -> Result<(), &'static str> {
    if arrival.has_certificate {
        return Ok(());
    }
    match (rule, arrival.peer_token) {
        (PeerRule::Certificate, _) => Err(NO_CERTIFICATE),
        (PeerRule::Token | PeerRule::TokenOrNone, PeerToken::Known) => Ok(()),
        (PeerRule::Token | PeerRule::TokenOrNone, PeerToken::Unknown) => Err(UNKNOWN),
        // By the client token, where there is one, as in the release before.
        (PeerRule::TokenOrNone, PeerToken::Missing) if arrival.has_token => Ok(()),
        (PeerRule::Token | PeerRule::TokenOrNone, PeerToken::Missing) => Err(MISSING),
        (PeerRule::Loopback, _) if !arrival.from_loopback => Err(NOT_LOOPBACK),
        (PeerRule::Loopback | PeerRule::ClientToken, _) if arrival.has_token => Ok(()),
        (PeerRule::Loopback | PeerRule::ClientToken, _) => Err(NO_CLIENT_TOKEN),
        (PeerRule::Closed, _) => Err(EXPOSED),
    }
}
