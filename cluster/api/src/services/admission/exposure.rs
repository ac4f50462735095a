//! Restrictions that apply in addition to credentials: those for a proxy in front of an open node,
//! and those of legacy mode.

use http::HeaderMap;
use jam_proto::people::rights::Principal;

use super::client::Credential;
use crate::calls::{Call, Legacy};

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

/// Whether a client may make a call in legacy mode.
pub(super) fn legacy_mode_allows(call: &Call, credential: Credential) -> bool {
    match call.legacy {
        Legacy::Allowed => true,
        Legacy::AdminToken => credential == Credential::Own(Principal::Admin),
        Legacy::Refused => false,
    }
}
