//! Which door takes which request, and what a request needs. Pure.

use jam_engine::error::api_error::ApiError;
use jam_proto::people::rights::Need;

use crate::config::origins::is_for_apps;
use crate::server::Who;
use crate::services::app_paths::{BACKUP_PATH, JOIN_TOKEN_PATH, is_app_path};

/// The services that only other nodes call: `Peer`, `Forward`, `Clocks` and `Blobs`.
pub const PEER_PATHS: &str = "/jam.peer.";
/// The service for operators, most of whose calls ask all nodes.
const CLUSTER_PATHS: &str = "/jam.v1.Cluster/";
/// What one of those counts for, of the requests that a connection may make.
const CLUSTER_PRICE: u32 = 20;
/// The one that clients call as well, to find the leader.
const STATUS_PATH: &str = "/jam.v1.Cluster/Status";
/// The service that gives out tokens.
const AUTH_PATHS: &str = "/jam.v1.Auth/";
/// Both clients and operators need it.
const ACCOUNTS_PATHS: &str = "/jam.v1.Accounts/";
/// The call by which a node gets a certificate. It checks the credential in its request itself.
const ENROLL_PATH: &str = "/jam.peer.v1.Enrollment/Enroll";
const METRICS_PATH: &str = "/metrics";

const MISSING: &str = "a node accepts calls from other nodes only with a peer token: start the calling node with the \
                       --peer-token-file of this cluster";
const UNKNOWN: &str = "this node does not know the peer token that it was given: give both nodes the same \
                       --peer-token-file, and while tokens change give every node both of them";
const NO_CLIENT_TOKEN: &str = "this node has no --peer-token-file and asks nodes for the client token: start the calling \
                               node with the same --token-file, or give all nodes a --peer-token-file";
const OTHER_DOOR: &str = "nodes use a separate port here (--peer-listen): the address of this node in --peers must be \
                          that of its --peer-advertise";
const OPERATORS_DOOR: &str = "metrics and administration use a separate port here (--admin-listen): use that address, also as --servers \
                              for `jam cluster`";
const CLIENTS_DOOR: &str =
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
pub struct Arrival<'a> {
    /// Of its URI.
    pub path: &'a str,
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

/// Whether a request may come in. A call between nodes is judged by its certificate or its peer token, and all else by what a client presents: neither stands
/// in for the other. The mark of a request that was passed on counts as much as the peer services, since a node does for
/// it what it does for nodes only; were it ignored instead, two nodes without a common token could pass a request to and fro.
///
/// # Errors
/// Why it may not.
pub fn judge(serves: Serves, rule: PeerRule, arrival: Arrival<'_>) -> Result<Who, ApiError> {
    let is_nodes = arrival.is_forwarded || arrival.path.starts_with(PEER_PATHS);
    if serves == Serves::NODES {
        if arrival.path == ENROLL_PATH && rule == PeerRule::Certificate {
            return Ok(Who::Stranger);
        }
        return judge_node(rule, arrival).map(|()| Who::Node).map_err(ApiError::PeerToken);
    }
    if is_nodes && !serves.nodes {
        let elsewhere = if serves.clients { OTHER_DOOR } else { CLIENTS_DOOR };
        return Err(ApiError::Forbidden(elsewhere.to_owned()));
    }
    if (is_page(arrival.path) || is_for_apps(arrival.path)) && !serves.clients {
        return Err(ApiError::Forbidden(CLIENTS_DOOR.to_owned()));
    }
    let is_client = arrival.has_token || arrival.has_login;
    if is_public(arrival.path) {
        return Ok(if is_client { Who::Client } else { Who::Stranger });
    }
    if is_nodes {
        return judge_node(rule, arrival).map(|()| Who::Node).map_err(ApiError::PeerToken);
    }
    let is_metrics = arrival.path == METRICS_PATH;
    let has_key = is_client || is_metrics && arrival.has_metrics_token;
    if !has_key {
        return Err(ApiError::Unauthenticated);
    }
    let is_for_both = arrival.path == STATUS_PATH || arrival.path.starts_with(ACCOUNTS_PATHS);
    match matches!(need(arrival.path), Need::Monitor | Need::Operate) {
        true if !serves.operators => Err(ApiError::Forbidden(OPERATORS_DOOR.to_owned())),
        false if !serves.clients && !is_for_both => {
            Err(ApiError::Forbidden(CLIENTS_DOOR.to_owned()))
        }
        _ => Ok(Who::Client),
    }
}

fn judge_node(rule: PeerRule, arrival: Arrival<'_>) -> Result<(), &'static str> {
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

/// What a request counts for, of those that a connection may make.
pub fn price(path: &str) -> u32 {
    if path.starts_with(CLUSTER_PATHS) { CLUSTER_PRICE } else { 1 }
}

/// What a client needs for a path. What is not known to only read counts as a change.
pub fn need(path: &str) -> Need {
    let Some(call) = path.strip_prefix("/jam.v1.").or_else(|| path.strip_prefix("/web/api/"))
    else {
        return match path.strip_prefix("/web/") {
            _ if path == METRICS_PATH => Need::Monitor,
            _ if matches!(path, BACKUP_PATH | JOIN_TOKEN_PATH) => Need::Operate,
            Some("installation") => Need::Read,
            None | Some("rooms" | "search" | "qr" | "queue" | "members" | "address") => Need::Read,
            Some("ticket") => Need::Read,
            Some(path) if path.starts_with("covers/") || path.starts_with("sound/") => Need::Read,
            Some(_) => Need::Write,
        };
    };
    match call.split_once('/') {
        Some(("Time" | "Segments", _) | ("Cluster", "Status") | ("Songs", "Fetch" | "Doubt")) => {
            Need::Read
        }
        Some(("Rooms", "Watch" | "Status" | "StaleStatus" | "ListRooms" | "StaleRooms")) => {
            Need::Read
        }
        Some(("Catalog", _) | ("Library", "ShowRoom") | ("Sources", "Status" | "Cover")) => {
            Need::Read
        }
        Some(("Speakers", "List" | "Watch") | ("Plays", "Recent" | "Stats" | "ListeningNow")) => {
            Need::Read
        }
        Some(("Lyrics", "Get") | ("Listeners", "Watch") | ("Bridges", "List")) => Need::Read,
        Some(("Party", "Reactions" | "Recap" | "Wishes")) => Need::Read,
        Some(("Podcasts", "List") | ("Order", "Show")) => Need::Read,
        Some(("Playlists", "Show" | "List" | "Watch" | "Likes" | "Liked")) => Need::Read,
        Some(("Social", "People" | "Profile" | "Popular" | "Inbox")) => Need::Read,
        Some(("Radio", "Similar") | ("Ratings", "List")) => Need::Read,
        Some(("Cluster", "Inspect") | ("Failover", "Show")) => Need::Monitor,
        Some(("Cluster" | "ClusterSettings" | "Failover" | "Machines", _)) => Need::Operate,
        _ => Need::Write,
    }
}

/// Whether strangers may ask for a path.
pub fn is_public(path: &str) -> bool {
    matches!(path, "/livez" | "/readyz" | "/jam.v1.DeviceLogin/Poll")
        || path.starts_with(AUTH_PATHS)
        || is_page(path)
        || is_for_apps(path)
}

/// The web page, what gives it a token, and its sockets, which ask for the token themselves.
fn is_page(path: &str) -> bool {
    matches!(path, "/" | "/web/session" | "/web/preview" | "/web/room" | "/web/time")
        || matches!(path, "/web/session/wait" | "/web/session/oidc")
        || is_app_path(path)
        || path.starts_with("/web/app/")
}
