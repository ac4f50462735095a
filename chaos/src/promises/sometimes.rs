//! Counts the situations that a batch of runs must reach at least sometimes. For example, a batch
//! that never lost a leader during a song proves nothing about that case.

use std::collections::BTreeMap;

use jam_proto::shard::Outcome;
use jam_proto::wire::log::v1::log_entry::Op;
use serde::Serialize;

use super::hearing;
use super::replay::Replay;
use super::verdict::Verdict;
use crate::history::{History, Sound, Stop, What};

/// A listener heard a song, or a part of one.
pub const MUSIC_HEARD: &str = "music heard";
/// The leader changed.
pub const LEADER_CHANGED: &str = "leader changed";
/// The leader changed while a song was playing.
pub const LEADER_CHANGED_IN_MID_SONG: &str = "leader changed in mid-song";
/// A lagging node installed another node's snapshot.
pub const SNAPSHOT_INSTALLED: &str = "snapshot installed";
/// A command entered the log a second time, and did not affect its room again.
pub const RETRY_DEDUPLICATED: &str = "retry deduplicated";
/// A command was rejected because its room had changed in the meantime.
pub const CONFLICT: &str = "conflict";
/// Shared time could not be continued, so a new clock epoch began.
pub const EPOCH_BUMPED: &str = "epoch bumped";
/// A listener played through a leader change without disruption.
pub const PLAYED_ON: &str = "played on through a leader change";
/// A listener left a node that was cut off or late for one that was up to date.
pub const LEFT_OUTDATED_NODE: &str = "listener left an outdated node";
/// A node that lost its disk was replaced.
pub const NODE_REPLACED: &str = "node replaced after losing its disk";
/// A log entry removed the node of a node id.
pub const NODE_REMOVED: &str = "node removed";
/// A log entry reserved a node id for a new node.
pub const NODE_ADDED: &str = "node added";
/// An edge began to follow the log.
pub(crate) const EDGE_STARTED: &str = "edge started";
/// A song was queued that no majority of the voters had cached.
pub(crate) const EVICTED_SONG_QUEUED: &str = "evicted song queued";
/// An operator changed where songs are kept.
pub(crate) const SONGS_MOVED: &str = "songs-home changed";
/// A node reported that it is drained.
pub const NODE_DRAINED: &str = "node drained";
/// The feature level rose above an earlier level that the log had set.
pub const UPGRADED: &str = "feature level raised after an upgrade";
/// A disk fault stalled a node's log, and the same process later resumed it.
pub const LOG_RESUMED: &str = "a stalled log went on without a restart";
/// A song's file was damaged on one node, and every node served the song whole in the end.
pub const SONG_REPAIRED: &str = "song repaired";
/// A node's certificate files were replaced by invalid ones, and it kept using the old certificate.
pub const CERTIFICATE_REFUSED: &str = "a wrong certificate changed nothing";
/// A node used a certificate until it expired, and reported that.
pub const CERTIFICATE_EXPIRED: &str = "a certificate expired";
/// The answer to a token refresh was lost, and repeating the request returned a token.
pub const ROTATION_REPEATED: &str = "token rotation repeated";
/// A refresh token was reused after its successor, which revoked its device.
pub const THEFT_NOTICED: &str = "stolen token noticed";
/// A node without a quorum allowed a read with a token that it had reported as expired.
pub const READ_IN_GRACE: &str = "expired token read without a quorum";
/// A person who was kicked or banned tried to enter the room, and was refused.
pub const KEPT_OUT: &str = "kicked person kept out";
/// A vote was accepted.
pub const VOTED: &str = "vote taken";
/// A new cluster was founded from a backup.
pub const BACKUP_RESTORED: &str = "backup restored";
/// A backup was refused or interrupted.
pub const BACKUP_FAILED: &str = "backup failed";
/// A web page was sent its room.
pub const PAGE_SERVED: &str = "page sent its room";

/// Counts the damaged song files whose song every node later served intact.
fn count_repaired_songs(history: &History) -> usize {
    let mut damaged: Vec<&str> = Vec::new();
    let mut intact: BTreeMap<String, bool> = BTreeMap::new();
    for record in &history.records {
        match &record.what {
            What::Damaged { what, .. } if what.starts_with("songs/") => damaged.push(what),
            What::Fetched { track, wrong, .. } => {
                *intact.entry(track.to_string()).or_insert(true) &= wrong.is_none();
            }
            _ => {}
        }
    }

    let is_repaired =
        |what: &&&str| intact.iter().any(|(name, intact)| *intact && what.contains(name));
    damaged.iter().filter(is_repaired).count()
}

/// How often each situation occurred, in one run or in many. Situations that the ordinary records
/// show are derived from them. The others are counted from [`What::Sometimes`] records.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize)]
pub struct Counters(BTreeMap<String, u64>);

impl Counters {
    /// Counts the situations in a history. `replay` must be the replay of the same history.
    pub fn of(history: &History, replay: &Replay<'_>) -> Self {
        let mut counters = Self::default();
        let wiped = counters.count_records(history);
        counters.count_steps(replay, wiped);

        for _ in 0..count_repaired_songs(history) {
            counters.add(SONG_REPAIRED);
        }
        for _ in 0..hearing::played_through(history, replay) {
            counters.add(PLAYED_ON);
        }
        counters
    }

    /// Counts the situations that the records show. Returns whether any node lost its disk.
    fn count_records(&mut self, history: &History) -> bool {
        let mut leader = None;
        let mut applied: BTreeMap<u64, u64> = BTreeMap::new();
        let mut wiped = false;

        for record in &history.records {
            match &record.what {
                What::Sometimes { name } if !record.what.is_note() => self.add(name),
                What::Leads { node, .. } => {
                    let before = leader.replace(*node);
                    if before.is_some_and(|before| before != *node) {
                        self.add(LEADER_CHANGED);
                    }
                }
                What::Applied { node, index, .. } => {
                    let applied = applied.entry(*node).or_default();
                    *applied = (*applied).max(*index);
                }
                // After a start, a node installs its own snapshot of entries that it had already
                // applied. That does not count.
                What::Installed { node, index, .. }
                    if applied.get(node).is_none_or(|applied| applied < index) =>
                {
                    self.add(SNAPSHOT_INSTALLED);
                }
                What::Heard(stretch) if matches!(stretch.sound, Sound::Song { .. }) => {
                    self.add(MUSIC_HEARD);
                }
                What::Started { node, .. } if jam_proto::node_id::is_edge(*node) => {
                    self.add(EDGE_STARTED)
                }
                What::Stopped { how: Stop::Wiped, .. } => wiped = true,
                _ => {}
            }
        }
        wiped
    }

    /// Counts the situations that the log shows. `wiped` says whether any node lost its disk.
    fn count_steps(&mut self, replay: &Replay<'_>, wiped: bool) {
        let mut epoch = None;
        let mut leader = None;
        let mut level = None;

        for step in replay.steps() {
            match &step.op {
                Some(Op::ClockEpoch(opened)) => {
                    if epoch.replace(opened.epoch).is_some_and(|before| before < opened.epoch) {
                        self.add(EPOCH_BUMPED);
                    }
                    let changed =
                        leader.replace(opened.node).is_some_and(|before| before != opened.node);
                    if changed && step.mid_song {
                        self.add(LEADER_CHANGED_IN_MID_SONG);
                    }
                }
                Some(Op::ReplaceNode(_)) if wiped => self.add(NODE_REPLACED),
                Some(Op::RemoveNode(_)) if step.outcome == Outcome::Vacant => {
                    self.add(NODE_REMOVED)
                }
                Some(Op::AddNode(_)) => self.add(NODE_ADDED),
                Some(Op::RaiseLevel(raise)) => {
                    if level.is_some_and(|before| before < raise.level) {
                        self.add(UPGRADED);
                    }
                    level = level.max(Some(raise.level));
                }
                _ => {}
            }

            let rejected = step.reply().and_then(|reply| reply.rejection);
            let is_conflict = |code: &str| matches!(code, "not_current" | "already_skipped");
            if rejected.is_some_and(|rejection| is_conflict(&rejection.code)) {
                self.add(CONFLICT);
            }
        }

        for (_, _, step_indexes) in replay.commands() {
            let reached =
                step_indexes.iter().filter(|&&index| replay.steps()[index].reached_the_room());
            for _ in reached.skip(1) {
                self.add(RETRY_DEDUPLICATED);
            }
        }
    }

    fn add(&mut self, name: &str) {
        *self.0.entry(name.to_owned()).or_default() += 1;
    }

    /// Adds the counts of another run.
    pub fn merge(&mut self, other: &Self) {
        for (name, count) in &other.0 {
            *self.0.entry(name.clone()).or_default() += count;
        }
    }

    /// How often each situation occurred, by name.
    pub fn iter(&self) -> impl Iterator<Item = (&str, u64)> {
        self.0.iter().map(|(name, count)| (name.as_str(), *count))
    }

    /// Checks that each `wanted` situation occurred at least once. Otherwise the verdict is
    /// inconclusive.
    pub fn check(&self, wanted: &[&str]) -> Verdict {
        let missing = wanted.iter().filter(|&&name| !self.0.contains_key(name));
        let why: Vec<String> = missing.map(|name| format!("never reached: {name}")).collect();
        if why.is_empty() {
            Verdict::Held { checked: wanted.len() }
        } else {
            Verdict::Inconclusive(why)
        }
    }
}

#[cfg(test)]
mod tests {
    use jam_proto::command::Command;
    use jam_proto::ids::EntryId;

    use super::super::story::{Story, TRACK};
    use super::*;

    #[test]
    fn the_situations_of_a_run_are_counted() {
        let mut story = Story::begin();
        let command =
            story.next("ann", Command::Enqueue { track: TRACK, next: false, title: String::new() });
        story.send("ann", &command);
        story.commit_command(&command);
        story.commit_command(&command);
        story.play("bob");
        story.wait_ms(2000);
        story.isolate(3);
        story.elect(2);
        story.install(3);
        story.submit("bob", Command::Skip { entry: EntryId(1) });
        story.submit("ann", Command::Skip { entry: EntryId(1) });
        story.note(What::Sometimes { name: "disk full".to_owned() });

        let mut counters = Counters::of(&story.history, &Replay::of(&story.history));
        let quiet = Story::begin();
        let none = Counters::of(&quiet.history, &Replay::of(&quiet.history));
        assert_eq!(none, Counters::default());
        counters.merge(&counters.clone());

        let counted: Vec<_> = counters.iter().collect();
        let wanted = [
            CONFLICT,
            "disk full",
            LEADER_CHANGED,
            LEADER_CHANGED_IN_MID_SONG,
            RETRY_DEDUPLICATED,
            SNAPSHOT_INSTALLED,
        ];
        assert_eq!(counted, wanted.map(|name| (name, 2)));
        counters.check(&wanted).assert_held();
        counters.check(&[CONFLICT, EPOCH_BUMPED]).assert_open("never reached: epoch bumped");
    }
}
