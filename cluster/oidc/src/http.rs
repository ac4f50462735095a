//! Requests to a provider, limited in time and size. Redirects are not followed, since they could
//! carry a secret elsewhere.

use std::io;
use std::sync::OnceLock;
use std::time::Duration;

use futures_util::future::BoxFuture;
use openidconnect::url::{Host, Url};
use openidconnect::{AsyncHttpClient, HttpRequest, HttpResponse};
use reqwest::redirect::Policy;
use serde_json::{Map, Value};

/// The timeout for one request with its whole response. A page waits 12 s for a login.
const TIMEOUT: Duration = Duration::from_secs(5);
const RESPONSE_BYTES_MAX: usize = 256 << 10;

#[derive(Clone)]
pub(crate) struct Http(reqwest::Client);

/// The client for one request to the token endpoint. It takes the ID token out of the response,
/// which `openidconnect` would parse too strictly.
pub(crate) struct TokenHttp {
    http: Http,
    pub id_token: OnceLock<String>,
}

impl Http {
    /// Creates a client that uses no proxy, and only HTTPS unless the issuer itself has plain HTTP.
    pub fn new(issuer: &Url) -> reqwest::Result<Self> {
        // This fails only if a crypto provider is installed already, and any will do.
        #[expect(deprecated, reason = "rustls' other provider builds a C library for minutes")]
        let _ = rustls::crypto::ring::default_provider().install_default();

        let client = reqwest::Client::builder()
            .user_agent(concat!("Jam/", env!("CARGO_PKG_VERSION")))
            .redirect(Policy::none())
            .no_proxy()
            .timeout(TIMEOUT);
        let client = match issuer.scheme() {
            // Plain HTTP needs no root certificates, which the system may lack.
            "http" => client.tls_certs_only([]),
            _ => client.https_only(true),
        };
        client.build().map(Self)
    }

    /// Sends a request and reads the whole response, up to `RESPONSE_BYTES_MAX`. A URL without
    /// protection is refused.
    pub async fn send(&self, request: HttpRequest) -> io::Result<HttpResponse> {
        let request = reqwest::Request::try_from(request).map_err(io::Error::other)?;
        if !is_protected(request.url()) {
            return Err(io::Error::other(format!("{} does not use HTTPS", request.url())));
        }

        let mut incoming = self.0.execute(request).await.map_err(io::Error::other)?;
        let mut response = HttpResponse::new(Vec::new());
        *response.status_mut() = incoming.status();
        *response.headers_mut() = incoming.headers().clone();
        while let Some(chunk) = incoming.chunk().await.map_err(io::Error::other)? {
            if response.body().len() + chunk.len() > RESPONSE_BYTES_MAX {
                let limit = format!("the response has more than {RESPONSE_BYTES_MAX} bytes");
                return Err(io::Error::other(limit));
            }
            response.body_mut().extend_from_slice(&chunk);
        }

        // Authentik without a signing key sends `{}` as its key set, which is turned into a valid
        // empty set. No other response is valid in either form.
        let without_whitespace = response.body().iter().filter(|byte| !byte.is_ascii_whitespace());
        if without_whitespace.eq(b"{}") {
            *response.body_mut() = br#"{"keys":[]}"#.to_vec();
        }
        Ok(response)
    }
}

impl<'c> AsyncHttpClient<'c> for Http {
    type Error = io::Error;
    type Future = BoxFuture<'c, io::Result<HttpResponse>>;

    fn call(&'c self, request: HttpRequest) -> Self::Future {
        Box::pin(self.send(request))
    }
}

impl TokenHttp {
    pub fn new(http: &Http) -> Self {
        Self { http: http.clone(), id_token: OnceLock::new() }
    }

    async fn send(&self, request: HttpRequest) -> io::Result<HttpResponse> {
        let mut response = self.http.send(request).await?;
        if let Ok(mut fields) = serde_json::from_slice::<Map<String, Value>>(response.body())
            && let Some(Value::String(id_token)) = fields.remove("id_token")
        {
            self.id_token.get_or_init(|| id_token);
            *response.body_mut() = Value::Object(fields).to_string().into_bytes();
        }
        Ok(response)
    }
}

impl<'c> AsyncHttpClient<'c> for TokenHttp {
    type Error = io::Error;
    type Future = BoxFuture<'c, io::Result<HttpResponse>>;

    fn call(&'c self, request: HttpRequest) -> Self::Future {
        Box::pin(self.send(request))
    }
}

/// Whether a URL uses HTTPS or stays on loopback. Anybody who could alter the provider's responses
/// could log in as any user.
pub(crate) fn is_protected(url: &Url) -> bool {
    match (url.scheme(), url.host()) {
        ("https", _) | ("http", Some(Host::Domain("localhost"))) => true,
        ("http", Some(Host::Ipv4(address))) => address.is_loopback(),
        ("http", Some(Host::Ipv6(address))) => address.is_loopback(),
        _ => false,
    }
}
