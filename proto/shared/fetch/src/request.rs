//! A request, and which parts of it follow a redirect.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use bytes::Bytes;
use http::header::{ACCEPT, ACCEPT_ENCODING, AUTHORIZATION, CONNECTION, COOKIE, HOST, USER_AGENT};
use http::{HeaderValue, Method};
use http_body_util::Full;
use percent_encoding::percent_decode_str;
use url::{Position, Url};

use crate::Error;
use crate::cookies::Cookies;

/// A GET or POST request. A user name and password in its URL are sent as basic authentication, and
/// only to that origin.
#[derive(Clone)]
pub struct Request {
    pub(crate) url: Url,
    headers: Vec<Header>,
    /// `None` makes it a GET.
    body: Option<Bytes>,
    pub(crate) cookies: Cookies,
}

#[derive(Clone)]
struct Header {
    name: &'static str,
    value: String,
    is_secret: bool,
}

impl Request {
    /// A GET, which follows redirects to any host that may be fetched.
    pub fn get(url: Url) -> Self {
        Self { url, headers: Vec::new(), body: None, cookies: Cookies::default() }
    }

    /// A POST. Its body may hold credentials, so a redirect to another origin is an error.
    pub fn post(url: Url, content_type: &str, body: impl Into<Bytes>) -> Self {
        Self { body: Some(body.into()), ..Self::get(url) }.header("content-type", content_type)
    }

    /// Adds a header that every host along the redirects gets. `authorization` and `cookie` are
    /// always secret.
    #[must_use]
    pub fn header(mut self, name: &'static str, value: impl Into<String>) -> Self {
        let is_secret =
            ["authorization", "cookie"].iter().any(|secret| secret.eq_ignore_ascii_case(name));
        self.headers.push(Header { name, value: value.into(), is_secret });
        self
    }

    /// Whether it carries a password or a token. The body of a POST may hold one.
    pub(crate) fn has_credentials(&self) -> bool {
        self.body.is_some()
            || basic_credentials(&self.url).is_some()
            || self.headers.iter().any(|header| header.is_secret)
    }

    /// Follows a redirect.
    pub(crate) fn redirect(&mut self, next: Url) -> Result<(), Error> {
        if next.origin() != self.url.origin() {
            if self.body.is_some() {
                return Err(Error::Invalid(format!(
                    "{} redirects to {}, and Jam sends credentials only to the address that it was given; use the new address",
                    self.url.origin().ascii_serialization(),
                    next.origin().ascii_serialization()
                )));
            }
            self.headers.retain(|header| !header.is_secret);
        }
        self.url = next;
        Ok(())
    }

    /// Builds the HTTP request: a POST if it has a body, and a GET otherwise. The caller's headers
    /// take precedence over the defaults, and over credentials in the URL.
    pub(crate) fn to_http(&self) -> Result<http::Request<Full<Bytes>>, Error> {
        let url = &self.url;
        let mut request = http::Request::builder()
            .method(if self.body.is_some() { Method::POST } else { Method::GET })
            .uri(&url[Position::BeforePath..Position::AfterQuery])
            .header(HOST, &url[Position::BeforeHost..Position::AfterPort]);
        for header in &self.headers {
            request = request.header(header.name, header.value.as_bytes());
        }
        if let Some(cookies) = self.cookies.header(url) {
            request = request.header(COOKIE, cookies);
        }
        let body = Full::new(self.body.clone().unwrap_or_default());
        let mut request = request.body(body).map_err(|_| {
            let why = "the address or the token has characters that HTTP does not allow; check it";
            Error::Invalid(why.to_owned())
        })?;

        let defaults = [
            // Shoutcast answers an agent that looks like a browser with its status page.
            (USER_AGENT, concat!("Jam/", env!("CARGO_PKG_VERSION"))),
            (ACCEPT, "*/*"),
            (ACCEPT_ENCODING, "identity"),
            (CONNECTION, "close"),
        ];
        for (name, value) in defaults {
            request.headers_mut().entry(name).or_insert(HeaderValue::from_static(value));
        }
        if let Some(credentials) = basic_credentials(url) {
            request.headers_mut().entry(AUTHORIZATION).or_insert(credentials);
        }
        Ok(request)
    }
}

fn basic_credentials(url: &Url) -> Option<HeaderValue> {
    if url.username().is_empty() && url.password().is_none() {
        return None;
    }

    let pair = format!("{}:{}", url.username(), url.password().unwrap_or_default());
    let bytes: Vec<u8> = percent_decode_str(&pair).collect();
    HeaderValue::try_from(format!("Basic {}", STANDARD.encode(bytes))).ok()
}
