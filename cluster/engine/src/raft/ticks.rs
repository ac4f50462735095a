//! Pauses openraft's timer while a leader is heard. It only starts elections, and would wake an
//! idle node 100 times a second.

use std::time::Duration;

use tokio::time::Instant;

use super::contact::Silence;
use super::handle::Handle;

/// The state of that timer.
#[derive(Default)]
pub(super) struct Ticks {
    are_paused: bool,
}

impl Ticks {
    /// Pauses or resumes the timer, and returns the time until the next call. No election is due
    /// before the configured lease ends.
    pub fn adjust(&mut self, handle: &Handle, leads: bool) -> Duration {
        let now = Instant::now();
        let lease = handle.timing.lease();
        let silent = match handle.heard.silent_for(now) {
            Silence::For(silent) => silent,
            Silence::SinceStart(_) => Duration::MAX,
        };
        handle.pace().refresh(now);
        if silent >= handle.election_max() {
            handle.pace().remeasure.notify_waiters();
        }
        let is_heard = silent < lease;
        if std::mem::replace(&mut self.are_paused, is_heard) != is_heard {
            handle.raft.runtime_config().tick(!is_heard);
        }
        if is_heard && !leads { lease.saturating_sub(silent) } else { lease / 2 }
    }
}
