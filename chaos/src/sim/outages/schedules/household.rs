//! An alarm falls due in a household. Its speaker may be away or lent, requests may wait, the room
//! may have a new owner, and the leader may die.

use std::collections::BTreeSet;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use jam_proto::ids::TrackId;
use jam_proto::shard::Shard;

use super::super::{Simulation, audience};
use super::case::{Case, DUE_UNIX, Home};
use super::{people, set_date_before, speaker};
use crate::promises::schedules::Start;
use crate::sim::node::AppliedState;
use crate::sim::plan::{FaultKind, OFFICE, listener_name};

/// The time from the start of the run until the alarm is due. It is enough to set the household up,
/// and for the cluster to notice that a speaker has gone.
const DUE_AFTER: Duration = Duration::from_secs(25);
/// A start that nobody plays is reported after 20 s, and an election may come before that.
const SETTLE_SECS: f64 = 30.0;

/// Simulates one seed, and returns a summary if all checks pass.
pub(super) fn simulate(seed: u64) -> Result<String> {
    let case = Case::draw(seed);
    let start = run_alarm(seed, &case).with_context(|| format!("{case:?}"))?;
    start.check().with_context(|| format!("{case:?}"))?;
    Ok(match start.heard {
        Some(secs) => format!("held: {case:?}; it was heard at {secs:.1} s"),
        None => format!("held: {case:?}; it was reported as missed"),
    })
}

/// Runs the events of a case in order, and returns what became of the alarm.
fn run_alarm(seed: u64, case: &Case) -> Result<Start> {
    let one_song = |_: &_| audience::long_songs().into_iter().take(1).collect();
    let sim = Simulation::with_queue(seed, case.nodes, one_song)?;
    let mut run = Run::start(sim, case)?;

    let mut events = Vec::new();
    events.extend(case.speaker_leaves.map(|secs| (secs, Event::SpeakerLeaves)));
    events.extend(case.speaker_returns.map(|secs| (secs, Event::SpeakerReturns)));
    events.extend(case.leader_dies.map(|secs| (secs, Event::LeaderDies)));
    events.push((0.0, Event::Due));
    events.sort_by(|(one, _), (other, _)| one.total_cmp(other));

    for (secs, event) in events {
        run.run_until(secs)?;
        ensure!(run.home.facts().is_set_up, "the household was not set up in time");
        run.apply(event)?;
    }
    run.run_until(run.secs_since_due() + SETTLE_SECS)?;

    let schedule =
        run.state.schedules().schedule(&run.home.room).context("the schedule is gone")?;
    Ok(Start {
        can_be_heard: case.can_be_heard(),
        speaker_there: case.speaker_returns.unwrap_or(0.0),
        heard: run.heard,
        misses: schedule.misses.iter().filter(|miss| !miss.partly).count(),
        lost_requests: run.lost_requests.unwrap_or(0),
    })
}

#[derive(Clone, Copy)]
enum Event {
    Due,
    SpeakerLeaves,
    SpeakerReturns,
    LeaderDies,
}

/// A simulation, and the newest state that any node has applied.
struct Run {
    sim: Simulation,
    home: Home,
    /// The true time at which the alarm is due.
    due_ns: i64,
    /// The log index of `state`.
    index: u64,
    state: Shard,
    /// When the speaker began to play the alarm, in seconds since it was due.
    heard: Option<f64>,
    /// How many requests were missing from the queue when the music began.
    lost_requests: Option<usize>,
}

impl Run {
    fn start(mut sim: Simulation, case: &Case) -> Result<Self> {
        let due_ns = set_date_before(&sim, DUE_UNIX, DUE_AFTER)?;
        let home = Home::new(sim.context.rooms[1].clone());
        let world = sim.hosts.machine(OFFICE).world();
        let set_up = people::set_up(world, sim.context.clone(), case.clone(), home.clone());
        sim.hosts.start(OFFICE, set_up)?;

        let state = Shard::default();
        let mut run = Self { sim, home, due_ns, index: 0, state, heard: None, lost_requests: None };
        run.start_speaker(1)?;
        Ok(run)
    }

    fn apply(&mut self, event: Event) -> Result<()> {
        match event {
            Event::Due => {}
            Event::SpeakerLeaves => {
                self.sim.hosts.kill(&listener_name(1));
                self.home.facts().has_sound = false;
            }
            Event::SpeakerReturns => self.start_speaker(2)?,
            Event::LeaderDies => {
                let fault = FaultKind::Kill { nodes: BTreeSet::from([self.state.epoch().node]) };
                self.sim.inject(1, &fault)?;
            }
        }
        Ok(())
    }

    fn start_speaker(&mut self, incarnation: u64) -> Result<()> {
        let machine = listener_name(1);
        let world = self.sim.hosts.machine(&machine).world();
        let speaker = speaker::run(world, self.sim.context.clone(), self.home.clone(), incarnation);
        self.sim.hosts.start(&machine, speaker)
    }

    fn secs_since_due(&self) -> f64 {
        (self.sim.time.now_ns() - self.due_ns) as f64 / 1e9
    }

    fn run_until(&mut self, secs_since_due: f64) -> Result<()> {
        while self.secs_since_due() < secs_since_due {
            self.sim.hosts.step()?;
            self.observe();
        }
        Ok(())
    }

    /// Reads any newer state of the nodes, and notes when the alarm begins to play.
    fn observe(&mut self) {
        for node in &self.sim.nodes {
            if let Some(AppliedState { index, shard }) = node.state_after(self.index) {
                self.index = index;
                self.state = shard;
            }
        }

        let Some(room) = self.state.room(&self.home.room) else { return };
        let queue = room.queue_at(room.last_effective());
        let mut facts = self.home.facts();
        facts.has_music = room.is_playing() && !queue.is_empty();
        if facts.has_music && facts.has_sound && self.heard.is_none() {
            self.heard = Some(self.secs_since_due());
        }

        // The room is paused until the start, so no request has played yet.
        if facts.has_music && self.lost_requests.is_none() {
            let is_lost = |track: &&TrackId| queue.iter().all(|entry| entry.track != **track);
            self.lost_requests = Some(facts.requests.iter().filter(is_lost).count());
        }
    }
}
