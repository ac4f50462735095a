//! Removes the names of deleted people, and erased playlists, from the snapshot and the log.
//!
//! Nothing is stored about what has been erased, because the log shows it. A removal after the last
//! snapshot is applied again at each start, and so becomes due again. An earlier one is not in the
//! snapshot, so only the log entries before that need to be purged.

use std::sync::{Arc, Mutex};
use std::time::Duration;

use jam_engine::group::shard::Group;
use jam_engine::raft::observer::{AppliedEntry, ApplyObserver, Payload};
use jam_engine::task::lock;
use jam_engine::task::poll;
use jam_proto::shard::Shard;
use jam_proto::time::{Flicks, SharedTime};
use jam_proto::wire::log::v1::log_entry::Op;
use jam_proto::wire::log::v1::people_change::Kind;
use jam_proto::wire::log::v1::{LogBatch, LogEntry};
use prost::Message;
use tokio::time::sleep;

const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// A snapshot of a large state is much work, and anybody with an account can have somebody deleted.
const PAUSE_AFTER_ERASURE: Duration = Duration::from_secs(600);
/// How long a removal that nobody asked for waits, by the log's timestamps. An idle leader commits
/// one every hour, so the erasure follows within a day, and at a time when the disk is awake.
const EXPIRY_DELAY: Flicks = Flicks::from_secs(23 * 3600);

/// Follows the removals that this node applies. It must observe the log from the node's start on.
#[derive(Default)]
pub struct Erasure {
    progress: Mutex<Progress>,
}

#[derive(Default)]
struct Progress {
    removals: Removals,
    /// The timestamp of the log from which an erasure is due.
    due: Option<SharedTime>,
}

/// How many people and playlists have been removed since the cluster was founded.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
struct Removals {
    people: u64,
    playlists: u64,
}

impl Removals {
    fn of(state: &Shard) -> Self {
        Self { people: state.people().forgotten(), playlists: state.playlists().trash().erasures() }
    }
}

impl Progress {
    /// Makes an erasure due at this time, unless one is due earlier.
    fn schedule(&mut self, due: SharedTime) {
        self.due = Some(self.due.map_or(due, |earlier| earlier.min(due)));
    }
}

impl Erasure {
    /// Erases what is due, for as long as the node runs.
    pub async fn run(self: Arc<Self>, group: Group) {
        poll::pause(POLL_INTERVAL).await;
        if group.read(Removals::of) != Removals::default()
            && let Err(error) = group.purge_to_snapshot().await
        {
            tracing::warn!(%error, "the log may still have a name that was deleted");
        }

        loop {
            if let Some(due) = self.take_due(group.read(Shard::last_stamp)) {
                if let Err(error) = group.snapshot_and_purge().await {
                    tracing::warn!(%error, "the log still has a name that was deleted");
                    lock(&self.progress).schedule(due);
                }
                sleep(PAUSE_AFTER_ERASURE).await;
            }
            poll::pause(POLL_INTERVAL).await;
        }
    }

    /// Takes the scheduled erasure if it is due at this timestamp of the log.
    fn take_due(&self, last_stamp: SharedTime) -> Option<SharedTime> {
        lock(&self.progress).due.take_if(|due| *due <= last_stamp)
    }
}

impl ApplyObserver for Erasure {
    fn applied(&self, entry: &AppliedEntry<'_>, state: &Shard) {
        let removals = Removals::of(state);
        let mut progress = lock(&self.progress);
        let before = std::mem::replace(&mut progress.removals, removals);
        if removals == before {
            return;
        }

        let is_requested = removals.playlists != before.playlists || has_request(&entry.payload);
        let delay = if is_requested { Flicks::ZERO } else { EXPIRY_DELAY };
        progress.schedule(state.last_stamp() + delay);
    }

    /// A leader's snapshot replaces this node's snapshot and log, so nothing is left to erase.
    fn snapshot_installed(&self, _term: u64, _index: u64, state: &Shard) {
        *lock(&self.progress) = Progress { removals: Removals::of(state), due: None };
    }
}

/// Whether a log entry may have asked for a deletion.
fn has_request(payload: &Payload<'_>) -> bool {
    let Payload::Batch(bytes) = payload else { return false };
    // An unreadable batch counts as a request, so that no erasure is delayed by it.
    let Ok(batch) = LogBatch::decode(*bytes) else { return true };
    batch.entries.iter().any(is_request)
}

/// Whether an operation may ask for a deletion. A guest who logs out is deleted.
fn is_request(entry: &LogEntry) -> bool {
    let Some(Op::People(change)) = &entry.op else { return false };
    matches!(
        change.kind,
        Some(
            Kind::Forget(_)
                | Kind::ForgetUnverified(_)
                | Kind::EndDevice(_)
                | Kind::EndAllDevices(_)
        )
    )
}

#[cfg(test)]
mod tests {
    use jam_proto::level::FeatureLevel;
    use jam_proto::people::Actor;
    use jam_proto::wire::log::v1::{Admit, People, PlaylistsSnapshot, ShardSnapshot};

    use super::*;

    fn hour(hours: i64) -> SharedTime {
        SharedTime(Flicks::from_secs(hours * 3600).0)
    }

    fn state(last_stamp: SharedTime, removals: Removals) -> Shard {
        let snapshot = ShardSnapshot {
            level: FeatureLevel::CURRENT.0,
            last_stamp: last_stamp.0,
            people: Some(People { forgotten: removals.people, ..People::default() }),
            playlists: Some(PlaylistsSnapshot {
                erasures: removals.playlists,
                ..PlaylistsSnapshot::default()
            }),
            ..ShardSnapshot::default()
        };
        Shard::from_wire(&snapshot).expect("a state")
    }

    fn people(count: u64) -> Removals {
        Removals { people: count, playlists: 0 }
    }

    /// Reports an entry with this change of people, which has led to `state`.
    fn observe(erasure: &Erasure, kind: Kind, state: &Shard) {
        let op = Op::People(Box::new(Actor::Admin.asks(kind)));
        let entries = vec![LogEntry { op: Some(op), ..LogEntry::default() }];
        let batch = LogBatch { entries }.encode_to_vec();
        erasure.applied(&AppliedEntry::new(1, 1, Payload::Batch(&batch)), state);
    }

    fn arrival() -> Kind {
        Kind::Enter(Admit::default())
    }

    #[test]
    fn the_guests_who_expire_in_a_day_are_erased_together() {
        let erasure = Erasure::default();
        observe(&erasure, arrival(), &state(hour(1), people(1)));
        observe(&erasure, arrival(), &state(hour(20), people(2)));

        assert_eq!(erasure.take_due(hour(23)), None);
        assert_eq!(erasure.take_due(hour(24)), Some(hour(24)));
        assert_eq!(erasure.take_due(hour(99)), None);
    }

    #[test]
    fn a_request_is_due_at_once_but_only_if_it_removed_somebody() {
        let erasure = Erasure::default();
        observe(&erasure, arrival(), &state(hour(1), people(1)));

        observe(&erasure, Kind::EndDevice(vec![1; 16]), &state(hour(2), people(1)));
        assert_eq!(erasure.take_due(hour(2)), None);

        observe(&erasure, Kind::EndDevice(vec![2; 16]), &state(hour(3), people(2)));
        observe(&erasure, arrival(), &state(hour(4), people(3)));
        assert_eq!(erasure.take_due(hour(4)), Some(hour(3)));
    }

    #[test]
    fn an_erased_playlist_is_due_at_once() {
        let erasure = Erasure::default();
        observe(&erasure, arrival(), &state(hour(1), Removals { people: 0, playlists: 1 }));

        assert_eq!(erasure.take_due(hour(1)), Some(hour(1)));
    }

    #[test]
    fn the_removals_before_a_snapshot_need_no_new_one() {
        let erasure = Erasure::default();
        erasure.snapshot_installed(1, 1, &state(hour(1), people(5)));
        observe(&erasure, arrival(), &state(hour(2), people(5)));

        assert_eq!(erasure.take_due(hour(99)), None);
    }
}
