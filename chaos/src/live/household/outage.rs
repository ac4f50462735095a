//! Outages: all machines with a node are off while the party plays.

use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use serde_json::Value;

use super::home::Home;
use super::laptop::eventually;
use super::steps::{Stop, while_off};
use crate::history::seed::Stream;
use crate::promises::outages::Outage;

/// An outage through which a guest's terminal keeps playing, so it takes real time.
pub(super) fn with_listener(home: &mut Home, draws: &mut Stream) -> Result<String> {
    let span = Duration::from_secs(60 + draws.below(30));
    home.guest.spawn(|jam| jam.args(["join", "--headless", "--output=virtual"]))?;

    // The guest must have buffered enough for the whole outage.
    eventually(|| {
        let status = status(home)?;
        let mut listeners = status["listeners"].as_array().into_iter().flatten();
        let is_guest = |listener: &&Value| {
            listener["user"].as_str().is_some_and(|user| user.starts_with("guest"))
        };
        let buffer_ms = listeners.find(is_guest).and_then(|guest| guest["buffer_ms"].as_u64());
        ensure!(buffer_ms > Some(span.as_millis() as u64), "the guest has {buffer_ms:?} ms");
        Ok(())
    })?;

    let (outage, secs) = measure_outage(home, Stop::Crash, |_| {
        std::thread::sleep(span);
        Ok(())
    })?;
    home.guest.quit()?;

    Outage { heard: Some(secs), heard_since: 0.0, ..outage }.check()?;
    Ok(format!("a guest plays on through an outage of {secs:.0} s"))
}

/// An outage without listeners. It takes no real time, because the clocks of all machines skip it.
pub(super) fn without_listener(home: &mut Home, draws: &mut Stream) -> Result<String> {
    let unit_secs = [60, 3_600, 86_400][draws.below(3) as usize];
    let secs = unit_secs * (2 + draws.below(8));
    let how = if draws.one_in(2) { Stop::Crash } else { Stop::Quit };

    let (outage, _) = measure_outage(home, how, |home| {
        for laptop in home.laptops() {
            laptop.secs_ahead += secs;
        }
        Ok(())
    })?;

    outage.check()?;
    Ok(format!("nobody listens through an outage of {secs} s"))
}

/// Stops all machines while `pass_time` runs, and measures where the room stopped and resumed. Also
/// returns the real seconds between those two measurements.
fn measure_outage(
    home: &mut Home,
    how: Stop,
    pass_time: impl FnOnce(&mut Home) -> Result<()>,
) -> Result<(Outage, f64)> {
    let before = status(home)?;
    let began = Instant::now();
    while_off(home, how, pass_time)?;
    let after = eventually(|| status(home))?;
    let secs = began.elapsed().as_secs_f64();

    let stopped = position_secs(&before, &before)?;
    let resumed = position_secs(&after, &before)?;
    // Ann's own player hears the room until she quits, and again as soon as it resumes.
    Ok((Outage { stopped, heard: None, resumed, heard_since: secs, idle: 0.0 }, secs))
}

fn status(home: &Home) -> Result<Value> {
    home.ann.jam(&["status", "--deadline=3"])?.pop().context("no status")
}

/// The playback position in `status`, in seconds from the start of the queue in `first`.
fn position_secs(status: &Value, first: &Value) -> Result<f64> {
    let secs = |song: &Value, field: &str| {
        song[field].as_f64().unwrap_or(0.0) / song["sample_rate"].as_f64().unwrap_or(1.0)
    };

    let queue = first["queue"].as_array().context("no queue")?;
    let index = queue.iter().position(|song| song["entry"] == status["entry"]);
    let index = index.with_context(|| format!("the whole queue was used up: {status}"))?;
    let earlier: f64 = queue[..index].iter().map(|song| secs(song, "frames")).sum();
    Ok(earlier + secs(status, "frame"))
}
