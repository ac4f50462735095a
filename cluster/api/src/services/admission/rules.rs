//! Pure functions that decide which port serves a request, and which credentials it needs.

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

/// The kinds of caller that a port serves.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Serves {
    /// Listeners and their apps.
    pub clients: bool,
    /// Other nodes.
    pub nodes: bool,
    /// Operators, and the programs that read the metrics.
    pub operators: bool,
}

impl Serves {
    /// The only port of a node.
    #[cfg(test)]
    pub const ALL: Self = Self { clients: true, nodes: true, operators: true };
    /// The port of `--peer-listen`.
    pub const NODES: Self = Self { clients: false, nodes: true, operators: false };
    /// The port of `--admin-listen`.
    pub const OPERATORS: Self = Self { clients: false, nodes: false, operators: true };
}

/// The credential that a call needs to count as one from another node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PeerRule {
    /// A certificate of this cluster.
    Certificate,
    /// A known peer token.
    Token,
    /// A known peer token, or none. This is for the time in which a cluster introduces peer tokens.
    TokenOrNone,
    /// The call must come from this machine. The node listens on loopback and has no peer tokens.
    Loopback,
    /// Nothing is enough: the node requires credentials, and has none for nodes.
    Closed,
}

/// The peer token that came with a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PeerToken {
    /// The request has no peer token.
    Missing,
    /// This node does not know the token.
    Unknown,
    /// This node knows the token.
    Known,
}

/// The facts about a request that decide its admission.
#[derive(Clone, Copy, Debug)]
pub struct RequestFacts {
    /// The declaration of its call.
    pub call: Call,
    /// It claims that another node has forwarded it.
    pub is_forwarded: bool,
    /// It comes from this machine.
    pub from_loopback: bool,
    /// It has the client token, or this node requires none.
    pub has_token: bool,
    /// It has a valid access token, admin token or signed URL.
    pub has_login: bool,
    /// It has the token for the metrics.
    pub has_metrics_token: bool,
    /// Whether it has a peer token, and whether that is known.
    pub peer_token: PeerToken,
    /// Its connection has shown the certificate of a node of this cluster.
    pub has_certificate: bool,
}

/// Decides whether a request is admitted, and as what. A call between nodes needs a certificate or
/// a peer token, and any other call a client's credential. Neither kind replaces the other.
///
/// A request that is marked as forwarded counts as a call between nodes, because a node then does
/// what it does only for nodes. If the mark were ignored instead, two nodes without a common token
/// could forward a request back and forth.
///
/// # Errors
/// The reason why the request is refused.
pub fn authorize(serves: Serves, rule: PeerRule, facts: RequestFacts) -> Result<Who, ApiError> {
    let call = facts.call;
    let is_node_call = facts.is_forwarded || call.is_for_nodes();

    if serves == Serves::NODES {
        // A joining node has no certificate yet. The service checks the credential in its request.
        if call.rights == Rights::JoiningNode && rule == PeerRule::Certificate {
            return Ok(Who::Unauthenticated);
        }
        return authorize_node(rule, facts).map(|()| Who::Node).map_err(ApiError::PeerToken);
    }
    if is_node_call && !serves.nodes {
        let elsewhere = if serves.clients { USE_PEER_PORT } else { USE_CLIENT_PORT };
        return Err(ApiError::bad_caller(elsewhere));
    }

    let is_public = call.rights == Rights::Anybody;
    let is_on_this_port = serves.clients || call.is_on_any_port;
    if is_public && !is_on_this_port {
        return Err(ApiError::bad_caller(USE_CLIENT_PORT));
    }
    let is_client = facts.has_token || facts.has_login;
    if is_public {
        return Ok(if is_client { Who::Client } else { Who::Unauthenticated });
    }

    if is_node_call {
        return authorize_node(rule, facts).map(|()| Who::Node).map_err(ApiError::PeerToken);
    }

    let is_metrics = call.path == paths::METRICS.path();
    let is_authenticated = is_client || (is_metrics && facts.has_metrics_token);
    if !is_authenticated {
        return Err(ApiError::Unauthenticated);
    }

    let is_for_operators = matches!(call.rights, Rights::Monitor | Rights::Operator);
    if is_for_operators && !serves.operators {
        return Err(ApiError::bad_caller(USE_ADMIN_PORT));
    }
    if !is_for_operators && !is_on_this_port {
        return Err(ApiError::bad_caller(USE_CLIENT_PORT));
    }
    Ok(Who::Client)
}

/// Checks the credentials of a call between nodes. The error is the message for the caller.
fn authorize_node(rule: PeerRule, facts: RequestFacts) -> Result<(), &'static str> {
    if facts.has_certificate {
        return Ok(());
    }

    match (rule, facts.peer_token) {
        (PeerRule::Certificate, _) => Err(NO_CERTIFICATE),
        (PeerRule::Token | PeerRule::TokenOrNone, PeerToken::Known) => Ok(()),
        (PeerRule::Token | PeerRule::TokenOrNone, PeerToken::Unknown) => Err(UNKNOWN),
        // A node without a peer token authenticates with the client token, if there is one.
        (PeerRule::TokenOrNone, PeerToken::Missing) if facts.has_token => Ok(()),
        (PeerRule::Token | PeerRule::TokenOrNone, PeerToken::Missing) => Err(MISSING),
        (PeerRule::Loopback, _) if !facts.from_loopback => Err(NOT_LOOPBACK),
        (PeerRule::Loopback, _) if facts.has_token => Ok(()),
        (PeerRule::Loopback, _) => Err(NO_CLIENT_TOKEN),
        (PeerRule::Closed, _) => Err(EXPOSED),
    }
}
