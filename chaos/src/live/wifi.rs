//! `jam-chaos run wifi`: three `jam host` processes share a slow, jittery channel while a library
//! is copied. The founder's lid closes and opens.

mod channel;
mod tun;

use std::fs;
use std::net::Ipv4Addr;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
use std::thread::sleep;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use jam_ear::coded_noise::{Noise, position_coded};
use jam_ear::{Heard, Recording, Reference, listen, read_song};
use rustix::process::Signal;
use serde_json::json;

use super::EXIT_SUCCESS;
use super::household::lan::Namespace;
use super::household::laptop::{Laptop, eventually, field};
use crate::harness::cluster::monotonic_ns;
use crate::history::output::Output;
use crate::report::Outcome;

pub(super) const NAME: &str = "wifi";
pub(super) const ABOUT: &str =
    "Three laptops share 20 Mbit/s while 100 songs are copied, and the host's lid closes and opens";

/// Each song has 2.9 MB.
const SONGS: u64 = 100;
const SONG_SECS: f64 = 90.0;
const SONG_RATE: u32 = 16_000;
/// The owner of each laptop, and the drift of its sound card in ppm. The first is the founder.
const PEOPLE: [(&str, i32); channel::STATIONS] = [("ann", 0), ("bob", 80), ("cat", -60)];
const PHASE: Duration = Duration::from_secs(30);
/// Above this skew, two speakers are heard as two.
const SKEW_P95_MS_MAX: f64 = 2.0;
/// The interval between two measurements of the skew.
const SAMPLE_EVERY_NS: usize = 50_000_000;
/// The sample rate of the virtual sound cards' recordings.
const CARD_RATE: u32 = 48_000;

/// A part of the party.
struct Phase {
    name: &'static str,
    from_ns: i64,
    to_ns: i64,
    /// The laptops from this index on are checked in this phase.
    first: usize,
}

/// Returns the exit code.
pub(super) fn run(seed: u64, keep: &Path, is_dry: bool, output: Output) -> Result<u8> {
    output.say(format_args!("{NAME} with seed {seed}: {ABOUT}"));
    if is_dry {
        return Ok(EXIT_SUCCESS);
    }

    fs::create_dir_all(keep)?;
    let dir = tempfile::TempDir::with_prefix_in(format!("{NAME}-{seed}-"), keep)?.keep();
    let dir = dir.canonicalize()?;
    let switch = Namespace::switch()?;
    let (mut laptops, is_lid_closed) = connect(&dir, &switch, seed)?;
    write_songs(&laptops[0].home.join("Music"))?;

    let result = party(&mut laptops, &is_lid_closed, output)
        .and_then(|phases| check_recordings(&laptops, &phases, output));
    // Dropping the flag ends the channel's thread.
    drop(is_lid_closed);
    drop(laptops);

    let problem = result.err().map(|error| format!("{error:#}"));
    match &problem {
        Some(problem) => output.say(format_args!("broken: {problem}\nlogs: {}", dir.display())),
        None => {
            fs::remove_dir_all(&dir)?;
            output.say("held");
        }
    }

    let outcome = if problem.is_some() { Outcome::Broken } else { Outcome::Held };
    let name = outcome.name();
    output.result(|| json!({"scenario": NAME, "seed": seed, "outcome": name, "problem": problem}));
    Ok(outcome.exit_code())
}

/// Creates the laptops, and connects them only through the radio channel. Also returns the flag
/// that cuts the first laptop off.
fn connect(dir: &Path, switch: &Namespace, seed: u64) -> Result<(Vec<Laptop>, Arc<AtomicBool>)> {
    let mut laptops = Vec::new();
    let mut devices = Vec::new();
    for (station, (name, _)) in PEOPLE.into_iter().enumerate() {
        let laptop = Laptop::new(name, dir, switch)?;
        let device = tun::create_in(laptop.network.pid());
        devices.push(device.context("this scenario needs root and /dev/net/tun")?);
        let address = Ipv4Addr::from(channel::address(station));
        laptop.network.shell(&format!(
            "ip link delete eth0; ip addr add {address}/24 dev wlan0; ip link set wlan0 up"
        ))?;
        laptops.push(laptop);
    }

    let is_lid_closed = Arc::default();
    let lid = Arc::downgrade(&is_lid_closed);
    std::thread::spawn(move || {
        if let Err(error) = channel::carry(&devices, seed, &lid) {
            tracing::error!(%error, "the channel has failed");
        }
    });
    Ok((laptops, is_lid_closed))
}

/// The songs differ only in their lowest bits, so one reference serves for all.
fn write_songs(folder: &Path) -> Result<()> {
    fs::create_dir_all(folder)?;
    let sound = position_coded(1, SONG_RATE, SONG_SECS);
    let mut noise = Noise(7);
    let sample_format = hound::SampleFormat::Int;
    let spec =
        hound::WavSpec { channels: 1, sample_rate: SONG_RATE, bits_per_sample: 16, sample_format };

    for number in 0..SONGS {
        let mut file = hound::WavWriter::create(folder.join(format!("Song {number}.wav")), spec)?;
        for sample in &sound {
            // Half of full scale, with noise in the lowest two bits.
            file.write_sample((sample * 16384.0 + noise.next() * 2.0) as i16)?;
        }
        file.finalize()?;
    }
    Ok(())
}

/// Starts the three hosts, goes through the phases, and quits the hosts.
fn party(laptops: &mut [Laptop], is_lid_closed: &AtomicBool, output: Output) -> Result<[Phase; 3]> {
    for (station, (_, drift)) in PEOPLE.into_iter().enumerate() {
        // The founder shares her music, and the others join her.
        let argument = if station == 0 {
            "Music".to_owned()
        } else {
            let token = field(&laptops[0].jam(&["cluster", "invite"])?, "token")?;
            format!("--join={token}")
        };
        let card = format!("--output=virtual:drift={drift},wav=heard.wav");
        laptops[station]
            .start_with(|host| host.args([&argument, &card]).env_remove("JAM_RENDITIONS"))?;
        eventually(|| field(&laptops[station].printed(), "link"))?;
    }

    let ann = &laptops[0];
    let bob = &laptops[1];
    time("three voters", output, || expect_three_voters(ann))?;
    let copying = phase("copying", 0, || Ok(()))?;

    let closed = phase("lid closed", 1, || {
        is_lid_closed.store(true, Relaxed);
        ann.signal(Signal::STOP)?;
        time("an edit without the host", output, || {
            bob.jam(&["playlist", "create", "Later"]).map(drop)
        })
    })?;

    let open = phase("lid open again", 1, || {
        is_lid_closed.store(false, Relaxed);
        ann.signal(Signal::CONT)?;
        time("an edit by the host", output, || ann.jam(&["playlist", "create", "Back"]).map(drop))
    })?;

    for laptop in laptops.iter_mut().rev() {
        laptop.quit()?;
    }
    Ok([copying, closed, open])
}

fn expect_three_voters(laptop: &Laptop) -> Result<()> {
    let status = laptop.jam(&["cluster", "status"])?.pop().unwrap_or_default();
    let nodes = status["nodes"].as_array().into_iter().flatten();
    let voters = nodes.filter(|node| node["role"] == "leader" || node["role"] == "voter").count();
    ensure!(voters == 3, "only {voters} of the machines vote");
    Ok(())
}

/// Repeats `check` until it succeeds, and prints how long that took.
fn time(what: &'static str, output: Output, check: impl FnMut() -> Result<()>) -> Result<()> {
    let began = Instant::now();
    eventually(check).context(what)?;
    let secs = began.elapsed().as_secs_f64();
    output.say(format_args!("{what}: after {secs:.1} s"));
    output.result(|| json!({"what": what, "secs": secs}));
    Ok(())
}

/// Runs `begin`, and then lets the music play for the length of a phase.
fn phase(name: &'static str, first: usize, begin: impl FnOnce() -> Result<()>) -> Result<Phase> {
    let from_ns = monotonic_ns();
    begin()?;
    sleep(PHASE);
    Ok(Phase { name, from_ns, to_ns: monotonic_ns(), first })
}

/// Checks that the laptops played without silence and in step in each phase.
fn check_recordings(laptops: &[Laptop], phases: &[Phase], output: Output) -> Result<()> {
    let song = read_song(&laptops[0].home.join("Music/Song 0.wav"))?;
    let reference = Reference::new(vec![song], CARD_RATE);
    let mut heard = Vec::new();
    for laptop in laptops {
        let recording = Recording::open(&laptop.home.join("heard.wav"))?;
        heard.push(listen(&reference, recording));
    }

    let mut broken = Vec::new();
    for &Phase { name, from_ns, to_ns, first } in phases {
        let gaps = heard[first..].iter().flat_map(|heard| &heard.gaps);
        let gaps = gaps.filter(|gap| (from_ns..to_ns).contains(&gap.at_ns)).count();

        let instants = (from_ns..to_ns).step_by(SAMPLE_EVERY_NS);
        let mut skews: Vec<_> = instants
            .map(|at_ns| skew_ms(&heard[first..], at_ns).unwrap_or(f64::INFINITY))
            .collect();
        skews.sort_by(f64::total_cmp);
        let [p50, p95] = [50, 95].map(|percent| skews[skews.len() * percent / 100]);

        output.say(format_args!("{name}: skew p50 {p50:.2} ms, p95 {p95:.2} ms; {gaps} silences"));
        output.result(|| json!({"what": name, "p50_ms": p50, "p95_ms": p95, "silences": gaps}));
        if gaps > 0 || p95 > SKEW_P95_MS_MAX {
            broken.push(name);
        }
    }

    ensure!(
        broken.is_empty(),
        "silence, or a skew above {SKEW_P95_MS_MAX} ms: {}",
        broken.join(", ")
    );
    Ok(())
}

/// The skew between the laptop that is furthest ahead and the one that is furthest behind. Returns
/// `None` if one of them does not play the song.
fn skew_ms(heard: &[Heard], at_ns: i64) -> Option<f64> {
    let positions = heard.iter().map(|heard| heard.position_at(at_ns).map(|(_, secs)| secs));
    let mut secs = positions.collect::<Option<Vec<_>>>()?;
    secs.sort_by(f64::total_cmp);
    Some((secs.last()? - secs.first()?) * 1e3)
}
