//! Admission: one layer in front of everything that a node serves. It checks the origin and the
//! credentials of each request, and applies the rate limit of its connection.

mod api_token;
mod base_path;
mod client;
mod download;
mod exposure;
mod pending;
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
use jam_engine::net::credential::{CERTIFIED_PLACE_KEY, LogLimit, PEER_TOKEN_KEY, PeerTokens};
use jam_engine::net::peers::FORWARDED_KEY;
use jam_engine::task::request::RequestIds;
use jam_link::TOKEN_TAKEN_HEADER;
use jam_people::Directory;
use jam_proto::people::Denial;
use jam_proto::people::rights::Principal;
use jam_proto::phrase::Phrased;
use jam_proto::shard::{Shard, VACANT};
use tokio::time::{Instant, sleep};
use tonic::Status;

use self::client::Credential;
pub use self::download::download_cookie;
use self::exposure::legacy_mode_allows;
pub use self::exposure::{Proxied, has_forwarding_header};
pub use self::pending::{Admitted, PendingAdmission};
pub use self::rules::Serves;
use self::rules::{PeerRule, PeerToken, RequestFacts, authorize};
use self::token::Token;
use super::access_log;
use super::grpc_timeout;
use crate::calls::http_error::HttpError;
use crate::calls::phrases;
use crate::calls::{Call, Rights};
use crate::config::origins::{self, HostNames, WebOrigins, has_grpc_content};
use crate::config::{Access, Exceptions, legacy};
use crate::server::{Answer, Caller, Full, Handler, RemoteAddress, Who};

/// The requirements that one port places on requests.
pub struct Admission {
    serves: Serves,
    /// The client token.
    token: Token,
    /// Whether clients that lack the cluster's token must log in.
    requires_login: bool,
    exceptions: Exceptions,
    /// This is set once the node belongs to a cluster.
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
    /// Sets up the admission of a port from the flags. Warns of settings that leave the node open.
    pub fn new(access: &Access, serves: Serves, exceptions: Exceptions) -> Self {
        let rule = peer_rule(access, exceptions);
        warn_if_open(access, serves, rule);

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

    /// Also admits people by their logins, once the directory is set.
    pub fn with_directory(self, people: Arc<OnceLock<Arc<Directory>>>) -> Self {
        Self { people, ..self }
    }

    /// Returns a handler that passes the admitted requests to `serve`, and refuses all others.
    pub fn guard<F>(self, serve: impl Fn(Request, Call) -> F + Send + Sync + 'static) -> Handler
    where
        F: Future<Output = Result<Response, Infallible>> + Send + 'static,
    {
        let shared = Arc::new((Arc::new(self), serve));
        Arc::new(move |request, caller| {
            let shared = shared.clone();
            Box::pin(async move {
                let (admission, serve) = &*shared;
                let next = |request, call| serve(request, call).map(|Ok(response)| response);
                check_origin(admission, request, caller, next).await
            })
        })
    }

    /// Checks the credentials of a request. Returns the class of its sender, and what they have
    /// presented.
    fn authorize(
        &self,
        request: &Request,
        call: &Call,
        caller: &Caller,
    ) -> Result<(Who, Credential), ApiError> {
        let headers = request.headers();
        let from_loopback = RemoteAddress(caller.from).is_loopback();
        let is_proxied = request.extensions().get::<Proxied>().is_some();
        let accepts_only_logins = (self.requires_login || is_proxied) && !self.token.is_set();
        let has_token = !accepts_only_logins && self.token.admits(headers);

        let credential = if has_token && self.token.is_set() {
            Credential::Shared
        } else {
            let is_local = from_loopback || self.serves == Serves::OPERATORS;
            let last_token = &caller.visit.last_token;
            match Credential::of(self.people.get(), request, call, last_token, is_local) {
                // A public call needs no credential, so an invalid one is ignored.
                Err(_) if call.rights == Rights::Anybody => Credential::Shared,
                credential => credential?,
            }
        };

        let rule = match self.rule {
            PeerRule::Loopback if accepts_only_logins => PeerRule::Closed,
            rule => rule,
        };
        let facts = RequestFacts {
            call: *call,
            is_forwarded: headers.contains_key(FORWARDED_KEY),
            from_loopback,
            has_token,
            has_login: credential != Credential::Shared,
            has_metrics_token: self
                .metrics_token
                .as_ref()
                .is_some_and(|token| token.admits(headers)),
            peer_token: self.peer_token(headers),
            has_certificate: caller.node.is_some(),
        };
        let verdict = authorize(self.serves, rule, facts);
        if let Err(ApiError::PeerToken(reason)) = verdict
            && self.log_limit.allows(Instant::now())
        {
            let path = call.name();
            tracing::warn!(path, reason, "refused a call that claimed to be from another node");
        }

        match verdict {
            Err(ApiError::Unauthenticated) if accepts_only_logins => Err(Denial::NeedsLogin.into()),
            Err(ApiError::Unauthenticated) if Token::is_given(headers) => Err(ApiError::WrongToken),
            Err(refusal) => Err(refusal),
            Ok(Who::Client | Who::Stranger)
                if self.exceptions.is_legacy() && !legacy_mode_allows(call, credential) =>
            {
                Err(ApiError::bad_caller(legacy::ADVICE))
            }
            Ok(Who::Node) if self.is_removed(caller, request.uri().path()) => Err(
                ApiError::Unavailable("the calling node was removed from the cluster".to_owned()),
            ),
            Ok(who) => {
                if let Some(people) = self.people.get() {
                    credential.charge(people, &caller.tasks);
                }
                Ok((who, credential))
            }
        }
    }

    /// Whether a call must be refused because its node was removed from the cluster.
    fn is_removed(&self, caller: &Caller, path: &str) -> bool {
        let Some(people) = self.people.get() else { return false };
        let Some(node) = &caller.node else { return false };

        // Raft's own messages are exempt: they are checked against the membership, and inform a
        // node of its removal.
        let is_raft_message = path.starts_with(access_log::RAFT_PATHS)
            && !path.ends_with("/Join")
            && !path.ends_with("/Readdress");
        self.exceptions.refuses_removed
            && !is_raft_message
            && people.group.read(|shard| is_outsider(shard, node.place))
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

    /// Counts a refusal for the metrics, and turns it into a response.
    fn refuse(&self, refusal: ApiError, is_grpc: bool) -> Response {
        if let Some(people) = self.people.get() {
            people.count(&refusal);
        }
        match is_grpc {
            true => Status::from(refusal).into_http(),
            false => HttpError::from(refusal).into_response(),
        }
    }

    /// Keeps a refusal, unless it is that of an API token which this node may not know yet. This
    /// asks the leader, so it must come after the rate limit.
    async fn confirm_refusal(&self, refusal: Response, api_token: Option<Vec<u8>>) -> Response {
        let Some((people, token)) = self.people.get().zip(api_token) else { return refusal };
        if refusal.status() != StatusCode::UNAUTHORIZED {
            return refusal;
        }

        match api_token::confirm_unknown(people, &token).await {
            Ok(()) => refusal,
            Err(behind) => HttpError::from(ApiError::from(behind)).into_response(),
        }
    }

    /// The web origins of all nodes.
    fn origins(&self) -> Vec<String> {
        let members = self.people.get().map(|people| people.group.status().members);
        self.web_origins.of(&members.unwrap_or_default())
    }

    /// A request's origin, if a removed member may have served the page. Such a page must go on
    /// playing. It gets no cookies, and so has no right but that of its own login.
    fn former_origin(&self, request: &Request) -> Option<String> {
        if !self.requires_login || !self.web_origins.named.is_empty() {
            return None;
        }
        let origin = request.headers().get(header::ORIGIN)?.to_str().ok()?;
        origins::former::is_beside_members(origin, &self.origins()).then(|| origin.to_owned())
    }

    fn peer_token(&self, headers: &HeaderMap) -> PeerToken {
        let Some(given) = headers.get(PEER_TOKEN_KEY) else { return PeerToken::Missing };
        let given = blake3::hash(given.as_bytes());
        // Comparing two blake3 hashes takes constant time, and all of them are compared.
        let known = self.peer_tokens.iter().fold(false, |known, token| known | (*token == given));
        if known { PeerToken::Known } else { PeerToken::Unknown }
    }
}

/// Whether a node was removed, or has an id that a removed machine may have made up while it could
/// still vouch for others.
fn is_outsider(shard: &Shard, node: u64) -> bool {
    let has_removals = || shard.replacements().any(|(_, holder)| holder == VACANT);
    match shard.replacement(node) {
        Some(holder) => holder == VACANT,
        None => node != jam_trust::FOUNDER && has_removals(),
    }
}

/// Derives from the flags what other nodes must present.
fn peer_rule(access: &Access, exceptions: Exceptions) -> PeerRule {
    let requires_tls = access.tls.nodes.as_ref().is_some_and(|tls| !tls.allows_plaintext);
    if requires_tls {
        return PeerRule::Certificate;
    }

    match &access.peer_tokens {
        Some(_) if access.peer_token_optional => PeerRule::TokenOrNone,
        Some(_) => PeerRule::Token,
        None if access.requires_login && access.token.is_none() => PeerRule::Closed,
        None if exceptions.is_legacy() => PeerRule::ClientToken,
        None => PeerRule::Loopback,
    }
}

/// Warns of each setting with which a caller could pass for a node at this port.
fn warn_if_open(access: &Access, serves: Serves, rule: PeerRule) {
    let is_tls_optional = access.tls.nodes.as_ref().is_some_and(|tls| tls.allows_plaintext);
    if is_tls_optional && serves == Serves::NODES {
        tracing::warn!(
            "--peer-tls optional: nodes are accepted without TLS as well; restart without it once all nodes have certificates"
        );
    }
    if !serves.nodes {
        return;
    }

    match rule {
        PeerRule::Certificate | PeerRule::Token | PeerRule::Closed => {}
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
}

/// Normalizes a request, checks its web origin, and passes it to [`admit_and_serve`]. Then adds the
/// CORS headers, so that a page of this cluster can read the response even if another node has
/// served that page.
async fn check_origin<F: Future<Output = Response>>(
    admission: &Arc<Admission>,
    mut request: Request,
    caller: Caller,
    next: impl FnOnce(Request, Call) -> F,
) -> Response {
    let redirect = base_path::strip(&mut request, &admission.web_origins);
    admission.mark_if_proxied(&mut request);
    download::present_token(&mut request);

    let mut origin_check = origins::check(&request, &admission.host_names, || admission.origins());
    if origin_check.is_err()
        && let Some(origin) = admission.former_origin(&request)
    {
        request.headers_mut().remove(header::COOKIE);
        origin_check = origins::check(&request, &admission.host_names, || vec![origin]);
    }

    let allowed_origin = match origin_check {
        Ok(()) => request.headers().get(header::ORIGIN).cloned(),
        Err(_) => None,
    };
    let is_web = origins::is_for_pages(request.uri().path());
    let is_app = origins::is_for_apps(request.uri().path());

    let mut response = admit_and_serve(admission, origin_check, request, caller, next).await;
    if let Some(redirect) = redirect
        && response.status().is_success()
    {
        return redirect;
    }

    if is_web {
        origins::allow_origin(response.headers_mut(), allowed_origin);
    } else if is_app {
        origins::allow_any_origin(response.headers_mut());
    }
    response
}

/// Refuses a request that has failed `origin_check`, and so may come from a foreign page, or that
/// lacks the credentials for its call. Passes any other to `next`. Each request waits here for its
/// turn among those of its connection.
async fn admit_and_serve<F: Future<Output = Response>>(
    admission: &Arc<Admission>,
    origin_check: Result<(), (StatusCode, Phrased)>,
    mut request: Request,
    caller: Caller,
    next: impl FnOnce(Request, Call) -> F,
) -> Response {
    let authenticates_later = request.headers().contains_key(header::UPGRADE)
        || pending::SOCKET_PATHS.contains(&request.uri().path())
        || origins::is_for_apps(request.uri().path());
    let is_grpc = has_grpc_content(request.headers());
    let call = Call::of(request.uri().path());
    let is_unknown_page = request.method().is_safe() && !is_grpc && !call.is_declared();
    set_certified_node_id(request.headers_mut(), &caller);

    let (who, admitted) = match origin_check {
        Err((status, message)) => (Who::Stranger, Err(text_response(status, message))),
        // A browser sends a preflight request without its token, to ask whether it may send one.
        Ok(()) if request.method() == Method::OPTIONS => (Who::Stranger, Err(origins::preflight())),
        Ok(()) => match admission.authorize(&request, &call, &caller) {
            Ok((who, credential)) => (who, Ok(credential)),
            // No login would help, and it is no secret which paths a node serves.
            Err(_) if is_unknown_page => (Who::Stranger, Err(not_found())),
            Err(refusal) => (Who::Stranger, Err(admission.refuse(refusal, is_grpc))),
        },
    };

    let (in_progress, delay) = match caller.visit.enter(who, call.cost) {
        Ok(entered) => entered,
        Err(Full) => return admission.refuse(connection_limit_error(), is_grpc),
    };
    if !delay.is_zero() {
        sleep(delay).await;
    }

    // HPACK's table of headers reveals whether a guess at an entry is right (RFC 7541, 7.1). Nobody
    // can guess an access token, so the client may index it. The token of a cluster is chosen by
    // people, and must stay out of the table.
    let may_index_token = is_grpc
        && request.headers().contains_key(header::AUTHORIZATION)
        && matches!(admitted, Ok(Credential::Own(Principal::Person(_))));

    let mut response = match admitted {
        Err(refusal) => {
            let token = api_token::find(request.headers());
            admission.confirm_refusal(refusal, token).await
        }
        Ok(credential) => {
            let extensions = request.extensions_mut();
            extensions.insert(who);
            extensions.insert(RemoteAddress(caller.from));
            if authenticates_later {
                extensions.insert(caller.tasks.clone());
                let proxied = extensions.get().copied();
                extensions.insert(PendingAdmission {
                    admission: admission.clone(),
                    caller,
                    proxied,
                });
            }

            let serve = |request: Request| async move {
                let needs_check = who == Who::Client && call.rights != Rights::Anybody;
                let people = if needs_check { admission.people.get() } else { None };
                let served =
                    credential.serve(people, call, request, |request| next(request, call)).await;
                served.unwrap_or_else(|refusal| admission.refuse(refusal, is_grpc))
            };
            let timeout = grpc_timeout::parse(request.headers());
            grpc_timeout::enforce(
                timeout,
                access_log::serve(&admission.requests, who, call.name(), request, serve),
            )
            .await
        }
    };

    if may_index_token {
        response.headers_mut().insert(TOKEN_TAKEN_HEADER, HeaderValue::from_static("1"));
    }
    response.map(|body| Answer::holding(body, in_progress))
}

/// Puts the node id from the caller's certificate into the headers. A value that the caller has
/// sent itself is removed, because services trust this header.
fn set_certified_node_id(headers: &mut HeaderMap, caller: &Caller) {
    headers.remove(CERTIFIED_PLACE_KEY);
    if let Some(node) = &caller.node {
        headers.insert(CERTIFIED_PLACE_KEY, node.place.into());
    }
}

fn not_found() -> Response {
    text_response(StatusCode::NOT_FOUND, Phrased::other("there is nothing under this path"))
}

fn connection_limit_error() -> ApiError {
    let message = "this node has reached its connection limit (--max-connections); try another one";
    ApiError::Unavailable(message.to_owned())
}

fn text_response(status: StatusCode, message: Phrased) -> Response {
    let mut response = Response::new(Body::from(format!("{message}\n")));
    *response.status_mut() = status;
    if let Some(value) = message.phrase.worded().as_ref().and_then(phrases::header) {
        response.headers_mut().insert(phrases::HEADER, value);
    }
    if status == StatusCode::METHOD_NOT_ALLOWED {
        // Only the services refuse a method here.
        response.headers_mut().insert(header::ALLOW, HeaderValue::from_static("POST"));
    }
    response
}

#[cfg(test)]
mod tests;
