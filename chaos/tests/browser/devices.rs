//! The page as one of an account's devices, beside a real `jam listen`.

use anyhow::{Context, Result, ensure};
use jam_chaos::coded_noise::{position_coded, wav};
use jam_chaos::harness::cluster::{monotonic_ns, wait_until};
use jam_chaos::harness::household::{DESK, Household};
use jam_chaos::sound::card::Card;

use crate::build_card;
use crate::chromium::Chromium;

const LOG_IN: &str = "fetch('/web/session', { method: 'POST', headers: { 'content-type': 'application/json' }, body:
    JSON.stringify({ action: 'log_in', name: 'ann', password: 'correct horse', attempt: 'ab'.repeat(32) }) })
    .then(() => void setTimeout(() => location.reload()))";

#[test]
#[ignore = "it listens for 30 s: scripts/test --web"]
fn a_page_takes_the_sound_counts_a_play_and_gives_the_sound_back() -> Result<()> {
    let home = Household::start(1, &[], &["laptop"])?;
    let mut laptop = home.player("laptop", &["listen", "--volume", "0"], 0)?;
    home.expect_speakers(&["laptop*"])?;
    let (dir, song) = (home.path(""), home.path("noise.wav"));
    std::fs::write(&song, wav(&position_coded(1, 8_000, 240.0), 1, 8_000))?;
    home.jam("laptop", &["add", &song.to_string_lossy()])?;
    home.jam("laptop", &["play"])?;

    let card = Card::Alsa { library: build_card(&dir)?, ppm: 0 };
    let page = Chromium::open(&dir, "page", card, &home.cluster.url(1))?;
    page.run(LOG_IN)?;
    let name = wait_until("the page", || {
        Ok(home.jam(DESK, &["speakers"])?[1]["name"].as_str().map(str::to_owned))
    })?;
    page.wait_for_text("title", "noise")?;
    page.run("document.getElementById('open-devices').click()")?;
    page.wait_for_text("play-here", "Play here")?;
    page.tap("play-here")?;
    home.expect_speakers(&["laptop", &format!("{name}*")])?;
    wait_until("its play", || {
        laptop.play_on(1.0)?;
        Ok(home.jam(DESK, &["recent"])?.get(0).map(drop))
    })?;

    let steps: [(&[&str], bool); 4] = [
        (&["here", "--on", "laptop"], false),
        (&["here", "--on", &name], true),
        (&["volume", "mute"], false),
        (&["volume", "unmute"], true),
    ];
    let mut ends = Vec::new();
    for (words, _) in steps {
        home.jam(DESK, words)?;
        laptop.play_on(3.0)?;
        ends.push(monotonic_ns() as f64);
    }
    let (recording, _) = page.close()?;
    for ((words, sounds), end_ns) in steps.into_iter().zip(ends) {
        let [from, until] = [1.5e9, 0.5e9].map(|ns| recording.frame_at(end_ns - ns) as usize);
        let second = recording.samples.get(from..until).context("the recording is too short")?;
        ensure!(second.iter().any(|sample| sample.abs() > 2.0) == sounds, "after {words:?}");
    }
    home.expect_speakers(&["laptop"])
}
