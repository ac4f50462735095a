//! The page in a real Chromium beside a `jam join`, checked from what both played.

mod chromium;
mod devices;
mod driver;
mod edges;
mod hosting;
mod library;
mod party;
mod views;

use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result, ensure};
use jam_chaos::harness::cluster::{JoinProcess, monotonic_ns, wait_until};
use jam_chaos::harness::stall_detector::{StallDetector, Stalls};
use jam_chaos::promises::sound::broken;
use jam_chaos::sound::alignment::{Heard, Recording, listen};
use jam_chaos::sound::card::Card;
use jam_ear::skew::{common_span, skew_where};

use self::chromium::{Chromium, INSECURE_HOST};
use self::party::Party;

/// Builds are not optimised and the machine is shared, so the limit is only what is inaudible.
/// `scripts/bench web` has the figures.
const SKEW_P50_MAX_NS: i64 = 1_000_000;
/// A break of the page is attributed to a command if `jam join` has one this close. On a busy
/// machine a page receives a command late.
const SAME_BREAK_NS: i64 = 500_000_000;
/// The time from before an underrun until the page is in sync again.
const AROUND_UNDERRUN_NS: i64 = 700_000_000;
/// Underruns that no stall explains, also where they are not heard, as during a pause.
const UNDERRUNS_MAX: usize = 8;
/// A page may jump while its clock converges.
const SETTLING_NS: i64 = 3_000_000_000;
/// This spans two of the analysed stretches, and less than one of the page's buffers.
const BEND_FRAMES: usize = 9_600;
/// Twice the offset that a rate change of 1,000 ppm causes in that time.
const BEND_NS: i64 = 400_000;
/// A title that would do something if it were taken for markup.
const HOSTILE: &str = "<img src=x onerror=document.title=1>";

#[test]
fn two_phones_hear_what_jam_join_hears() -> Result<()> {
    let mut dir = tempfile::tempdir()?;
    dir.disable_cleanup(true);
    println!("if this fails, the recordings stay in {}", dir.path().display());
    let (library, mut party) = (build_card(dir.path())?, Party::start(dir.path())?);
    for name in ["first", "second"] {
        let song = party.compose(name, 100.0)?;
        party.host("add", &[&song])?;
    }
    party.host("play", &[])?;
    party.wait_for_renditions()?;
    let leader = party.cluster.wait_for_leader()?;
    let [own, third] = [leader % 3 + 1, (leader + 1) % 3 + 1];
    let open = |name, ppm, link: &str| {
        Chromium::open(dir.path(), name, Card::Alsa { library: library.clone(), ppm }, link)
    };
    let secure = open("secure", 80, &party.link(own, "guest")?)?;
    let plain = open("plain", -80, &party.link(third, "dj")?.replace("127.0.0.1", INSECURE_HOST))?;

    let stalls = StallDetector::start();
    let mut ann = party.cluster.listen("ann", &party.room, 0)?;
    secure.come_in("Sam")?;
    plain.come_in("Pat")?;
    secure.tap("tab-people")?;
    secure.wait_for_text("listeners", "Pat")?;
    ann.play_on(4.0)?;
    assert_eq!((fetched(&secure, "/320/")?, fetched(&secure, "/pcm")?), (true, false));
    assert_eq!((plain.run("isSecureContext")?, fetched(&plain, "/320/")?), (false.into(), true));
    assert!(!fetched(&plain, "/pcm")?);

    wait_for_modules(&secure)?;
    secure.hide(|| lose_nodes(&mut party, &mut ann, [leader, own]))?;
    command(&mut party, &mut ann, &secure, &plain)?;
    let ended_ns = monotonic_ns();
    ann.play_on(0.5)?;

    let (pages, wav) = ([("WebCodecs", secure.close()?), ("Ogg", plain.close()?)], ann.wav.clone());
    ann.leave()?;
    let (stalls, reference) = (stalls.stop(), party.reference()?);
    drop(party);
    let ann = listen(&reference, Recording::open(&wav)?);
    for (name, (recording, underruns)) in pages {
        let heard = without_rate_changes(listen(&reference, recording));
        check_page(&heard, &underruns, &ann, &stalls, ended_ns).context(name)?;
    }
    Ok(dir.close()?)
}

#[test]
#[ignore = "a second session with a browser: scripts/test --web"]
fn a_song_plays_to_its_end_without_any_node() -> Result<()> {
    const SECS: f64 = 40.0;
    let dir = tempfile::tempdir()?;
    let (library, mut party) = (build_card(dir.path())?, Party::start(dir.path())?);
    let song = party.compose("only", SECS)?;
    party.host("add", &[&song])?;
    party.host("play", &[])?;
    party.wait_for_renditions()?;
    let page = Chromium::open(
        dir.path(),
        "page",
        Card::Alsa { library, ppm: 80 },
        &party.link(1, "guest")?,
    )?;
    party.host("seek", &["0"])?;
    page.come_in("Sam")?;
    wait_until("the page to hold all of the song", || {
        let status = party.host("status", &[])?;
        let at_ms = status["frame"]
            .as_f64()
            .zip(status["sample_rate"].as_f64())
            .map(|(frame, rate)| 1e3 * frame / rate);
        let held_ms =
            at_ms.zip(status["listeners"][0]["buffer_ms"].as_f64()).map(|(at, ahead)| at + ahead);
        Ok(held_ms.filter(|ms| *ms >= 1e3 * SECS))
    })?;
    let (stalls, lost_ns) = (StallDetector::start(), monotonic_ns());
    (1..=3).try_for_each(|node| party.cluster.kill(node))?;
    page.wait_for_text("trouble", "No connection")?;
    page.wait_for_text("title", "Nothing is playing")?;

    let ((recording, underruns), stalls) = (page.close()?, stalls.stop());
    let is_excused = excuses(&underruns, &stalls)?;
    let heard = without_rate_changes(listen(&party.reference()?, recording));
    let mut faults = broken(&heard, lost_ns);
    faults.retain(|fault| fault.at_ns > lost_ns && !is_excused(fault.at_ns));
    ensure!(faults.is_empty(), "{faults:#?}");
    let (_, until_ns) = heard.span_ns().context("it played nothing")?;
    let last = (1..20).find_map(|tenths| heard.position_at(until_ns - tenths * 100_000_000));
    ensure!(last.is_some_and(|(_, secs)| secs > SECS - 1.0), "it ended at {last:?}");
    Ok(())
}

/// A page changes its speed by up to 1,000 ppm from one buffer to the next. Its sound stays
/// continuous, but `jam-ear` fits one speed to a tenth of a second, and mistakes the change for
/// wrong sound or a tiny jump. The tests in `web_core` look for clicks.
fn without_rate_changes(mut heard: Heard) -> Heard {
    heard.damage.retain(|wrong| wrong.frames > BEND_FRAMES);
    heard.jumps.retain(|jump| jump.size_ns.is_none_or(|ns| ns.abs() > BEND_NS));
    heard
}

/// Whether the machine stood still at an instant, or the page was still recovering from that.
/// An underrun outside the stalls excuses nothing.
fn excuses(underruns: &[i64], stalls: &Stalls) -> Result<impl Fn(i64) -> bool> {
    let in_stalls: Vec<_> = underruns.iter().filter(|at_ns| stalls.explain(**at_ns)).collect();
    let unexplained = underruns.len() - in_stalls.len();
    println!("{} underruns, {unexplained} outside {} stalls", underruns.len(), stalls.count());
    ensure!(unexplained <= UNDERRUNS_MAX, "the page ran dry too often: {underruns:?}");

    Ok(move |at_ns: i64| {
        let is_near = |dry_ns: &&i64| (**dry_ns - at_ns).abs() < AROUND_UNDERRUN_NS;
        stalls.explain(at_ns) || in_stalls.iter().any(is_near)
    })
}

/// Kills one node after the other, and brings each back.
fn lose_nodes(party: &mut Party, ann: &mut JoinProcess, nodes: [usize; 2]) -> Result<()> {
    for node in nodes {
        party.cluster.kill(node)?;
        party.cluster.wait_for_leader()?;
        ann.play_on(3.0)?;
        party.cluster.start_node(node)?;
        party.cluster.wait_for_all()?;
    }
    Ok(())
}

/// The DJ skips and pauses. The guest adds a file, and both vote so that it plays.
fn command(
    party: &mut Party,
    ann: &mut JoinProcess,
    guest: &Chromium,
    dj: &Chromium,
) -> Result<()> {
    dj.tap("skip")?;
    guest.wait_for_text("title", "second")?;
    ann.play_on(2.0)?;
    dj.tap("toggle")?;
    guest.wait_for_text("step", "Paused")?;
    dj.wait_for_text("step", "Paused")?;
    dj.tap("toggle")?;
    ann.play_on(2.0)?;

    let file = party.compose(HOSTILE, 30.0)?;
    guest.tap("tab-search")?;
    dj.tap("tab-queue")?;
    guest.driver.call("upload", &["files", &file])?;
    dj.wait_for_text("queue", HOSTILE)?;
    assert_eq!(dj.run("document.querySelectorAll('#queue img').length")?, 0);
    guest.tap("vote")?;
    guest.wait_for_text("vote", "1 of")?;
    // A new leader does not know yet how many listen, and skips nothing.
    wait_until("the second vote to be enough", || {
        party.cluster.command("ann").args(["vote", &party.room, "--entry=2"]).output()?;
        Ok((party.host("status", &[])?["entry"] == 3).then_some(()))
    })?;
    guest.wait_for_text("title", HOSTILE)?;
    ann.play_on(3.0)
}

/// Checks that a page played all songs in sync with `jam join`, and had no break that `jam join`
/// did not have.
fn check_page(
    page: &Heard,
    underruns: &[i64],
    ann: &Heard,
    stalls: &Stalls,
    until_ns: i64,
) -> Result<()> {
    let is_excused = excuses(underruns, stalls)?;
    let (from_ns, _) = common_span(&[page, ann]).context("they never played together")?;
    let mut songs: Vec<usize> = page.sequence().iter().map(|place| place.song).collect();
    songs.dedup();
    ensure!(songs == [0, 1, 2], "it played the songs {songs:?}");

    let skew = skew_where(page, ann, from_ns, until_ns, |at_ns| !is_excused(at_ns))
        .context("nothing to compare: the machine stalled the whole time")?;
    println!("{skew:?}");
    ensure!(skew.p50_ns < SKEW_P50_MAX_NS, "{skew:?}");
    let commands = broken(ann, 0);
    let mut faults = broken(page, from_ns);
    faults.retain(|fault| {
        (from_ns + SETTLING_NS..until_ns).contains(&fault.at_ns)
            && !is_excused(fault.at_ns)
            && commands.iter().all(|command| (command.at_ns - fault.at_ns).abs() > SAME_BREAK_NS)
    });
    ensure!(faults.is_empty(), "{faults:#?}");
    Ok(())
}

/// Most views load after the first sound, and only from the page's own node. The wall is the last.
fn wait_for_modules(page: &Chromium) -> Result<()> {
    wait_until("the app's last module", || Ok(fetched(page, "/wall.js")?.then_some(())))
}

/// Whether a page has fetched something with this in its address.
fn fetched(page: &Chromium, part: &str) -> Result<bool> {
    let script = format!(
        "performance.getEntriesByType('resource').some((it) => it.name.includes('{part}'))"
    );
    Ok(page.run(&script)? == true)
}

fn build_card(dir: &Path) -> Result<PathBuf> {
    let (source, library) =
        (concat!(env!("CARGO_MANIFEST_DIR"), "/tests/browser/card.c"), dir.join("card.so"));
    let mut cc = Command::new("cc");
    cc.args(["-O2", "-shared", "-fPIC", "-DPIC", source, "-lasound", "-o"]).arg(&library);
    ensure!(cc.status()?.success(), "the sound card does not compile");
    Ok(library)
}
