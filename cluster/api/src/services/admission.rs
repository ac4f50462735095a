//! Who may come in. One layer in front of all that a node serves, and pure functions that judge.

mod base_path;
mod client;
mod download;
mod entrance;
mod exposure;
mod rules;
pub(super) mod token;

use std::convert::Infallible;
use std::sync::{Arc, OnceLock};

use axum::body::Body;
use axum::extract::Request;
use axum::response::{IntoResponse, Response};
use futures_util::FutureExt;
use http::{HeaderMap, HeaderValue, Method, StatusCode, header};
use jam_engine::error::api_error::ApiError;
use jam_engine::error::http_error::HttpError;
use jam_engine::net::credential::{CERTIFIED_PLACE_KEY, LogLimit, PEER_TOKEN_KEY, PeerTokens};
use jam_engine::net::peers::FORWARDED_KEY;
use jam_engine::task::request::RequestIds;
use jam_link::TOKEN_TAKEN_HEADER;
use jam_people::Directory;
use jam_proto::people::Denial;
use jam_proto::people::rights::Principal;
use jam_proto::shard::VACANT;
use tokio::time::{Instant, sleep};
use tonic::Status;

use self::client::Pass;
pub use self::download::download_cookie;
pub use self::entrance::{Entered, Entrance};
use self::exposure::legacy_mode_allows;
pub use self::exposure::{Proxied, has_forwarding_header};
pub use self::rules::Serves;
use self::rules::{Arrival, PeerRule, PeerToken, authorize};
use self::token::Token;
use super::access_log;
use super::patience;
use crate::calls::{Call, Rights};
use crate::config::origins::{self, HostNames, WebOrigins, has_grpc_content};
use crate::config::{Access, Exceptions, legacy};
use crate::server::{Answer, Caller, Full, Handler, RemoteAddress, Who};

/// The layer: what a node asks of requests.
pub struct Admission {
    serves: Serves,
    token: Token,
    /// Without a token of the cluster, only those who have logged in may come in.
    requires_login: bool,
    exceptions: Exceptions,
    /// There once the node belongs to a cluster.
    people: Arc<OnceLock<Arc<Directory>>>,
    metrics_token: Option<Token>,
    rule: PeerRule,
    /// Hashes of the peer tokens, so that comparing takes the same time for all wrong ones.
    peer_tokens: Vec<blake3::Hash>,
    host_names: HostNames,
    web_origins: WebOrigins,
    log_limit: LogLimit,
    proxy_log_limit: LogLimit,
    requests: RequestIds,
}

impl Admission {
    /// As the flags say. Logs what is open for the time being.
    pub fn new(access: &Access, serves: Serves, exceptions: Exceptions) -> Self {
        let allows_plaintext = access.tls.nodes.as_ref().map(|tls| tls.allows_plaintext);
        if allows_plaintext == Some(true) && serves == Serves::NODES {
            tracing::warn!(
                "--peer-tls optional: nodes are accepted without TLS as well; restart without it once all nodes have certificates"
            );
        }
        let rule = match (&access.peer_tokens, access.peer_token_optional) {
            _ if allows_plaintext == Some(false) => PeerRule::Certificate,
            (None, _) if access.requires_login && access.token.is_none() => PeerRule::Closed,
            (None, _) if exceptions.is_legacy() => PeerRule::ClientToken,
            (None, _) => PeerRule::Loopback,
            (Some(_), true) => PeerRule::TokenOrNone,
            (Some(_), false) => PeerRule::Token,
        };
        match rule {
            PeerRule::Certificate | PeerRule::Token | PeerRule::Closed => {}
            _ if !serves.nodes => {}
            PeerRule::TokenOrNone => tracing::warn!(
                "--peer-token-optional: any client can impersonate a node; restart without it once all nodes have a \
                 --peer-token-file"
            ),
            PeerRule::ClientToken => tracing::warn!("{}", legacy::ADVICE),
            PeerRule::Loopback if access.requires_login => tracing::warn!(
                "--public-url is public and there is no --peer-token-file: anyone with the client token can act as a node"
            ),
            PeerRule::Loopback => tracing::warn!(
                "there is no --peer-token-file: every program on this machine can impersonate a node of this cluster"
            ),
        }
        let peer_tokens = access.peer_tokens.as_ref().map_or(&[][..], PeerTokens::all);
        Self {
            serves,
            token: Token::new(access.token.as_deref()),
            metrics_token: access.metrics_token.as_deref().map(|token| Token::new(Some(token))),
            requires_login: access.requires_login,
            people: Arc::default(),
            rule,
            peer_tokens: peer_tokens.iter().map(|token| blake3::hash(token.as_bytes())).collect(),
            host_names: access.host_names.clone(),
            web_origins: access.web_origins.clone(),
            log_limit: LogLimit::default(),
            proxy_log_limit: LogLimit::default(),
            exceptions,
            requests: RequestIds::default(),
        }
    }

    /// The same, which also lets people in by their logins.
    pub fn knowing(self, people: Arc<OnceLock<Arc<Directory>>>) -> Self {
        Self { people, ..self }
    }

    /// Has `serve` answer the requests that may come in.
    pub fn guard<F>(self, serve: impl Fn(Request, Call) -> F + Send + Sync + 'static) -> Handler
    where
        F: Future<Output = Result<Response, Infallible>> + Send + 'static,
    {
        let guarded = Arc::new((Arc::new(self), serve));
        Arc::new(move |request, caller| {
            let guarded = guarded.clone();
            Box::pin(async move {
                let next = |request, call| guarded.1(request, call).map(|Ok(response)| response);
                check_origin(&guarded.0, request, caller, next).await
            })
        })
    }

    fn authorize(
        &self,
        request: &Request,
        call: &Call,
        caller: &Caller,
    ) -> Result<(Who, Pass), ApiError> {
        let from_loopback = RemoteAddress(caller.from).is_loopback();
        let is_forwarded = request.headers().contains_key(FORWARDED_KEY);
        let path = request.uri().path();
        let is_proxied = request.extensions().get::<Proxied>().is_some();
        let is_shut = (self.requires_login || is_proxied) && !self.token.is_set();
        let has_token = !is_shut && self.token.admits(request.headers());
        let is_local = from_loopback || self.serves == Serves::OPERATORS;
        let pass = match has_token && self.token.is_set() {
            true => Pass::Shared,
            false => match Pass::of(self.people.get(), request, &caller.visit.last_token, is_local)
            {
                Err(_) if call.rights == Rights::Anybody => Pass::Shared,
                pass => pass?,
            },
        };
        let verdict = authorize(
            self.serves,
            if is_shut && self.rule == PeerRule::Loopback { PeerRule::Closed } else { self.rule },
            Arrival {
                call: *call,
                is_forwarded,
                from_loopback,
                has_token,
                has_login: pass != Pass::Shared,
                has_metrics_token: self
                    .metrics_token
                    .as_ref()
                    .is_some_and(|token| token.admits(request.headers())),
                peer_token: self.peer_token(request.headers()),
                has_certificate: caller.node.is_some(),
            },
        );
        if let Err(ApiError::PeerToken(reason)) = verdict
            && self.log_limit.allows(Instant::now())
        {
            let path = call.name();
            tracing::warn!(path, reason, "refused a call that claimed to be from another node");
        }
        match verdict {
            Err(ApiError::Unauthenticated) if is_shut => Err(Denial::NeedsLogin.into()),
            Err(ApiError::Unauthenticated) if Token::is_given(request.headers()) => {
                Err(ApiError::WrongToken)
            }
            Ok(Who::Client | Who::Stranger)
                if self.exceptions.is_legacy() && !legacy_mode_allows(call, pass) =>
            {
                Err(ApiError::Forbidden(legacy::ADVICE.to_owned()))
            }
            Ok(Who::Node) if self.is_removed(caller, path) => Err(ApiError::Unavailable(
                "the calling node was removed from the cluster".to_owned(),
            )),
            verdict => {
                let who = verdict?;
                self.people.get().into_iter().for_each(|people| pass.charge(people, &caller.tasks));
                Ok((who, pass))
            }
        }
    }

    /// Raft's own messages pass: they are checked against the membership, and tell a node of its
    /// removal.
    fn is_removed(&self, caller: &Caller, path: &str) -> bool {
        let (Some(people), Some(node)) = (self.people.get(), &caller.node) else { return false };
        self.exceptions.refuses_removed
            && (!path.starts_with(access_log::RAFT_PATHS)
                || path.ends_with("/Join")
                || path.ends_with("/Readdress"))
            && people.group.read(|shard| shard.replacement(node.place)) == Some(VACANT)
    }

    /// An open node trusts the programs on its machine, but not the clients of a proxy there.
    fn mark_if_proxied(&self, request: &mut Request) {
        let is_open = !self.requires_login && !self.token.is_set();
        if is_open && !self.exceptions.open_access && has_forwarding_header(request.headers()) {
            request.extensions_mut().insert(Proxied);
            if self.proxy_log_limit.allows(Instant::now()) {
                tracing::warn!(
                    "requests that come through a proxy need credentials: add --trusted-proxies and --peer-token-file, or \
                     --open-access to serve everybody without credentials"
                );
            }
        }
    }

    fn refuse(&self, refusal: ApiError, is_grpc: bool) -> Response {
        if let Some(people) = self.people.get() {
            people.count(&refusal);
        }
        match is_grpc {
            true => Status::from(refusal).into_http(),
            false => HttpError::from(refusal).into_response(),
        }
    }

    /// The origins of all nodes.
    fn origins(&self) -> Vec<String> {
        let members = self.people.get().map(|people| people.group.status().members);
        self.web_origins.of(&members.unwrap_or_default())
    }

    fn peer_token(&self, headers: &HeaderMap) -> PeerToken {
        let Some(given) = headers.get(PEER_TOKEN_KEY) else { return PeerToken::Missing };
        let given = blake3::hash(given.as_bytes());
        // Comparing two blake3 hashes takes constant time, and all of them are compared.
        let known = self.peer_tokens.iter().fold(false, |known, token| known | (*token == given));
        if known { PeerToken::Known } else { PeerToken::Unknown }
    }
}

/// Lets a page of this cluster read the answer, also if another node has served that page.
async fn check_origin<F: Future<Output = Response>>(
    admission: &Arc<Admission>,
    mut request: Request,
    caller: Caller,
    next: impl FnOnce(Request, Call) -> F,
) -> Response {
    let redirect = base_path::strip(&mut request, &admission.web_origins);
    admission.mark_if_proxied(&mut request);
    download::present_token(&mut request);
    let verdict = origins::check(&request, &admission.host_names, || admission.origins());
    let origin = request.headers().get(header::ORIGIN).filter(|_| verdict.is_ok()).cloned();
    let is_web = origins::is_for_pages(request.uri().path());
    let is_app = origins::is_for_apps(request.uri().path());
    let mut response = check(admission, verdict, request, caller, next).await;
    if let Some(redirect) = redirect
        && response.status().is_success()
    {
        return redirect;
    }
    if is_web {
        origins::share(response.headers_mut(), origin);
    } else if is_app {
        origins::share_with_all(response.headers_mut());
    }
    response
}

/// Turns away what a foreign page may have sent, as `verdict` says, and who has not the token for
/// what it asks. Each request waits here for its turn among those of its connection.
async fn check<F: Future<Output = Response>>(
    admission: &Arc<Admission>,
    verdict: Result<(), (StatusCode, String)>,
    mut request: Request,
    caller: Caller,
    next: impl FnOnce(Request, Call) -> F,
) -> Response {
    let authenticates_later = request.headers().contains_key(header::UPGRADE)
        || entrance::SOCKET_PATHS.contains(&request.uri().path())
        || origins::is_for_apps(request.uri().path());
    let is_grpc = has_grpc_content(request.headers());
    let call = Call::of(request.uri().path());
    // Nobody else may say what a certificate said.
    request.headers_mut().remove(CERTIFIED_PLACE_KEY);
    if let Some(node) = &caller.node {
        request.headers_mut().insert(CERTIFIED_PLACE_KEY, node.place.into());
    }
    let (who, pass) = match verdict {
        Err((status, sentence)) => (Who::Stranger, Err(plain(status, &sentence))),
        // A browser asks without its token whether it may send one.
        Ok(()) if request.method() == Method::OPTIONS => (Who::Stranger, Err(origins::preflight())),
        Ok(()) => match admission.authorize(&request, &call, &caller) {
            Ok((who, pass)) => (who, Ok(pass)),
            Err(refusal) => (Who::Stranger, Err(admission.refuse(refusal, is_grpc))),
        },
    };
    let (open, wait) = match caller.visit.enter(who, call.cost) {
        Ok(entered) => entered,
        Err(Full) => return admission.refuse(full(), is_grpc),
    };
    if !wait.is_zero() {
        sleep(wait).await;
    }
    // A table of headers tells a right guess from a wrong one (RFC 7541, 7.1). Nobody can guess an
    // access token, but people choose the token of a cluster.
    let may_index = is_grpc
        && request.headers().contains_key(header::AUTHORIZATION)
        && matches!(pass, Ok(Pass::Own(Principal::Person(_))));
    let mut response = match pass {
        Err(refusal) => refusal,
        Ok(pass) => {
            let extensions = request.extensions_mut();
            extensions.insert(who);
            extensions.insert(RemoteAddress(caller.from));
            if authenticates_later {
                extensions.insert(caller.tasks.clone());
                let proxied = extensions.get().copied();
                extensions.insert(Entrance { admission: admission.clone(), caller, proxied });
            }
            let next = |request: Request| async move {
                let needs_check = who == Who::Client && call.rights != Rights::Anybody;
                let people = admission.people.get().filter(|_| needs_check);
                let served = pass.serve(people, call, request, |request| next(request, call)).await;
                served.unwrap_or_else(|refusal| admission.refuse(refusal, is_grpc))
            };
            let patience = patience::of(request.headers());
            patience::keep(
                patience,
                access_log::serve(&admission.requests, who, call.name(), request, next),
            )
            .await
        }
    };
    if may_index {
        response.headers_mut().insert(TOKEN_TAKEN_HEADER, HeaderValue::from_static("1"));
    }
    response.map(|body| Answer::holding(body, open))
}

fn full() -> ApiError {
    let full = "this node has reached its connection limit (--max-connections); try another one";
    ApiError::Unavailable(full.to_owned())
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
