//! The node's side of shared time.
//!
//! Each node keeps a map from its raw monotonic clock to shared time. The leader's map is the
//! reference: it runs on untouched, at one rate. Followers bring theirs to it, by slewing, so that any of them
//! can go on as the leader without a jump. What is here:
//!
//! - [`clock`]: the node's map, and who may change it when
//! - [`saved`]: the map on disk, for the next start
//! - [`follow`]: the task that asks the leader, and brings a follower's map to the leader's
//! - [`leadership`]: the task that opens each leadership with a `ClockEpoch`
//! - [`leadership_log`]: what the log says of leaders
//! - [`outage`]: how rooms resume after a long time without a leader
//! - [`saver`]: the task that saves the map, and sees the machine sleep
//! - [`awake`]: whether the machine slept
//! - [`voters`]: what other nodes say, for a leader that can't continue its own clock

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
