//! Lyrics from files and tags, with `jam lyrics` and on the screen.

use std::fs;

use anyhow::{Context, Result, ensure};
use jam_chaos::harness::cluster::{Terminal, wait_until};

use super::collection::Collection;

/// A silent MP3 whose ID3v2.4 tag has one frame. Its title is its file's name.
pub fn write_tagged(
    site: &Collection,
    file: &str,
    secs: usize,
    frame: &str,
    body: &[u8],
) -> Result<()> {
    ensure!(body.len() < 118, "each size must fit into one byte");
    let size = body.len() as u8;
    let mut bytes = vec![b'I', b'D', b'3', 4, 0, 0, 0, 0, 0, size + 10];
    bytes.extend(frame.bytes().chain([0, 0, 0, size, 0, 0]).chain(body.iter().copied()));
    let mut sound = [0_u8; 96];
    sound[..4].copy_from_slice(&[0xff, 0xfb, 0x14, 0xc0]);
    sound[48..][..file.len()].copy_from_slice(file.as_bytes());
    bytes.extend(sound.repeat(42 * secs));
    Ok(fs::write(site.path(file), bytes)?)
}

/// Registers the operator olga and the account bob.
pub fn register(site: &Collection) -> Result<()> {
    let claim = wait_until("a claim", || Ok(fs::read_to_string(site.path("node1/claim")).ok()))?;
    site.jam("olga", &format!("register --invite {claim}"))?;
    site.jam("bob", &format!("register --invite {}", site.text("olga", "people invite", "link")?))?;
    Ok(())
}

/// Makes sam a guest of bob's room.
pub fn invite_sam(site: &Collection) -> Result<()> {
    let link = site.text("bob", "invite", "link")?;
    site.jam("sam", &format!("join {link} --headless --output none --for 0.1")).map(drop)
}

fn lyrics(site: &Collection, user: &str, words: &str) -> Result<String> {
    let reply = site.jam(user, &format!("lyrics {words}"))?.remove(0);
    let lines = reply["lines"].as_array().context("lines")?.iter().map(|line| {
        let text = line["text"].as_str().unwrap_or_default();
        if reply["synced"] == true {
            format!("{} {text}", line["start_ms"])
        } else {
            text.to_owned()
        }
    });
    Ok(lines.collect::<Vec<_>>().join("|"))
}

#[test]
fn a_source_gives_lyrics_from_files_and_tags() -> Result<()> {
    let site = Collection::start(1)?;
    let lrc = "\u{feff}[offset:500]\r\n[00:09.00][00:01.00]风\r\n[00:05.25]tide";
    let utf16: Vec<_> = lrc.encode_utf16().flat_map(u16::to_le_bytes).collect();
    let windows_1251 = b"[00:01]\xd2\xe8\xf5\xee\xe5 \xec\xee\xf0\xe5, \xe8 \xe2\xe5\xf2\xe5\xf0 \xef\xee\xb8\xf2 \xed\xe0\xe4 \xe2\xee\xeb\xed\xee\xe9";
    fs::write(site.path("Music/a/1.lrc"), utf16)?;
    fs::write(site.path("Music/a/2.LRC"), windows_1251)?;
    write_tagged(&site, "Music/Plain.mp3", 1, "USLT", b"\x03eng\0one\r\n\r\ntwo")?;
    let syllables = b"\x03\0\0\0\x02\x01\0sun\0\0\0\0\x10rise\0\0\0\0\x20\nnoon\0\0\0\x01\0";
    write_tagged(&site, "Music/Timed.mp3", 1, "SYLT", syllables)?;
    write_tagged(&site, "Music/Field.mp3", 1, "TXXX", b"\x03LYRICS\0[00:01]up\n[00:02]down")?;
    site.jam("host", "library scan --wait")?;
    for (song, expected) in [
        ("harbour", "500 风|4750 tide|8500 风"),
        ("anchor", "1000 Тихое море, и ветер поёт над волной"),
        ("plain", "one||two"),
        ("timed", "16 sunrise|256 noon"),
        ("field", "1000 up|2000 down"),
        ("secret", ""),
    ] {
        assert_eq!(lyrics(&site, "host", song)?, expected);
    }
    assert_eq!(site.jam("host", "library status")?[0]["copied"], 0);

    fs::write(site.path("Music/Plain.lrc"), "[00:03]edited")?;
    assert_eq!(lyrics(&site, "host", "plain")?, "3000 edited");
    fs::write(site.path("Music/Plain.lrc"), "la ".repeat(100_000))?;
    assert_eq!(lyrics(&site, "host", "plain")?, "one||two");
    std::os::unix::fs::symlink(site.path("password"), site.path("Private/1.lrc"))?;
    assert_eq!(lyrics(&site, "host", "secret")?, "");
    Ok(())
}

#[test]
fn uploads_keep_their_lyrics_for_those_who_may_hear_them() -> Result<()> {
    let site = Collection::start(1)?;
    register(&site)?;
    write_tagged(&site, "Demo.mp3", 2, "USLT", b"\x03eng\0tagged")?;
    site.jam("bob", "create Party")?;
    site.jam("bob", "pause")?;
    site.jam("bob", "add Demo.mp3")?;
    invite_sam(&site)?;
    assert_eq!(lyrics(&site, "sam", "")?, "tagged");
    assert_eq!(site.refusal("sam", "lyrics song-1")?, "item_unknown");

    for (user, text) in [("bob", "[00:01]by bob"), ("sam", "[00:01]by a guest")] {
        fs::write(site.path("Demo.lrc"), text)?;
        site.jam(user, "add Demo.mp3")?;
        assert_eq!(lyrics(&site, "sam", "")?, "1000 by bob");
    }
    fs::write(site.path("Demo.lrc"), "[00:01]corrected")?;
    let id = site.text("bob", "library add Demo.mp3", "id")?;
    assert_eq!(lyrics(&site, "olga", &id)?, "1000 corrected");
    Ok(())
}

#[test]
fn every_node_has_lyrics_and_those_of_copies_outlive_the_source() -> Result<()> {
    let mut site = Collection::start(3)?;
    fs::write(site.path("Music/a/1.lrc"), "[00:01]lights")?;
    fs::write(site.path("Music/a/2.lrc"), "[00:01]chain")?;
    let id = site.text("host", "search harbour", "id")?;
    for node in 1..=3 {
        let mut curl = std::process::Command::new("curl");
        curl.args(["-s", "--noproxy", "*", "-H", "content-type: application/json", "-d"]);
        curl.arg(format!(r#"{{"id":"{id}"}}"#));
        curl.arg(format!("http://{}/web/api/Lyrics/Get", site.cluster.address(node)));
        wait_until("the lyrics", || Ok(String::from_utf8(curl.output()?.stdout)?.find("lights")))?;
    }
    site.jam("host", "create Party")?;
    site.jam("host", "add --find anchor")?;
    let reader = site.jam("host", "library source Music")?[0]["node"].as_u64().context("a node")?;
    site.cluster.kill(reader as usize)?;
    fs::remove_dir_all(site.path("Music"))?;
    // Until there is a leader again, a node that lags answers from what it has.
    wait_until("the copy's lyrics", || {
        Ok((lyrics(&site, "host", "anchor")? == "1000 chain").then_some(()))
    })
}

#[test]
fn the_screen_follows_timed_lyrics_and_scrolls_the_others() -> Result<()> {
    let site = Collection::start(1)?;
    let verses = |stamp: fn(u32) -> String| -> String {
        (10..50).map(|number| stamp(number) + &format!("verse {number}\n")).collect()
    };
    fs::write(
        site.path("Timed.lrc"),
        verses(|number| format!("[00:00.{number}]")) + "[00:01]chorus",
    )?;
    fs::write(site.path("Plain.lrc"), verses(|_| String::new()))?;
    write_tagged(&site, "Timed.mp3", 60, "TPE1", b"\x03Ann")?;
    write_tagged(&site, "Plain.mp3", 2, "TPE1", b"\x03Ann")?;
    let room = site.text("host", "create Party", "room")?;
    for line in ["pause", "add Timed.mp3", "add Plain.mp3", "seek 0:00.305"] {
        site.jam("host", line)?;
    }
    assert_eq!(site.jam("host", "lyrics")?[0]["current"], 20);
    let mut ann = Terminal::open(
        site.cluster.command("ann").args(["join", &room, "--output", "virtual"]),
        80,
        24,
    )?;
    ann.shows("♪ verse 30")?;
    site.jam("host", "play")?;
    ann.shows("♪ chorus")?;

    site.jam("host", "pause")?;
    site.jam("host", "skip")?;
    ann.press("y")?;
    ann.wait_for("the first page", |rows| rows.contains("verse 10") && rows.contains("verse 22"))?;
    ann.press("G")?;
    ann.wait_for("the last page", |rows| rows.contains("verse 49") && !rows.contains("verse 10"))?;
    Ok(())
}
