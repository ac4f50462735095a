//! A mirror, and the work that this node has yet to do there. A song that it has yet to put there
//! is called *owed*.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use jam_engine::task::lock;
use jam_proto::ids::ContentHash;
use tokio::sync::Notify;
use tokio::time::timeout;

use super::metrics::MirrorMetrics;
use super::{MirrorError, MirrorStore};

/// The intervals and timeouts for using a mirror.
#[derive(Clone, Copy, Debug)]
pub struct MirrorTiming {
    /// The time between two checks of whether this node leads.
    pub look_every: Duration,
    /// The time between two comparisons of the stored songs with the committed ones.
    pub compare_every: Duration,
    /// The pause after the first failure. It doubles with each further one.
    pub pause_min: Duration,
    /// The longest pause after a failure.
    pub pause_max: Duration,
    /// A call times out when the mirror has been silent for this long.
    pub stalled_after: Duration,
    /// An upload that is slower than this times out as well.
    pub slowest_bytes_per_s: u64,
}

impl Default for MirrorTiming {
    fn default() -> Self {
        Self {
            look_every: Duration::from_secs(1),
            // A listing of S3 is a request for each 1,000 songs.
            compare_every: Duration::from_secs(6 * 3600),
            pause_min: Duration::from_secs(1),
            pause_max: Duration::from_secs(300),
            stalled_after: Duration::from_secs(30),
            slowest_bytes_per_s: jam_store::UPLOAD_BYTES_PER_SEC_MIN,
        }
    }
}

/// The mirror of this node's cluster.
#[derive(Debug)]
pub struct Mirror {
    pub(super) store: Arc<dyn MirrorStore>,
    pub(super) cluster: String,
    pub(super) timing: MirrorTiming,
    /// The store has been confirmed to belong to this cluster.
    pub(super) is_claimed: AtomicBool,
    pub(super) metrics: MirrorMetrics,
    tasks: Mutex<Tasks>,
    pub(super) wake: Notify,
}

/// Nothing here needs to survive a restart, because a new leader compares the mirror with the log.
#[derive(Debug, Default)]
struct Tasks {
    owed: BTreeMap<ContentHash, PutReason>,
    to_remove: BTreeSet<ContentHash>,
}

/// Why a song is owed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum PutReason {
    /// It is committed, so the leader puts it.
    Committed,
    /// This node found its object missing or corrupt, and replaces it once it has a good copy.
    Corrupt,
}

impl Mirror {
    /// Creates a mirror for the cluster with this id.
    pub fn new(store: Arc<dyn MirrorStore>, cluster: &str, timing: MirrorTiming) -> Self {
        Self {
            store,
            cluster: cluster.to_owned(),
            timing,
            is_claimed: AtomicBool::new(false),
            metrics: MirrorMetrics::default(),
            tasks: Mutex::default(),
            wake: Notify::new(),
        }
    }

    /// Schedules a committed song to be put. This must be quick, because it is called for each
    /// applied entry.
    pub(in crate::blobs) fn owe(&self, id: ContentHash) {
        let mut tasks = lock(&self.tasks);
        tasks.to_remove.remove(&id);
        tasks.owed.entry(id).or_insert(PutReason::Committed);
        self.wake.notify_one();
    }

    /// Schedules a forgotten song to be removed. This must be as quick as [`Self::owe`].
    pub(in crate::blobs) fn forget(&self, id: ContentHash) {
        let mut tasks = lock(&self.tasks);
        tasks.owed.remove(&id);
        tasks.to_remove.insert(id);
        self.wake.notify_one();
    }

    /// Schedules a missing or corrupt object to be replaced by this node, even if it does not lead.
    /// It does not wake the sync loop, which finds it in its next pass.
    pub(super) fn schedule_repair(&self, id: ContentHash) {
        lock(&self.tasks).owed.insert(id, PutReason::Corrupt);
    }

    /// Drops the leader's tasks, because another node leads. Only this node's repairs remain.
    pub(super) fn leave_to_leader(&self) {
        let mut tasks = lock(&self.tasks);
        tasks.owed.retain(|_, reason| *reason == PutReason::Corrupt);
        tasks.to_remove.clear();
    }

    /// Applies a comparison with the log. The songs in `owed` have to be put. Those for which
    /// `is_stored` holds need not be, unless they wait for a repair.
    pub(super) fn apply_comparison(
        &self,
        owed: BTreeSet<ContentHash>,
        is_stored: impl Fn(&ContentHash) -> bool,
    ) {
        let mut tasks = lock(&self.tasks);
        tasks.owed.retain(|id, reason| *reason == PutReason::Corrupt || !is_stored(id));
        for id in owed {
            tasks.owed.entry(id).or_insert(PutReason::Committed);
        }
    }

    /// The owed song that follows `last` in the order of ids.
    pub(super) fn owed_after(&self, last: Option<ContentHash>) -> Option<ContentHash> {
        let from = last.map_or(Bound::Unbounded, Bound::Excluded);
        lock(&self.tasks).owed.range((from, Bound::Unbounded)).next().map(|(id, _)| *id)
    }

    pub(super) fn owes(&self, id: &ContentHash) -> bool {
        lock(&self.tasks).owed.contains_key(id)
    }

    /// How many songs are owed.
    pub(super) fn owed(&self) -> usize {
        lock(&self.tasks).owed.len()
    }

    /// Records that a song is stored, or no longer needs to be.
    pub(super) fn mark_done(&self, id: &ContentHash) {
        lock(&self.tasks).owed.remove(id);
    }

    /// Takes all songs that are scheduled for removal.
    pub(super) fn take_removals(&self) -> BTreeSet<ContentHash> {
        std::mem::take(&mut lock(&self.tasks).to_remove)
    }

    pub(super) fn schedule_removals(&self, songs: BTreeSet<ContentHash>) {
        lock(&self.tasks).to_remove.extend(songs);
    }

    /// Runs a call to the store with a timeout, and records whether the store is up.
    pub(super) async fn with_timeout<T>(
        &self,
        time_limit: Duration,
        call: impl Future<Output = Result<T, MirrorError>>,
    ) -> Result<T, MirrorError> {
        let answer = timeout(time_limit, call).await.unwrap_or(Err(MirrorError::Stalled));
        let is_up = !matches!(answer, Err(MirrorError::Failed(_) | MirrorError::Stalled));
        self.metrics.set_up(is_up);
        answer
    }
}
