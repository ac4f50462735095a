//! The tables that admission had before calls were declared, compared with the declarations.

use jam_proto::people::rights::Need;

use super::*;
use crate::config::origins::is_for_apps;

const BACKUP_PATH: &str = "/web/session/backup";
const JOIN_TOKEN_PATH: &str = "/web/session/join-token";
const REFUSED_PATHS: [&str; 5] =
    ["/jam.v1.Rooms/", "/jam.v1.Commands/", "/jam.v1.Songs/", "/jam.v1.Segments/", "/audio/"];
const DIAGNOSTIC_PATHS: [&str; 4] = ["/livez", "/readyz", "/metrics", "/jam.v1.Cluster/"];
/// The services that only other nodes call: `Peer`, `Forward`, `Clocks` and `Blobs`.
pub const PEER_PATHS: &str = "/jam.peer.";
/// The service for operators, most of whose calls ask all nodes.
const CLUSTER_PATHS: &str = "/jam.v1.Cluster/";
/// What one of those counts for, of the requests that a connection may make.
const CLUSTER_PRICE: u32 = 20;
/// The one that clients call as well, to find the leader.
const STATUS_PATH: &str = "/jam.v1.Cluster/Status";
/// The service that gives out tokens.
const AUTH_PATHS: &str = "/jam.v1.Auth/";
/// Both clients and operators need it.
const ACCOUNTS_PATHS: &str = "/jam.v1.Accounts/";
/// The call by which a node gets a certificate. It checks the credential in its request itself.
const ENROLL_PATH: &str = "/jam.peer.v1.Enrollment/Enroll";
const METRICS_PATH: &str = "/metrics";

fn is_app_path(path: &str) -> bool {
    path.split('/').nth(1).is_some_and(|section| views::APP_SECTIONS.contains(&section))
}

/// What a request counts for, of those that a connection may make.
pub fn price(path: &str) -> u32 {
    if path.starts_with(CLUSTER_PATHS) { CLUSTER_PRICE } else { 1 }
}

/// What a client needs for a path. What is not known to only read counts as a change.
pub fn need(path: &str) -> Need {
    let Some(call) = path.strip_prefix("/jam.v1.").or_else(|| path.strip_prefix("/web/api/"))
    else {
        return match path.strip_prefix("/web/") {
            _ if path == METRICS_PATH => Need::Monitor,
            _ if matches!(path, BACKUP_PATH | JOIN_TOKEN_PATH) => Need::Operate,
            Some("installation") => Need::Read,
            None | Some("rooms" | "search" | "qr" | "queue" | "members" | "address") => Need::Read,
            Some("ticket") => Need::Read,
            Some(path) if path.starts_with("covers/") || path.starts_with("sound/") => Need::Read,
            Some(_) => Need::Write,
        };
    };
    match call.split_once('/') {
        Some(("Time" | "Segments", _) | ("Cluster", "Status") | ("Songs", "Fetch" | "Doubt")) => {
            Need::Read
        }
        Some(("Rooms", "Watch" | "Status" | "StaleStatus" | "ListRooms" | "StaleRooms")) => {
            Need::Read
        }
        Some(("Catalog", _) | ("Library", "ShowRoom") | ("Sources", "Status" | "Cover")) => {
            Need::Read
        }
        Some(("Speakers", "List" | "Watch") | ("Plays", "Recent" | "Stats" | "ListeningNow")) => {
            Need::Read
        }
        Some(("Lyrics", "Get") | ("Listeners", "Watch") | ("Bridges", "List")) => Need::Read,
        Some(("Party", "Reactions" | "Recap" | "Wishes")) => Need::Read,
        Some(("Podcasts", "List") | ("Order", "Show")) => Need::Read,
        Some(("Playlists", "Show" | "List" | "Watch" | "Likes" | "Liked")) => Need::Read,
        Some(("Social", "People" | "Profile" | "Popular" | "Inbox")) => Need::Read,
        Some(("Radio", "Similar") | ("Ratings", "List")) => Need::Read,
        Some(("Cluster", "Inspect") | ("Failover", "Show")) => Need::Monitor,
        Some(("Cluster" | "ClusterSettings" | "Failover" | "Machines", _)) => Need::Operate,
        _ => Need::Write,
    }
}

/// Whether strangers may ask for a path.
pub fn is_public(path: &str) -> bool {
    matches!(path, "/livez" | "/readyz" | "/jam.v1.DeviceLogin/Poll")
        || path.starts_with(AUTH_PATHS)
        || is_page(path)
        || is_for_apps(path)
}

/// The web page, what gives it a token, and its sockets, which ask for the token themselves.
fn is_page(path: &str) -> bool {
    matches!(path, "/" | "/web/session" | "/web/preview" | "/web/room" | "/web/time")
        || matches!(path, "/web/session/wait" | "/web/session/oidc")
        || is_app_path(path)
        || path.starts_with("/web/app/")
}

/// Whether a client may ask for a path in legacy mode. The client token keeps the cluster operations of the first release. The admin
/// token proves access to the data folder, so it can also make backups.
fn legacy_mode_allows(path: &str, is_admin: bool) -> bool {
    match path.strip_prefix("/jam.v1.").and_then(|call| call.split_once('/')) {
        Some(("Auth" | "DeviceLogin" | "Accounts" | "DataExport", _)) => false,
        Some(("Cluster", "Status" | "Inspect" | "Transfer" | "Replace" | "Snapshot")) => true,
        Some(("Cluster", _)) => is_admin,
        _ if matches!(path, BACKUP_PATH | JOIN_TOKEN_PATH) => false,
        _ if path.starts_with("/web/api/DataExport/") => false,
        _ if path.starts_with("/web/session/") => false,
        _ => !matches!(path, "/web/accept" | "/web/invites" | "/web/account" | "/web/wall"),
    }
}

#[test]
fn every_call_has_the_rights_that_it_had() {
    let views = views::APP_SECTIONS.iter().flat_map(|it| [format!("/{it}"), format!("/{it}/x/y")]);
    let mut no_longer_need_a_quorum = Vec::new();
    for path in Call::all().map(|call| example(&call)).chain(views) {
        let path = path.as_str();
        let call = Call::of(path);
        let begins_with = |prefixes: &[&str]| prefixes.iter().any(|it| path.starts_with(it));
        assert_eq!(call.is_for_nodes(), path.starts_with(PEER_PATHS), "{path}");
        assert_eq!(call.rights == Rights::JoiningNode, path == ENROLL_PATH, "{path}");
        assert_eq!(call.rights == Rights::Anybody, is_public(path), "{path}");
        assert_eq!(call.cost, price(path), "{path}");
        assert_eq!(call.is_refused_when_drained, begins_with(&REFUSED_PATHS), "{path}");
        assert_eq!(call.is_diagnostic, begins_with(&DIAGNOSTIC_PATHS), "{path}");
        assert_eq!(call.legacy == Legacy::Allowed, legacy_mode_allows(path, false), "{path}");
        assert_eq!(call.legacy != Legacy::Refused, legacy_mode_allows(path, true), "{path}");
        let was_on_any_port = match is_public(path) {
            true => !is_page(path) && !is_for_apps(path),
            false => path == STATUS_PATH || path.starts_with(ACCOUNTS_PATHS),
        };
        assert_eq!(call.is_on_any_port, was_on_any_port, "{path}");
        if call.rights == Rights::Operator {
            assert_eq!(call.needs_quorum, path != "/jam.v1.Cluster/Snapshot", "{path}");
        }
        if !is_public(path) && !call.is_for_nodes() && call.need() != need(path) {
            assert_eq!((need(path), call.need()), (Need::Write, Need::Read), "{path}");
            no_longer_need_a_quorum.push(path.to_owned());
        }
    }
    let fixed = [
        "Browse/Page",
        "Browse/TopSongs",
        "Browse/Files",
        "Browse/Duplicates",
        "Playlists/Identify",
    ];
    let paths = ["/jam.v1.", "/web/api/"].map(|prefix| fixed.map(|it| format!("{prefix}{it}")));
    assert_eq!(no_longer_need_a_quorum, paths.concat());
}
