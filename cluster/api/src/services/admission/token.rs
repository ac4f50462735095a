//! A token that many callers share: that of the cluster, or that of the metrics.

use std::sync::Arc;

use http::{HeaderMap, HeaderValue, header};
use jam_link::TOKEN_HEADER;

/// The token that requests must present. It is kept as a hash, so that comparing takes the same
/// time for all wrong tokens, whatever their length.
#[derive(Clone)]
pub struct Token(Option<Arc<blake3::Hash>>);

impl Token {
    /// With `None`, every request is admitted. The node then listens on loopback only.
    pub fn new(token: Option<&str>) -> Self {
        Self(token.map(|token| Arc::new(blake3::hash(token.as_bytes()))))
    }

    /// Whether a token is required.
    pub(super) fn is_set(&self) -> bool {
        self.0.is_some()
    }

    /// Whether these headers hold any token, right or wrong.
    pub(super) fn is_given(headers: &HeaderMap) -> bool {
        presented(headers).is_some()
    }

    /// Whether these headers hold the token, or none is required.
    pub(super) fn admits(&self, headers: &HeaderMap) -> bool {
        let Some(wanted) = &self.0 else { return true };
        // Comparing two blake3 hashes takes constant time.
        presented(headers).and_then(bearer).is_some_and(|given| blake3::hash(given) == **wanted)
    }
}

/// The token in a header, of whatever kind.
pub fn bearer(header: &HeaderValue) -> Option<&[u8]> {
    header.as_bytes().strip_prefix(b"Bearer ")
}

/// The header in which a request presents its token.
pub fn presented(headers: &HeaderMap) -> Option<&HeaderValue> {
    headers.get(header::AUTHORIZATION).or_else(|| headers.get(TOKEN_HEADER))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_exact_token_is_admitted() {
        let token = Token::new(Some("open sesame"));
        let with = |value: &str| {
            let mut headers = HeaderMap::new();
            headers.insert(header::AUTHORIZATION, value.parse().expect("a header"));
            headers
        };

        assert!(token.admits(&with("Bearer open sesame")));
        for wrong in ["Bearer open", "open sesame", "Bearer open sesame ", "Basic open sesame"] {
            assert!(!token.admits(&with(wrong)), "{wrong}");
        }
        assert!(!token.admits(&HeaderMap::new()));
        assert!(Token::new(None).admits(&HeaderMap::new()));
    }
}
