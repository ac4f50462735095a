//! The routes behind the app's entry page, accounts, uploads and wall, and who may use them.

use std::fs;

use anyhow::{Context, Result};
use serde_json::{Value, json};

use crate::web_api::site::{Guest, SONG, Site};

pub(super) fn register(site: &Site) -> Result<Guest> {
    let link = site.cluster.jam(&["people", "invite"])?["link"].clone();
    let (_, secret) = link.as_str().and_then(|link| link.split_once('#')).context("a link")?;
    let action = json!({"action": "register", "name": "Bea", "password": "correct horse", "invite": secret, "attempt": secret.repeat(2)});
    site.session("", &action)?.context("a login")
}

fn preview(site: &Site, secret: &Value) -> Result<Value> {
    Ok(site.post("/web/preview", "", &json!({"invite": secret}))?.json()?["invite"].clone())
}

#[test]
fn only_a_working_link_names_its_room() -> Result<()> {
    let site = Site::start(1, &[])?;
    let entering = site.entering("Sam", "dj")?;
    assert_eq!(preview(&site, &entering["invite"])?["name"], "Party");
    let sam = site.session("", &entering)?.context("a login")?;
    assert_eq!(preview(&site, &entering["invite"])?, Value::Null, "it is used up");

    let secret = json!("ab".repeat(16));
    assert_eq!(preview(&site, &secret)?, Value::Null);
    let invite = json!({"room": site.room, "role": "guest", "secret": secret, "uses": 5, "lifetime_secs": 600});
    site.post("/web/invites", &sam.bearer(), &invite)?.json()?;
    assert_eq!(preview(&site, &secret)?["role"], "guest");
    site.host("role", &["Sam", "guest"])?;
    assert_eq!(preview(&site, &secret)?, Value::Null, "its creator may no longer invite");
    Ok(())
}

#[test]
fn the_routes_of_the_app_check_logins_and_rights() -> Result<()> {
    let site = Site::start(1, &[])?;
    for path in [
        "account",
        "address",
        "create",
        "members",
        "queue",
        "wall",
        "uploads/a/1/0",
        "api/Cluster/Status",
    ] {
        assert_eq!(site.http(&format!("POST /web/{path}"), "", b"")?.status, 401, "{path}");
    }
    let (bea, sam) = (register(&site)?.bearer(), site.enter("Sam", "guest")?.bearer());
    let wall = json!({"room": site.room, "key": "01".repeat(32), "create": true});
    let create = json!({"name": "Mine", "session": "02".repeat(16)});
    for (who, path, request) in [
        (&bea, "/web/queue", &wall),
        (&bea, "/web/members", &wall),
        (&bea, "/web/wall", &wall),
        (&bea, "/web/account", &json!({"action": "people"})),
        (&sam, "/web/wall", &wall),
        (&sam, "/web/create", &json!({"name": "Mine", "session": "03".repeat(16)})),
    ] {
        let answer = site.post(path, who, request)?;
        assert_eq!(answer.status, 403, "{path}: {}", answer.text());
    }
    let room = site.post("/web/create", &bea, &create)?.json()?;
    assert_eq!(site.post("/web/create", &bea, &create)?.json()?, room, "a retry is applied once");
    Ok(())
}

#[test]
fn an_upload_in_pieces_resumes_and_belongs_to_its_sender() -> Result<()> {
    let site = Site::start(1, &[])?;
    let (sam, pat, song) =
        (site.enter("Sam", "guest")?, site.enter("Pat", "guest")?, fs::read(SONG)?);
    let send = |who: &Guest, from: usize, to: usize| {
        let request = format!("POST /web/uploads/key/{}/{from}", song.len());
        site.http(&request, &who.bearer(), &song[from..to])?.json()
    };
    assert_eq!(send(&sam, 0, 1_000)?, json!({"held": 1_000}));
    assert_eq!(send(&sam, 0, 1_000)?, json!({"held": 1_000}), "a repeat");
    assert_eq!(send(&sam, 2_000, 3_000)?, json!({"held": 1_000}), "a gap");
    assert_eq!(send(&pat, 1_000, song.len())?, json!({"held": 0}), "somebody else");
    assert_eq!(send(&sam, 1_000, song.len())?["track"], blake3::hash(&song).to_string());

    for (path, code) in [("a/3/0", "invalid"), ("b/7/9", "invalid"), ("c/7/0", "unsupported_song")]
    {
        let answer = site.http(&format!("POST /web/uploads/{path}"), &sam.bearer(), b"no song")?;
        assert_eq!(answer.header("jam-error"), Some(code), "{}", answer.text());
    }
    Ok(())
}
