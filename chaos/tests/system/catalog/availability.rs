//! Regions and explicit songs, on each way to a song.

use anyhow::{Context, Result, ensure};
use serde_json::Value;

use super::NONE;
use super::collection::Collection;
use super::lyrics::{invite_sam, register, write_tagged};

fn expect_refusal(site: &Collection, user: &str, line: &str, reason: &str) -> Result<()> {
    let mut jam = site.cluster.command(user);
    let output = jam.arg("--json").args(line.split(' ')).current_dir(site.path("")).output()?;
    let text = String::from_utf8(output.stdout)?;
    let last: Value = serde_json::from_str(text.lines().last().context("a line")?)?;
    let is_refused = output.status.code() == Some(1) && last["error"]["code"] == "restricted";
    ensure!(is_refused && text.contains(reason), "{user}: {line}: {text}");
    Ok(())
}

#[test]
fn regions_limit_sources_and_items() -> Result<()> {
    let site = Collection::start(1)?;
    register(&site)?;
    let (secret, diary) =
        (site.text("bob", "search secret", "id")?, site.text("bob", "search diary", "id")?);
    for line in [
        "create Party",
        "pause",
        "playlist create Mine",
        "playlist add Mine secret",
        "room guests-search on",
    ] {
        site.jam("bob", line)?;
    }
    let (room, track) =
        (site.text("bob", "room", "room")?, site.text("bob", "add --find secret", "track")?);
    assert_eq!(site.refusal("bob", "region account bob DE")?, "forbidden");
    assert_eq!(site.refusal("olga", "region account bob DE US")?, "invalid");
    site.jam("olga", "region source Private de,AT")?;
    expect_refusal(&site, "bob", &format!("add --item {secret}"), "you have no region")?;

    site.jam("olga", "region account bob US")?;
    assert_eq!(site.text("bob", "me export", "region")?, "US");
    assert_eq!(site.titles("bob", "albums")?, ["Crossing", "Loud"]);
    assert_eq!(site.titles("bob", "playlist show Mine")?, ["Not available in your region"]);
    for line in [
        format!("add --item {secret}"),
        format!("add --item {diary}"),
        format!("add --item track-{track}"),
        format!("lyrics {secret}"),
        format!("download {diary}"),
        format!("radio {secret}"),
        "add Private/1.mp3".to_owned(),
        "playlist play Mine".to_owned(),
    ] {
        expect_refusal(&site, "bob", &line, "your region (US), only in AT, DE")?;
    }

    site.jam("olga", "region account bob DE")?;
    assert_eq!(site.titles("bob", "songs")?.len(), 4);
    site.jam("olga", "region item Loud JP")?;
    assert_eq!(site.titles("bob", "songs")?, ["Anchor", "Harbour Lights", "Secret"]);
    assert_eq!(site.titles("bob", "search loud")?, NONE);
    invite_sam(&site)?;
    site.jam("sam", &format!("add --item {secret}"))?;

    site.jam("olga", &format!("region room {room} JP"))?;
    assert_eq!(site.titles("bob", "queue")?, ["Secret"], "only the current entry stays");
    expect_refusal(&site, "bob", "add --find secret", "this room's region (JP)")?;
    assert_eq!(site.titles("sam", "add --find 风")?, ["随风"]);
    assert_eq!(site.titles("olga", "region")?, ["Private", "bob", "Party", "随风"]);
    site.jam("olga", "region source Private none")?;
    site.jam("bob", "add --find secret")?;
    Ok(())
}

#[test]
fn a_room_excludes_explicit_songs() -> Result<()> {
    let site = Collection::start(1)?;
    write_tagged(&site, "Music/Rude.mp3", 2, "TXXX", b"\x03ITUNESADVISORY\x001")?;
    write_tagged(&site, "Crude.mp3", 2, "TXXX", b"\x03EXPLICIT\0true")?;
    write_tagged(&site, "Clean.mp3", 2, "TXXX", b"\x03ITUNESADVISORY\x002")?;
    for line in ["library scan --wait", "create Party", "pause", "add Clean.mp3", "add --find rude"]
    {
        site.jam("host", line)?;
    }
    let track = site.text("host", "add Crude.mp3", "track")?;
    let room = site.text("host", "room", "room")?;
    assert_eq!(site.refusal("ann", &format!("room {room} explicit off"))?, "not_allowed");
    site.jam("host", "room explicit off")?;
    assert_eq!(site.jam("host", "room")?[0]["settings"]["explicit"], "off");
    site.wait_for_queue(&["Clean"])?;
    for line in
        ["add --find rude", "radio rude", "add Crude.mp3", &format!("add --item track-{track}")]
    {
        expect_refusal(&site, "host", line, "this room excludes explicit songs")?;
    }
    for line in [
        "playlist create Mine",
        "playlist add Mine anchor",
        "playlist add Mine rude",
        "playlist add Mine secret",
    ] {
        site.jam("host", line)?;
    }
    let list = site.text("host", "playlist list", "id")?;
    site.jam("host", &format!("add --item {list}"))?;
    site.wait_for_queue(&["Clean", "Anchor", "Secret"])?;
    site.jam("host", "room explicit on")?;
    site.jam("host", "add Crude.mp3")?;
    Ok(())
}
