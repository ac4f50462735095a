//! The node's side of shared time.
//!
//! Each node keeps a map from its raw monotonic clock to shared time. The leader's map is the
//! reference, and runs at a constant rate without corrections. Followers slew their maps towards
//! it, so that any of them can take over as the leader without a jump.
//!
//! - [`clock`]: the node's map, and the rules for changing it
//! - [`saved`]: the map on disk, for the next start
//! - [`follow`]: the task that probes the leader and disciplines a follower's map
//! - [`leadership`]: the task that opens each leadership with a `ClockEpoch`
//! - [`leadership_log`]: log lines about changes of leader
//! - [`outage`]: how rooms resume after a long time without a leader
//! - [`saver`]: the task that saves the map and checks for a suspend
//! - [`awake`]: the detection of a suspend
//! - [`voters`]: readings of the voters' clocks, for a leader that cannot continue its own

pub mod awake;
pub mod clock;
pub mod follow;
mod heard;
pub mod leader_jobs;
pub mod leadership;
pub mod leadership_log;
pub mod marks;
pub(crate) mod outage;
pub mod presence;
pub mod saved;
pub mod saver;
pub mod voters;
