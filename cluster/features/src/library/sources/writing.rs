//! Finds the files that are still being written. The start of a file can look like a whole song, so
//! its contents prove nothing.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, SystemTime};

use jam_engine::error::api_error::ApiError;
use jam_world::{Stat, system};
use tokio::time::sleep;

use super::root::{Lane, Root};

/// A file must stay the same this long before it is read, if somebody waits for the scan. FAT's
/// times have this resolution.
pub(super) const QUIET_SHORT: Duration = Duration::from_secs(2);
/// The same if nobody waits for the scan. This outlasts most stalls of a transfer.
pub(super) const QUIET_LONG: Duration = Duration::from_secs(5);
/// An older file is complete even if it is open, as in a program that goes on sharing a download.
const OPEN_MAX: Duration = Duration::from_secs(300);
/// A file server's clock may be ahead by this much. A later time was set on purpose.
const SKEW_MAX: Duration = Duration::from_secs(3600);

/// The files that were open for writing at the end of a wait.
pub(super) struct Writers {
    open: BTreeSet<PathBuf>,
}

impl Writers {
    /// Waits until the newest of these files would have been unchanged for `quiet`. Old files cost
    /// no time.
    pub async fn after_quiet(
        root: &Arc<Root>,
        files: Vec<Stat>,
        quiet: Duration,
    ) -> Result<Self, ApiError> {
        let newest = files.iter().map(|stat| age(root, stat)).min();
        let Some(newest) = newest.filter(|age| *age < OPEN_MAX) else {
            return Ok(Self { open: BTreeSet::new() });
        };

        sleep(quiet.saturating_sub(newest)).await;
        let open = root.clone().run(Lane::Scan, |root| {
            let disk = &root.world.disk;
            if !disk.is_native() {
                return BTreeSet::new();
            }
            // If the folder can't be resolved, only changes of size and time reveal a writer.
            disk.resolve(&root.path)
                .map(|folder| system::files_open_for_writing(&folder))
                .unwrap_or_default()
        });
        Ok(Self { open: open.await? })
    }

    /// Whether a file is being written. `listed` is from before the wait. Blocks.
    pub fn has(&self, root: &Root, path: &Path, listed: &Stat) -> bool {
        let differs = |now: Stat| now.len != listed.len || now.modified_ns != listed.modified_ns;
        let has_changed =
            || root.guarded(path, || root.open(path)).is_ok_and(|(_, stat)| differs(stat));
        age(root, listed) < OPEN_MAX && (self.open.contains(path) || has_changed())
    }
}

/// The time since a file was last written to.
pub(super) fn age(root: &Root, stat: &Stat) -> Duration {
    let now = root.world.clock.wall().duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default();
    let modified = Duration::from_nanos(stat.modified_ns.max(0).unsigned_abs());
    if modified > now + SKEW_MAX { Duration::MAX } else { now.saturating_sub(modified) }
}
