//! Reads and prints a room's order, which is all that it will play: its requests, its list and its
//! picks.
//!
//! The queue holds only some rows of the order. A row that is not queued yet has the entry
//! number 0.

pub mod read;
pub(crate) mod show;
