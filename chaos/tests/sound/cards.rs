//! Sound cards whose pointer moves in steps, and one with a long name.

use std::fs;
use std::path::Path;

use anyhow::{Result, ensure};
use jam_chaos::harness::cluster::{JoinProcess, wait_until};
use jam_chaos::harness::stall_detector::{StallDetector, Stalls};
use jam_chaos::sound::alignment::Heard;
use jam_chaos::sound::card::{Card, Steps};

use crate::stage::{Stage, expect_unbroken, worst_skew};

/// A wrong reading of the timestamps shifts a card by a good part of its step. Tighter figures are
/// measured, not tested.
const SKEW_MAX_NS: i64 = 1_000_000;
/// A card may restart this often outside stalls, as when it changes to a larger buffer. That must
/// not be heard. A buffer that is too small restarts far more often.
const RESTARTS_MAX: usize = 3;
/// The faults of an underrun in a stall are this close to the card's restart.
const RESTART_NS: u64 = 400_000_000;

pub fn steps(ms: u32, delay_runs_on: bool) -> Steps {
    Steps { step_us: ms * 1000, jitter_us: 100, delay_runs_on }
}

/// One playing listener for each pair of steps and drift.
pub fn join_all(stage: &Stage, cards: &[(Steps, i32)]) -> Result<Vec<JoinProcess>> {
    let mut listeners = Vec::new();
    for (number, (steps, ppm)) in cards.iter().enumerate() {
        let user = format!("card{number}-{}us", steps.step_us);
        let (card, file) = (stage.card(*ppm)?, stage.path(&user));
        let mut listener = stage.join(&user, |join| card.plug_stepped_into(join, &file, *steps))?;
        listener.play_on(0.0)?;
        listeners.push(listener);
    }
    Ok(listeners)
}

/// Stops the listeners, and checks that each played at least `secs` without a fault of its own.
pub fn hear_all(
    stage: &Stage,
    listeners: Vec<JoinProcess>,
    secs: f64,
    stalls: &Stalls,
) -> Result<Vec<Heard>> {
    let users: Vec<_> = listeners.into_iter().map(|listener| listener.user.clone()).collect();
    let hear = |user: &String| {
        let heard = stage.hear(stage.card(0)?.recording(&stage.path(user))?);
        let restarts = Card::underruns(&stage.path(user))?;
        let in_stalls: Vec<_> = restarts.iter().filter(|at| stalls.explain(**at)).collect();
        let unexplained = restarts.len() - in_stalls.len();
        ensure!(unexplained <= RESTARTS_MAX, "{user} restarted {unexplained} times");

        let excused =
            |at| stalls.explain(at) || in_stalls.iter().any(|one| one.abs_diff(at) < RESTART_NS);
        expect_unbroken(user, &heard, secs, excused).map(|()| heard)
    };
    users.iter().map(hear).collect()
}

#[test]
fn cards_with_steps_of_1_to_20_ms_play_together_without_silence() -> Result<()> {
    let stage = Stage::with_noise(60.0)?;
    let cards = [1, 5, 10, 20].map(|ms| [(steps(ms, false), 80), (steps(ms, true), -60)]);
    let detector = StallDetector::start();
    let mut listeners = join_all(&stage, cards.as_flattened())?;
    listeners[0].play_on(6.0)?;
    let heard = hear_all(&stage, listeners, 4.0, &detector.stop())?;
    ensure!(worst_skew("stepped cards", &heard)?.p50_ns < SKEW_MAX_NS);
    Ok(())
}

#[test]
#[ignore = "plays for five minutes, and needs Debian's hyperrogue-music"]
fn real_songs_play_for_five_minutes_through_a_leader_kill() -> Result<()> {
    let music = Path::new("/usr/share/hyperrogue/music");
    let songs = ["caves", "crossroads", "desert", "jungle", "hell"];
    let songs = songs.map(|name| music.join(format!("hr3-{name}.ogg")));
    let mut stage = Stage::new(3, |_| Ok(songs.into()))?;
    let cards = [(steps(5, false), 80), (steps(10, true), -60), (steps(20, false), 0)];
    let detector = StallDetector::start();
    let mut listeners = join_all(&stage, &cards)?;
    for half_minute in 0..10 {
        if half_minute == 5 {
            let leader = stage.cluster.wait_for_leader()?;
            stage.cluster.kill(leader)?;
        }
        listeners[0].play_on(30.5)?;
    }
    ensure!(stage.devices()?.len() == 3, "the new leader knows all listeners");
    let stalls = detector.stop();
    let heard = hear_all(&stage, listeners, 300.0, &stalls)?;
    for heard in &heard {
        ensure!(heard.gaps.iter().all(|gap| stalls.explain(gap.at_ns)), "{:?}", heard.gaps);
    }
    ensure!(worst_skew("real songs", &heard)?.p99_ns < SKEW_MAX_NS);
    Ok(())
}

#[test]
fn a_listener_with_a_long_device_name_is_present() -> Result<()> {
    let stage = Stage::with_noise(1.0)?;
    let name = "Loudspeaker".repeat(20);
    let _ann = stage.join("ann", |join| {
        let file = stage.path("ann.conf");
        stage.card(0)?.plug_into(join.args(["--output", "alsa:long"]), &file)?;
        let long = format!("pcm.long {{ type empty slave.pcm default hint.description {name} }}");
        let settings = fs::read_to_string(&file)? + &long;
        Ok(fs::write(&file, settings)?)
    })?;
    wait_until("the shortened name", || Ok((stage.devices()? == [&name[..64]]).then_some(())))
}
