//! HTTP requests with limits on size, time and redirects.
//!
//! Each hop is resolved once, checked, and sent to exactly the checked addresses. Proxy variables
//! are ignored, since a proxy would resolve the name again.

mod body;

use std::io::{self, ErrorKind, Write};
use std::net::SocketAddr;
use std::time::Duration;

use reqwest::header::{
    CONTENT_ENCODING, ETAG, IF_MODIFIED_SINCE, IF_NONE_MATCH, LAST_MODIFIED, LOCATION,
};
use reqwest::{Client, Response, StatusCode, redirect};
use serde::{Deserialize, Serialize};
use url::Url;

use self::body::{Body, Limited};
use crate::{Error, target};

/// Episodes often pass through half a dozen counting services.
const REDIRECTS_MAX: usize = 10;
const STALL_MAX: Duration = Duration::from_secs(20);

/// The limits of one fetch, with all its redirects.
#[derive(Clone, Copy, Debug)]
pub struct Limits {
    pub(crate) mib: u64,
    pub(crate) time: Duration,
    /// The user gave a feed's URL and can correct it. The others are the publisher's.
    pub(crate) is_feed: bool,
}

impl Limits {
    /// For a feed.
    pub const FEED: Self = Self { mib: 32, time: Duration::from_secs(60), is_feed: true };
    /// For an episode's audio.
    pub const EPISODE: Self =
        Self { mib: 1024, time: Duration::from_secs(30 * 60), is_feed: false };
    /// For chapters and pictures.
    pub const EXTRA: Self = Self { mib: 8, time: Duration::from_secs(20), is_feed: false };
}

/// The validators from which a server can tell that a resource has not changed.
#[derive(Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Version {
    pub(crate) etag: Option<String>,
    pub(crate) modified: Option<String>,
}

/// One GET.
pub struct Request<'a> {
    /// A user name and password in it are sent to its origin only.
    pub url: &'a str,
    /// Hosts that may be private, from [`target::parse_allowed`].
    pub allowed: &'a [String],
    /// The limits on size and time.
    pub limits: Limits,
    /// The version of the copy that the caller has.
    pub known: Version,
}

/// The outcome of a [`Request`].
#[non_exhaustive]
pub struct Fetched {
    /// Where to ask next time: the end of the permanent redirects.
    pub home: Url,
    /// The final URL and the version. `None`: the caller's copy is current.
    pub changed: Option<(Url, Version)>,
}

impl Request<'_> {
    /// Writes the body to `out`, and returns the final URL and the version. `None`: the caller's
    /// copy is current.
    pub async fn send(
        &self,
        out: &mut (dyn Write + Send),
    ) -> Result<Option<(Url, Version)>, Error> {
        Ok(self.fetch(out).await?.changed)
    }

    /// As [`Self::send`], and also returns where the resource has moved.
    pub async fn fetch(&self, out: &mut (dyn Write + Send)) -> Result<Fetched, Error> {
        let secs = self.limits.time.as_secs();
        let fetched = tokio::time::timeout(self.limits.time, self.follow(out)).await;
        fetched.map_err(|_| Error::Limit(format!("the download took more than {secs} s")))?
    }

    /// Requests the URL, follows a limited number of redirects, and writes the body to `out` unless
    /// the known version is still current.
    async fn follow(&self, out: &mut (dyn Write + Send)) -> Result<Fetched, Error> {
        let mut url = target::parse(self.url)?;
        let mut home = url.clone();

        for _ in 0..=REDIRECTS_MAX {
            let response = self.hop(&url).await?;
            let header = |name| {
                Some(String::from_utf8_lossy(response.headers().get(name)?.as_bytes()).into_owned())
            };

            match (response.status(), header(LOCATION)) {
                (StatusCode::OK, _) => {
                    let version = Version { etag: header(ETAG), modified: header(LAST_MODIFIED) };
                    self.read(&url, response, out).await?;
                    return Ok(Fetched { home, changed: Some((url, version)) });
                }
                (StatusCode::NOT_MODIFIED, _) if self.known != Version::default() => {
                    return Ok(Fetched { home, changed: None });
                }
                (status, Some(next)) if status.is_redirection() => {
                    let next = resolve(&url, &next)?;

                    // The home address follows only an unbroken chain of permanent redirects.
                    let is_permanent = matches!(
                        status,
                        StatusCode::MOVED_PERMANENTLY | StatusCode::PERMANENT_REDIRECT
                    );
                    if is_permanent && url == home && may_move(&url, &next) {
                        home.clone_from(&next);
                    }
                    url = next;
                }
                (status, _) => {
                    let advice = match status.as_u16() {
                        401 | 403 => "check the password or token in the feed's URL",
                        408 | 429 | 500.. => "try again later",
                        _ if self.limits.is_feed => "check the feed's URL",
                        _ => "the publisher's link to this file is broken; refresh later",
                    };
                    return Err(failed(&url, format!("it answered {status}; {advice}")));
                }
            }
        }

        Err(Error::Limit(format!("there were more than {REDIRECTS_MAX} redirects")))
    }

    /// Resolves and checks the URL's host, and sends one request without following redirects.
    async fn hop(&self, url: &Url) -> Result<Response, Error> {
        let host = url.host_str().unwrap_or_default();
        let name = (host.trim_matches(['[', ']']), url.port_or_known_default().unwrap_or_default());
        let found: Vec<SocketAddr> = tokio::net::lookup_host(name)
            .await
            .map_err(|_| {
                failed(url, "its name does not resolve; check the URL and the network".to_owned())
            })?
            .collect();
        target::check(url, &found.iter().map(SocketAddr::ip).collect::<Vec<_>>(), self.allowed)?;

        // This fails only if a provider is installed already.
        let _ = rustls::crypto::ring::default_provider().install_default();
        let mut client = Client::builder()
            .no_proxy()
            .redirect(redirect::Policy::none())
            .resolve_to_addrs(host, &found)
            .connect_timeout(STALL_MAX)
            .read_timeout(STALL_MAX)
            .user_agent(concat!("Jam/", env!("CARGO_PKG_VERSION")));
        if url.scheme() == "http" {
            // The system may have no certificates to load.
            client = client.tls_certs_only([]);
        }

        let mut request = client.build().map_err(|error| broken(url, error))?.get(url.clone());
        let Version { etag, modified } = &self.known;
        for (name, value) in [(IF_NONE_MATCH, etag), (IF_MODIFIED_SINCE, modified)] {
            if let Some(value) = value {
                request = request.header(name, value);
            }
        }
        request.send().await.map_err(|error| broken(url, error))
    }

    /// Writes the response's body to `out`, decompressed and within the size limit.
    async fn read(
        &self,
        url: &Url,
        mut response: Response,
        out: &mut (dyn Write + Send),
    ) -> Result<(), Error> {
        let large = || Error::Limit(format!("the download is larger than {} MiB", self.limits.mib));
        let mut left = self.limits.mib << 20;
        if response.content_length().is_some_and(|stated| stated > left) {
            return Err(large());
        }

        let write_failed = |error: io::Error| match error.kind() {
            ErrorKind::FileTooLarge => large(),
            ErrorKind::InvalidInput | ErrorKind::UnexpectedEof | ErrorKind::WriteZero => {
                failed(url, "its compressed answer is damaged; try again later".to_owned())
            }
            _ => error.into(),
        };

        let encoding = response.headers().get(CONTENT_ENCODING);
        let is_deflated =
            encoding.is_some_and(|value| value.as_bytes().eq_ignore_ascii_case(b"deflate"));
        let mut next = response.chunk().await.map_err(|error| broken(url, error))?;
        let out = Limited { out, bytes_left: left };
        let mut body = Body::new(next.as_deref().unwrap_or_default(), is_deflated, out);

        while let Some(chunk) = next {
            left = left.checked_sub(chunk.len() as u64).ok_or_else(large)?;
            body.push(&chunk).map_err(write_failed)?;
            next = response.chunk().await.map_err(|error| broken(url, error))?;
        }
        body.finish().map_err(write_failed)
    }
}

/// A subscription never moves from HTTPS to plain HTTP.
pub(crate) fn may_move(from: &Url, to: &Url) -> bool {
    from.scheme() == "http" || to.scheme() == "https"
}

/// A link as seen from `base`. It inherits the user name and password only within the same origin.
pub(crate) fn resolve(base: &Url, link: &str) -> Result<Url, Error> {
    jam_fetch::address::resolve(base, link).map_err(target::invalid)
}

fn failed(url: &Url, why: String) -> Error {
    Error::Fetch { host: url.host_str().unwrap_or_default().to_owned(), why }
}

fn broken(url: &Url, error: reqwest::Error) -> Error {
    let mut cause: &dyn std::error::Error = &error.without_url();
    while let Some(deeper) = cause.source() {
        cause = deeper;
    }
    failed(url, format!("{}; try again later", jam_media::clean(&cause.to_string())))
}
