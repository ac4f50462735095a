//! Why a path in a music folder can't be used now, and when to retry it.

use std::io::{self, ErrorKind};
use std::path::Path;
use std::time::Duration;

use jam_world::Cursor;
use tokio::time::Instant;

use super::root::Root;
use super::writing;

/// A file that is cut off this soon after its last change may still be arriving.
const STALL_MAX: Duration = Duration::from_secs(60);
/// Reading a bad file keeps its disk awake, so after this time only scans try it. Listing a bad
/// folder reads nothing.
const READ_RETRY_TIME: Duration = Duration::from_secs(600);
/// The pause between two retries is the time that the obstacle has lasted, divided by this.
const BACKOFF_DIVISOR: u32 = 8;
const PAUSE_MAX: Duration = Duration::from_secs(15);

#[derive(Clone, Copy, PartialEq)]
pub(super) enum Obstacle {
    /// A folder can't be listed, or an entry has no metadata.
    Listing,
    /// A file can't be opened or read.
    Reading,
    /// A file that was just written ends before its song does.
    CutOff,
}

impl Obstacle {
    /// Whether a scan would find something else now. Blocks.
    pub fn has_passed(self, root: &Root, path: &Path) -> bool {
        if root.hung().iter().any(|hung| hung == path) {
            return false;
        }

        let tried = match self {
            Self::Listing => root.world.disk.entries(&root.path.join(path)).map(drop),
            Self::Reading => root
                .open(path)
                .and_then(|(file, _)| io::copy(&mut Cursor::new(file), &mut io::sink()))
                .map(drop),
            Self::CutOff => return !may_be_arriving(root, path),
        };
        tried.err().is_none_or(|error| {
            matches!(error.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory)
        })
    }
}

/// Whether a file was written to so recently that its transfer may only have stalled. Blocks.
pub(super) fn may_be_arriving(root: &Root, path: &Path) -> bool {
    root.open(path).is_ok_and(|(_, stat)| writing::age(root, &stat) < STALL_MAX)
}

/// The retry schedule of one path.
pub(super) struct Retry {
    since: Instant,
    due: Instant,
    /// When the path was last known to have an obstacle.
    pub seen: Instant,
}

impl Retry {
    pub fn new(now: Instant) -> Self {
        Self { since: now, due: now, seen: now }
    }

    pub fn has_expired(&self, obstacle: Obstacle, now: Instant) -> bool {
        obstacle != Obstacle::Listing && now - self.since > READ_RETRY_TIME
    }

    /// Whether to retry now. If so, the next retry is scheduled.
    pub fn take_turn(&mut self, obstacle: Obstacle, now: Instant) -> bool {
        let is_due = now >= self.due && !self.has_expired(obstacle, now);
        if is_due {
            self.due = now + ((now - self.since) / BACKOFF_DIVISOR).min(PAUSE_MAX);
        }
        is_due
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The seconds of the first hour at which a path is retried.
    fn retry_times(obstacle: Obstacle) -> Vec<u64> {
        let start = Instant::now();
        let mut retry = Retry::new(start);
        (0..3600).filter(|at| retry.take_turn(obstacle, start + Duration::from_secs(*at))).collect()
    }

    #[test]
    fn retries_stop_for_an_unreadable_file_but_not_for_a_folder() {
        let of_file = retry_times(Obstacle::Reading);
        assert!(of_file.starts_with(&[0, 1, 2, 3]));
        assert!(of_file.iter().all(|at| *at <= 600));

        let of_folder = retry_times(Obstacle::Listing);
        assert!(of_folder.windows(2).all(|pair| pair[1] - pair[0] <= 15));
        assert!(of_folder.iter().any(|at| *at >= 3585));
    }
}
