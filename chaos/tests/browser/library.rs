//! A guest finds a song in one node's folder, and keeps hearing it when that node dies.

use std::fs;
use std::path::Path;

use anyhow::{Context, Result, ensure};
use jam_chaos::coded_noise::{position_coded, wav};
use jam_chaos::harness::cluster::{monotonic_ns, wait_until};
use jam_chaos::harness::stall_detector::StallDetector;
use jam_chaos::promises::sound::broken;
use jam_chaos::sound::alignment::{Reference, listen, read_song};
use jam_chaos::sound::card::Card;

use super::chromium::Chromium;
use super::party::Party;
use super::{SETTLING_NS, build_card, excuses, wait_for_modules, without_rate_changes};

#[test]
fn a_guest_hears_a_misspelled_song_through_the_loss_of_its_folder() -> Result<()> {
    let music = tempfile::tempdir()?;
    for tune in ["slow-tide.opus", "lantern-street.mp3"] {
        let tunes = Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs/tunes");
        fs::copy(tunes.join(tune), music.path().join(tune))?;
    }
    let song = music.path().join("Harbour Lights.wav");
    fs::write(&song, wav(&position_coded(1, 44_100, 90.0), 1, 44_100))?;
    find_and_hear(&song, "harbor ligths", "Harbour Lights")
}

#[test]
#[ignore = "needs Debian's hyperrogue-music"]
fn a_guest_hears_a_real_song_through_the_loss_of_its_folder() -> Result<()> {
    let song = Path::new("/usr/share/hyperrogue/music/hr-savino-ivory.ogg");
    find_and_hear(song, "ivroy tower", "Ivory Tower")
}

/// Node 1 has the folder of `song`, and serves the page.
fn find_and_hear(song: &Path, typed: &str, title: &str) -> Result<()> {
    let dir = tempfile::tempdir()?;
    let (library, mut party) = (build_card(dir.path())?, Party::start(dir.path())?);
    let music = format!("--music={}", song.parent().context("a folder")?.display());
    party.cluster.kill(1)?;
    party.cluster.start_node_with(1, &[&music])?;
    party.cluster.wait_for_all()?;
    wait_until("the scan", || {
        let status = party.cluster.jam(&["library", "status"])?;
        Ok((status["items"] != 0 && status["scanning"] == false).then_some(()))
    })?;
    party.host("room", &["guests-search", "on"])?;
    let card = Card::Alsa { library, ppm: 0 };
    let page = Chromium::open(dir.path(), "page", card, &party.link(1, "guest")?)?;
    party.host("play", &[])?;

    let stalls = StallDetector::start();
    page.tap("come-in")?;
    page.driver.call("fill", &["search", typed])?;
    page.tap("found:not([aria-busy]) .plus")?;
    page.wait_for_text("title", title)?;
    page.wait_for_text("step", "In sync")?;
    play_on(&page, SETTLING_NS / 1_000_000)?;
    wait_for_modules(&page)?;
    let killed_ns = monotonic_ns();
    party.cluster.kill(1)?;
    party.cluster.wait_for_leader()?;
    page.tap("tab-people")?;
    page.wait_for_text("members", "Owner")?;
    play_on(&page, 3_000)?;
    let ended_ns = monotonic_ns();
    play_on(&page, 1_000)?;

    let ((recording, underruns), stalls) = (page.close()?, stalls.stop());
    let is_excused = excuses(&underruns, &stalls)?;
    let heard =
        without_rate_changes(listen(&Reference::new(vec![read_song(song)?], 48_000), recording));
    let (from_ns, until_ns) = heard.span_ns().context("it played nothing")?;
    ensure!(from_ns < killed_ns && ended_ns < until_ns, "it played from {from_ns} to {until_ns}");
    let mut faults = broken(&heard, killed_ns);
    faults.retain(|fault| (killed_ns..ended_ns).contains(&fault.at_ns) && !is_excused(fault.at_ns));
    ensure!(faults.is_empty(), "{faults:#?}");
    Ok(())
}

/// Waits until the page's position has advanced.
fn play_on(page: &Chromium, ms: i64) -> Result<()> {
    let position = || {
        page.run("document.getElementById('seek').valueAsNumber")?.as_i64().context("a position")
    };
    let end = position()? + ms;
    wait_until("the song to go on", || Ok((position()? >= end).then_some(())))
}
