//! What limits a request besides its credentials: a proxy in front of an open node, and legacy mode.

use http::HeaderMap;
use jam_proto::people::rights::Principal;

use super::client::Pass;
use crate::services::app_paths::{BACKUP_PATH, JOIN_TOKEN_PATH};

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

/// Whether a client may ask for a path in legacy mode. The client token keeps the cluster operations of the first release. The admin
/// token proves access to the data folder, so it can also make backups.
pub(super) fn legacy_mode_allows(path: &str, pass: Pass) -> bool {
    match path.strip_prefix("/jam.v1.").and_then(|call| call.split_once('/')) {
        Some(("Auth" | "DeviceLogin" | "Accounts" | "DataExport", _)) => false,
        Some(("Cluster", "Status" | "Inspect" | "Transfer" | "Replace" | "Snapshot")) => true,
        Some(("Cluster", _)) => pass == Pass::Own(Principal::Admin),
        _ if matches!(path, BACKUP_PATH | JOIN_TOKEN_PATH) => false,
        _ if path.starts_with("/web/api/DataExport/") => false,
        _ if path.starts_with("/web/session/") => false,
        _ => !matches!(path, "/web/accept" | "/web/invites" | "/web/account" | "/web/wall"),
    }
}
