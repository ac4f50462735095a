//! `jam-chaos sim --fades`: a room fades from song to song. A listener joins during the first fade,
//! the queue is edited during the second, the leader fails around the third, and a skip comes
//! during or after the fourth.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use jam_audio::{OutputSpec, PlayerConfig, Sink, VirtualSpec};
use jam_proto::command::Command;
use jam_proto::ids::EntryId;
use jam_proto::node_id;
use jam_proto::rules::Setting;

use super::audience::{self, ListenerProbe};
use super::failovers::last_leader;
use super::{Simulation, WAIT_TIMEOUT, single_node_fault};
use crate::coded_noise::wav;
use crate::history::seed::Stream;
use crate::promises::fades::Programme;
use crate::sim::plan::{OFFICE, listener_name};
use crate::sound::tones::{Block, DEVICE_RATE, Meter, SONG_RATE, SONGS, Tone};
use crate::workload::{Song, TrueClock};

const NODES: u64 = 3;
const FADE_SECS: u8 = 3;
/// The audible length of each song of the queue. Those that follow the failure are longer, so that
/// the next leader has time to plan, and a command has time to find that leader.
const AUDIBLE_SECS: [u64; SONGS] = [14, 10, 10, 10, 18, 20, 10];
/// The index of the song that the edit takes out of the way.
const SPARE: usize = 3;
/// The index of the song that the skip starts.
const AFTER_SKIP: usize = SONGS - 1;
const SILENCE_MS_MAX: u64 = 2_000;
/// The largest clock drift of a device, in ppm.
const DRIFT_PPM_MAX: i64 = 120;
/// A fade has begun once the incoming song has this gain.
const BEGUN_GAIN: f64 = 0.05;
/// It must have it for this many blocks, because an abrupt start leaks into the other tones.
const BEGUN_BLOCKS: usize = 3;
/// A listener is checked from this long before a fade. It has found the time by then.
const BEFORE_FADE_NS: i64 = 500_000_000;
/// The leader raises the cluster's feature level soon after its election.
const BEFORE_SETTING: Duration = Duration::from_secs(3);
/// The leader fails at most this long before the third fade is heard.
const FAULT_LEAD: Duration = Duration::from_millis(600);
const AFTER_SKIP_RUN: Duration = Duration::from_secs(1);

/// Simulates one seed, and returns a summary if all checks pass.
pub(super) fn simulate(seed: u64) -> Result<String> {
    let mut draws = Stream::new(seed, "fades");
    let queue: Vec<Tone> = (0..SONGS).map(|number| draw_tone(number, &mut draws)).collect();
    let song = |tone: &Tone| Song::new(wav(&tone.samples(), 2, SONG_RATE), tone.secs());
    let mut sim = Simulation::with_queue(seed, NODES, |_| queue.iter().map(song).collect())?;

    let steady = start_listener(&mut sim, 1, &mut draws)?;
    sim.run_for(BEFORE_SETTING)?;
    submit(&mut sim, &Command::Configure(Setting::Crossfade(Some(FADE_SECS))))?;

    let first_fade_ns = wait_for_song(&mut sim, &steady, 1)?;
    sim.run_for(Duration::from_millis(draws.below(500)))?;
    let joiner = start_listener(&mut sim, 2, &mut draws)?;

    let second_fade_ns = wait_for_song(&mut sim, &steady, 2)?;
    let between_fades = Duration::from_secs(AUDIBLE_SECS[2] - u64::from(FADE_SECS));
    let earliest_fault = sim.hosts.elapsed() + between_fades - FAULT_LEAD;
    sim.run_for(Duration::from_millis(draws.below(2_000)))?;
    submit(&mut sim, &draw_edit(&mut draws))?;

    let fault_at = earliest_fault + Duration::from_millis(draws.below(3_000));
    sim.run_for(fault_at.saturating_sub(sim.hosts.elapsed()))?;
    let old_leader = last_leader(&sim.context.recorder)?;
    let fault = single_node_fault(seed, node_id::of(old_leader.node));
    sim.inject(1, &fault)?;

    wait_for_song(&mut sim, &steady, AFTER_SKIP - 1)?;
    let term = last_leader(&sim.context.recorder)?.term;
    ensure!(term > old_leader.term, "there was no failover");

    sim.run_for(Duration::from_millis(1_000 + draws.below(3_000)))?;
    submit(&mut sim, &Command::Skip { entry: entry_of(AFTER_SKIP - 1) })?;
    wait_for_song(&mut sim, &steady, AFTER_SKIP)?;
    sim.run_for(AFTER_SKIP_RUN)?;

    let programme = programme_of(&queue);
    let steady = steady.blocks_from(first_fade_ns - BEFORE_FADE_NS);
    let settled = joiner.blocks_from(second_fade_ns - BEFORE_FADE_NS);
    programme.check(&steady, 0).context("the first listener")?;
    programme.check_joiner(&steady, &joiner.blocks_from(first_fade_ns))?;
    programme.check(&settled, 1).context("the second listener")?;

    let skew_ns = programme.check_skew(&steady, &settled, 1)?;
    Ok(format!("held: {fault}, no gap, and at most {} µs apart in fades", skew_ns / 1000))
}

fn draw_tone(number: usize, draws: &mut Stream) -> Tone {
    let before_secs = draws.below(SILENCE_MS_MAX) as f64 / 1e3;
    let after_secs = draws.below(SILENCE_MS_MAX) as f64 / 1e3;
    Tone {
        number,
        // A skip leaves out no silence.
        silence_before_secs: if number == AFTER_SKIP { 0.0 } else { before_secs },
        audible_secs: AUDIBLE_SECS[number] as f64,
        silence_after_secs: after_secs,
    }
}

/// An edit after which the spare song is not the next one, so that the leader must plan again.
fn draw_edit(draws: &mut Stream) -> Command {
    let entry = entry_of(SPARE);
    if draws.one_in(2) { Command::Remove { entry } } else { Command::Move { entry, before: None } }
}

fn programme_of(queue: &[Tone]) -> Programme {
    let mut faded = queue[..AFTER_SKIP].to_vec();
    faded.remove(SPARE);
    let fade_ns = i64::from(FADE_SECS) * 1_000_000_000;
    Programme { faded, after_skip: queue[AFTER_SKIP], fade_ns }
}

/// Entry ids count from 1.
fn entry_of(index: usize) -> EntryId {
    EntryId(index as u64 + 1)
}

/// Sends a command as the room's owner, and waits until it is accepted.
pub(super) fn submit(sim: &mut Simulation, command: &Command) -> Result<()> {
    let world = sim.hosts.machine(OFFICE).world();
    let context = sim.context.clone();
    let kind = command.to_wire().kind.context("a command without a kind")?;
    let (sender, receiver) = std::sync::mpsc::channel();
    sim.hosts.start(OFFICE, async move {
        let outcome = audience::submit(&world, &context, kind).await;
        // The receiver is gone only if the simulation has failed already.
        let _ = sender.send(outcome.map_err(|failure| failure.to_string()));
    })?;

    let deadline = sim.hosts.elapsed() + WAIT_TIMEOUT;
    while sim.hosts.is_running(OFFICE) {
        ensure!(sim.hosts.elapsed() < deadline, "{command:?} got no answer");
        sim.hosts.step()?;
    }
    receiver.try_recv()?.map_err(anyhow::Error::msg).with_context(|| format!("{command:?}"))
}

/// Waits until a device plays the song with this index, and returns the true time in ns.
fn wait_for_song(sim: &mut Simulation, device: &Device, index: usize) -> Result<i64> {
    let has_begun = || {
        let meter = device.meter();
        let gains = meter.blocks.iter().rev().take(BEGUN_BLOCKS).map(|block| block.gains[index]);
        gains.filter(|gain| *gain >= BEGUN_GAIN).count() == BEGUN_BLOCKS
    };

    sim.wait_until(&format!("song {index}"), has_begun)?;
    Ok(sim.context.recorder.now_ns())
}

/// Starts a listener whose sound card drifts, and returns that card.
fn start_listener(sim: &mut Simulation, number: u64, draws: &mut Stream) -> Result<Device> {
    let name = listener_name(number);
    let machine = sim.hosts.machine(&name);
    let world = machine.world();
    let device =
        Device { clock: machine.clocks().clone(), meter: Arc::new(Mutex::new(Meter::new())) };

    let drift_ppm = draws.within(-DRIFT_PPM_MAX..=DRIFT_PPM_MAX) as f64;
    let sink = device.clone();
    let player = move || PlayerConfig {
        output: OutputSpec::Virtual(VirtualSpec { drift_ppm, wav: None }),
        sink: Some(Box::new(sink.clone())),
        ..audience::virtual_player()
    };

    let probe = ListenerProbe::new(sim.time.clone());
    sim.hosts.start(&name, probe.listen_with(name.clone(), world, sim.context.clone(), player))?;
    Ok(device)
}

/// The sink of a virtual device, which measures its output.
#[derive(Clone)]
struct Device {
    clock: Arc<dyn TrueClock>,
    meter: Arc<Mutex<Meter>>,
}

impl Device {
    fn meter(&self) -> MutexGuard<'_, Meter> {
        self.meter.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn blocks_from(&self, from_ns: i64) -> Vec<Block> {
        self.meter().blocks.iter().filter(|block| block.at_ns >= from_ns).cloned().collect()
    }
}

impl Sink for Device {
    fn take(&mut self, _first_frame: u64, at_mono_ns: i64, sound: &[f32]) {
        self.meter().hear(self.clock.true_at_mono(at_mono_ns), sound);
    }

    fn silence(&mut self, _first_frame: u64, frames: u64) {
        self.meter().hear_silence(frames as usize);
    }

    fn rate(&self) -> u32 {
        DEVICE_RATE
    }
}
