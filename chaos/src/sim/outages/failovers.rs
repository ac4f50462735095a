//! `jam-chaos sim --failovers`: the leader fails just before a song ends, while two listeners with
//! drifting clocks and sound cards play.

use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use jam_proto::node_id;

use super::{Simulation, single_node_fault};
use crate::history::recorder::HistoryRecorder;
use crate::history::seed::Stream;
use crate::history::{Sound, Stretch, What};
use crate::promises::failovers::{Playback, Queued};
use crate::sim::clock::MILLISECOND_NS;
use crate::sim::plan::listener_name;
use crate::workload::{InProcessListener, Song, WorkloadContext};

const NODES: u64 = 3;
/// How often the queue repeats the workload's concert songs.
const ROUNDS: usize = 2;
/// A listener may correct its clock with a step in its first seconds.
const WARM_UP: Duration = Duration::from_secs(6);
/// The leader fails at most this long before the end of the song.
const BEFORE_SEAM_MS_MAX: u64 = 400;
/// The longest delay before what a listener heard is recorded in the history.
const RECORDING_DELAY: Duration = Duration::from_millis(200);
/// Long enough for the listeners to change to the next leader's clock, and for two more seams.
const AFTER_FAULT: Duration = Duration::from_secs(9);

/// Simulates one seed, and returns a summary if all checks pass.
pub(super) fn simulate(seed: u64) -> Result<String> {
    let mut sim = Simulation::with_queue(seed, NODES, queue)?;
    let recorder = sim.context.recorder.clone();
    let listeners =
        [start_recording_listener(&mut sim, 1)?, start_recording_listener(&mut sim, 2)?];
    sim.run_for(WARM_UP)?;
    let from_ns = recorder.now_ns();

    let before_seam_ms = Stream::new(seed, "failover").below(BEFORE_SEAM_MS_MAX);
    let seam_ns = last_seam_ns(&mut sim, &listeners[0])?;
    let fault_ns = seam_ns - before_seam_ms as i64 * MILLISECOND_NS;
    sim.wait_until("the end of the song", || recorder.now_ns() >= fault_ns)?;

    let old_leader = last_leader(&recorder)?;
    let fault = single_node_fault(seed, node_id::of(old_leader.node));
    sim.inject(1, &fault)?;
    sim.run_for(AFTER_FAULT)?;
    let until_ns = recorder.now_ns();
    sim.run_for(RECORDING_DELAY)?;

    // Without a failover, the checks below would prove nothing.
    for listener in &listeners {
        let term = followed_term(&recorder, listener);
        ensure!(term > Some(old_leader.term), "{listener} does not follow a new leader's clock");
    }

    let queued = |song: &Song| Queued { track: song.track, length_ns: song.length_ns as i64 };
    let songs: Vec<Queued> = sim.context.concert.iter().map(queued).collect();
    let [first, second] =
        listeners.map(|name| Playback::check(&heard(&recorder, &name), &songs, from_ns..until_ns));
    let skew_ns = first?.check_skew(&second?)?;
    Ok(format!("held: {fault}, no gap, and at most {} µs apart", skew_ns / 1000))
}

fn queue(context: &WorkloadContext) -> Vec<Song> {
    let songs = context.concert.iter().cycle().take(ROUNDS * context.concert.len());
    songs.map(|song| Song::new(song.bytes.clone(), song.length_ns / 1e9)).collect()
}

/// Starts a listener that records what it hears in the history, and returns its name.
fn start_recording_listener(sim: &mut Simulation, number: u64) -> Result<String> {
    let name = listener_name(number);
    let machine = sim.hosts.machine(&name);
    let rooms = Arc::from([sim.context.rooms[0].clone()]);
    let context = WorkloadContext { rooms, ..sim.context.clone() };

    let listener = InProcessListener::new(&name, machine.clocks().clone(), &context);
    let world = machine.world();
    sim.hosts.start(&name, listener.listen(world))?;
    Ok(name)
}

/// Waits for the last song of the first round, and returns when that will end.
fn last_seam_ns(sim: &mut Simulation, listener: &str) -> Result<i64> {
    let context = sim.context.clone();
    let song = context.concert.last().context("the concert has no songs")?;
    let end_ns = || match last_heard(&context.recorder, listener)? {
        // The first `from_ns` is a true time, and the second a position in the song.
        Stretch {
            from_ns: heard_at_ns,
            sound: Sound::Song { track, from_ns: position_ns, .. },
            ..
        } if track.0 == song.track => Some(heard_at_ns - position_ns + song.length_ns as i64),
        _ => None,
    };

    sim.wait_until("the last song", || end_ns().is_some())?;
    end_ns().context("the last song has ended")
}

pub(super) struct Leader {
    pub node: u64,
    pub term: u64,
}

pub(super) fn last_leader(recorder: &HistoryRecorder) -> Result<Leader> {
    let leader = find_last(recorder, |what| match *what {
        What::Leads { node, term, .. } => Some(Leader { node, term }),
        _ => None,
    });
    leader.context("no node has led")
}

/// The term of the leader whose clock this listener follows.
fn followed_term(recorder: &HistoryRecorder, listener: &str) -> Option<u64> {
    find_last(recorder, |what| match what {
        What::Listens(sample) if sample.listener == listener => Some(sample.term),
        _ => None,
    })
}

fn last_heard(recorder: &HistoryRecorder, listener: &str) -> Option<Stretch> {
    find_last(recorder, |what| stretch_of(what, listener))
}

fn heard(recorder: &HistoryRecorder, listener: &str) -> Vec<Stretch> {
    recorder.look(|history| {
        history.records.iter().filter_map(|record| stretch_of(&record.what, listener)).collect()
    })
}

fn stretch_of(what: &What, listener: &str) -> Option<Stretch> {
    match what {
        What::Heard(stretch) if stretch.listener == listener => Some(stretch.clone()),
        _ => None,
    }
}

/// The result of `pick` for the latest record of the history that it accepts.
pub(super) fn find_last<T>(
    recorder: &HistoryRecorder,
    pick: impl Fn(&What) -> Option<T>,
) -> Option<T> {
    recorder.look(|history| history.records.iter().rev().find_map(|record| pick(&record.what)))
}
