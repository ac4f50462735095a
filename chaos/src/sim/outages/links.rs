//! `jam-chaos sim --links`: a room fades from song to song, and jumps to one that has no rendition
//! yet. Its listener's link is slow, changes speed or fails, and each silent second needs a reason.

mod script;

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use jam_audio::{PlayerConfig, Sink};
use jam_proto::command::Command;
use jam_proto::event::Entry;
use jam_proto::ids::{EntryId, TrackId};
use jam_proto::quality::Quality;
use jam_proto::room::Room;
use jam_proto::rules::Setting;
use jam_proto::shard::Shard;
use jam_proto::time::{Flicks, SharedTime};

use self::script::{Action, LinkKind, Script};
use super::Simulation;
use super::audience::{self, ListenerProbe};
use super::fades::submit;
use super::failovers::find_last;
use crate::coded_noise::{position_coded, wav};
use crate::history::What;
use crate::history::seed::Stream;
use crate::promises::silences::{self, Due, Moment, Reason, Rendition};
use crate::sim::bottleneck::Bottleneck;
use crate::sim::plan::listener_name;
use crate::workload::Song;

/// The short songs put the one after them beyond what is transcoded ahead.
const QUEUE_SECS: [f64; 9] = [20.0, 20.0, 1.0, 1.0, 1.0, 1.0, 20.0, 20.0, 20.0];
/// The first song after the short ones. Entry ids count from 1.
const JUMP_TO: EntryId = EntryId(7);
const SEEK_TO: Flicks = Flicks::from_secs(2);
/// The rate of the songs and of the device. An original has 256 kbit/s.
const RATE: u32 = 8000;
const LADDER: &[u32] = &[24];
const LINKS: [LinkKind; 3] = [LinkKind::Slow, LinkKind::Changing, LinkKind::Failing];
/// The leader raises the cluster's feature level soon after its election.
const BEFORE_SETTING: Duration = Duration::from_secs(3);
const SAMPLE_INTERVAL: Duration = Duration::from_millis(100);
/// A sample is sound from this amplitude on, which is 80 dB below full scale.
const AUDIBLE: f32 = 1e-4;

/// The parameters of one seed.
#[derive(Debug)]
struct Case {
    link: LinkKind,
    nodes: u64,
    ladder: &'static [u32],
    fade_secs: u8,
}

impl Case {
    /// Any 12 consecutive seeds cover each link with one node, with three, and without renditions.
    fn draw(seed: u64, draws: &mut Stream) -> Self {
        Self {
            link: LINKS[(seed % 3) as usize],
            nodes: if seed % 4 == 3 { 3 } else { 1 },
            ladder: if seed % 4 == 1 { &[] } else { LADDER },
            fade_secs: 3 + draws.below(4) as u8,
        }
    }
}

/// Simulates one seed, and returns a summary if all checks pass.
pub(super) fn simulate(seed: u64) -> Result<String> {
    let mut draws = Stream::new(seed, "links");
    let case = Case::draw(seed, &mut draws);
    let script = Script::draw(case.link, &mut draws);

    let moments = Run::start(seed, &case)?.follow(&script)?;
    let silences = silences::check(&moments).with_context(|| format!("{case:?}, {script:?}"))?;

    let Case { link, nodes, ladder, fade_secs } = case;
    Ok(format!(
        "held: {link:?} link, {nodes} nodes, renditions {ladder:?}, fades of {fade_secs} s, {silences}"
    ))
}

/// A room with one listener behind a bottleneck.
struct Run {
    sim: Simulation,
    link: Arc<Bottleneck>,
    probe: ListenerProbe,
    device: Device,
    /// The simulation's time when the listener was started.
    began: Duration,
    /// The songs that have a rendition.
    renditions: BTreeMap<TrackId, Rendition>,
    has_faded: bool,
}

impl Run {
    fn start(seed: u64, case: &Case) -> Result<Self> {
        let mut sim = Simulation::with_ladder(seed, case.nodes, case.ladder, |_| queue())?;
        sim.run_for(BEFORE_SETTING)?;
        submit(&mut sim, &Command::Configure(Setting::Crossfade(Some(case.fade_secs))))?;

        let device = Device::default();
        let sink = device.clone();
        let player = move || PlayerConfig {
            sink: Some(Box::new(sink.clone())),
            ..audience::virtual_player()
        };

        let name = listener_name(1);
        let link = sim.hosts.machine(&name).card().bottleneck();
        let world = sim.hosts.machine(&name).world();
        let probe = ListenerProbe::new(sim.time.clone());
        let listening = probe.clone().listen_with(name.clone(), world, sim.context.clone(), player);
        sim.hosts.start(&name, listening)?;

        let began = sim.hosts.elapsed();
        Ok(Self { sim, link, probe, device, began, renditions: BTreeMap::new(), has_faded: false })
    }

    /// Takes the script's steps, and returns what was observed meanwhile.
    fn follow(mut self, script: &Script) -> Result<Vec<Moment>> {
        let mut steps = script.steps.iter().peekable();
        let mut moments = Vec::new();
        while self.elapsed() < script.length {
            let mut disturbance = None;
            while let Some(step) = steps.next_if(|step| step.at <= self.elapsed()) {
                disturbance = self.act(step.action)?.or(disturbance);
            }

            self.sim.run_for(SAMPLE_INTERVAL)?;
            moments.push(self.observe(disturbance)?);
        }

        ensure!(self.has_faded, "no song faded");
        Ok(moments)
    }

    /// Takes an action. Returns the reason that it gives for a silence, unless it sets a speed.
    fn act(&mut self, action: Action) -> Result<Option<Reason>> {
        let command = match action {
            Action::Speed(bytes_per_s) => {
                self.link.set_bytes_per_s(bytes_per_s);
                return Ok(None);
            }
            Action::Reset => {
                self.link.reset();
                return Ok(Some(Reason::LinkFailed));
            }
            Action::Jump => Command::Jump { entry: JUMP_TO },
            Action::Seek => Command::Seek { entry: self.current_entry()?, position: SEEK_TO },
            Action::Pause => Command::Pause { entry: Some(self.current_entry()?) },
            Action::Play => Command::Play { entry: Some(self.current_entry()?) },
        };

        submit(&mut self.sim, &command)?;
        Ok(Some(Reason::Command))
    }

    fn observe(&mut self, disturbance: Option<Reason>) -> Result<Moment> {
        let shard = self.shard()?;
        let room = self.room_in(&shard)?;
        let now = self.shared_now()?;
        self.has_faded |= room.tail_at(now).is_some();
        for entry in room.queue_at(now) {
            self.note_rendition(&shard, &entry);
        }

        let sounding = room.at(now);
        let due = match sounding.entry {
            None => Due::Nothing,
            Some(_) if !sounding.playing => Due::Paused,
            Some(entry) => {
                let track = shard.track(&entry.track).context("a queued song is unknown")?;
                Due::Song {
                    original_bytes_per_s: track.bytes as f64 / entry.length().as_secs_f64(),
                    rendition: self.renditions.get(&entry.track).copied(),
                }
            }
        };

        Ok(Moment {
            at: self.elapsed(),
            has_sounded: self.device.has_sounded.swap(false, Ordering::Relaxed),
            holds_due_sound: self.probe.holds_due_sound(),
            due,
            link_bytes_per_s: self.link.bytes_per_s() as f64,
            disturbance,
        })
    }

    /// Remembers when a song's rendition was first seen.
    fn note_rendition(&mut self, shard: &Shard, entry: &Entry) {
        let Some(track) = shard.track(&entry.track) else { return };
        let since = self.elapsed();
        if let Some(file) = track.derived.iter().find(|file| file.name.parse::<Quality>().is_ok()) {
            let bytes_per_s = file.bytes as f64 / entry.length().as_secs_f64();
            self.renditions.entry(entry.track).or_insert(Rendition { bytes_per_s, since });
        }
    }

    fn current_entry(&self) -> Result<EntryId> {
        let shard = self.shard()?;
        let sounding = self.room_in(&shard)?.at(self.shared_now()?);
        Ok(sounding.entry.context("the queue is empty")?.id)
    }

    /// The replicated state, as the first node has it.
    fn shard(&self) -> Result<Shard> {
        Ok(self.sim.nodes[0].state_after(0).context("the first node has no state")?.shard)
    }

    fn room_in(&self, shard: &Shard) -> Result<Arc<Room>> {
        shard.room(&self.sim.context.rooms[0]).cloned().context("the room is gone")
    }

    /// The shared time, by the leader's clock.
    fn shared_now(&self) -> Result<SharedTime> {
        let recorder = &self.sim.context.recorder;
        let now_ns = self.sim.time.now_ns();
        let now = find_last(recorder, |what| match what {
            What::Time(sample) if sample.leads => {
                Some(SharedTime(sample.shared) + Flicks::from_nanos(now_ns - sample.asked_ns))
            }
            _ => None,
        });
        now.context("no node has led")
    }

    fn elapsed(&self) -> Duration {
        self.sim.hosts.elapsed() - self.began
    }
}

/// Songs of noise, which have no silence of their own.
fn queue() -> Vec<Song> {
    let mut songs = Vec::new();
    for (number, secs) in (1..).zip(QUEUE_SECS) {
        let samples = position_coded(number, RATE, secs);
        songs.push(Song::new(wav(&samples, 1, RATE), secs));
    }
    songs
}

/// The sink of a virtual device, which notes whether it has played any sound.
#[derive(Clone, Default)]
struct Device {
    has_sounded: Arc<AtomicBool>,
}

impl Sink for Device {
    fn take(&mut self, _first_frame: u64, _at_mono_ns: i64, sound: &[f32]) {
        if sound.iter().any(|sample| sample.abs() >= AUDIBLE) {
            self.has_sounded.store(true, Ordering::Relaxed);
        }
    }

    fn silence(&mut self, _first_frame: u64, _frames: u64) {}

    fn rate(&self) -> u32 {
        RATE
    }
}
