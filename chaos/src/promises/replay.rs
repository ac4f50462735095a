//! Reconstructs the committed log of a run and the rooms that result from it. This is the model
//! that nodes and clients are compared with.
//!
//! The log is merged from the entries that all nodes applied, and is replayed by the same [`Shard`]
//! that the nodes run. So a rule that the shard itself could break, such as applying nothing twice
//! or assigning rising stamps, must be checked independently of what the shard reports.

use std::collections::{BTreeMap, BTreeSet};

use jam_proto::command::Rejection;
use jam_proto::event::Event;
use jam_proto::level::{self, FeatureLevel};
use jam_proto::shard::{Outcome, Shard};
use jam_proto::time::SharedTime;
use jam_proto::wire::log::v1::log_entry::Op;
use jam_proto::wire::log::v1::{LogBatch, LogEntry, RoomCommand};
use jam_proto::wire::v1::{self, RoomSnapshot, SubmitReply};
use prost::Message;

use crate::history::{Answer, Digest, Entry, Got, History, Request, What};

/// The log as the nodes applied it, and its replay.
#[derive(Debug, Default)]
pub struct Replay<'a> {
    log: BTreeMap<u64, Committed<'a>>,
    changed: Vec<Changed>,
    steps: Vec<Step>,
    /// By session and command number: the indexes of the command's steps.
    commands: BTreeMap<(Vec<u8>, u64), Vec<usize>>,
    rooms: BTreeMap<String, RoomReplay>,
    digests: BTreeMap<u64, Digest>,
    /// Why the replay stopped before the end of the log, if it did.
    open: Option<String>,
}

/// An entry of the log.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Committed<'a> {
    /// The term that it was proposed in.
    pub term: u64,
    /// The entry's content.
    pub entry: &'a Entry,
    /// The record that first applied it.
    pub record: usize,
}

/// A log index at which two different entries were applied.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Changed {
    /// Log index.
    pub index: u64,
    /// The record of the earlier entry.
    pub before: usize,
    /// The record of the later entry.
    pub after: usize,
}

/// The effect of one `LogEntry` of a batch. The order of the steps is the cluster's total order.
#[derive(Debug)]
pub struct Step {
    /// Log index of its batch.
    pub index: u64,
    /// The record that applied the batch first.
    pub record: usize,
    /// Its stamp, in flicks.
    pub stamp: i64,
    /// Its operation, if it has one.
    pub op: Option<Op>,
    /// The result of applying it.
    pub outcome: Outcome,
    /// The events that it caused, as pairs of room code and revision.
    pub events: Vec<(String, u64)>,
    /// Whether any room was playing a song just before it. This is set only for clock epochs.
    pub mid_song: bool,
}

/// The history of one room over the whole log.
#[derive(Debug, Default)]
pub struct RoomReplay {
    /// By revision: the event that created it, and the index of that event's step.
    pub events: BTreeMap<u64, (v1::Event, usize)>,
    /// The room's digest at each revision that a read or a watcher saw.
    pub digests: BTreeMap<u64, Digest>,
}

impl<'a> Replay<'a> {
    /// Merges the log from a history, and replays it up to its first hole.
    pub fn of(history: &'a History) -> Self {
        let mut replay = Self::default();
        for (record, what) in history.records.iter().map(|record| &record.what).enumerate() {
            if let What::Applied { index, term, entry, .. } = what {
                replay.commit(*index, Committed { term: *term, entry, record });
            }
        }

        let wanted = WantedDigests::of(history);
        let mut shard = Shard::default();
        let log: Vec<(u64, Committed<'a>)> =
            replay.log.iter().map(|(&at, &entry)| (at, entry)).collect();

        // Raft's log begins with the first membership, which affects no room. Jam's has it at index
        // 0.
        let begin = log.first().map_or(0, |(first, _)| (*first).min(1));
        for (expected, (index, committed)) in (begin..).zip(log) {
            if index != expected {
                let missing = index - 1;
                replay.open = Some(format!(
                    "no node's record holds the log from {expected} to {missing}, so it is not known what follows"
                ));
                break;
            }
            if !replay.apply(&mut shard, index, committed, &wanted) {
                replay.open = Some(format!("log entry {index} can't be decoded"));
                break;
            }
        }
        replay
    }

    /// Adds an applied entry to the log. A different entry at a known index is the one that
    /// prevailed, so it replaces the old entry and all entries after it.
    fn commit(&mut self, index: u64, committed: Committed<'a>) {
        match self.log.get(&index) {
            Some(known) if (known.term, known.entry) == (committed.term, committed.entry) => return,
            Some(known) => {
                self.changed.push(Changed { index, before: known.record, after: committed.record });
                self.log.split_off(&index);
            }
            None => {}
        }
        self.log.insert(index, committed);
    }

    /// Applies one Raft entry to the shard. Returns false if it cannot be decoded or needs an
    /// unknown feature level.
    fn apply(
        &mut self,
        shard: &mut Shard,
        index: u64,
        committed: Committed<'_>,
        wanted: &WantedDigests,
    ) -> bool {
        if let Entry::Batch(bytes) = committed.entry {
            let Ok(batch) = LogBatch::decode(bytes.0.as_slice()) else { return false };
            for entry in batch.entries {
                if level::check_entry(&entry, FeatureLevel::CURRENT).is_err() {
                    return false;
                }
                self.step(shard, index, committed, entry, wanted);
            }
        }

        if wanted.digests.contains(&index) {
            self.digests.insert(index, Digest::of_shard(shard));
        }
        true
    }

    /// Applies one entry of a batch, and records its effects as a step.
    fn step(
        &mut self,
        shard: &mut Shard,
        index: u64,
        Committed { term, record, .. }: Committed<'_>,
        entry: LogEntry,
        wanted: &WantedDigests,
    ) {
        let mid_song = matches!(entry.op, Some(Op::ClockEpoch(_)))
            && is_any_room_playing(shard, entry.proposed_stamp);
        let applied = shard.apply(term, &entry);

        let step_index = self.steps.len();
        let mut events = Vec::new();
        for (code, new_events) in &applied.events {
            let room = self.rooms.entry(code.as_str().to_owned()).or_default();
            for event in new_events {
                let revision = event.revision.0;
                room.events.insert(revision, (Event::to_wire(event), step_index));
                events.push((code.as_str().to_owned(), revision));
            }

            let revision = shard.room(code).map_or(0, |room| room.revision().0);
            if wanted.rooms.contains(&(code.as_str().to_owned(), revision))
                && let Some(now) = shard.room(code)
            {
                room.digests.insert(revision, Digest::of_room(now));
            }
        }

        if let Some(Op::Command(command)) = &entry.op {
            let key = (command.session.clone(), command.number);
            self.commands.entry(key).or_default().push(step_index);
        }

        let stamp = shard.last_stamp().0;
        let outcome = applied.outcome;
        self.steps.push(Step { index, record, stamp, op: entry.op, outcome, events, mid_song });
    }

    /// The log by index, as far as the history contains it.
    pub fn log(&self) -> &BTreeMap<u64, Committed<'a>> {
        &self.log
    }

    /// Indexes that changed after they were applied.
    pub fn changed(&self) -> &[Changed] {
        &self.changed
    }

    /// The steps in log order, up to the first hole.
    pub fn steps(&self) -> &[Step] {
        &self.steps
    }

    /// The indexes in [`Self::steps()`] of one command of a session, including its retries.
    pub fn command(&self, session: &[u8], number: u64) -> &[usize] {
        self.commands.get(&(session.to_vec(), number)).map_or(&[], Vec::as_slice)
    }

    /// All commands, each as its session, its number and the indexes of its steps.
    pub fn commands(&self) -> impl Iterator<Item = (&[u8], u64, &[usize])> {
        self.commands
            .iter()
            .map(|((session, number), steps)| (session.as_slice(), *number, steps.as_slice()))
    }

    /// A room by its code.
    pub fn room(&self, code: &str) -> Option<&RoomReplay> {
        self.rooms.get(code)
    }

    /// All rooms, by code.
    pub fn rooms(&self) -> impl Iterator<Item = (&str, &RoomReplay)> {
        self.rooms.iter().map(|(code, room)| (code.as_str(), room))
    }

    /// The digest of the state at a log index for which some node recorded one.
    pub fn digest(&self, index: u64) -> Option<Digest> {
        self.digests.get(&index).copied()
    }

    /// Why the log could not be replayed to its end, or `None` if the replay is complete.
    pub fn open(&self) -> Option<&str> {
        self.open.as_deref()
    }
}

/// Simulates bugs that the shard does not have, to test the checkers.
#[cfg(test)]
impl Replay<'_> {
    /// Makes each retry repeat the effects of the first attempt.
    pub fn repeat_effects(&mut self) {
        for step_indexes in self.commands.values() {
            for &step_index in &step_indexes[1..] {
                self.steps[step_index].events = self.steps[step_indexes[0]].events.clone();
            }
        }
    }

    /// Attributes a room's event to the entry that caused the previous event.
    pub fn join_events(&mut self, room: &str, revision: u64) {
        if let Some(room) = self.rooms.get_mut(room) {
            let (_, before) = room.events[&(revision - 1)];
            room.events.entry(revision).and_modify(|(_, step)| *step = before);
        }
    }

    /// The steps, for a test to corrupt.
    pub fn steps_mut(&mut self) -> &mut Vec<Step> {
        &mut self.steps
    }
}

impl Step {
    /// The command, if it is one.
    pub fn command(&self) -> Option<&RoomCommand> {
        match &self.op {
            Some(Op::Command(command)) => Some(command),
            _ => None,
        }
    }

    /// The reply to the command's sender, if this step is a command.
    pub fn reply(&self) -> Option<SubmitReply> {
        match &self.outcome {
            Outcome::Command(reply) if self.command().is_some() => Some(reply.to_wire()),
            _ => None,
        }
    }

    /// Whether the room validated the command. Otherwise its session rejected it first, and nothing
    /// can have changed.
    pub fn reached_the_room(&self) -> bool {
        self.reply().is_some_and(|reply| reached_the_room(&reply))
    }
}

/// Whether this reply comes from the room, and is not a rejection by the session.
pub(super) fn reached_the_room(reply: &SubmitReply) -> bool {
    let rejection = reply.rejection.as_ref().map(Rejection::from_wire);
    rejection.is_none_or(|rejection| !rejection.is_by_session())
}

impl RoomReplay {
    /// The room's revision once `step` was applied.
    pub fn revision_after(&self, step: usize) -> u64 {
        // Revisions rise with the steps, so a binary search finds it.
        let mut low = 0;
        let mut high = self.last();
        while low < high {
            let middle = low + (high - low).div_ceil(2);
            match self.events.get(&middle) {
                Some((_, at)) if *at <= step => low = middle,
                _ => high = middle - 1,
            }
        }
        low
    }

    /// The room's last revision, or 0 if it was never created.
    pub fn last(&self) -> u64 {
        self.events.last_key_value().map_or(0, |(revision, _)| *revision)
    }
}

fn is_any_room_playing(shard: &Shard, now: i64) -> bool {
    let now = SharedTime(now).max(shard.last_stamp());
    shard.rooms().any(|(_, room)| {
        let sounding = room.at(now);
        sounding.playing && sounding.entry.is_some()
    })
}

/// The room revisions and log indexes whose state a history reports. Only these need digests.
struct WantedDigests {
    rooms: BTreeSet<(String, u64)>,
    digests: BTreeSet<u64>,
}

impl WantedDigests {
    fn of(history: &History) -> Self {
        let mut wanted = Self { rooms: BTreeSet::new(), digests: BTreeSet::new() };
        let mut asked: BTreeMap<u64, &str> = BTreeMap::new();

        for record in &history.records {
            match &record.what {
                What::Invoked { op, request: Request::Read { room }, .. } => {
                    asked.insert(*op, room);
                }
                What::Answered { op, answer: Answer::Room { revision, .. } } => {
                    if let Some(room) = asked.get(op) {
                        wanted.rooms.insert(((*room).to_owned(), *revision));
                    }
                }
                What::Watched { got: Got::Snapshot(bytes), .. } => {
                    if let Ok(room) = RoomSnapshot::decode(bytes.0.as_slice()) {
                        wanted.rooms.insert((room.code, room.revision));
                    }
                }
                What::Digest { index, .. } => {
                    wanted.digests.insert(*index);
                }
                _ => {}
            }
        }
        wanted
    }
}
