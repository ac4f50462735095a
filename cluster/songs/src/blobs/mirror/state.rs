//! A mirror, and what a node has to do there.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Bound;
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use jam_proto::ids::ContentHash;
use tokio::sync::Notify;
use tokio::time::timeout;

use super::metrics::MirrorMetrics;
use super::{MirrorError, MirrorStore};

/// How often, and how patiently, a mirror is used.
#[derive(Clone, Copy, Debug)]
pub struct MirrorTiming {
    /// Between two looks whether this node leads.
    pub look_every: Duration,
    /// Between two comparisons of all that is there with all that is committed.
    pub compare_every: Duration,
    /// After the first failure; it doubles with each further one.
    pub pause_min: Duration,
    /// It doubles up to this.
    pub pause_max: Duration,
    /// A mirror that says nothing for this long is given up for now.
    pub stalled_after: Duration,
    /// A song that goes there slower than this is given up as well.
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
    pub(super) rhythm: MirrorTiming,
    /// It was seen to be this cluster's.
    pub(super) is_claimed: AtomicBool,
    pub(super) metrics: MirrorMetrics,
    tasks: Mutex<Tasks>,
    pub(super) wake: Notify,
}

/// Nothing here need survive a restart: who begins to lead compares the mirror with the log.
#[derive(Debug, Default)]
struct Tasks {
    owed: BTreeMap<ContentHash, Why>,
    gone: BTreeSet<ContentHash>,
}

/// Why a song is to be put there.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Why {
    /// It is committed: the leader puts it.
    Committed,
    /// It has wrong bytes there: this node got them, and puts right ones once it has them.
    Spoilt,
}

impl Mirror {
    /// A mirror for the cluster of this id.
    pub fn new(store: Arc<dyn MirrorStore>, cluster: &str, rhythm: MirrorTiming) -> Self {
        Self {
            store,
            cluster: cluster.to_owned(),
            rhythm,
            is_claimed: AtomicBool::new(false),
            metrics: MirrorMetrics::default(),
            tasks: Mutex::default(),
            wake: Notify::new(),
        }
    }

    /// A song is committed. Quick, as the next one: both are called for each applied entry.
    pub(in crate::blobs) fn owe(&self, id: ContentHash) {
        let mut tasks = self.tasks();
        tasks.gone.remove(&id);
        tasks.owed.entry(id).or_insert(Why::Committed);
        self.wake.notify_one();
    }

    /// A song is forgotten.
    pub(in crate::blobs) fn forget(&self, id: ContentHash) {
        let mut tasks = self.tasks();
        tasks.owed.remove(&id);
        tasks.gone.insert(id);
        self.wake.notify_one();
    }

    /// Wrong bytes came from there.
    pub(super) fn spoilt(&self, id: ContentHash) {
        self.tasks().owed.insert(id, Why::Spoilt);
    }

    /// Another node leads: only what this one found out by itself is left to do.
    pub(super) fn leave_to_leader(&self) {
        let mut tasks = self.tasks();
        tasks.owed.retain(|_, why| *why == Why::Spoilt);
        tasks.gone.clear();
    }

    /// The mirror was compared: `owed` are to be put there, of all others those that are `there`
    /// need not be.
    pub(super) fn compared(
        &self,
        owed: BTreeSet<ContentHash>,
        there: impl Fn(&ContentHash) -> bool,
    ) {
        let mut tasks = self.tasks();
        tasks.owed.retain(|id, why| *why == Why::Spoilt || !there(id));
        for id in owed {
            tasks.owed.entry(id).or_insert(Why::Committed);
        }
    }

    /// The next song to put there, by id.
    pub(super) fn owed_after(&self, last: Option<ContentHash>) -> Option<ContentHash> {
        let from = last.map_or(Bound::Unbounded, Bound::Excluded);
        self.tasks().owed.range((from, Bound::Unbounded)).next().map(|(id, _)| *id)
    }

    pub(super) fn owes(&self, id: &ContentHash) -> bool {
        self.tasks().owed.contains_key(id)
    }

    /// How many songs are to be put there.
    pub(super) fn owed(&self) -> usize {
        self.tasks().owed.len()
    }

    /// It is there, or not wanted there any more.
    pub(super) fn settled(&self, id: &ContentHash) {
        self.tasks().owed.remove(id);
    }

    /// All songs that are to be removed there.
    pub(super) fn take_gone(&self) -> BTreeSet<ContentHash> {
        std::mem::take(&mut self.tasks().gone)
    }

    /// These could not be removed yet.
    pub(super) fn give_back(&self, gone: BTreeSet<ContentHash>) {
        self.tasks().gone.extend(gone);
    }

    /// Waits for the mirror, but not for ever.
    pub(super) async fn within<T>(
        &self,
        patience: Duration,
        call: impl Future<Output = Result<T, MirrorError>>,
    ) -> Result<T, MirrorError> {
        let answer = timeout(patience, call).await.unwrap_or(Err(MirrorError::Stalled));
        self.metrics
            .answered(!matches!(answer, Err(MirrorError::Failed(_) | MirrorError::Stalled)));
        answer
    }

    fn tasks(&self) -> MutexGuard<'_, Tasks> {
        self.tasks.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
