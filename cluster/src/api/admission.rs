//! Who may come in. One layer in front of all that a node serves, and one pure function that judges.

use std::convert::Infallible;
use std::sync::Arc;

use axum::Router;
use axum::body::Body;
use axum::extract::Request;
use axum::response::Response;
use futures_util::FutureExt;
use http::{HeaderMap, HeaderValue, StatusCode, header};
use tokio::time::{Instant, sleep};
use tonic::Status;
use tower::service_fn;

use super::access_log::{self, shown};
use super::auth::Token;
use super::patience;
use crate::api_error::ApiError;
use crate::browsers::{self, HostNames, has_grpc_content};
use crate::config::Access;
use crate::credential::{CERTIFIED_PLACE_KEY, LogLimit, PEER_TOKEN_KEY, PeerTokens};
use crate::links::FORWARDED_KEY;
use crate::request::RequestIds;
use crate::server::{Answer, Caller, Full, RemoteAddress, Who};

/// The services that only other nodes call: `Peer`, `Forward`, `Clocks` and `Blobs`.
const PEER_PATHS: &str = "/jam.peer.";
/// The service for operators, most of whose calls ask all nodes.
const CLUSTER_PATHS: &str = "/jam.v1.Cluster/";
/// What one of those counts for, of the requests that a connection may make.
const CLUSTER_PRICE: u32 = 20;
/// The one that clients call as well, to find the leader.
const STATUS_PATH: &str = "/jam.v1.Cluster/Status";
const METRICS_PATH: &str = "/metrics";

const MISSING: &str = "a node takes calls from other nodes only with a peer token: start the node that calls with the \
                       --peer-token-file of this cluster";
const UNKNOWN: &str = "this node does not know the peer token that it was given: give both nodes the same \
                       --peer-token-file, and while tokens change give every node both of them";
const NO_CLIENT_TOKEN: &str = "this node has no --peer-token-file and asks nodes for the client token: start the node that \
                               calls with the same --token-file, or give all nodes a --peer-token-file";
const OTHER_DOOR: &str = "nodes have a door of their own here (--peer-listen): the address of this node in --peers must be \
                          that of its --peer-advertise";
const OPERATORS_DOOR: &str = "metrics and administration have a port of their own here (--admin-listen): ask at that address, which `jam \
                              cluster` takes as --servers";
const CLIENTS_DOOR: &str =
    "this port is for metrics and administration (--admin-listen): ask at the address of --listen";
const NO_CERTIFICATE: &str = "a node takes calls from other nodes only by their certificates: start the node that calls with --peer-cert";
const NOT_LOOPBACK: &str =
    "this node has no --peer-token-file, so it takes calls from nodes on its own machine only";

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
    /// It has the token that opens the metrics.
    pub has_metrics_token: bool,
    /// What it has of the peer tokens.
    pub peer_token: PeerToken,
    /// Its connection has shown the certificate of a node of this cluster.
    pub has_certificate: bool,
}

/// Whether a request may come in. A call between nodes is judged by its certificate or its peer token, and all else by the client token: neither stands
/// in for the other. The mark of a request that was passed on counts as much as the peer services, since a node does for
/// it what it does for nodes only; were it ignored instead, two nodes without a common token could pass a request to and fro.
///
/// # Errors
/// Why it may not.
pub fn judge(serves: Serves, rule: PeerRule, arrival: Arrival<'_>) -> Result<Who, ApiError> {
    let is_nodes = arrival.is_forwarded || arrival.path.starts_with(PEER_PATHS);
    if serves == Serves::NODES {
        return judge_node(rule, arrival).map(|()| Who::Node).map_err(ApiError::PeerToken);
    }
    if is_nodes && !serves.nodes {
        let elsewhere = if serves.clients { OTHER_DOOR } else { CLIENTS_DOOR };
        return Err(ApiError::Forbidden(elsewhere.to_owned()));
    }
    let client = if arrival.has_token { Who::Client } else { Who::Stranger };
    if matches!(arrival.path, "/livez" | "/readyz") {
        return Ok(client);
    }
    if is_nodes {
        return judge_node(rule, arrival).map(|()| Who::Node).map_err(ApiError::PeerToken);
    }
    let is_metrics = arrival.path == METRICS_PATH;
    let has_key = arrival.has_token || is_metrics && arrival.has_metrics_token;
    if !has_key {
        return Err(ApiError::Unauthenticated);
    }
    let is_status = arrival.path == STATUS_PATH;
    let is_operators = is_metrics || arrival.path.starts_with(CLUSTER_PATHS) && !is_status;
    match is_operators {
        true if !serves.operators => Err(ApiError::Forbidden(OPERATORS_DOOR.to_owned())),
        false if !serves.clients && !is_status => Err(ApiError::Forbidden(CLIENTS_DOOR.to_owned())),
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
        (PeerRule::Loopback, _) if arrival.has_token => Ok(()),
        (PeerRule::Loopback, _) => Err(NO_CLIENT_TOKEN),
    }
}

/// The layer: what a node asks of requests.
pub struct Admission {
    serves: Serves,
    token: Token,
    metrics_token: Option<Token>,
    rule: PeerRule,
    /// Hashes of the peer tokens, so that comparing takes the same time for all wrong ones.
    peer_tokens: Vec<blake3::Hash>,
    host_names: HostNames,
    log_limit: LogLimit,
    requests: RequestIds,
}

impl Admission {
    /// As the flags say. Logs what is open for the time being.
    pub fn new(access: &Access, serves: Serves) -> Self {
        let allows_plaintext = access.tls.nodes.as_ref().map(|tls| tls.allows_plaintext);
        if allows_plaintext == Some(true) && serves == Serves::NODES {
            tracing::warn!(
                "--peer-tls optional: nodes are taken without TLS as well; restart without it once all nodes have certificates"
            );
        }
        let rule = match (&access.peer_tokens, access.peer_token_optional) {
            _ if allows_plaintext == Some(false) => PeerRule::Certificate,
            (None, _) => PeerRule::Loopback,
            (Some(_), true) => PeerRule::TokenOrNone,
            (Some(_), false) => PeerRule::Token,
        };
        match rule {
            PeerRule::Certificate | PeerRule::Token => {}
            _ if !serves.nodes => {}
            PeerRule::TokenOrNone => tracing::warn!(
                "--peer-token-optional: whoever may listen passes for a node; restart without it once all nodes have a \
                 --peer-token-file"
            ),
            PeerRule::Loopback => tracing::warn!(
                "there is no --peer-token-file: every program on this machine passes for a node of this cluster"
            ),
        }
        let peer_tokens = access.peer_tokens.as_ref().map_or(&[][..], PeerTokens::all);
        Self {
            serves,
            token: Token::new(access.token.as_deref()),
            metrics_token: access.metrics_token.as_deref().map(|token| Token::new(Some(token))),
            rule,
            peer_tokens: peer_tokens.iter().map(|token| blake3::hash(token.as_bytes())).collect(),
            host_names: access.host_names.clone(),
            log_limit: LogLimit::default(),
            requests: RequestIds::default(),
        }
    }

    /// Has `serve` answer the requests that may come in.
    pub fn guard<F>(self, serve: impl Fn(Request) -> F + Send + Sync + 'static) -> Router
    where
        F: Future<Output = Result<Response, Infallible>> + Send + 'static,
    {
        let door = Arc::new((self, serve));
        Router::new().fallback_service(service_fn(move |request| {
            let door = door.clone();
            async move {
                let next = |request| door.1(request).map(|Ok(response)| response);
                Ok(check(&door.0, request, next).await)
            }
        }))
    }

    fn judge(&self, request: &Request, caller: Option<&Caller>) -> Result<Who, ApiError> {
        let from = caller.map(|caller| RemoteAddress(caller.from));
        let is_forwarded = request.headers().contains_key(FORWARDED_KEY);
        let path = request.uri().path();
        let judged = judge(
            self.serves,
            self.rule,
            Arrival {
                path,
                is_forwarded,
                from_loopback: from.is_some_and(|from| from.is_loopback()),
                has_token: self.token.admits(request.headers()),
                has_metrics_token: self
                    .metrics_token
                    .as_ref()
                    .is_some_and(|token| token.admits(request.headers())),
                peer_token: self.peer_token(request.headers()),
                has_certificate: caller.is_some_and(|caller| caller.node.is_some()),
            },
        );
        if let Err(ApiError::PeerToken(reason)) = judged
            && self.log_limit.allows(Instant::now())
        {
            let path = shown(path);
            tracing::warn!(path, reason, "refused a call as from another node");
        }
        match judged {
            Err(ApiError::Unauthenticated) if Token::is_given(request.headers()) => {
                Err(ApiError::WrongToken)
            }
            judged => judged,
        }
    }

    fn peer_token(&self, headers: &HeaderMap) -> PeerToken {
        let Some(given) = headers.get(PEER_TOKEN_KEY) else { return PeerToken::Missing };
        let given = blake3::hash(given.as_bytes());
        // Comparing two blake3 hashes takes constant time, and all of them are compared.
        let known = self.peer_tokens.iter().fold(false, |known, token| known | (*token == given));
        if known { PeerToken::Known } else { PeerToken::Unknown }
    }
}

/// Turns away what a web page may have sent, and who has not the token for what it asks. Each request waits here for its turn
/// among those of its connection.
async fn check<F: Future<Output = Response>>(
    admission: &Admission,
    mut request: Request,
    next: impl FnOnce(Request) -> F,
) -> Response {
    let caller = request.extensions_mut().remove::<Caller>();
    let from = caller.as_ref().map(|caller| RemoteAddress(caller.from));
    let wants_upgrade = request.headers().contains_key(header::UPGRADE);
    let tasks = caller.as_ref().filter(|_| wants_upgrade).map(|caller| caller.tasks.clone());
    let is_grpc = has_grpc_content(request.headers());
    // Nobody else may say what a certificate said.
    request.headers_mut().remove(CERTIFIED_PLACE_KEY);
    if let Some(node) = caller.as_ref().and_then(|caller| caller.node.as_ref()) {
        request.headers_mut().insert(CERTIFIED_PLACE_KEY, node.place.into());
    }
    let refused = |refusal: ApiError, status| match is_grpc {
        true => Status::from(refusal).into_http(),
        false => plain(status, &refusal.to_string()),
    };
    let (who, refusal) = match browsers::check(&request, &admission.host_names) {
        Err((status, sentence)) => (Who::Stranger, Some(plain(status, &sentence))),
        Ok(()) => match admission.judge(&request, caller.as_ref()) {
            Ok(who) => (who, None),
            Err(refusal) => {
                let status = match refusal {
                    ApiError::Forbidden(_) => StatusCode::FORBIDDEN,
                    _ => StatusCode::UNAUTHORIZED,
                };
                (Who::Stranger, Some(refused(refusal, status)))
            }
        },
    };
    let open = match caller.map(|caller| caller.visit.enter(who, price(request.uri().path()))) {
        None => None,
        Some(Ok((open, wait))) => {
            if !wait.is_zero() {
                sleep(wait).await;
            }
            Some(open)
        }
        Some(Err(Full)) => {
            let full = "this node has all the connections that it takes; try another one";
            let full = ApiError::Unavailable(full.to_owned());
            return refused(full, StatusCode::SERVICE_UNAVAILABLE);
        }
    };
    let response = match refusal {
        Some(refusal) => refusal,
        None => {
            let extensions = request.extensions_mut();
            extensions.insert(who);
            if let Some(from) = from {
                extensions.insert(from);
            }
            if let Some(tasks) = tasks {
                extensions.insert(tasks);
            }
            let patience = patience::of(request.headers());
            patience::keep(patience, access_log::serve(&admission.requests, who, request, next))
                .await
        }
    };
    match open {
        Some(open) => response.map(|body| Answer::holding(body, open)),
        None => response,
    }
}

fn price(path: &str) -> u32 {
    if path.starts_with(CLUSTER_PATHS) { CLUSTER_PRICE } else { 1 }
}

fn plain(status: StatusCode, sentence: &str) -> Response {
    let mut response = Response::new(Body::from(format!("{sentence}\n")));
    *response.status_mut() = status;
    if status == StatusCode::METHOD_NOT_ALLOWED {
        // Only the services refuse a method here.
        response.headers_mut().insert(header::ALLOW, HeaderValue::from_static("POST"));
    }
    response
}

#[cfg(test)]
mod tests;
