//! The web API of real nodes, without a browser: a page's requests, and those that must be refused.

mod access;
mod app;
mod offline;
mod party;
mod presence;
mod site;
mod songs;

use anyhow::Result;
use serde_json::json;

use self::site::{SONG, Site};

const SESSION: &str = "00112233445566778899aabbccddeeff";

#[test]
fn a_command_that_is_repeated_at_another_node_is_applied_once() -> Result<()> {
    let mut site = Site::start(3, &[])?;
    let guest = site.enter("Sam", "guest")?;
    let track = site.host("add", &[SONG])?["track"].clone();
    let add = json!({"type": "command", "session": SESSION, "number": 1, "command": {"kind": "enqueue", "track": track}});
    let leader = site.cluster.wait_for_leader()?;
    let mut first = site.socket(leader, "/web/room", &guest.token)?;
    assert_eq!(first.until("you")?["may"], json!(["add", "vote", "edit_own"]));
    first.ask(&json!({"type": "open", "session": SESSION}))?;
    let answer = first.ask(&add)?;
    assert_eq!(answer["entry"], 2, "{answer}");

    site.cluster.kill(leader)?;
    let mut second = site.socket(leader % 3 + 1, "/web/room", &guest.token)?;
    assert_eq!(second.ask(&add)?, answer);
    let skip = json!({"type": "command", "session": SESSION, "number": 2, "command": {"kind": "skip", "entry": 1}});
    let refusal = second.ask(&skip)?["error"].clone();
    assert_eq!((&refusal["code"], &refusal["outcome"]), (&json!("not_allowed"), &json!("refused")));
    let room = site.socket(leader % 3 + 1, "/web/room", &guest.token)?.until("room")?;
    assert_eq!(
        (&room["entries_total"], &room["entries"][1]["added_by"]["name"]),
        (&json!(2), &json!("Sam"))
    );
    Ok(())
}

#[test]
fn a_drained_node_names_the_others_to_a_page_and_sends_it_there() -> Result<()> {
    let site = Site::start(3, &[])?;
    let guest = site.enter("Sam", "guest")?;
    let mut open = site.socket(2, "/web/room", &guest.token)?;
    open.until("room")?;
    site.cluster.jam(&["cluster", "drain", "2"])?;
    assert_eq!(open.until("bye")?["error"]["outcome"], "later");
    let mut new = site.socket(2, "/web/room", &guest.token)?;
    assert_eq!(new.until("welcome")?["origins"].as_array().map(Vec::len), Some(3));
    assert_eq!(new.next()?["error"]["outcome"], "later");
    Ok(())
}
