//! What the page does and shows on a phone and on a wall screen.

use anyhow::{Context, Result};
use jam_chaos::harness::cluster::wait_until;
use jam_chaos::sound::card::Card;
use serde_json::json;

use super::build_card;
use super::chromium::Chromium;
use super::party::Party;

/// Runs `test` with a room that plays, and a phone that shows a DJ's invite. `setup` adjusts
/// `phone.js`.
fn with_phone(setup: &str, test: impl FnOnce(&mut Party, &Chromium) -> Result<()>) -> Result<()> {
    let dir = tempfile::tempdir()?;
    let (library, mut party) = (build_card(dir.path())?, Party::start(dir.path())?);
    let song = party.compose("only", 20.0)?;
    party.host("add", &[&song])?;
    party.host("repeat", &["one"])?;
    let link = party.link(1, "dj")?;
    let page = Chromium::open(dir.path(), "page", Card::Alsa { library, ppm: 0 }, &link)?;
    page.driver.call("preload", &[&format!("{}{setup}", include_str!("phone.js"))])?;
    page.driver.call("open", &[&link])?;
    page.wait_for_text("come-in", "Listen")?;
    party.host("play", &[])?;
    test(&mut party, &page)
}

fn wait_for(page: &Chromium, condition: &str) -> Result<()> {
    wait_until(condition, || Ok((page.run(condition)? == true).then_some(())))
}

#[test]
fn unplugged_headphones_and_calls_mute_only_that_device() -> Result<()> {
    const SILENT: &str = "phone.gain.value < 0.001";
    const LOUD: &str = "phone.gain.value > 0.999 && !phone.element.paused";
    with_phone("", |party, page| {
        page.come_in("Pat")?;
        page.tap("step")?;
        page.wait_for_text("trim", "ms")?;
        assert_eq!(page.run("document.getElementById('trim').textContent")?, "0 ms");
        page.tap("close-dialog")?;
        wait_for(page, "!!phone.actions.pause")?;
        // Headphones arrive as media actions; a call pauses the element.
        for target in ["actions", "element"] {
            page.run(&format!("phone.{target}.pause()"))?;
            wait_for(page, SILENT)?;
            assert_eq!(party.host("status", &[])?["playing"], true);
            page.run(&format!("phone.{target}.play()"))?;
            wait_for(page, LOUD)?;
        }

        // After another app has played, the system resumes nothing.
        page.run("phone.element.pause()")?;
        wait_for(page, SILENT)?;
        page.tap("listen")?;
        wait_for(page, LOUD)?;

        page.tap("expand")?;
        page.tap("mute")?;
        wait_for(page, "document.getElementById('mute').ariaPressed === 'true'")?;
        page.run("new Promise((done) => { phone.element.onpause = () => done(); phone.element.pause(); })")?;
        // The page draws in a later task.
        page.run("phone.element.play().then(() => new Promise((done) => setTimeout(done)))")?;
        assert_eq!(page.run("document.getElementById('mute').ariaPressed")?, "true");

        assert_eq!(page.run("phone.commands")?, json!([]));
        page.tap("toggle")?;
        page.wait_for_text("step", "Paused")
    })
}

#[test]
fn an_iphone_on_a_slow_network_has_a_default_delay_and_a_warning() -> Result<()> {
    let setup = "phone.userAgent = 'iPhone AppleWebKit/605.1.15'; phone.delayMs = 100;";
    with_phone(setup, |_, page| {
        page.tap("come-in")?;
        page.tap("step")?;
        page.wait_for_text("trim", "100 ms")?;
        page.tap("close-dialog")?;
        page.tap("tab-people")?;
        page.wait_for_text("step", "May be out of sync")?;
        page.wait_for_text("listeners", "May be out of sync")?;
        wait_for(page, "document.querySelectorAll('[data-state=out-of-step]').length === 2")?;
        page.run("phone.delayMs = 0")?;
        page.wait_for_text("step", "In sync")
    })
}

#[test]
fn a_wall_screen_accepts_the_invite_to_a_second_room() -> Result<()> {
    with_phone("", |party, page| {
        page.tap("come-in")?;
        page.wait_for_text("room-name", "Party")?;

        let created = party.cluster.jam(&["create", "Saturday"])?;
        party.room = created["room"].as_str().context("a code")?.to_owned();
        let link = party.link(1, "guest")?.replace('#', "/screen#");
        let (without_invite, _) = link.split_once('#').context("an invite")?;
        page.driver.call("open", &[without_invite])?;
        page.wait_for_text("door-about", "You are not at this party")?;
        page.driver.call("open", &[&link])?;
        page.wait_for_text("wall", "Saturday")
    })
}
