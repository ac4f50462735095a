//! The leader's record of what a new node must prove before it may vote.

use std::collections::BTreeMap;
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use tokio::time::Instant;

use super::song_fence::SongFence;
use crate::disk::identity::Id;

/// A standby reports every second.
const READY_FOR: Duration = Duration::from_secs(2);

/// The admissions that this node has started as the leader. They are kept in memory only. A leader
/// that restarts or is re-elected starts them again, which may require more of the new node but
/// never less.
#[derive(Debug, Default)]
pub struct Admissions {
    begun: Mutex<BTreeMap<u64, Admission>>,
    pub(crate) song_fence: SongFence,
    pub(crate) rebalancing: tokio::sync::Mutex<()>,
}

#[derive(Clone, Copy, Debug)]
struct Admission {
    incarnation: Id,
    term: u64,
    index: u64,
    /// When its last report showed that it had caught up, and the log index at which it held the
    /// songs.
    ready_at: Option<(Instant, u64)>,
}

impl Admissions {
    /// Returns the log index that `node` must have applied when it reports that it holds all songs:
    /// the leader's last index when the node first asked in this term. Everything acknowledged
    /// before is at or below that index. Anything acknowledged later is on a majority of the voters
    /// of that time, which does not include the node being replaced.
    pub fn required(&self, node: u64, incarnation: Id, term: u64, last_index: u64) -> u64 {
        let mut begun = self.begun.lock().unwrap_or_else(PoisonError::into_inner);
        begun.retain(|_, admission| admission.term == term);
        let fresh = Admission { incarnation, term, index: last_index, ready_at: None };
        let admission = begun.entry(node).or_insert(fresh);
        if admission.incarnation != incarnation {
            *admission = fresh;
        }
        admission.ready_at = None;
        admission.index
    }

    /// Notes that `node` has caught up, and returns the other nodes that have just reported the
    /// same.
    pub(crate) fn ready_besides(&self, node: u64, holds_at: u64) -> BTreeMap<u64, u64> {
        let mut begun = self.begun.lock().unwrap_or_else(PoisonError::into_inner);
        begun.entry(node).and_modify(|it| it.ready_at = Some((Instant::now(), holds_at)));
        let ready = begun.iter().filter_map(|(id, admission)| {
            let (at, holds_at) = admission.ready_at?;
            (*id != node && at.elapsed() < READY_FOR).then_some((*id, holds_at))
        });
        ready.collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_admission_asks_for_the_log_as_it_was_when_it_began() {
        let admissions = Admissions::default();
        let folder = Id([1; 16]);
        let other = Id([2; 16]);
        assert_eq!(admissions.required(100, folder, 3, 40), 40);
        assert_eq!(admissions.required(100, folder, 3, 90), 40, "it need not chase the log");
        assert_eq!(admissions.required(101, folder, 3, 91), 91);
        assert_eq!(admissions.required(100, other, 3, 92), 92, "another folder holds nothing yet");
        assert_eq!(admissions.required(100, other, 4, 93), 93, "another term begins anew");
    }
}
