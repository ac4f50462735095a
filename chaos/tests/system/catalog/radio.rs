//! Similar songs, radios and mixes, with `jam` and on its screen. A song's title is its genre,
//! artist and number, as in `Jazz3-1`.

use std::collections::BTreeSet;
use std::fs;

use anyhow::{Context, Result};
use jam_chaos::harness::cluster::{Terminal, wait_until};
use jam_link::{Address, Options};
use jam_proto::wire::v1::offline_client::OfflineClient;
use jam_proto::wire::v1::{PlayBatch, ReportedPlay};
use serde_json::Value;
use tokio::runtime::Runtime;

use super::NONE;
use super::collection::Collection;

const RATE: u32 = 8_000;
const LONG_SECS: u32 = 60;

/// Three genres with eight artists of two songs each, and the room of `host`.
fn start(nodes: usize, secs: u32) -> Result<(Collection, String)> {
    let site = Collection::start(nodes)?;
    for genre in ["Jazz", "Metal", "Polka"] {
        for number in 0..16 {
            let artist = format!("{genre}{}", number / 2);
            write(&site, [&format!("{artist}-{}", number % 2), &artist, genre], secs, 32)?;
        }
    }
    site.jam("host", "library remove song-1 song-2 song-3 song-4")?;
    site.jam("host", "library scan --wait")?;
    let room = site.text("host", "create Party", "room")?;
    Ok((site, room))
}

/// A sawtooth of `period` frames as 8-bit WAV, tagged with a title, an artist and a genre.
fn write(site: &Collection, tags: [&str; 3], secs: u32, period: u32) -> Result<()> {
    let chunk = |name: &str, body: &[u8]| {
        let (size, padding) = ((body.len() as u32).to_le_bytes(), vec![0; body.len() % 2]);
        [name.as_bytes(), &size[..], body, &padding[..]].concat()
    };
    let mut info = b"INFO".to_vec();
    for (name, text) in ["INAM", "IART", "IGNR"].into_iter().zip(tags) {
        info.extend(chunk(name, format!("{text}\0").as_bytes()));
    }
    let tooth: Vec<u8> = (0..period).map(|frame| (112 + frame * 32 / period) as u8).collect();
    let mut sound = tooth.repeat((RATE * secs / period) as usize);
    // Each song gets a fingerprint of its own.
    sound[..tags[0].len()].copy_from_slice(tags[0].as_bytes());
    let format = [[1, 0, 1, 0], RATE.to_le_bytes(), RATE.to_le_bytes(), [1, 0, 8, 0]].concat();
    let parts =
        [b"WAVE".to_vec(), chunk("fmt ", &format), chunk("LIST", &info), chunk("data", &sound)];
    Ok(fs::write(site.path(&format!("Music/{}.wav", tags[0])), chunk("RIFF", &parts.concat()))?)
}

fn id(site: &Collection, title: &str) -> Result<String> {
    let song = site.jam("host", "songs")?.into_iter().find(|song| song["title"] == title);
    Ok(song.context("the song")?["id"].as_str().context("an id")?.to_owned())
}

/// Reports a whole play as an offline player does, which spares the half minute after which a play
/// in a room counts.
fn record_play(site: &Collection, user: &str, id: &str) -> Result<()> {
    let at_unix = site.cluster.world.clock.unix_secs() - i64::from(LONG_SECS);
    let plays = vec![ReportedPlay { id: id.to_owned(), at_unix, heard_ms: LONG_SECS * 1000 }];
    let batch = PlayBatch { sender: user.to_owned(), number: 1, plays, user: user.to_owned() };
    let address = Address::parse(&site.cluster.address(1))?;
    Runtime::new()?.block_on(async {
        let channel = jam_link::channel(&site.cluster.world, &address, Options::default());
        OfflineClient::new(channel).record(batch).await?;
        Ok(())
    })
}

fn column<'a>(rows: &'a [Value], name: &str) -> Vec<&'a str> {
    rows.iter().map(|row| row[name].as_str().unwrap_or_default()).collect()
}

fn are_distinct(texts: &[&str]) -> bool {
    texts.iter().collect::<BTreeSet<_>>().len() == texts.len()
}

fn count_of(rows: &[Value], genre: &str) -> usize {
    column(rows, "title").iter().filter(|title| title.starts_with(genre)).count()
}

#[test]
fn tags_find_similar_music_and_playlists_add_to_them() -> Result<()> {
    let (site, _) = start(1, 2)?;
    let (seed, other) = (id(&site, "Jazz0-0")?, id(&site, "Polka5-1")?);
    let found = site.jam("ann", &format!("similar {seed} --limit 10"))?;
    assert_eq!(count_of(&found, "Jazz"), 10, "{found:?}");
    assert_eq!(column(&found, "type")[7..], ["song", "artist", "artist"]);
    assert!(
        !column(&found, "id").contains(&seed.as_str()) && !column(&found, "reason").contains(&"")
    );
    assert_eq!(count_of(&site.jam("ann", "similar metal3 --type artist --limit 7")?, "Metal"), 7);
    assert_eq!(site.refusal("ann", "similar song-9999")?, "item_unknown");

    let has_other = || -> Result<bool> {
        Ok(column(&site.jam("ann", &format!("similar {seed}"))?, "id").contains(&other.as_str()))
    };
    assert!(!has_other()?);
    for user in ["bob", "cy", "di"] {
        site.jam(user, &format!("playlist create Both {seed} {other}"))?;
    }
    assert!(has_other()?);
    site.jam("host", &format!("library remove {other}"))?;
    assert!(!has_other()?);
    Ok(())
}

#[test]
fn mixes_follow_a_taste_and_then_stay_as_they_are() -> Result<()> {
    let (site, _) = start(1, 2)?;
    site.jam("host", &format!("like {}", id(&site, "Metal0-0")?))?;
    assert_eq!(site.titles("host", "mix new")?, NONE);
    site.jam("host", "follow --type artist metal4")?;
    assert_eq!(site.titles("host", "mix new")?, ["Metal4-0", "Metal4-1"]);
    assert_eq!(count_of(&site.jam("host", "mix daily 1 --limit 8")?, "Metal"), 8);
    let weekly = site.jam("host", "mix weekly")?;
    assert!(weekly.len() == 30 && are_distinct(&column(&weekly, "id")));

    let before = site.jam("host", "mix")?;
    site.jam("host", &format!("like {}", id(&site, "Polka0-0")?))?;
    write(&site, ["Metal4-2", "Metal4", "Metal"], 2, 32)?;
    site.jam("host", "library scan --wait")?;
    assert_same_mixes(&site.jam("host", "mix")?, &before);
    assert_eq!(site.jam("host", "mix weekly --play")?[0]["following"], 29);
    assert_eq!(site.refusal("host", "mix daily 9")?, "item_unknown");
    Ok(())
}

/// A test that runs across midnight gets new mixes.
fn assert_same_mixes(after: &[Value], before: &[Value]) {
    if after[0]["until_unix"] == before[0]["until_unix"] {
        assert_eq!(column(after, "id"), column(before, "id"));
    }
}

#[test]
fn mixes_and_skips_are_personal_and_obey_access_rights() -> Result<()> {
    let (site, _) = start(1, LONG_SECS)?;
    let seed = id(&site, "Jazz0-0")?;
    let claim = wait_until("a claim", || Ok(fs::read_to_string(site.path("node1/claim")).ok()))?;
    site.jam("olga", &format!("register --invite {claim}"))?;
    site.jam("bob", &format!("register --invite {}", site.text("olga", "people invite", "link")?))?;
    site.jam("bob", "create Own")?;
    let hers = site.text("olga", "mix weekly", "mix_id")?;
    assert_eq!(site.refusal("bob", &format!("add --item {hers}"))?, "item_unknown");
    for history in ["on", "off"] {
        site.jam("bob", &format!("privacy history {history}"))?;
        let entry = site.jam("bob", &format!("add --item {seed}"))?[0]["entry"].clone();
        site.jam("bob", &format!("skip --entry {entry}"))?;
    }
    assert!(!column(&site.jam("bob", "mix weekly")?, "id").contains(&seed.as_str()));
    let export = site.jam("bob", "me export")?.remove(0);
    assert_eq!(column(export["skips"].as_array().context("skips")?, "title"), ["Jazz0-0"]);
    assert_eq!(export["mixes"][0]["kind"], "weekly");

    site.jam("olga", "library source Music --restrict")?;
    assert_eq!(site.titles("bob", "mix")?, NONE);
    for verb in ["similar", "radio"] {
        assert_eq!(site.refusal("bob", &format!("{verb} {seed}"))?, "item_unknown");
    }
    Ok(())
}

#[test]
fn the_screen_opens_mixes_and_similar_songs_and_starts_a_radio() -> Result<()> {
    let (site, room) = start(1, LONG_SECS)?;
    let mut join = site.cluster.command("ann");
    let mut ann = Terminal::open(join.args(["join", &room, "--output", "virtual"]), 120, 24)?;
    ann.shows("Party")?;
    for (keys, text) in [
        ("M", "Weekly mix/"),
        ("\r", "Mixes › Daily mix 1"),
        ("~", "More by"),
        ("R1", "The radio starts here"),
    ] {
        ann.press(keys)?;
        ann.shows(text)?;
    }
    Ok(())
}

#[test]
fn plays_change_no_stored_mix_and_stay_out_of_the_weekly_one() -> Result<()> {
    let (site, _) = start(1, LONG_SECS)?;
    let (before, song) = (site.jam("ann", "mix")?, site.text("ann", "mix weekly", "id")?);
    let artist = site.text("host", &format!("add --item {song} --now"), "artist")?;
    for user in ["ann", "bob"] {
        record_play(&site, user, &song)?;
        assert_eq!(site.text(user, "recent", "id")?, song);
    }
    assert_same_mixes(&site.jam("ann", "mix")?, &before);
    assert!(!column(&site.jam("bob", "mix weekly")?, "id").contains(&song.as_str()));
    assert_eq!(count_of(&site.jam("bob", "mix daily --limit 5")?, &artist[..4]), 5);
    Ok(())
}
