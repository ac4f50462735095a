//! Access control for unauthenticated clients, foreign origins, stolen cookies and kicked guests.

use anyhow::{Context, Result};
use serde_json::json;

use crate::web_api::site::Site;

#[test]
fn an_unauthenticated_client_gets_only_the_page() -> Result<()> {
    let site = Site::start(1, &[])?;
    for path in ["/", "/j/ANY", "/j/ANY/screen", "/link", "/tv", "/login/callback"] {
        let page = site.http(&format!("GET {path}"), "", b"")?;
        let own = site.cluster.address(1);
        let policy = format!("default-src 'self'; connect-src 'self' http://{own} ws://{own};");
        assert!(
            page.header("content-security-policy").is_some_and(|it| it.starts_with(&policy)),
            "{}",
            page.text()
        );
        assert_eq!(page.header("cross-origin-opener-policy"), Some("same-origin"));
        assert_eq!(page.header("cross-origin-embedder-policy"), Some("require-corp"));
    }
    for (request, status) in [
        ("GET /web/app/main.js", 200),
        ("GET /web/app/index.html", 404),
        ("GET /web/app/../../metrics", 404),
        ("GET /web/room", 426),
        ("POST /web/accept", 401),
        ("POST /web/invites", 401),
        ("POST /web/logout", 401),
        ("POST /web/qr", 401),
        ("POST /web/rooms", 401),
        ("POST /web/search", 401),
        ("POST /web/session/approval", 401),
        ("POST /web/session/methods", 401),
        ("POST /web/session/oidc", 403),
        ("POST /web/session/wait", 400),
        ("POST /web/songs", 401),
    ] {
        assert_eq!(site.http(request, "", b"")?.status, status, "{request}");
    }
    for (path, token) in [("/web/room", ""), ("/web/time", ""), ("/web/room", "forged\n")] {
        let first = site.socket(1, path, token)?.next()?;
        assert_eq!(
            (&first["type"], &first["error"]["code"]),
            (&json!("bye"), &json!("unauthenticated"))
        );
    }
    Ok(())
}

#[test]
fn only_the_clusters_origins_may_read_answers_and_open_sockets() -> Result<()> {
    let site = Site::start(1, &["--web-origins=https://two.example"])?;
    let upgrade = "Connection: upgrade\r\nUpgrade: websocket\r\nSec-WebSocket-Version: 13\r\nSec-WebSocket-Key: a\r\n";
    for (request, headers) in
        [("OPTIONS /web/songs", ""), ("POST /web/session", ""), ("GET /web/room", upgrade)]
    {
        let foreign =
            site.http(request, &format!("Origin: https://evil.example\r\n{headers}"), b"")?;
        assert_eq!(
            (foreign.status, foreign.header("access-control-allow-origin")),
            (403, None),
            "{request}"
        );
    }
    let own = site.http("OPTIONS /web/songs", "Origin: https://two.example\r\n", b"")?;
    assert_eq!(
        (own.status, own.header("access-control-allow-origin")),
        (204, Some("https://two.example"))
    );
    Ok(())
}

#[test]
fn a_session_may_be_repeated_and_a_stolen_cookie_ends_it() -> Result<()> {
    let site = Site::start(1, &[])?;
    let resume = |cookie: &str, salt: &str| {
        site.session(cookie, &json!({"action": "resume", "salt": salt.repeat(64)}))
    };
    assert!(resume("", "a")?.is_none());
    let entering = site.entering("Sam", "guest")?;
    let first = site.session("", &entering)?.context("a login")?;
    assert_eq!(site.session("", &entering)?.context("the same login")?.cookie, first.cookie);
    let second = resume(&first.cookie, "a")?.context("a login")?;
    assert_ne!(second.cookie, first.cookie);
    assert_eq!(resume(&first.cookie, "a")?.context("its answer was lost")?.cookie, second.cookie);

    let mut socket = site.socket(1, "/web/room", &second.token)?;
    socket.until("room")?;
    assert!(resume(&first.cookie, "b")?.is_none(), "the thief has another salt");
    assert!(resume(&second.cookie, "a")?.is_none(), "the device has ended");
    socket.until("bye").map(drop)
}

#[test]
fn a_kick_ends_the_socket_and_a_role_changes_the_rights() -> Result<()> {
    let site = Site::start(1, &[])?;
    let guest = site.enter("Sam", "listener")?;
    let mut socket = site.socket(1, "/web/room", &guest.token)?;
    assert_eq!(socket.until("you")?["may"], json!(["vote"]));
    let invite = json!({"room": site.room, "role": "dj", "secret": "ab".repeat(16), "uses": 1, "lifetime_secs": 60});
    assert_eq!(site.post("/web/invites", &guest.bearer(), &invite)?.status, 403);
    site.host("role", &["Sam", "dj"])?;
    assert!(
        socket.until("you")?["may"].as_array().is_some_and(|may| may.contains(&json!("invite")))
    );
    assert_eq!(site.post("/web/invites", &guest.bearer(), &invite)?.status, 200);
    site.host("kick", &["Sam"])?;
    assert_eq!(socket.until("bye")?["error"]["code"], "not_member");
    assert_eq!(site.socket(1, "/web/time", &guest.token)?.next()?["error"]["code"], "not_member");
    Ok(())
}

#[test]
fn an_invalid_message_closes_the_socket_with_an_error() -> Result<()> {
    let site = Site::start(1, &[])?;
    let guest = site.enter("Sam", "dj")?;
    let seek = json!({"kind": "seek", "entry": 1, "position_ms": -1});
    for (path, message) in [
        ("/web/room", json!([])),
        ("/web/room", json!({"type": "command", "session": "00", "number": 1, "command": seek})),
        ("/web/time", json!({"type": "report", "device": "\u{1b}[2J", "state": "playing"})),
        ("/web/time", json!({"type": "probe", "seq": u64::MAX, "immediate": 3})),
    ] {
        let mut socket = site.socket(1, path, &guest.token)?;
        socket.send(&message)?;
        assert_eq!(socket.until("bye")?["error"]["code"], "invalid", "{message}");
    }
    Ok(())
}
