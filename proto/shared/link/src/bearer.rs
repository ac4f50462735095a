//! The token that a call carries.

use http::{HeaderMap, HeaderName, HeaderValue, header};
use tonic::metadata::MetadataMap;
use tonic::service::Interceptor;
use tonic::{Request, Status};

/// An alternative to `authorization`. HTTP/2 sends that header in full with each call, but this one
/// only once per connection (RFC 7541, 2.3.2).
pub const TOKEN_HEADER: HeaderName = HeaderName::from_static("jam-token");
/// A node responds with this header if later calls may send their token in [`TOKEN_HEADER`].
pub const TOKEN_TAKEN_HEADER: HeaderName = HeaderName::from_static("jam-token-taken");

/// The cluster's token, if its operator set one. As an interceptor it puts the token on every
/// request.
#[derive(Clone, Debug, Default)]
pub struct Bearer(Option<HeaderValue>);

/// The error for a token that is not a valid header value.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("a token must be one line of visible ASCII characters")]
pub struct NotAscii;

impl Bearer {
    /// Takes the token as the operator handed it out. Surrounding whitespace is ignored.
    ///
    /// # Errors
    /// If the token is not a valid header value.
    pub fn new(token: Option<&str>) -> Result<Self, NotAscii> {
        let Some(token) = token else { return Ok(Self(None)) };
        let header = format!("Bearer {}", token.trim());
        let mut header = HeaderValue::try_from(header).map_err(|_| NotAscii)?;
        header.set_sensitive(true);
        Ok(Self(Some(header)))
    }

    /// Puts the token into a call's metadata, replacing any other.
    pub fn sign(&self, metadata: &mut MetadataMap) {
        self.sign_headers(metadata.as_mut());
    }

    /// As [`Self::sign`], for any HTTP request.
    pub fn sign_headers(&self, headers: &mut HeaderMap) {
        if let Some(token) = &self.0 {
            headers.insert(header::AUTHORIZATION, token.clone());
        }
    }

    /// Puts the token into [`TOKEN_HEADER`], for a node that has answered with
    /// [`TOKEN_TAKEN_HEADER`].
    pub fn sign_indexed(&self, headers: &mut HeaderMap) {
        if let Some(mut token) = self.0.clone() {
            token.set_sensitive(false);
            headers.insert(TOKEN_HEADER, token);
        }
    }
}

impl Interceptor for Bearer {
    fn call(&mut self, mut request: Request<()>) -> Result<Request<()>, Status> {
        self.sign(request.metadata_mut());
        Ok(request)
    }
}
