//! Many guests behind one address.

use anyhow::{Context, Result};
use jam_chaos::harness::cluster::wait_until;
use serde_json::json;

use super::site::{SONG, Site};

#[test]
fn an_arrival_is_a_small_change_for_clients_that_ask_for_changes() -> Result<()> {
    let site = Site::start(1, &[])?;
    let token = site.enter("Sam", "guest")?.token;
    site.host("add", &[SONG; 10])?;
    let (mut old, mut new) =
        (site.socket(1, "/web/room", &token)?, site.silent_socket("/web/room")?);
    new.send(
        &json!({"type": "hello", "version": 1, "room": site.room, "token": token, "changes": true}),
    )?;
    assert_eq!(old.until("room")?["entries"], new.until("room")?["entries"]);

    site.enter("Kim", "guest")?;
    let (whole, change) = (old.until("room")?, new.until("change")?);
    assert_eq!(change["lists"]["members"], json!([[0, 2], whole["members"][2]]));
    assert_eq!(change["set"]["revision"], whole["revision"]);
    assert!(change["lists"]["entries"].is_null(), "{change}");
    Ok(())
}

#[test]
fn every_page_of_a_crowd_learns_of_the_last_arrival() -> Result<()> {
    let site = Site::start(1, &[])?;
    let token = site.enter("Sam", "guest")?.token;
    let pages: Result<Vec<_>> = (0..60).map(|_| site.socket(1, "/web/room", &token)).collect();
    crowd(&site, 10)?;
    for mut page in pages? {
        let with_all = || Ok(page.until("room")?["members"].get(11).cloned());
        assert_eq!(wait_until("all members", with_all)?["role"], "guest");
    }
    Ok(())
}

/// `count` guests come by one new link, without a second try after a rate limit.
fn crowd(site: &Site, count: usize) -> Result<()> {
    let link = site.host("invite", &["--uses=1000"])?["link"].clone();
    let (_, secret) = link.as_str().and_then(|link| link.split_once('#')).context("a link")?;
    (0..count).try_for_each(|number| {
        let enter = json!({"action": "enter", "name": "Guest", "invite": secret, "attempt": format!("{secret}{number:032x}")});
        site.session("", &enter).map(drop)
    })
}
