//! Autoplay: whose taste counts, whose songs go first, and a failover.

use std::fs;

use anyhow::{Context, Result};
use jam_chaos::harness::cluster::wait_until;
use serde_json::Value;

use super::{
    Collection, LONG_SECS, are_distinct, assert_same_mixes, column, count_of, id, queue_of, start,
};

const SHORT_SECS: u32 = 2;

#[test]
fn it_takes_turns_among_the_people_who_are_present() -> Result<()> {
    let (site, room) = start(1, SHORT_SECS)?;
    for (user, title) in [("ann", "Jazz0-0"), ("bob", "Metal0-0"), ("absent", "Polka0-0")] {
        site.jam(user, &format!("like {}", id(&site, title)?))?;
    }
    let _listeners = [
        site.cluster.listen_unrecorded("ann", &room)?,
        site.cluster.listen_unrecorded("bob", &room)?,
    ];
    wait_until("both listeners", || {
        Ok(site.jam("host", "status")?[0]["listeners"].get(1).cloned())
    })?;
    assert_eq!(site.jam("host", "room")?[0]["settings"]["autoplay"], "off");
    site.jam("host", "room autoplay on")?;
    site.jam("host", "play")?;
    let queue = queue_of(&site, 8)?;
    let titles = column(&queue, "title");
    let is_round = |two: &[Value]| count_of(two, "Jazz") == 1 && count_of(two, "Metal") == 1;
    assert!(queue.windows(2).all(is_round) && are_distinct(&titles), "{titles:?}");
    assert!(column(&queue, "artist").windows(4).all(are_distinct), "{titles:?}");
    for reason in column(&queue, "reason") {
        assert!(!reason.is_empty() && ["ann", "bob", "0-0"].iter().all(|it| !reason.contains(it)));
    }
    Ok(())
}

#[test]
fn the_songs_of_people_go_first_also_with_fair_turns() -> Result<()> {
    let (site, _) = start(1, LONG_SECS)?;
    let add = format!("add --item {}", id(&site, "Jazz0-0")?);
    let adders = || site.jam("host", "queue").map(|queue| column(&queue, "added_by").join(" "));
    site.jam("host", "room autoplay on")?;
    site.jam("host", &add)?;
    for fair in ["off", "on"] {
        site.jam("host", &format!("room fair-turns {fair}"))?;
        queue_of(&site, 3)?;
        site.jam("host", &add)?;
        site.jam("host", "add Music/Polka0-0.wav")?;
        assert_eq!(adders()?, "host host host autoplay autoplay");
        assert_eq!(site.jam("host", "queue")?[4].get("turn"), None);
        site.jam("host", "shuffle")?;
        assert_eq!(adders()?, "host host host autoplay autoplay");
        site.jam("host", &add)?;
        assert_eq!(adders()?, "host host host host");
        site.jam("host", "clear")?;
    }
    let removed = queue_of(&site, 3)?.remove(2);
    site.jam("host", &format!("remove {}", removed["entry"]))?;
    assert!(queue_of(&site, 3)?.iter().all(|entry| entry["title"] != removed["title"]));
    site.jam("host", "room autoplay off")?;
    assert_eq!(adders()?, "host");
    Ok(())
}

#[test]
fn a_new_leader_continues_the_picks_and_has_the_same_mixes() -> Result<()> {
    fail_over(false)
}

#[test]
#[ignore = "plays for half a minute in real time"]
fn a_listener_hears_no_gap_up_to_the_picks_of_a_new_leader() -> Result<()> {
    fail_over(true)
}

fn fail_over(plays_on: bool) -> Result<()> {
    let (mut site, room) = start(3, SHORT_SECS)?;
    let mixes = site.jam("ann", "mix")?;
    site.jam("ann", &format!("like {}", id(&site, "Polka0-0")?))?;
    site.jam("host", "room autoplay on")?;
    site.jam("host", "play")?;
    let mut ann = site.cluster.listen("ann", &room, 0)?;
    let last = queue_of(&site, 11)?[10]["entry"].as_u64().context("an entry")?;
    ann.wait_for("playing", |line| line["state"] == "playing")?;
    let began_ms = first_start_ms(&site)?;
    let leader = site.cluster.wait_for_leader()?;
    site.cluster.kill(leader)?;

    let is_new = |entry: &Value| entry["entry"].as_u64() > Some(last + 2);
    let queue = wait_until("new picks", || {
        Ok(Some(site.jam("host", "queue")?).filter(|queue| queue.iter().any(is_new)))
    })?;
    assert!(queue.len() <= 11 && are_distinct(&column(&queue, "title")), "{queue:?}");
    assert_same_mixes(&site.jam("ann", "mix")?, &mixes);
    if plays_on {
        ann.wait_for("a new pick", is_new)?;
        let trace = fs::read_to_string(&ann.trace)?;
        let mut lines = trace.lines().skip_while(|line| !line.contains("\"playing\""));
        assert_eq!(lines.find(|it| it.contains("\"ended\"") || it.contains("\"starved\"")), None);
    }
    let gap_ms = first_start_ms(&site)? - began_ms;
    assert!(gap_ms.abs() <= 1, "the timeline has a gap of {gap_ms} ms");
    Ok(())
}

/// When the first song began, if all have followed each other without a gap.
fn first_start_ms(site: &Collection) -> Result<i64> {
    // If a song ends before a pick takes effect, a status shows that later moment. Two statuses then disagree.
    wait_until("two statuses that agree", || {
        let first_ms = implied_start_ms(site)?;
        let second_ms = implied_start_ms(site)?;
        Ok((first_ms.abs_diff(second_ms) <= 1).then_some(second_ms))
    })
}

fn implied_start_ms(site: &Collection) -> Result<i64> {
    let status = site.jam("host", "status")?.remove(0);
    let number =
        |name: &str| status[name].as_i64().with_context(|| format!("no {name} in {status}"));
    let frames = (number("entry")? - 1) * number("frames")? + number("frame")?;
    Ok((number("shared_time_ns")? - frames * 1_000_000_000 / number("sample_rate")?) / 1_000_000)
}
