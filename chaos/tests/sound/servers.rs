//! Playback through PipeWire and PulseAudio.

use anyhow::{Result, ensure};
use jam_chaos::harness::cluster::{JoinProcess, wait_until};
use jam_chaos::harness::stall_detector::StallDetector;

use crate::daemon::{Daemon, Kind};
use crate::stage::{Stage, expect_unbroken, worst_skew};

/// A misread latency is off by a period of 20 ms or more. Tighter figures are measured, not tested.
const SKEW_MAX_NS: i64 = 5_000_000;

fn join(stage: &Stage, daemon: &Daemon, user: &str, output: &str) -> Result<JoinProcess> {
    stage.join(user, |join| {
        daemon.connect(join).args(["--output", output]);
        Ok(())
    })
}

/// Two listeners on ALSA's default output. On PipeWire the second one names the sink.
pub fn join_both(stage: &Stage, daemon: &Daemon) -> Result<[JoinProcess; 2]> {
    let second = if matches!(daemon.kind, Kind::PipeWire) { "pulseaudio:room" } else { "default" };
    Ok([join(stage, daemon, "ann", "default")?, join(stage, daemon, "bob", second)?])
}

fn expect_music(
    name: &str,
    stage: &Stage,
    daemon: &Daemon,
    listeners: &mut [JoinProcess],
) -> Result<()> {
    let detector = StallDetector::start();
    listeners.iter_mut().try_for_each(|listener| listener.play_on(0.0))?;
    daemon.separate_streams()?;
    let recordings = daemon.record(1, 3)?;
    let stalls = detector.stop();
    let heard = recordings.map(|recording| stage.hear(recording));
    heard
        .iter()
        .try_for_each(|heard| expect_unbroken(name, heard, 2.0, |at| stalls.explain(at)))?;
    ensure!(worst_skew(name, &heard)?.p50_ns < SKEW_MAX_NS);
    Ok(())
}

fn wait_until_present_without_device(stage: &Stage) -> Result<()> {
    wait_until("listeners without a device", || {
        Ok((stage.devices()? == ["no device"; 2]).then_some(()))
    })
}

fn plays_through_a_restart(kind: Kind) -> Result<()> {
    let stage = Stage::with_noise(90.0)?;
    let daemon = Daemon::start(kind, stage.path("daemon"))?;
    let mut listeners = join_both(&stage, &daemon)?;
    expect_music("before the restart", &stage, &daemon, &mut listeners)?;
    drop(daemon);
    wait_until_present_without_device(&stage)?;
    let daemon = Daemon::start(kind, stage.path("daemon"))?;
    expect_music("after the restart", &stage, &daemon, &mut listeners)
}

#[test]
fn pipewire_plays_through_a_restart() -> Result<()> {
    plays_through_a_restart(Kind::PipeWire)
}

#[test]
fn pulseaudio_plays_through_a_restart() -> Result<()> {
    plays_through_a_restart(Kind::PulseAudio)
}

#[test]
fn a_sink_that_vanished_is_used_again_when_it_returns() -> Result<()> {
    let stage = Stage::with_noise(90.0)?;
    let mut daemon = Daemon::start(Kind::PulseAudio, stage.path("daemon"))?;
    let mut listeners = [
        join(&stage, &daemon, "ann", "default")?,
        join(&stage, &daemon, "bob", "pulseaudio:room")?,
    ];
    listeners.iter_mut().try_for_each(|listener| listener.play_on(0.0))?;
    daemon.remove_sink()?;
    wait_until_present_without_device(&stage)?;
    daemon.add_sink()?;
    daemon.separate_streams()?;
    listeners.iter_mut().try_for_each(|listener| listener.play_on(0.0))?;
    ensure!(daemon.record(1, 1)?.iter().all(|channel| channel.first_sound_ns().is_some()));
    for listener in listeners {
        ensure!(listener.leave()?.success());
    }
    Ok(())
}

fn a_named_sink_is_awaited_and_never_replaced(kind: Kind) -> Result<()> {
    let stage = Stage::with_noise(90.0)?;
    let stopped = Daemon::stopped(kind, stage.path("daemon"))?;
    let mut listeners = [
        join(&stage, &stopped, "ann", "alsa:room")?,
        join(&stage, &stopped, "bob", "pulseaudio:room")?,
    ];
    wait_until_present_without_device(&stage)?;
    let mut daemon = Daemon::start(kind, stage.path("daemon"))?;
    daemon.add_other_sink()?;
    listeners.iter_mut().try_for_each(|listener| listener.play_on(0.0))?;
    daemon.remove_sink()?;
    wait_until_present_without_device(&stage)?;
    ensure!(daemon.streams()? == 0, "the music has moved to other speakers");
    daemon.add_sink()?;
    daemon.separate_streams()?;
    listeners.iter_mut().try_for_each(|listener| listener.play_on(0.0))?;
    ensure!(daemon.record(1, 1)?.iter().all(|channel| channel.first_sound_ns().is_some()));
    Ok(())
}

#[test]
fn a_named_sink_of_pipewire_is_awaited_and_never_replaced() -> Result<()> {
    a_named_sink_is_awaited_and_never_replaced(Kind::PipeWire)
}

#[test]
fn a_named_sink_of_pulseaudio_is_awaited_and_never_replaced() -> Result<()> {
    a_named_sink_is_awaited_and_never_replaced(Kind::PulseAudio)
}

#[test]
fn a_long_pause_releases_the_sink_and_play_returns_in_step() -> Result<()> {
    let stage = Stage::with_noise(90.0)?;
    let daemon = Daemon::start(Kind::PulseAudio, stage.path("daemon"))?;
    let mut listeners = join_both(&stage, &daemon)?;
    listeners.iter_mut().try_for_each(|listener| listener.play_on(0.0))?;
    stage.cluster.jam(&["pause", &stage.room])?;
    wait_until("the release", || Ok((daemon.streams()? == 0).then_some(())))?;
    for listener in &mut listeners {
        listener.wait_for("paused", |line| line["state"] == "paused")?;
    }
    ensure!(stage.devices()?.iter().all(|device| device != "no device"));
    stage.cluster.jam(&["play", &stage.room])?;
    expect_music("after the pause", &stage, &daemon, &mut listeners)
}
