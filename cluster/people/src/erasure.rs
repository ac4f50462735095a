//! Decides when erased data leaves the node's files: soon after somebody has asked for the erasure,
//! within a day after any other, and in any case at the next start.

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
use jam_proto::wire::log::v1::{
    LogBatch, LogEntry, change_stations, library_change, playlist_change,
};
use prost::Message;
use tokio::time::sleep;

const POLL_INTERVAL: Duration = Duration::from_secs(1);
/// A snapshot of a large state is much work, and anybody with an account can have somebody deleted.
const PAUSE_AFTER_ERASURE: Duration = Duration::from_secs(600);
/// How long a removal that nobody asked for waits, by the log's timestamps. An idle leader commits
/// one every hour, so the erasure follows within a day, and at a time when the disk is awake.
const EXPIRY_DELAY: Flicks = Flicks::from_secs(23 * 3600);
const BACKUP_CHECK_INTERVAL: Duration = Duration::from_secs(3600);

/// Follows the removals that this node applies. It must observe the log from the node's start on.
#[derive(Default)]
pub struct Erasure {
    progress: Mutex<Progress>,
}

#[derive(Default)]
struct Progress {
    /// The last value of [`Shard::erasures`].
    count: u64,
    /// The timestamp of the log from which an erasure is due.
    due: Option<SharedTime>,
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
        tokio::join!(self.keep_erasing(&group), expire_backups(&group));
    }

    async fn keep_erasing(&self, group: &Group) {
        let mut erased = group.erased_count().await;
        let mut is_starting = true;
        loop {
            // No delay applies to what was erased before this start.
            if is_starting {
                is_starting = !group.has_caught_up();
                let now = group.read(Shard::last_stamp);
                lock(&self.progress).schedule(now);
            }

            let due = self.take_due(group.read(Shard::last_stamp));
            if let Some(due) = due
                && group.read(Shard::erasures) != erased
            {
                match group.erase_from_files().await {
                    Ok(count) => erased = count,
                    Err(error) => {
                        tracing::warn!(%error, "erased data is still in this node's files");
                        lock(&self.progress).schedule(due);
                    }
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
        let count = state.erasures();
        let mut progress = lock(&self.progress);
        if std::mem::replace(&mut progress.count, count) == count {
            return;
        }

        let delay = if has_request(&entry.payload) { Flicks::ZERO } else { EXPIRY_DELAY };
        progress.schedule(state.last_stamp() + delay);
    }

    /// The bytes of the log and the snapshot that it replaces are still in the files.
    fn snapshot_installed(&self, _term: u64, _index: u64, state: &Shard) {
        let mut progress = lock(&self.progress);
        progress.count = state.erasures();
        progress.schedule(state.last_stamp());
    }
}

async fn expire_backups(group: &Group) {
    while !group.has_caught_up() {
        poll::pause(POLL_INTERVAL).await;
    }

    loop {
        if let Err(error) = group.expire_raise_backups().await {
            tracing::warn!(%error, "could not delete the old backups in the data folder");
        }
        poll::pause(BACKUP_CHECK_INTERVAL).await;
    }
}

/// Whether a log entry may have asked for a deletion.
fn has_request(payload: &Payload<'_>) -> bool {
    let Payload::Batch(bytes) = payload else { return false };
    // An unreadable batch counts as a request, so that no erasure is delayed by it.
    let Ok(batch) = LogBatch::decode(*bytes) else { return true };
    batch.entries.iter().any(is_request)
}

/// Whether an operation may ask for a deletion. A guest who logs out is deleted, and encrypting a
/// station's address deletes its readable form.
fn is_request(entry: &LogEntry) -> bool {
    match &entry.op {
        Some(Op::People(change)) => matches!(
            change.kind,
            Some(
                Kind::Forget(_)
                    | Kind::ForgetUnverified(_)
                    | Kind::EndDevice(_)
                    | Kind::EndAllDevices(_)
            )
        ),
        Some(Op::Playlists(change)) => matches!(change.kind, Some(playlist_change::Kind::Erase(_))),
        Some(Op::Library(change)) => matches!(
            &change.kind,
            Some(library_change::Kind::ChangeStations(stations))
                if matches!(stations.kind, Some(change_stations::Kind::Seal(_)))
        ),
        _ => false,
    }
}

#[cfg(test)]
mod tests {
    use jam_proto::level::FeatureLevel;
    use jam_proto::people::Actor;
    use jam_proto::wire::log::v1::{Admit, People, ShardSnapshot};

    use super::*;

    fn hour(hours: i64) -> SharedTime {
        SharedTime(Flicks::from_secs(hours * 3600).0)
    }

    fn state(last_stamp: SharedTime, forgotten: u64) -> Shard {
        let snapshot = ShardSnapshot {
            level: FeatureLevel::CURRENT.0,
            last_stamp: last_stamp.0,
            people: Some(People { forgotten, ..People::default() }),
            ..ShardSnapshot::default()
        };
        Shard::from_wire(&snapshot).expect("a state")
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
        observe(&erasure, arrival(), &state(hour(1), 1));
        observe(&erasure, arrival(), &state(hour(20), 2));

        assert_eq!(erasure.take_due(hour(23)), None);
        assert_eq!(erasure.take_due(hour(24)), Some(hour(24)));
        assert_eq!(erasure.take_due(hour(99)), None);
    }

    #[test]
    fn a_request_is_due_at_once_but_only_if_it_removed_somebody() {
        let erasure = Erasure::default();
        observe(&erasure, arrival(), &state(hour(1), 1));

        observe(&erasure, Kind::EndDevice(vec![1; 16]), &state(hour(2), 1));
        assert_eq!(erasure.take_due(hour(2)), None);

        observe(&erasure, Kind::EndDevice(vec![2; 16]), &state(hour(3), 2));
        observe(&erasure, arrival(), &state(hour(4), 3));
        assert_eq!(erasure.take_due(hour(4)), Some(hour(3)));
    }
}
