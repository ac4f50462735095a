//! Votes, kicks and the end of rooms, with real nodes and listeners.

use anyhow::{Context, Result};
use jam_chaos::harness::cluster::{LocalCluster, wait_until};
use serde_json::{Value, json};

const SONG: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../docs/tunes/slow-tide.opus");

/// The last line that a user's command prints, be it an error.
fn said(cluster: &LocalCluster, user: &str, words: &[&str]) -> Result<Value> {
    let text = String::from_utf8(cluster.command(user).arg("--json").args(words).output()?.stdout)?;
    Ok(serde_json::from_str(text.lines().last().context("it prints a line")?)?)
}

/// A room whose visitors are guests.
fn create(cluster: &LocalCluster) -> Result<String> {
    let room = cluster.jam(&["create", "Kitchen"])?["room"].as_str().context("a code")?.to_owned();
    wait_until("the feature level", || {
        Ok(cluster.jam(&["room", &room, "visitors", "guest"]).ok())
    })?;
    Ok(room)
}

#[test]
fn votes_and_bans_outlast_the_leader() -> Result<()> {
    let dir = tempfile::tempdir()?;
    let mut cluster = LocalCluster::start_with(dir.path(), 3, &["--renditions=none"])?;
    let room = &create(&cluster)?;
    cluster.jam(&["add", room, SONG, SONG])?;
    let listeners = ["ann", "bob", "cat", "eve"].map(|user| cluster.listen_unrecorded(user, room));
    let _listeners = listeners.into_iter().collect::<Result<Vec<_>>>()?;
    let status = |cluster: &LocalCluster| cluster.jam(&["status", room]);
    let wait_for_listeners = |cluster: &LocalCluster, count| {
        wait_until("the listeners", || {
            Ok((status(cluster)?["listeners"].as_array().map(Vec::len) == Some(count))
                .then_some(()))
        })
    };
    wait_for_listeners(&cluster, 4)?;
    let refusal = said(&cluster, "ann", &["skip", room])?;
    assert_eq!(refusal["error"]["code"], "not_allowed");
    assert!(
        refusal["error"]["message"].as_str().is_some_and(|it| it.contains("ask host")),
        "{refusal}"
    );

    said(&cluster, "eve", &["vote", room])?;
    cluster.jam(&["ban", room, "eve"])?;
    wait_for_listeners(&cluster, 3)?;
    said(&cluster, "ann", &["vote", room])?;
    let leader = cluster.wait_for_leader()?;
    cluster.kill(leader)?;
    cluster.wait_for_leader()?;
    wait_for_listeners(&cluster, 3)?;

    said(&cluster, "ann", &["vote", room])?;
    assert_eq!(said(&cluster, "eve", &["vote", room])?["error"]["code"], "not_member");
    assert_eq!(status(&cluster)?["queue"][0]["votes"], json!({"by": ["ann"], "needed": 2}));
    wait_until("the second vote to be enough", || {
        said(&cluster, "bob", &["vote", room, "--entry", "1"])?;
        Ok((status(&cluster)?["entry"] == 2).then_some(()))
    })?;
    cluster.jam(&["close", room])?;
    assert_eq!(said(&cluster, "ann", &["status", room])?["error"]["code"], "room_closed");
    Ok(())
}

#[test]
fn a_room_expires_unless_somebody_listens() -> Result<()> {
    let dir = tempfile::tempdir()?;
    let cluster = LocalCluster::start_with(dir.path(), 1, &["--expire-rooms-after=8s"])?;
    let heard = &create(&cluster)?;
    let _listener = cluster.listen_unrecorded("ann", heard)?;
    let unheard = &create(&cluster)?;
    let status = || said(&cluster, "ann", &["status", unheard]);
    wait_until("a warning", || Ok(status()?["expires_in_secs"].as_u64()))?;
    wait_until("its end", || Ok((status()?["error"]["code"] == "room_closed").then_some(())))?;
    cluster.jam(&["status", heard]).map(drop)
}
