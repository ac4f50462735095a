//! Keeps a song from being counted by the old voters while the leader changes them.
//!
//! A node reports that it holds the essential songs of some log index. A song that was committed
//! after that index, on a majority of the old voters, may be on no majority of the new ones.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::{Arc, Mutex, PoisonError};

use tokio::sync::{OwnedRwLockReadGuard, OwnedRwLockWriteGuard, RwLock};

/// For each set of holders, the last log index at which this process committed a song that they
/// reported holding.
type Commits = Mutex<BTreeMap<BTreeSet<u64>, u64>>;

/// Orders commits of songs and changes of voters at the leader.
#[derive(Debug, Default)]
pub(crate) struct SongFence(Arc<RwLock<Commits>>);

/// A guard that is held from before the holders of a song are counted until its log entry is
/// applied.
pub(crate) struct SongPermit {
    commits: OwnedRwLockReadGuard<Commits>,
    holders: BTreeSet<u64>,
}

impl SongFence {
    /// Waits until no change of voters is running.
    pub(crate) async fn enter(&self, holders: BTreeSet<u64>) -> SongPermit {
        SongPermit { commits: self.0.clone().read_owned().await, holders }
    }

    /// Holds back new songs until the guard is dropped. Each report is a Raft id, and the log index
    /// at which that node held all essential songs. Returns `None` if one of them may lack a later
    /// song, and so has to report again.
    pub(crate) async fn close(
        &self,
        reports: &[(u64, u64)],
    ) -> Option<OwnedRwLockWriteGuard<Commits>> {
        let mut guard = self.0.clone().write_owned().await;
        let commits = guard.get_mut().unwrap_or_else(PoisonError::into_inner);
        let is_current = reports.iter().all(|(node, holds_at)| {
            commits.iter().all(|(holders, index)| index <= holds_at || holders.contains(node))
        });
        is_current.then_some(guard)
    }
}

impl SongPermit {
    pub(crate) fn record_commit(self, index: u64) {
        let mut commits = self.commits.lock().unwrap_or_else(PoisonError::into_inner);
        let last = commits.entry(self.holders).or_default();
        *last = index.max(*last);
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt;

    use super::*;

    #[tokio::test]
    async fn a_report_from_before_a_song_promotes_only_its_holders() {
        let fence = SongFence::default();
        let permit = fence.enter([1, 2].into()).await;
        assert!(fence.close(&[(3, 9)]).now_or_never().is_none(), "it waits for the song");
        permit.record_commit(10);
        assert!(fence.close(&[(2, 9), (3, 9)]).await.is_none());
        let closed = fence.close(&[(2, 9), (3, 10)]).await.expect("both hold it");
        assert!(fence.enter([1].into()).now_or_never().is_none(), "songs wait for the change");
        drop(closed);
        assert!(fence.enter([1].into()).now_or_never().is_some());
    }
}
