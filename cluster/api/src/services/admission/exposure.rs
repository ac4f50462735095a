//! Recognizes requests that a proxy has passed to an open node.

use http::HeaderMap;

/// Marks a request that needs credentials because it came through a proxy.
#[derive(Clone, Copy, Debug)]
pub struct Proxied;

/// Whether a proxy added a header. Its value does not matter: a forged one only takes rights away.
pub fn has_forwarding_header(headers: &HeaderMap) -> bool {
    const NAMES: [&str; 5] =
        ["forwarded", "via", "x-real-ip", "cf-connecting-ip", "true-client-ip"];
    let mut names = headers.keys().map(|name| name.as_str());
    names.any(|name| name.starts_with("x-forwarded-") || NAMES.contains(&name))
}
