//! What keeps foreign web pages out: any page may have a browser send requests to a node on
//! loopback, or to one whose address its own name is made to mean (DNS rebinding).
//!
//! A page can't send gRPC's content type to another origin without asking first, nor leave out
//! `Origin` where it writes, nor choose `Host`: each of these is checked. The cluster's own page
//! may ask every node for what is made for it.

pub(super) mod machine;

use std::collections::BTreeSet;
use std::net::IpAddr;

use axum::response::{IntoResponse, Response};
use http::uri::Authority;
use http::{HeaderMap, HeaderValue, Method, Request, StatusCode, Version, header};
use jam_engine::raft::status::Member;
use jam_link::upgrade;

/// All services of gRPC have names that begin so.
const RPC_PATHS: &str = "/jam.";

/// The names, besides `localhost` and IP addresses, that a node is asked for by.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct HostNames(BTreeSet<String>);

impl HostNames {
    /// Of the hosts in these `HOST:PORT`s.
    pub fn of<'a>(authorities: impl IntoIterator<Item = &'a str>) -> Self {
        let parsed =
            authorities.into_iter().filter_map(|authority| authority.parse::<Authority>().ok());
        Self(parsed.map(|authority| authority.host().to_ascii_lowercase()).collect())
    }

    pub(super) fn add(&mut self, host: &str) {
        self.0.insert(host.to_ascii_lowercase());
    }

    fn allow(&self, authority: &Authority) -> bool {
        let host = authority.host();
        let literal = host.strip_prefix('[').and_then(|host| host.strip_suffix(']'));
        literal.unwrap_or(host).parse::<IpAddr>().is_ok()
            || host.eq_ignore_ascii_case("localhost")
            || self.0.contains(&host.to_ascii_lowercase())
            || host
                .strip_suffix('.')
                .is_some_and(|it| it.contains('.') && self.0.contains(&it.to_ascii_lowercase()))
    }
}

/// Where browsers reach the nodes.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct WebOrigins {
    /// As the flags name them: `SCHEME://HOST[:PORT][/PATH]`. Empty: the addresses that the members
    /// advertise.
    pub named: Vec<String>,
    /// Whether those speak TLS.
    pub is_tls: bool,
}

impl WebOrigins {
    /// Of a cluster with these members.
    pub fn of(&self, members: &[Member]) -> Vec<String> {
        self.urls_of(members).iter().map(|url| split_path(url).0.to_owned()).collect()
    }

    /// The paths that nodes are served under.
    pub(crate) fn base_paths(&self) -> impl Iterator<Item = &str> {
        self.named.iter().map(|url| split_path(url).1).filter(|path| !path.is_empty())
    }

    /// The path that a page of this origin is served under. Empty for the root.
    pub fn base_path_at(&self, origin: &str) -> &str {
        let found = self.named.iter().map(|url| split_path(url)).find(|(it, _)| *it == origin);
        found.map_or("", |(_, path)| path)
    }

    /// As [`Self::of`], with their paths.
    pub fn urls_of(&self, members: &[Member]) -> Vec<String> {
        let (scheme, usual_port) = if self.is_tls { ("https", ":443") } else { ("http", ":80") };
        let advertised = members.iter().map(|member| {
            let address = member.addresses.clients.to_ascii_lowercase();
            format!("{scheme}://{}", address.strip_suffix(usual_port).unwrap_or(&address))
        });
        if self.named.is_empty() { advertised.collect() } else { self.named.clone() }
    }
}

fn split_path(url: &str) -> (&str, &str) {
    url.split_at(url.match_indices('/').nth(2).map_or(url.len(), |(at, _)| at))
}

/// Whether the cluster's page may ask for a path.
pub fn is_for_pages(path: &str) -> bool {
    path.starts_with("/web/") || path.starts_with("/audio/")
}

/// Whether a path belongs to the Subsonic API. It takes app passwords and nothing that a browser
/// adds by itself, so any page may call it, under any host name.
pub(crate) fn is_for_apps(path: &str) -> bool {
    path == "/rest" || path.starts_with("/rest/")
}

/// Lets every page read an answer, without cookies.
pub(crate) fn share_with_all(headers: &mut HeaderMap) {
    headers.insert(header::ACCESS_CONTROL_ALLOW_ORIGIN, HeaderValue::from_static("*"));
    headers.insert(header::ACCESS_CONTROL_EXPOSE_HEADERS, HeaderValue::from_static("*"));
}

/// Lets a page of `origin`, which has passed [`check`], read an answer.
pub fn share(headers: &mut HeaderMap, origin: Option<HeaderValue>) {
    headers.append(header::VARY, HeaderValue::from_static("origin"));
    let Some(origin) = origin else { return };
    let exposed = HeaderValue::from_static(
        "jam-error, jam-receipt, jam-wait-ms, etag, content-range, jam-cdn",
    );
    headers.insert(header::ACCESS_CONTROL_ALLOW_ORIGIN, origin);
    headers.insert(header::ACCESS_CONTROL_ALLOW_CREDENTIALS, HeaderValue::from_static("true"));
    headers.insert(header::ACCESS_CONTROL_EXPOSE_HEADERS, exposed);
}

/// The answer to a browser that asks what it may send. It counts only with the headers of
/// [`share`].
pub fn preflight() -> Response {
    let headers = [
        (
            header::ACCESS_CONTROL_ALLOW_HEADERS,
            "authorization, content-type, jam-file-name, range, if-range",
        ),
        (header::ACCESS_CONTROL_MAX_AGE, "7200"),
    ];
    (StatusCode::NO_CONTENT, headers).into_response()
}

/// Refuses a request that a foreign page may have made. `origins`: those of the cluster.
///
/// # Errors
/// The HTTP status and a sentence.
pub fn check<B>(
    request: &Request<B>,
    names: &HostNames,
    origins: impl FnOnce() -> Vec<String>,
) -> Result<(), (StatusCode, String)> {
    if let Some(origin) = request.headers().get(header::ORIGIN)
        && !is_for_apps(request.uri().path())
    {
        if !is_for_pages(request.uri().path()) {
            let sentence =
                "this endpoint is not for web pages: a request with an Origin is refused";
            return Err((StatusCode::FORBIDDEN, sentence.to_owned()));
        }
        let (origin, origins) = (origin.to_str().unwrap_or_default(), origins());
        if !is_among(origin, &origins) && !is_same_origin(request, origin, &origins) {
            let sentence = "the requesting page's origin is not allowed; if it belongs to this cluster, add it to jamd --web-origins";
            return Err((StatusCode::FORBIDDEN, sentence.to_owned()));
        }
    }
    match request.uri().path() {
        path if path.starts_with(RPC_PATHS) => check_rpc(request),
        "/livez" | "/readyz" => Ok(()),
        path if is_for_apps(path) => Ok(()),
        _ => check_host(request, names),
    }
}

/// Whether the page came from the address that it asks. That address is checked afterwards.
///
/// Behind a proxy the node can't see the scheme. But whoever sits on the way can answer `http://`
/// with a page of their own, so that is another origin where the cluster's are `https://`.
fn is_same_origin<B>(request: &Request<B>, origin: &str, origins: &[String]) -> bool {
    let host = request.headers().get(header::HOST).and_then(|host| host.to_str().ok());
    let Some(asked) = request.uri().authority().map(Authority::as_str).or(host) else {
        return false;
    };
    let secure = format!("https://{asked}");
    let is_local = asked
        .parse::<Authority>()
        .is_ok_and(|asked| matches!(asked.host(), "localhost" | "127.0.0.1" | "[::1]"));
    let takes_plain = is_local || origins.iter().any(|known| known.starts_with("http://"));
    origin == secure
        || origin.strip_prefix("http://") == Some(asked)
            && takes_plain
            && !origins.contains(&secure)
}

/// People type `localhost` where nodes advertise 127.0.0.1.
fn is_among(origin: &str, origins: &[String]) -> bool {
    let by_address = origin.replacen("://localhost:", "://127.0.0.1:", 1);
    origins.iter().any(|known| known == origin || *known == by_address)
}

fn check_rpc<B>(request: &Request<B>) -> Result<(), (StatusCode, String)> {
    if request.method() != Method::POST {
        let sentence = "this is a gRPC service: it requires POST";
        return Err((StatusCode::METHOD_NOT_ALLOWED, sentence.to_owned()));
    }
    let has_streams = request.version() == Version::HTTP_2 || upgrade::is_requested(request);
    if has_streams && has_grpc_content(request.headers()) {
        return Ok(());
    }
    let sentence =
        "this is a gRPC service: it requires HTTP/2 with the content type application/grpc";
    Err((StatusCode::UNSUPPORTED_MEDIA_TYPE, sentence.to_owned()))
}

/// Whether the content is gRPC's own, and not `application/grpc-web`, which is made for browsers.
pub fn has_grpc_content(headers: &HeaderMap) -> bool {
    let content = headers.get(header::CONTENT_TYPE).map(|value| value.as_bytes());
    let rest = content.and_then(|content| content.strip_prefix(b"application/grpc"));
    rest.is_some_and(|rest| matches!(rest.first(), None | Some(b'+' | b';')))
}

fn check_host<B>(request: &Request<B>, names: &HostNames) -> Result<(), (StatusCode, String)> {
    let named = request.headers().get_all(header::HOST).into_iter();
    let named = named.map(|host| Authority::try_from(host.as_bytes()).ok());
    let mut asked = named.chain(request.uri().authority().cloned().map(Some)).peekable();
    if asked.peek().is_some() && asked.all(|asked| asked.is_some_and(|asked| names.allow(&asked))) {
        return Ok(());
    }
    let sentence = "this node does not know the host name in the request; use its IP address, or start jamd \
                    or `jam host` with --public-url http://NAME:PORT";
    Err((StatusCode::MISDIRECTED_REQUEST, sentence.to_owned()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use jam_proto::wire::peer::v1::{blobs_server, forward_server, peer_server};
    use jam_proto::wire::v1::{
        cluster_server, rooms_server, segments_server, songs_server, time_server,
    };

    fn names() -> HostNames {
        HostNames::of(["node1:7701", "Jam.Example.net"])
    }

    fn judged(version: Version, uri: &str, headers: &[(&'static str, &str)]) -> u16 {
        let method = if uri.contains(RPC_PATHS) { Method::POST } else { Method::GET };
        let mut request = Request::builder().version(version).uri(uri).method(method);
        for (name, value) in headers {
            request = request.header(*name, *value);
        }
        let request = request.body(()).expect("a request");
        let origins = || vec!["http://127.0.0.1:7702".to_owned()];
        check(&request, &names(), origins).map_or_else(|(status, _)| status.as_u16(), |()| 200)
    }

    #[test]
    fn what_a_page_may_send_is_refused() {
        let grpc = ("content-type", "application/grpc");
        let text = ("content-type", "text/plain");
        let origin = ("origin", "http://evil.example");
        let ip = ("host", "127.0.0.1:7701");
        let call = "/jam.v1.Cluster/Transfer";
        for (version, uri, headers, wanted) in [
            (Version::HTTP_2, call, &[grpc][..], 200),
            (Version::HTTP_2, call, &[("content-type", "application/grpc+proto")], 200),
            // Clients and peers call by any name that they were given.
            (Version::HTTP_2, "http://any.name:1/jam.v1.Cluster/Transfer", &[grpc], 200),
            (Version::HTTP_2, call, &[grpc, origin], 403),
            (Version::HTTP_2, call, &[text], 415),
            (Version::HTTP_2, call, &[("content-type", "application/grpc-web")], 415),
            (Version::HTTP_2, call, &[], 415),
            (Version::HTTP_11, call, &[grpc, ip], 415),
            (Version::HTTP_11, call, &[text, ip], 415),
            (Version::HTTP_11, "/metrics", &[ip], 200),
            (Version::HTTP_11, "/metrics", &[("host", "[::1]:7701")], 200),
            (Version::HTTP_11, "/metrics", &[("host", "LocalHost:7701")], 200),
            (Version::HTTP_11, "/metrics", &[("host", "node1")], 200),
            (Version::HTTP_11, "/metrics", &[("host", "jam.example.net:80")], 200),
            (Version::HTTP_2, "http://node1:7701/metrics", &[], 200),
            (Version::HTTP_11, "/metrics", &[ip, origin], 403),
            (Version::HTTP_11, "/livez", &[ip, origin], 403),
            (Version::HTTP_11, "/metrics", &[("host", "evil.example:7701")], 421),
            (Version::HTTP_11, "/metrics", &[("host", "127.0.0.1.evil.example")], 421),
            (Version::HTTP_11, "/metrics", &[ip, ("host", "evil.example")], 421),
            (Version::HTTP_11, "http://evil.example/metrics", &[ip], 421),
            (Version::HTTP_11, "/metrics", &[("host", "evil.example\u{e4}")], 421),
            (Version::HTTP_11, "/metrics", &[], 421),
            (Version::HTTP_2, "http://evil.example/metrics", &[], 421),
            (Version::HTTP_11, "/livez", &[("host", "evil.example")], 200),
            (Version::HTTP_10, "/readyz", &[], 200),
        ] {
            assert_eq!(judged(version, uri, headers), wanted, "{version:?} {uri} {headers:?}");
        }
    }

    #[test]
    fn only_the_clusters_own_page_reaches_what_is_made_for_it() {
        let ip = "127.0.0.1:7701";
        for (path, host, origin, wanted) in [
            ("/web/room", ip, "http://127.0.0.1:7701", 200),
            ("/web/room", ip, "http://127.0.0.1:7702", 200),
            ("/audio/ab/cover", ip, "http://localhost:7702", 200),
            ("/web/session", "jam.example.net", "https://jam.example.net", 200),
            ("/web/room", ip, "http://127.0.0.1:8080", 403),
            ("/web/room", ip, "https://127.0.0.1:7702", 403),
            ("/web/session", ip, "http://evil.example", 403),
            ("/web/session", ip, "null", 403),
            ("/web/room", "evil.example", "http://evil.example", 421),
            ("/metrics", ip, "http://127.0.0.1:7701", 403),
        ] {
            let headers = [("host", host), ("origin", origin)];
            assert_eq!(judged(Version::HTTP_11, path, &headers), wanted, "{path} {headers:?}");
        }
    }

    #[test]
    fn a_plain_page_is_not_the_encrypted_one_of_the_same_name() {
        let secure = || vec!["https://jam.example.net".to_owned()];
        let mixed = || [secure(), vec!["http://10.0.0.1:7701".to_owned()]].concat();
        for (host, origins, is_allowed) in [
            ("jam.example.net", secure(), false),
            ("jam.example.net", mixed(), false),
            ("node1:7701", secure(), false),
            ("node1:7701", mixed(), true),
            ("localhost:7701", secure(), true),
        ] {
            let request = Request::post("/web/session").header("host", host);
            let request =
                request.header("origin", format!("http://{host}")).body(()).expect("a request");
            assert_eq!(check(&request, &names(), || origins).is_ok(), is_allowed, "{host}");
        }
    }

    #[test]
    fn a_service_takes_nothing_but_post() {
        let request = Request::get("/jam.v1.Cluster/Status").body(()).expect("a request");
        let refused = check(&request, &names(), Vec::new).expect_err("a GET");
        assert_eq!(refused.0, StatusCode::METHOD_NOT_ALLOWED);
    }

    #[test]
    fn every_service_is_known_by_its_name() {
        for name in [
            blobs_server::SERVICE_NAME,
            cluster_server::SERVICE_NAME,
            forward_server::SERVICE_NAME,
            peer_server::SERVICE_NAME,
            rooms_server::SERVICE_NAME,
            segments_server::SERVICE_NAME,
            songs_server::SERVICE_NAME,
            time_server::SERVICE_NAME,
        ] {
            assert!(format!("/{name}").starts_with(RPC_PATHS), "{name}");
        }
    }
}
