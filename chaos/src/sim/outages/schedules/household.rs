//! An alarm falls due in a household. Its speaker may be away or lent, requests may wait, the room
//! may have a new owner, and the leader may die.

use std::collections::BTreeSet;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use jam_proto::ids::TrackId;
use jam_proto::shard::Shard;

use super::super::{Scene, audience};
use super::case::{Case, DUE_UNIX, Home};
use super::{people, set_date_before, speaker};
use crate::promises::schedules::Start;
use crate::sim::plan::{Fault, FaultKind, OFFICE, listener_name};

/// Enough to set the household up, and for the cluster to notice that a speaker has gone.
const DUE_AFTER: Duration = Duration::from_secs(25);
/// A start that nobody plays is reported after 20 s, and an election may come before that.
const SETTLE_SECS: f64 = 30.0;

pub(super) fn simulate(seed: u64) -> Result<String> {
    let case = Case::draw(seed);
    let start = play(seed, &case).with_context(|| format!("{case:?}"))?;
    start.check().with_context(|| format!("{case:?}"))?;
    Ok(match start.heard {
        Some(secs) => format!("held: {case:?}; it was heard at {secs:.1} s"),
        None => format!("held: {case:?}; it was reported as missed"),
    })
}

fn play(seed: u64, case: &Case) -> Result<Start> {
    let one_song = |_: &_| audience::long_songs().into_iter().take(1).collect();
    let mut run = Run::start(Scene::with_queue(seed, case.nodes, one_song)?, case)?;

    let mut steps = Vec::new();
    steps.extend(case.speaker_leaves.map(|secs| (secs, Step::SpeakerLeaves)));
    steps.extend(case.speaker_returns.map(|secs| (secs, Step::SpeakerReturns)));
    steps.extend(case.leader_dies.map(|secs| (secs, Step::LeaderDies)));
    steps.push((0.0, Step::Due));
    steps.sort_by(|(one, _), (other, _)| one.total_cmp(other));
    for (secs, step) in steps {
        run.pass_until(secs)?;
        ensure!(run.home.facts().is_set_up, "the household was not set up in time");
        run.take(step)?;
    }
    run.pass_until(run.secs() + SETTLE_SECS)?;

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
enum Step {
    Due,
    SpeakerLeaves,
    SpeakerReturns,
    LeaderDies,
}

/// A scene, and what its most advanced node has applied.
struct Run {
    scene: Scene,
    home: Home,
    due_ns: i64,
    index: u64,
    state: Shard,
    heard: Option<f64>,
    /// Counted when the music begins.
    lost_requests: Option<usize>,
}

impl Run {
    fn start(mut scene: Scene, case: &Case) -> Result<Self> {
        let due_ns = set_date_before(&scene, DUE_UNIX, DUE_AFTER)?;
        let home = Home::new(scene.context.rooms[1].clone());
        let world = scene.hosts.machine(OFFICE).world();
        let set_up = people::set_up(world, scene.context.clone(), case.clone(), home.clone());
        scene.hosts.start(OFFICE, set_up)?;

        let state = Shard::default();
        let mut run =
            Self { scene, home, due_ns, index: 0, state, heard: None, lost_requests: None };
        run.start_speaker(1)?;
        Ok(run)
    }

    fn take(&mut self, step: Step) -> Result<()> {
        match step {
            Step::Due => {}
            Step::SpeakerLeaves => {
                self.scene.hosts.kill(&listener_name(1));
                self.home.facts().has_sound = false;
            }
            Step::SpeakerReturns => self.start_speaker(2)?,
            Step::LeaderDies => {
                let kind = FaultKind::Kill { nodes: BTreeSet::from([self.state.epoch().node]) };
                let fault = Fault { at_ms: 0, until_ms: 0, kind };
                self.scene.director.break_it(&mut self.scene.hosts, 1, &fault)?;
            }
        }
        Ok(())
    }

    fn start_speaker(&mut self, run: u64) -> Result<()> {
        let machine = listener_name(1);
        let world = self.scene.hosts.machine(&machine).world();
        let speaker = speaker::run(world, self.scene.context.clone(), self.home.clone(), run);
        self.scene.hosts.start(&machine, speaker)
    }

    /// Since the time was due.
    fn secs(&self) -> f64 {
        (self.scene.time.now_ns() - self.due_ns) as f64 / 1e9
    }

    fn pass_until(&mut self, secs: f64) -> Result<()> {
        while self.secs() < secs {
            self.scene.hosts.step()?;
            self.look();
        }
        Ok(())
    }

    fn look(&mut self) {
        for node in &self.scene.nodes {
            let newer =
                node.look(|index, state| (index > self.index).then(|| (index, state.clone())));
            if let Some((index, state)) = newer.flatten() {
                self.index = index;
                self.state = state;
            }
        }

        let Some(room) = self.state.room(&self.home.room) else { return };
        let queue = room.queue_at(room.last_effective());
        let mut facts = self.home.facts();
        facts.has_music = room.is_playing() && !queue.is_empty();
        if facts.has_music && facts.has_sound && self.heard.is_none() {
            self.heard = Some(self.secs());
        }

        // The room is paused until the start, so no request has played yet.
        if facts.has_music && self.lost_requests.is_none() {
            let is_lost = |track: &&TrackId| queue.iter().all(|entry| entry.track != **track);
            self.lost_requests = Some(facts.requests.iter().filter(is_lost).count());
        }
    }
}
