//! Spaces out the snapshots of a large state, so that writing them costs in proportion to the log.

/// A smaller snapshot is never postponed.
const LARGE_BYTES: u64 = 8 << 20;
/// A large snapshot waits until the log has grown by its size divided by this.
const LOG_RATIO: u64 = 4;
/// Bounds the log that a restart replays.
const POSTPONED_MAX: u32 = 9;

/// What has happened since the last snapshot.
#[derive(Default)]
pub(super) struct SnapshotPace {
    log_bytes: u64,
    postponed: u32,
}

impl SnapshotPace {
    pub fn add_entry(&mut self, bytes: usize) {
        self.log_bytes += bytes as u64;
    }

    /// Whether to skip a scheduled snapshot, given the size of the last one.
    pub fn postpones(&mut self, snapshot_bytes: u64) -> bool {
        self.postponed += 1;
        snapshot_bytes >= LARGE_BYTES
            && self.log_bytes < snapshot_bytes / LOG_RATIO
            && self.postponed <= POSTPONED_MAX
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_larger_state_waits_for_a_longer_log_but_not_indefinitely() {
        let rounds = |snapshot_mib: u64| {
            let mut pace = SnapshotPace::default();
            (1..100).find(|_| {
                pace.add_entry(1 << 20);
                !pace.postpones(snapshot_mib << 20)
            })
        };
        assert_eq!([0, 7, 20, 4000].map(rounds), [1, 1, 5, 10].map(Some));
    }
}
