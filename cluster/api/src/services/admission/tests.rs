//! Who may come in, as a table.

use super::rules::*;
use super::*;

const PEER_PATHS: &str = "/jam.peer.";
const RAFT: &str = "/jam.peer.v1.Peer/Append";
const FORWARD: &str = "/jam.peer.v1.Forward/Propose";
const BLOBS: &str = "/jam.peer.v1.Blobs/Read";
const HELLO: &str = "/jam.peer.v1.Peer/Hello";
const ROOMS: &str = "/jam.v1.Rooms/Submit";
const METRICS: &str = "/metrics";
const TRANSFER: &str = "/jam.v1.Cluster/Transfer";
/// Nodes have another door.
const CLIENTS: Serves = Serves { nodes: false, ..Serves::ALL };

/// What is said of a request: `ok`, or the code of the refusal.
fn said(rule: PeerRule, path: &str, far: bool, token: bool, peer_token: PeerToken) -> String {
    let arrival = Arrival {
        call: Call::of(path),
        is_forwarded: false,
        from_loopback: !far,
        has_token: token,
        has_metrics_token: false,
        peer_token,
        has_certificate: false,
        has_login: false,
    };
    let verdict = authorize(Serves::ALL, rule, arrival);
    if !path.starts_with(PEER_PATHS) {
        // With the mark, it is judged as a call between nodes.
        let marked = authorize(Serves::ALL, rule, Arrival { is_forwarded: true, ..arrival });
        let open = matches!(path, "/livez" | "/readyz");
        let node = authorize(Serves::ALL, rule, Arrival { call: Call::of(RAFT), ..arrival });
        assert_eq!(marked, if open { verdict.clone() } else { node }, "{arrival:?}");
    }
    let who = match (path.starts_with(PEER_PATHS), token) {
        (true, _) => Who::Node,
        (false, true) => Who::Client,
        (false, false) => Who::Stranger,
    };
    verdict.map_or_else(
        |refusal| refusal.code().to_string(),
        |came| {
            assert_eq!(came, who, "{arrival:?}");
            "ok".to_owned()
        },
    )
}

#[test]
fn a_door_is_for_those_whom_it_serves() {
    for (path, is_forwarded) in [
        (RAFT, false),
        (FORWARD, false),
        (BLOBS, false),
        (HELLO, false),
        (ROOMS, true),
        (ROOMS, false),
        (METRICS, false),
        ("/readyz", false),
    ] {
        let is_nodes = is_forwarded || path.starts_with(PEER_PATHS);
        for (has_token, peer_token) in
            [(true, PeerToken::Known), (true, PeerToken::Missing), (false, PeerToken::Known)]
        {
            let arrival = Arrival {
                call: Call::of(path),
                is_forwarded,
                from_loopback: true,
                has_token,
                has_metrics_token: false,
                peer_token,
                has_certificate: false,
                has_login: false,
            };
            let at = |serves| authorize(serves, PeerRule::Token, arrival);
            let nodes = at(Serves::NODES).map_err(|refusal| refusal.code().to_string());
            let known = peer_token == PeerToken::Known;
            assert_eq!(nodes, known.then_some(Who::Node).ok_or("peer_token".to_owned()));
            match is_nodes {
                true => assert!(matches!(at(CLIENTS), Err(ApiError::Forbidden(_)))),
                false => assert_eq!(at(CLIENTS), at(Serves::ALL)),
            }
        }
    }
}

#[test]
fn who_may_come_in() {
    use PeerRule::{Loopback, Token, TokenOrNone};
    use PeerToken::{Known, Missing, Unknown};
    for path in [RAFT, FORWARD, BLOBS, HELLO] {
        for (rule, far, token, peer_token, wanted) in [
            (Token, true, false, Missing, "peer_token"),
            (Token, false, false, Missing, "peer_token"),
            (Token, true, true, Missing, "peer_token"),
            (Token, true, true, Unknown, "peer_token"),
            (Token, true, false, Known, "ok"),
            (TokenOrNone, true, false, Missing, "peer_token"),
            (TokenOrNone, true, true, Missing, "ok"),
            (TokenOrNone, true, true, Unknown, "peer_token"),
            (TokenOrNone, true, false, Known, "ok"),
            (Loopback, true, true, Missing, "peer_token"),
            (Loopback, true, true, Unknown, "peer_token"),
            (Loopback, false, false, Missing, "peer_token"),
            (Loopback, false, true, Missing, "ok"),
            (Loopback, false, true, Unknown, "ok"),
        ] {
            assert_eq!(said(rule, path, far, token, peer_token), wanted, "{rule:?} {path}");
        }
    }
    for rule in [Token, TokenOrNone, Loopback] {
        for peer_token in [Known, Missing, Unknown] {
            for path in [ROOMS, METRICS] {
                assert_eq!(said(rule, path, true, true, peer_token), "ok");
                let none = said(rule, path, true, false, peer_token);
                assert_eq!(none, "unauthenticated", "a peer token opens no other door");
            }
            for path in ["/livez", "/readyz"] {
                assert_eq!(said(rule, path, true, false, peer_token), "ok");
            }
        }
    }
}

#[test]
fn a_certificate_makes_a_node_and_nothing_else_does_where_one_is_wanted() {
    use PeerRule::{Certificate, Loopback, Token, TokenOrNone};
    for path in [RAFT, FORWARD, ROOMS] {
        let arrival = Arrival {
            call: Call::of(path),
            is_forwarded: false,
            from_loopback: true,
            has_token: true,
            has_metrics_token: false,
            peer_token: PeerToken::Known,
            has_certificate: false,
            has_login: false,
        };
        assert!(authorize(Serves::NODES, Certificate, arrival).is_err(), "{path}");
        let arrival = Arrival {
            from_loopback: false,
            has_token: false,
            has_metrics_token: false,
            peer_token: PeerToken::Missing,
            has_certificate: true,
            has_login: false,
            ..arrival
        };
        for rule in [Certificate, Loopback, Token, TokenOrNone] {
            assert_eq!(
                authorize(Serves::NODES, rule, arrival).ok(),
                Some(Who::Node),
                "{rule:?} {path}"
            );
        }
    }
}

#[test]
fn operators_have_a_door_of_their_own_where_they_want_one() {
    let clients = Serves { operators: false, ..Serves::ALL };
    let said = |serves, path, has_token, has_metrics_token| {
        let arrival = Arrival {
            call: Call::of(path),
            is_forwarded: false,
            from_loopback: true,
            has_token,
            has_metrics_token,
            peer_token: PeerToken::Missing,
            has_certificate: false,
            has_login: false,
        };
        let verdict = authorize(serves, PeerRule::Token, arrival);
        verdict.map_or_else(|refusal| refusal.code().to_string(), |_| "ok".to_owned())
    };
    for (path, at_clients, at_operators) in [
        (ROOMS, "ok", "forbidden"),
        ("/audio/0123456789abcdef", "ok", "forbidden"),
        ("/jam.v1.Cluster/Status", "ok", "ok"),
        (TRANSFER, "forbidden", "ok"),
        ("/jam.v1.Cluster/Replace", "forbidden", "ok"),
        ("/jam.v1.Cluster/Inspect", "forbidden", "ok"),
        ("/jam.v1.Cluster/Add", "forbidden", "ok"),
        ("/jam.v1.Cluster/Remove", "forbidden", "ok"),
        ("/jam.v1.Cluster/BackupState", "forbidden", "ok"),
        ("/jam.v1.Cluster/BackupSongs", "forbidden", "ok"),
        ("/jam.v1.Cluster/NoteBackup", "forbidden", "ok"),
        (METRICS, "forbidden", "ok"),
        (RAFT, "peer_token", "forbidden"),
    ] {
        assert_eq!(said(clients, path, true, false), at_clients, "{path}");
        assert_eq!(said(Serves::OPERATORS, path, true, false), at_operators, "{path}");
        assert_eq!(said(CLIENTS, path, true, false), if path == RAFT { "forbidden" } else { "ok" });
        // The token for metrics opens nothing else, and a stranger hears nothing of doors.
        let opened =
            [clients, Serves::OPERATORS, Serves::ALL].map(|serves| said(serves, path, false, true));
        match path {
            METRICS => assert_eq!(opened, ["forbidden", "ok", "ok"]),
            RAFT => assert_eq!(opened, ["peer_token", "forbidden", "peer_token"]),
            _ => assert_eq!(opened, ["unauthenticated"; 3], "{path}"),
        }
    }
    for serves in [clients, Serves::OPERATORS] {
        for path in ["/livez", "/readyz"] {
            assert_eq!(said(serves, path, false, false), "ok");
        }
    }
}
