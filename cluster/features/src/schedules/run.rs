//! The leader fires the times that are due, and queues the announcements that repeat.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use jam_engine::error::api_error::ApiError;
use jam_engine::metrics::labels::ShortHash;
use jam_engine::time::leader_jobs::{Job, Leader, Needs};
use jam_engine::time::presence::Presence;
use jam_proto::error_code::{ErrorCode, ErrorKind};
use jam_proto::ids::RoomCode;
use jam_proto::phrase;
use jam_proto::phrase::Phrased;
use jam_proto::shard::Shard;
use jam_proto::wire::log::v1::change_schedule::Kind;
use jam_proto::wire::log::v1::log_entry::Op;
use jam_proto::wire::log::v1::{
    ChangeOrder, ChangeSchedule, FireTime, StoredTime, TimeMark, library_change,
};
use jam_proto::wire::v1::WeeklyTime;
use tokio::task::{AbortHandle, JoinSet};
use tokio::time::sleep;

use super::calendar::{self, Occurrence};
use super::follow::open_start_steps;
use super::music::ScheduledMusic;
use crate::changes::{Changes, NO_CALLER, operation};
use crate::library::queueing::{Queueing, is_temporary};
use crate::live::relay::Relay;

const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// The pause after a failure that may be temporary.
const BACKOFF: Duration = Duration::from_secs(5);
const MARK_TIMEOUT: Duration = Duration::from_secs(2);

/// Each room fires in a task of its own, one time after the other, so that a slow source holds up
/// no other room.
pub struct RunSchedules {
    music: ScheduledMusic,
    presence: Arc<Presence>,
    relay: Arc<Relay>,
    tasks: JoinSet<()>,
    running: BTreeMap<RoomCode, AbortHandle>,
    /// When the times were last checked. They become due only at full minutes.
    checked: Option<Checked>,
}

#[derive(Clone, Copy, PartialEq)]
struct Checked {
    term: u64,
    /// Minutes since 1970.
    minute: i64,
}

impl RunSchedules {
    pub fn new(music: ScheduledMusic, presence: Arc<Presence>, relay: Arc<Relay>) -> Self {
        Self {
            music,
            presence,
            relay,
            tasks: JoinSet::new(),
            running: BTreeMap::new(),
            checked: None,
        }
    }
}

impl Job for RunSchedules {
    const NEEDS: Needs = Needs::LeaseAndClock;

    fn interval(&self) -> Duration {
        POLL_INTERVAL
    }

    fn clean_up(&mut self) {
        while self.tasks.try_join_next().is_some() {
            // Its room may have another time that is due.
            self.checked = None;
        }
        self.running.retain(|_, task| !task.is_finished());
    }

    /// Starts a task for each room with a due time, which is checked once in each minute and term.
    /// Then proposes the next steps of scheduled starts, and the announcements that are due.
    async fn run(&mut self, leader: &Leader) {
        let term = leader.group.status().term;
        let state = leader.group.read(Shard::clone);
        if state.schedules().iter().next().is_none() {
            return;
        }

        let changes = self.music.queueing.changes.clone();
        let clips = state.schedules().due_clips(state.core(), state.evenings(), leader.clock.now());
        let now_unix = changes.people.now_unix();
        let steps = open_start_steps(&state, &self.presence, &self.relay, now_unix);

        let checked = Some(Checked { term, minute: now_unix.div_euclid(60) });
        if self.checked != checked {
            let music = self.music.clone();
            let presence = self.presence.clone();
            let finding = changes.compute(move || Firing::all(&music, &presence, &state, now_unix));
            // If this fails, the next round checks again.
            let Ok(due) = finding.await else { return };
            self.checked = checked;
            for firing in due {
                let tasks = &mut self.tasks;
                let running = self.running.entry(firing.room.clone());
                running.or_insert_with(|| tasks.spawn(firing.run_backlog(leader.clone())));
            }
        }

        for (room, seen) in steps {
            let op = change(&changes, &room, Kind::FollowStart(seen));
            if let Err(error) = changes.propose(op).await {
                tracing::debug!(%error, "could not follow a scheduled start");
                return;
            }
        }
        for (room, id) in clips {
            let op = change(&changes, &room, Kind::PlayDueClip(id));
            if let Err(error) = changes.propose(op).await {
                tracing::debug!(%error, "could not queue an announcement");
                return;
            }
        }
    }
}

/// One occurrence that is due.
#[derive(Clone)]
struct Firing {
    queueing: Queueing,
    music: ScheduledMusic,
    presence: Arc<Presence>,
    room: RoomCode,
    stored: StoredTime,
    time: WeeklyTime,
    due: Occurrence,
}

impl Firing {
    /// The earliest due occurrence of each room.
    fn all(
        music: &ScheduledMusic,
        presence: &Arc<Presence>,
        state: &Shard,
        now_unix: i64,
    ) -> Vec<Self> {
        let rooms = state.schedules().iter();
        rooms
            .filter_map(|(room, _)| Self::earliest(music, presence, state, room, now_unix))
            .collect()
    }

    /// Returns the firing of a room's earliest time, if that is due.
    fn earliest(
        music: &ScheduledMusic,
        presence: &Arc<Presence>,
        state: &Shard,
        room: &RoomCode,
        now_unix: i64,
    ) -> Option<Self> {
        let (stored, due) = calendar::earliest(state.schedules().schedule(room)?, now_unix)?;
        if due.due_unix > now_unix {
            return None;
        }

        Some(Self {
            queueing: music.queueing.clone(),
            music: music.clone(),
            presence: presence.clone(),
            room: room.clone(),
            stored: stored.clone(),
            time: stored.time.clone().unwrap_or_default(),
            due,
        })
    }

    /// Fires this occurrence, and then at once the room's later ones that are due. After an outage,
    /// the room would otherwise play on until its closing time is handled.
    async fn run_backlog(mut self, leader: Leader) {
        loop {
            self.clone().run(leader.clone()).await;
            let state = leader.group.read(Shard::clone);
            let now_unix = self.queueing.changes.people.now_unix();
            match Self::earliest(&self.music, &self.presence, &state, &self.room, now_unix) {
                Some(next) if next.due.due_unix > self.due.due_unix => self = next,
                _ => return,
            }
        }
    }

    /// Tries to fire until it succeeds, fails for good, or is too late. A failure is recorded as a
    /// miss.
    async fn run(self, leader: Leader) {
        // While this is empty, the log gives "too late" as the reason of the miss.
        let mut failure = Phrased::default();
        while self.late_secs() <= FireTime::LATE_SECS_MAX {
            if !has_majority(&leader).await {
                return;
            }
            let Err(error) = self.attempt().await else { return };
            if error.code() == ErrorCode::Stale {
                return;
            }

            // A music folder that is offline may come back, and so may a station.
            let may_return = matches!(error.code(), ErrorCode::NotCopied | ErrorCode::FetchFailed);
            if error.code() == ErrorCode::ItemUnknown && !self.time.has_station_or_mix() {
                failure =
                    phrase!(music_gone, "its music was deleted, is empty, or is no longer shared");
                break;
            }
            if !is_temporary(&error) && !may_return {
                failure = error.into();
                break;
            }
            if error.kind() == ErrorKind::Refused || error.code() == ErrorCode::Unavailable {
                failure = phrase!(kept_failing, "it kept failing for ten minutes: {error}")
                    .because(error.into());
            }
            sleep(BACKOFF).await;
        }
        self.give_up(failure).await;
    }

    async fn attempt(&self) -> Result<(), ApiError> {
        let changes = &self.queueing.changes;
        let by = changes
            .group
            .read(|state| state.schedules().scheduler_of(state.core(), &self.room, &self.stored))?;
        if self.time.list.is_empty() {
            return changes.commit(self.op(None, Phrased::default())).await.map(drop);
        }

        // Each attempt shuffles alike, and so finds the copy that an earlier one began.
        let seed = format!("{} {} {}", self.room, self.time.id, self.due.due_unix);
        let op = |list| self.op(list, Phrased::default());
        self.music.start(&self.room, &by, &self.time, seed, op).await
    }

    /// Commits that the time has failed and why, and logs a warning if that counts as a miss.
    async fn give_up(&self, failure: Phrased) {
        let outcome = self.queueing.changes.commit(self.op(None, failure)).await;
        let room = ShortHash::of_room(self.room.as_str());

        // A late pause or last song takes effect, and is no miss.
        let is_missed = self.queueing.changes.group.read(|state| {
            let miss =
                state.schedules().schedule(&self.room).and_then(|schedule| schedule.misses.last());
            miss.is_some_and(|miss| miss.time == self.time.id && miss.due_unix == self.due.due_unix)
        });

        match outcome {
            Ok(_) if !is_missed => {}
            Ok(_) => tracing::warn!(%room, time = self.time.id, "a scheduled time did not fire"),
            Err(error) => tracing::debug!(%room, %error, "could not record a missed time"),
        }
    }

    fn op(&self, list: Option<ChangeOrder>, failure: Phrased) -> Op {
        let changes = &self.queueing.changes;
        let fire = FireTime {
            id: self.time.id,
            version: self.stored.version,
            date: self.due.date,
            due_unix: self.due.due_unix,
            read_at: changes.clock.now().0,
            failure_phrase: failure.phrase.to_stored(),
            failure: failure.english,
            list,
            is_deserted: !self.presence.has_listeners(&self.room),
        };
        change(changes, &self.room, Kind::Fire(fire))
    }

    fn late_secs(&self) -> i64 {
        self.queueing.changes.people.now_unix() - self.due.due_unix
    }
}

/// Checks that a majority still answers, by committing a time mark. A lease outlasts the majority
/// by a moment. An entry that is proposed then would wait in the log, and fire after the outage.
async fn has_majority(leader: &Leader) -> bool {
    leader.has(RunSchedules::NEEDS)
        && leader.group.propose(Op::TimeMark(TimeMark {}), MARK_TIMEOUT).await.is_ok()
}

fn change(changes: &Changes, room: &RoomCode, kind: Kind) -> Op {
    let now_unix = changes.people.now_unix();
    let change = ChangeSchedule { room: room.to_string(), now_unix, kind: Some(kind) };
    operation(NO_CALLER, library_change::Kind::ChangeSchedule(change))
}
