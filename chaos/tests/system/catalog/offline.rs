//! `jam download` and `jam listen --offline`, with a node that is really gone in between.

use std::fs::{self, File};
use std::os::unix::fs::FileExt;
use std::path::PathBuf;
use std::process::Command;

use anyhow::{Context, Result};
use jam_chaos::coded_noise::{position_coded, wav};
use jam_chaos::harness::cluster::{Terminal, wait_until};
use jam_chaos::sound::alignment::{Recording, Reference, listen, read_song};
use serde_json::Value;

use super::collection::Collection;

const CHUNK_BYTES: u64 = 64 << 10;
const LISTEN: &str = "listen --offline --output virtual";

/// Adds a song that the user likes. Returns its size.
fn like_noise(site: &Collection, user: &str, secs: f64) -> Result<u64> {
    let bytes = wav(&position_coded(1, 44_100, secs), 1, 44_100);
    fs::write(site.path("Music/Noise.wav"), &bytes)?;
    site.jam(user, "library scan --wait")?;
    site.jam(user, "like noise")?;
    Ok(bytes.len() as u64)
}

fn folder(site: &Collection, user: &str) -> Result<PathBuf> {
    let mut folders = fs::read_dir(site.path(&format!("{user}/state/downloads")))?;
    Ok(folders.next().context("a folder")??.path())
}

fn audio_files(site: &Collection, user: &str) -> Result<Vec<PathBuf>> {
    let paths = fs::read_dir(folder(site, user)?.join("songs"))?.flatten().map(|it| it.path());
    Ok(paths.filter(|path| path.extension().is_some_and(|kind| kind == "audio")).collect())
}

/// The last line of one of Ann's commands.
fn summary(site: &Collection, line: &str) -> Result<Value> {
    site.jam("ann", line)?.pop().context("a line")
}

/// The output of one of Ann's commands, which reaches the node under another name.
fn at_new_address(site: &Collection, line: &str) -> Result<String> {
    let old = site.cluster.command("ann");
    let flags = old.get_args().map(|it| it.to_string_lossy().replace("127.0.0.1", "localhost"));
    let mut jam = Command::new(old.get_program());
    jam.args(flags).args(line.split(' ')).stdin(File::open(site.path("password"))?);

    let output = jam.output()?;
    assert!(output.status.success(), "{line}: {output:?}");
    Ok(String::from_utf8(output.stdout)?)
}

fn restart(site: &mut Collection) -> Result<()> {
    site.cluster.start_node(1)?;
    site.cluster.wait_for_all()
}

#[test]
fn a_download_fetches_only_what_changed_within_its_limit() -> Result<()> {
    let site = Collection::start(1)?;
    assert_eq!(site.refusal("ann", "download crossing --max-size 10kB")?, "limit");
    assert_eq!(summary(&site, "downloads")?["downloaded"], 1);
    assert_eq!(site.refusal("ann", "download")?, "limit", "the limit is remembered");
    assert_eq!(site.titles("ann", "download --max-size 1MB")?, ["Anchor", "Crossing"]);
    assert_eq!(summary(&site, "library status")?["copied"], 0);
    for path in audio_files(&site, "ann")? {
        assert!(!fs::read(path)?.windows(8).any(|bytes| bytes == b"Crossing"), "it is encrypted");
    }

    site.jam("ann", "playlist create Trip anchor")?;
    assert_eq!(site.titles("ann", "download trip")?, ["Trip"], "lists share their files");
    site.jam("ann", "playlist add Trip secret")?;
    // Only a copy can show that a changed file sounds the same. Queueing the song makes one, and
    // later compares it.
    site.jam("ann", "create Den")?;
    site.jam("ann", "add --find anchor")?;
    site.write("Music/a/2.mp3", ["Anchor", "Søren", "Crossing", "2", "2002"])?;
    fs::remove_file(site.path("Music/a/1.mp3"))?;
    site.jam("ann", "library scan --wait")?;
    site.jam("ann", "add --find anchor")?;
    assert_eq!(site.titles("ann", "download")?, ["Crossing", "Secret", "Trip"]);
    assert_eq!(audio_files(&site, "ann")?.len(), 3, "a missing song keeps its download");

    assert_eq!(site.refusal("ann", "downloads remove cross")?, "item_unknown");
    site.jam("ann", "downloads remove crossing")?;
    site.jam("ann", "playlist remove Trip 1")?;
    assert_eq!(summary(&site, "download")?["bytes_fetched"], 0);
    assert_eq!(audio_files(&site, "ann")?.len(), 1);
    Ok(())
}

#[test]
fn a_deleted_playlist_keeps_its_downloads_and_says_how_to_remove_them() -> Result<()> {
    let site = Collection::start(1)?;
    site.jam("ann", "playlist create Trip anchor")?;
    site.jam("ann", "download trip")?;
    site.jam("ann", "playlist delete Trip")?;
    let output = site.cluster.command("ann").arg("download").output()?;
    let text = String::from_utf8([output.stdout, output.stderr].concat())?;
    assert!(text.contains("Trip: it is gone"), "{text}");
    assert!(!text.contains("up to date") && !text.contains("tries again"), "{text}");
    assert_eq!(audio_files(&site, "ann")?.len(), 1);
    site.jam("ann", text.split('`').nth(1).context("a command")?.trim_start_matches("jam "))?;
    assert_eq!(audio_files(&site, "ann")?.len(), 0);
    Ok(())
}

#[test]
fn downloads_follow_their_owner_to_a_new_address_of_the_cluster() -> Result<()> {
    let site = Collection::start(1)?;
    let claim = wait_until("a claim", || Ok(fs::read_to_string(site.path("node1/claim")).ok()))?;
    site.jam("ann", &format!("register --invite {claim}"))?;
    site.jam("ann", "download crossing")?;

    assert_eq!(at_new_address(&site, "downloads")?, "");
    at_new_address(&site, "login ann")?;
    assert!(at_new_address(&site, "downloads")?.contains("Crossing: 2 of 2 songs"));
    assert!(at_new_address(&site, "download")?.contains("up to date"));
    Ok(())
}

#[test]
fn a_login_at_another_address_takes_no_download_away_and_repeats_no_play() -> Result<()> {
    let mut site = Collection::start(1)?;
    let claim = wait_until("a claim", || Ok(fs::read_to_string(site.path("node1/claim")).ok()))?;
    site.jam("ann", &format!("register --invite {claim}"))?;
    site.jam("ann", "download crossing")?;
    site.cluster.kill(1)?;
    site.jam("ann", "listen --offline anchor --output wav:heard.wav")?;
    restart(&mut site)?;

    at_new_address(&site, "login ann")?;
    let export: Value = serde_json::from_str(&at_new_address(&site, "--json me export")?)?;
    assert_eq!(export["plays"].as_array().map(Vec::len), Some(1));
    at_new_address(&site, "logout")?;

    assert_eq!(summary(&site, "downloads")?["downloaded"], 2);
    assert_eq!(summary(&site, "me export")?["plays"], export["plays"]);
    Ok(())
}

#[test]
fn a_removal_frees_space_before_it_writes_anything() -> Result<()> {
    let site = Collection::start(1)?;
    site.jam("ann", "download crossing")?;

    // Like a full disk, this folder keeps the lists from being written.
    fs::create_dir(folder(&site, "ann")?.join("lists.tmp"))?;
    site.refusal("ann", "downloads remove crossing")?;
    assert_eq!(audio_files(&site, "ann")?.len(), 0);
    Ok(())
}

#[test]
fn a_download_stops_before_the_disk_is_full() -> Result<()> {
    const SCRIPT: &str = r#"mount -t tmpfs -o size=1m none "$0" && echo mounted && exec "$@""#;
    let site = Collection::start(1)?;
    let downloads = site.path("ann/state/downloads");
    fs::create_dir_all(&downloads)?;

    let jam = site.cluster.command("ann");
    let mut small_disk = Command::new("unshare");
    small_disk.args(["--map-root-user", "--mount", "sh", "-c", SCRIPT]).arg(downloads);
    small_disk.arg(jam.get_program()).args(jam.get_args()).args(["download", "crossing"]);
    let output = small_disk.output()?;
    if !output.stdout.starts_with(b"mounted") {
        jam_testkit::not_run("a small disk", "user namespaces");
        return Ok(());
    }

    assert!(String::from_utf8(output.stderr)?.contains("does not fit on the disk"));
    Ok(())
}

#[test]
fn a_book_resumes_offline_and_its_position_reaches_the_cluster() -> Result<()> {
    let mut site = Collection::start(1)?;
    fs::create_dir(site.path("Emma"))?;
    for (part, secs) in [("One", 5), ("Two", 600)] {
        let silence = wav(&vec![0.0; 8_000 * secs], 1, 8_000);
        fs::write(site.path(&format!("Emma/{part}.wav")), silence)?;
    }
    site.jam("ann", "podcast add Emma")?;
    site.jam("ann", "podcast mark played one")?;
    site.jam("ann", "download emma")?;
    site.cluster.kill(1)?;

    // Each visit skips two minutes, and a slow machine may play on for one more.
    let ahead = "\x1b[C".repeat(12);
    for minutes in [["2:", "3:"], ["4:", "5:"]] {
        let mut ann = Terminal::open(site.cluster.command("ann").args(LISTEN.split(' ')), 100, 24)?;
        ann.wait_for("the second part", |text| text.contains('▶') && text.contains("10:00"))?;
        ann.press(&format!(" {ahead}"))?;
        ann.wait_for("the position", |text| minutes.iter().any(|it| text.contains(it)))?;
        ann.press("q")?;
        ann.shows("ended with 0")?;
    }

    restart(&mut site)?;
    wait_until("the position", || {
        let parts = site.jam("ann", "podcast show emma")?;
        Ok(parts.into_iter().find(|part| part["position_ms"].as_u64() >= Some(240_000)))
    })?;
    Ok(())
}

/// A node with a book of two parts, in which Ann is at 5:00 of the first. She has downloaded it.
fn start_with_book() -> Result<Collection> {
    let site = Collection::start(1)?;
    fs::create_dir(site.path("Emma"))?;
    for (part, secs) in [("One", 600), ("Two", 5)] {
        let silence = wav(&vec![0.0; 8_000 * secs], 1, 8_000);
        fs::write(site.path(&format!("Emma/{part}.wav")), silence)?;
    }

    let lines = ["podcast add Emma", "create Den", "podcast play one", "pause", "seek 300"];
    for line in lines.into_iter().chain(["download emma"]) {
        site.jam("ann", line)?;
    }
    Ok(site)
}

/// Runs one of Ann's commands as on a device without her downloads.
fn elsewhere(site: &Collection, line: &str) -> Result<()> {
    fs::rename(site.path("ann/state/downloads"), site.path("away"))?;
    site.jam("ann", line)?;
    Ok(fs::rename(site.path("away"), site.path("ann/state/downloads"))?)
}

/// While the node is down, resumes the book in the minute `from`, and goes to the minute `to`.
fn seek_offline(site: &mut Collection, from: usize, to: usize) -> Result<()> {
    site.cluster.kill(1)?;
    let mut ann = Terminal::open(site.cluster.command("ann").args(LISTEN.split(' ')), 100, 24)?;
    let is_in = |text: &str, minute| text.contains('▶') && text.contains(&format!("{minute}:"));
    ann.wait_for("the saved position", |text| is_in(text, from))?;

    let step = if to < from { "\x1b[D" } else { "\x1b[C" };
    ann.press(&format!(" {}", step.repeat(6 * from.abs_diff(to))))?;
    ann.wait_for("the new position", |text| text.contains(&format!("{to}:")))?;
    ann.press("q")?;
    ann.shows("ended with 0")?;
    restart(site)
}

#[test]
fn a_later_rewind_wins_over_the_end_and_both_positions_are_shown() -> Result<()> {
    let mut site = start_with_book()?;
    elsewhere(&site, "podcast mark played one")?;
    seek_offline(&mut site, 5, 2)?;

    wait_until("the rewound position", || {
        let position_ms = summary(&site, "podcast show one")?["position_ms"].as_u64();
        Ok(position_ms.filter(|ms| (120_000..180_000).contains(ms)))
    })?;
    site.expect_shown("ann", "downloads", "One: this device stopped at 2:")?;
    site.expect_shown("ann", "downloads", "and another at the end")
}

#[test]
fn any_command_learns_where_another_device_has_stopped() -> Result<()> {
    let mut site = start_with_book()?;
    elsewhere(&site, "seek 480")?;
    site.jam("ann", "status")?;
    seek_offline(&mut site, 8, 7)
}

#[test]
fn an_episode_that_was_started_offline_stays_although_the_cluster_drops_it() -> Result<()> {
    let mut site = start_with_book()?;
    site.jam("ann", "podcast mark unplayed one")?;
    site.jam("ann", "status")?;
    seek_offline(&mut site, 0, 2)?;

    elsewhere(&site, "podcast remove one")?;
    for _ in 0..2 {
        assert_eq!(summary(&site, "download")?["downloaded"], 2);
    }
    Ok(())
}

#[test]
fn a_cut_or_damaged_download_resumes_and_a_new_quality_replaces_it() -> Result<()> {
    let site = Collection::start(1)?;
    let bytes = like_noise(&site, "ann", 3.0)?;
    // A liked song is copied in the background. The copy has another ETag, which restarts a partial
    // download.
    wait_until(
        "the copy",
        || Ok((summary(&site, "library status")?["copied"] == 1).then_some(())),
    )?;
    assert_eq!(summary(&site, "download likes")?["bytes_fetched"], bytes);
    let file = File::options().write(true).open(&audio_files(&site, "ann")?[0])?;
    file.set_len(2 * CHUNK_BYTES + 999)?;
    assert_eq!(site.refusal("ann", LISTEN)?, "item_unknown");
    assert_eq!(summary(&site, "download")?["bytes_fetched"], bytes - 2 * CHUNK_BYTES);

    file.write_all_at(b"damaged", CHUNK_BYTES + 999)?;
    assert!(Value::from(site.jam("ann", LISTEN)?).to_string().contains("skipped Noise"));
    assert_eq!(summary(&site, "download")?["bytes_fetched"], bytes - CHUNK_BYTES);

    let low = summary(&site, "download likes --quality low")?;
    assert!(low["downloaded"] == 1 && low["bytes"].as_u64() < Some(bytes / 10), "{low}");
    assert_eq!(audio_files(&site, "ann")?.len(), 1);
    assert_eq!(summary(&site, "download")?["fetched"], 0);
    Ok(())
}

/// The answer to the play's batch is lost, so it is sent again.
#[test]
fn a_song_plays_without_a_node_and_is_reported_once() -> Result<()> {
    let mut site = Collection::start(1)?;
    like_noise(&site, "ann", 3.0)?;
    site.jam("ann", "download likes")?;
    site.cluster.kill(1)?;
    site.jam("ann", "listen --offline --no-normalize --output wav:heard.wav")?;
    let reference = Reference::new(vec![read_song(&site.path("Music/Noise.wav"))?], 48_000);
    let heard = listen(&reference, Recording::open(&site.path("heard.wav"))?);
    heard.span_ns().context("the song is not in the recording")?;

    let ledger = folder(&site, "ann")?.join("ledger");
    let unconfirmed = fs::read(&ledger)?;
    restart(&mut site)?;
    // Any command reports the plays, and exports have a rate limit.
    wait_until("the report", || {
        site.jam("ann", "likes")?;
        Ok((fs::read(&ledger)? != unconfirmed).then_some(()))
    })?;
    let plays = wait_until("the play", || {
        Ok(Some(summary(&site, "me export")?["plays"].take()).filter(|it| it[0].is_object()))
    })?;
    fs::write(&ledger, unconfirmed)?;
    assert_eq!(summary(&site, "me export")?["plays"], plays);
    assert!(plays[0]["title"] == "Noise" && plays[1].is_null(), "{plays}");
    assert_eq!(plays[0]["listeners"], 0, "it is too short to count");
    Ok(())
}

#[test]
fn an_expired_lease_locks_and_a_logout_removes() -> Result<()> {
    const TRY: &str = "listen --offline --output none --for 0.01";
    let mut site = Collection::start(1)?;
    let claim = wait_until("a claim", || Ok(fs::read_to_string(site.path("node1/claim")).ok()))?;
    site.jam("desk", &format!("register ann --invite {claim}"))?;
    site.jam("ann", "login ann --device laptop")?;
    assert_eq!(summary(&site, "downloads lease")?["lease_secs"], 0);
    assert_eq!(site.refusal("stranger", "downloads lease off")?, "forbidden");
    site.jam("desk", "downloads lease 1s")?;
    for machine in ["ann", "desk"] {
        site.jam(machine, "download crossing")?;
    }
    site.jam("desk", "downloads lease off")?;
    site.cluster.kill(1)?;
    wait_until("the lock", || Ok((summary(&site, "downloads")?["locked"] == true).then_some(())))?;
    assert_eq!(site.refusal("ann", TRY)?, "lease_expired");
    site.jam("desk", TRY)?;

    restart(&mut site)?;
    site.jam("ann", TRY)?;
    site.jam("ann", "login ann --device laptop")?;
    let renewed = summary(&site, "downloads")?;
    assert!(renewed["downloaded"] == 2 && renewed["expires_unix"].is_null(), "{renewed}");

    let folders = [folder(&site, "ann")?, folder(&site, "desk")?];
    site.jam("desk", "logout --everywhere")?;
    assert!(folders[0].exists() && !folders[1].exists());
    assert_eq!(site.refusal("ann", "rooms")?, "logged_out");
    assert_eq!(summary(&site, "downloads")?["locked"], true, "only the desk has logged out itself");
    Ok(())
}

#[test]
fn the_screen_downloads_an_album_and_plays_it_without_a_node() -> Result<()> {
    let mut site = Collection::start(1)?;
    let room = site.text("ann", "create Party", "room")?;
    let mut online = Terminal::open(
        site.cluster.command("ann").args(["join", &room, "--output", "none"]),
        100,
        24,
    )?;
    online.shows("Party")?;
    online.press("/crossing\r")?;
    online.shows("Crossing/")?;
    online.press("D")?;
    online.shows("Crossing: 2 of 2 songs")?;
    drop(online);
    like_noise(&site, "ann", 60.0)?;
    site.jam("ann", "download likes")?;
    site.cluster.kill(1)?;

    let mut ann =
        Terminal::open(site.cluster.command("ann").args(LISTEN.split(' ')).arg("likes"), 100, 24)?;
    ann.wait_for("the song", |text| text.contains("▶ Noise") && text.contains("offline"))?;
    ann.press(" /anch\ra")?;
    ann.shows("downloaded songs")?;
    ann.press("1n")?;
    ann.shows("⏸ Søren — Anchor")?;
    ann.press("l")?;
    ann.shows("that needs a node")?;
    Ok(())
}
