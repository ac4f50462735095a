//! An alarm falls due in a household. Its speaker may be away or lent, requests may wait, the room
//! may have a new owner, and the leader may die.

use std::collections::BTreeSet;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use jam_proto::ids::{RoomCode, TrackId};
use jam_proto::shard::Shard;

use super::super::{Scene, audience};
use super::{people, set_date_before, speaker};
use crate::history::seed::Stream;
use crate::promises::schedules::Start;
use crate::sim::plan::{Fault, FaultKind, OFFICE, listener_name};

/// 07:00 UTC on a day of 2030.
pub(super) const DUE_UNIX: u64 = 1_901_170_800;
/// Enough to set the household up, and for the cluster to notice that a speaker has gone.
const DUE_AFTER: Duration = Duration::from_secs(25);
/// A start that nobody plays is reported after 20 s, and an election may come before that.
const SETTLE_SECS: f64 = 30.0;

/// What a seed draws.
#[derive(Clone, Debug)]
pub(super) struct Case {
    pub nodes: u64,
    /// Otherwise the alarm has to wake `jam host`.
    pub names_speaker: bool,
    pub loan: Loan,
    pub requests: usize,
    /// The last song puts all requests but the current one aside.
    pub calls_last_song: bool,
    pub hands_over: bool,
    /// Seconds after the time is due, as are the next two.
    pub speaker_leaves: Option<f64>,
    pub speaker_returns: Option<f64>,
    pub leader_dies: Option<f64>,
}

/// What a housemate does with the speaker before the alarm.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Loan {
    None,
    Paused,
    Playing,
}

impl Case {
    fn draw(seed: u64) -> Self {
        let mut draws = Stream::new(seed, "household");
        let nodes = if draws.one_in(2) { 3 } else { 1 };
        // Within six seconds of the time, the cluster still lists the speaker.
        let speaker_leaves = draws.one_in(2).then(|| -1.0 - draws.below(10) as f64);
        let returns = speaker_leaves.is_some() && !draws.one_in(3);
        let loses_leader = nodes == 3 && draws.one_in(2);
        Self {
            nodes,
            names_speaker: draws.one_in(2),
            loan: [Loan::None, Loan::Paused, Loan::Playing][(seed % 3) as usize],
            requests: draws.below(4) as usize,
            calls_last_song: draws.one_in(2),
            hands_over: seed % 12 == 11,
            speaker_leaves,
            speaker_returns: returns.then(|| draws.within(1..=80) as f64),
            leader_dies: loses_leader.then(|| draws.within(-2_000..=3_000) as f64 / 1e3),
        }
    }

    /// Whether nothing keeps the alarm from its speaker.
    fn can_be_heard(&self) -> bool {
        let is_gone = self.speaker_leaves.is_some() && self.speaker_returns.is_none();
        // A restart ends a loan, and the owner's time takes a speaker that it names.
        let is_busy =
            self.loan == Loan::Playing && !self.names_speaker && self.speaker_leaves.is_none();
        !is_gone && !is_busy && !self.hands_over
    }
}

/// What the household's machines and the run share.
#[derive(Clone)]
pub(super) struct Home {
    pub room: RoomCode,
    facts: Arc<Mutex<Facts>>,
}

#[derive(Default)]
pub(super) struct Facts {
    /// The access token of the speaker's owner, once she has one.
    pub token: Option<String>,
    pub requests: Vec<TrackId>,
    pub is_set_up: bool,
    /// The speaker has taken the sound of the alarm's room.
    pub has_sound: bool,
    /// By the newest state of any node. A real player would learn it from its room's events.
    pub has_music: bool,
}

impl Home {
    pub fn facts(&self) -> MutexGuard<'_, Facts> {
        self.facts.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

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

    let schedule = run.state.schedule(&run.home.room).context("the schedule is gone")?;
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
        let home = Home { room: scene.context.rooms[1].clone(), facts: Arc::default() };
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
