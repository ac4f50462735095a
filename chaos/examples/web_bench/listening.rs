//! Real pages, measured by what their sound cards were given.

use std::fs;
use std::path::Path;
use std::thread::sleep;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use jam_chaos::bench::curves::spread::percentile;
use jam_chaos::bench::curves::usage::cpu_us;
use jam_chaos::bench::keys::{Key, Press, heard_at};
use jam_chaos::harness::cluster::{JoinProcess, monotonic_ns};
use jam_chaos::sound::alignment::{Heard, listen};
use jam_chaos::sound::card::Card;

use crate::Figures;
use crate::chromium::Chromium;
use crate::party::Party;

const SECOND_NS: i64 = 1_000_000_000;
/// The time that is measured before and after the loss of a node.
const HALF: Duration = Duration::from_secs(15);
/// A page is steady this long after its start or an underrun.
const AFTER_START_NS: i64 = 3 * SECOND_NS;
const AFTER_UNDERRUN_NS: i64 = SECOND_NS / 2;
const LOOK_EVERY_NS: usize = 50_000_000;
const PRESSES: usize = 12;
/// Waits out the browser's own start, which takes both cores.
const QUIET: Duration = Duration::from_secs(4);
const CPU_SPAN: Duration = Duration::from_secs(10);
/// A page stays hidden for long. Chromium collects all garbage in its first seconds, and a song
/// ends within this time.
const LONG_CPU_SPAN: Duration = Duration::from_secs(60);
const LOOP_AT_A_TAP: &str = "addEventListener('click', () => {
    const context = new AudioContext({ latencyHint: 'balanced' });
    const buffer = context.createBuffer(2, context.sampleRate, context.sampleRate);
    buffer.getChannelData(0).forEach((_, frame, samples) => (samples[frame] = Math.random() / 10));
    window.loop = new AudioBufferSourceNode(context, { buffer, loop: true });
    loop.connect(context.destination);
    loop.start();
})";

/// A room that plays this many entries of two songs.
fn party(dir: &Path, entries: usize) -> Result<Party> {
    let mut party = Party::start(dir)?;
    let songs = [party.compose("first", 75.0)?, party.compose("second", 75.0)?];
    party
        .host("add", &songs.iter().map(String::as_str).cycle().take(entries).collect::<Vec<_>>())?;
    party.host("play", &[])?;
    party.wait_for_renditions()?;
    party.host("seek", &["0"])?;
    Ok(party)
}

/// Two pages at two followers, on cards that are `ppm` fast and slow, and a `jam join`. Half-way,
/// the first page's node is killed. Where the cards drift, the second page is hidden: it probes
/// less then.
pub fn together(library: &Path, ppm: i32, figures: &mut Figures) -> Result<()> {
    let (dir, card) = (tempfile::tempdir()?, |ppm| Card::Alsa { library: library.to_owned(), ppm });
    let mut party = party(dir.path(), 2)?;
    let own = party.cluster.wait_for_leader()? % 3 + 1;
    let one = Chromium::open(dir.path(), "one", card(ppm), &party.link(own, "guest")?)?;
    let two = Chromium::open(dir.path(), "two", card(-ppm), &party.link(own % 3 + 1, "guest")?)?;
    let (mut join, wav) = (party.cluster.command("ann"), dir.path().join("ann.wav"));
    card(0).plug_into(join.args(["join", &party.room, "--headless"]), &wav)?;
    let ann = JoinProcess::start(join, dir.path(), "ann")?;
    sleep(QUIET);
    let loaded =
        "performance.getEntries().reduce((sum, it) => sum + (it.transferSize ?? 0), 0) / 1000";
    figures.add(
        "the page before the tap, with headers, kB",
        one.run(loaded)?.as_f64().context("bytes")?,
    );
    let taps = [one.come_in("One")?, two.come_in("Two")?];
    let mut lose_node = || {
        sleep(HALF);
        let lost_ns = monotonic_ns();
        party.cluster.kill(own)?;
        sleep(HALF);
        Ok(lost_ns)
    };
    let lost_ns = if ppm == 0 { lose_node()? } else { two.hide(lose_node)? };
    let shown = one.run("parseFloat(document.getElementById('step').title.split(' ')[1])")?;
    figures.add("the bound that a page shows, ms", shown.as_f64().context("a bound")?);
    let (until_ns, (one, dry), (two, dry_too)) =
        (monotonic_ns() - SECOND_NS, one.close()?, two.close()?);
    ann.leave()?;

    let firsts = [&one, &two].map(|page| page.first_sound_ns().unwrap_or(until_ns));
    let reference = party.reference()?;
    let [one, two, ann] = [one, two, card(0).recording(&wav)?].map(|it| listen(&reference, it));
    for ((page, tap_ns), first_ns) in [&one, &two].into_iter().zip(taps).zip(firsts) {
        figures.add("tap to sound, as a new guest, ms", (first_ns - tap_ns) as f64 / 1e6);
        let first = skews_us(page, &ann, (first_ns, until_ns), |_| true).first().copied();
        figures.add("that sound from `jam join`'s, µs", first.context("no sound")?.abs());
        figures.add("from that sound until within 1 ms, ms", settling_ms(page, &ann, first_ns));
    }
    let underruns = [dry, dry_too].concat();
    let is_steady = |at_ns: i64| {
        underruns
            .iter()
            .all(|dry| !(dry - SECOND_NS / 10..dry + AFTER_UNDERRUN_NS).contains(&at_ns))
    };
    let near_loss =
        one.gaps.iter().filter(|gap| (lost_ns..lost_ns + 5 * SECOND_NS).contains(&gap.at_ns));
    figures.add(
        "gaps at the loss of the page's node, but for underruns",
        near_loss.filter(|gap| is_steady(gap.at_ns)).count() as f64,
    );
    figures.add(format!("±{ppm} ppm: underruns of both pages"), underruns.len() as f64);
    for (pair, a, b) in [
        ("page to page", &one, &two),
        ("page to `jam join`", &one, &ann),
        ("page to `jam join`", &two, &ann),
    ] {
        let steady = skews_us(a, b, (firsts[1] + AFTER_START_NS, until_ns), is_steady);
        ensure!(!steady.is_empty(), "{pair}: they were never steady together");
        let all = sorted(skews_us(a, b, (firsts[1], until_ns), |_| true).into_iter().map(f64::abs));
        let (signed, apart) =
            (sorted(steady.iter().copied()), sorted(steady.iter().copied().map(f64::abs)));
        figures.add(format!("±{ppm} ppm, {pair}: steady p50, µs"), percentile(&apart, 50));
        figures.add(format!("±{ppm} ppm, {pair}: steady p99, µs"), percentile(&apart, 99));
        figures.add(format!("±{ppm} ppm, {pair}: p99 of all windows, µs"), percentile(&all, 99));
        figures.add(
            format!("±{ppm} ppm, {pair}: the first is later by, median, µs"),
            percentile(&signed, 50),
        );
    }
    Ok(())
}

/// One page whose DJ pauses, plays and skips. Then it plays on, in front and hidden.
pub fn keys(library: &Path, figures: &mut Figures) -> Result<()> {
    let (dir, card) = (tempfile::tempdir()?, Card::Alsa { library: library.to_owned(), ppm: 0 });
    let mut party = party(dir.path(), PRESSES + 2)?;
    let follower = party.cluster.wait_for_leader()? % 3 + 1;
    let page = Chromium::open(dir.path(), "dj", card, &party.link(follower, "dj")?)?;
    sleep(QUIET);
    page.come_in("Pat")?;
    sleep(QUIET);
    let mut presses = Vec::new();
    for (n, key) in (0..).zip([Key::Pause, Key::Play, Key::Skip].repeat(PRESSES)) {
        // The command may come at any phase of the page's scheduling cycle.
        sleep(Duration::from_millis(900 + n * 37 % 100));
        presses.push(Press {
            key,
            at_ns: page.tap(if key == Key::Skip { "skip" } else { "toggle" })?,
        });
    }
    measure_cpu(&page, "shown", &[CPU_SPAN], figures)?;
    page.hide(|| measure_cpu(&page, "hidden", &[CPU_SPAN, LONG_CPU_SPAN], figures))?;

    let heard = listen(&party.reference()?, page.close()?.0);
    let took = presses.iter().map(|press| {
        Some(
            (heard_at(&heard, press, press.at_ns + SECOND_NS * 9 / 10)? - press.at_ns) as f64 / 1e6,
        )
    });
    let took_ms = sorted(took.flatten());
    figures.add("tap on pause, play or skip to sound: p50, ms", percentile(&took_ms, 50));
    figures
        .add(format!("the same: the longest of {}, ms", presses.len()), percentile(&took_ms, 100));
    figures.add("taps that were not heard", (presses.len() - took_ms.len()) as f64);
    Ok(())
}

/// Measures Chromium's baseline for any sound: a hidden page that only loops one buffer, with the
/// same output.
pub fn bare_page(library: &Path, figures: &mut Figures) -> Result<()> {
    let (dir, card) = (tempfile::tempdir()?, Card::Alsa { library: library.to_owned(), ppm: 0 });
    let party = Party::start(dir.path())?;
    let page = Chromium::open(dir.path(), "bare", card, &party.link(1, "guest")?)?;
    page.run(LOOP_AT_A_TAP)?;
    page.tap("name")?;
    page.hide(|| measure_cpu(&page, "that only loops a buffer, hidden", &[CPU_SPAN], figures))
}

/// How long after its first sound a page was still more than 1 ms from another player. Only the
/// time before it counts as steady is searched.
fn settling_ms(page: &Heard, other: &Heard, first_ns: i64) -> f64 {
    let is_apart = |at_ns: &i64| {
        let skews = skews_us(page, other, (*at_ns, at_ns + 1), |_| true);
        skews.iter().any(|skew| skew.abs() > 1000.0)
    };
    let looks = (first_ns..first_ns + AFTER_START_NS).step_by(LOOK_EVERY_NS);
    let last_apart_ns = looks.filter(is_apart).max();
    last_apart_ns.map_or(0.0, |at_ns| (at_ns - first_ns + LOOK_EVERY_NS as i64) as f64 / 1e6)
}

/// How much later `a` sounds than `b`, at each sampled instant.
fn skews_us(
    a: &Heard,
    b: &Heard,
    (from_ns, to_ns): (i64, i64),
    counts: impl Fn(i64) -> bool,
) -> Vec<f64> {
    let looks = (from_ns..to_ns).step_by(LOOK_EVERY_NS).filter(|at_ns| counts(*at_ns));
    looks
        .filter_map(|at_ns| Some((b.position_at(at_ns)?.1 - a.position_at(at_ns)?.1) * 1e6))
        .collect()
}

fn sorted(figures: impl Iterator<Item = f64>) -> Vec<f64> {
    let mut figures: Vec<f64> = figures.collect();
    figures.sort_unstable_by(f64::total_cmp);
    figures
}

/// Measures the CPU use of all browser processes, and of those that run pages. All `spans` begin
/// together, and the shortest comes first.
fn measure_cpu(
    page: &Chromium,
    state: &str,
    spans: &[Duration],
    figures: &mut Figures,
) -> Result<()> {
    sleep(QUIET);
    let group = page.process.0.id().to_string();
    let read =
        |pid: u32, file| fs::read_to_string(format!("/proc/{pid}/{file}")).unwrap_or_default();
    // The group is the fifth field of `stat`, and the third after the name (proc(5)).
    let is_in_group = |pid: &u32| {
        read(*pid, "stat").rsplit_once(") ").and_then(|(_, it)| it.split(' ').nth(2))
            == Some(&group)
    };
    let pids =
        fs::read_dir("/proc")?.filter_map(|entry| entry.ok()?.file_name().to_str()?.parse().ok());
    let before: Vec<(u32, f64)> =
        pids.filter(is_in_group).filter_map(|pid| Some((pid, cpu_us([pid]).ok()?))).collect();
    let began = Instant::now();
    for span in spans {
        sleep(span.saturating_sub(began.elapsed()));
        let lasted_us = began.elapsed().as_micros() as f64;
        for (whose, flag) in [("Chromium's renderers", "--type=renderer"), ("all of Chromium", "")]
        {
            let theirs = before.iter().filter(|(pid, _)| read(*pid, "cmdline").contains(flag));
            let used_us: f64 =
                theirs.filter_map(|(pid, before)| Some(cpu_us([*pid]).ok()? - before)).sum();
            figures.add(
                format!("page {state}, {} s: {whose}, % of a core", span.as_secs()),
                used_us / lasted_us * 100.0,
            );
        }
    }
    Ok(())
}
