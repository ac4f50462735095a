//! A page whose edge fails.

use anyhow::{Result, ensure};
use jam_chaos::harness::cluster::{monotonic_ns, wait_until};
use jam_chaos::harness::stall_detector::StallDetector;
use jam_chaos::promises::sound::broken;
use jam_chaos::sound::alignment::listen;
use jam_chaos::sound::card::Card;
use rustix::process::Signal;

use super::{
    Chromium, Party, SETTLING_NS, build_card, excuses, wait_for_modules, without_rate_changes,
};

#[test]
#[ignore = "waits for a page to return to its edge: scripts/test --web"]
fn a_slow_stopped_or_dead_edge_causes_no_gap() -> Result<()> {
    let dir = tempfile::tempdir()?;
    let library = build_card(dir.path())?;
    let mut party = Party::start_with(dir.path(), "--election-ms=400..700")?;
    let (own, other) = (party.cluster.add_edge(&[])?, party.cluster.add_edge(&[])?);
    let song = party.compose("only", 180.0)?;
    party.host("add", &[&song])?;
    party.host("play", &[])?;
    party.wait_for_renditions()?;
    let link = party.link(own, "guest")?;
    let page = Chromium::open(dir.path(), "page", Card::Alsa { library, ppm: 80 }, &link)?;
    page.come_in("Sam")?;
    wait_for_modules(&page)?;
    let (stalls, from_ns) = (StallDetector::start(), monotonic_ns() + SETTLING_NS);
    let urls: Vec<String> = (1..=other).map(|node| party.cluster.url(node)).collect();
    let is_at = |nodes: &[usize]| -> Result<Option<()>> {
        let origin = page.run(
            "Promise.all([import('/web/app/state/app.js'), import('/web/app/state/visit.js')])
                .then(([{ nodes }, { visit }]) => visit.room.link === 'live' && nodes.origin)",
        )?;
        Ok(nodes.iter().any(|node| origin == urls[node - 1]).then_some(()))
    };
    wait_until("the page to settle", || Ok(is_at(&[own])?.filter(|()| monotonic_ns() > from_ns)))?;

    wait_until("the slow edge to be left", || {
        party.cluster.stutter(own).and_then(|()| is_at(&[other]))
    })?;
    wait_until("the page to return", || is_at(&[own]))?;
    party.cluster.signal(own, Signal::STOP)?;
    wait_until("the stopped edge to be left", || is_at(&[other]))?;
    party.cluster.kill(other)?;
    wait_until("the dead edge to be left", || is_at(&[1, 2, 3]))?;
    let until_ns = monotonic_ns() + SETTLING_NS;
    wait_until("the page to play on", || Ok((monotonic_ns() > until_ns).then_some(())))?;
    party.host("pause", &[])?;
    page.wait_for_text("step", "Paused")?;

    let ((recording, underruns), stalls) = (page.close()?, stalls.stop());
    let is_excused = excuses(&underruns, &stalls)?;
    let heard = without_rate_changes(listen(&party.reference()?, recording));
    ensure!(
        heard.span_ns().is_some_and(|(_, end_ns)| end_ns > until_ns - SETTLING_NS),
        "it fell silent"
    );
    let mut faults = broken(&heard, from_ns);
    faults.retain(|it| (from_ns..until_ns).contains(&it.at_ns) && !is_excused(it.at_ns));
    ensure!(faults.is_empty(), "{faults:#?}");
    Ok(())
}
