//! Reads and prints a room's order: its requests, its list and its picks.

pub mod read;
pub(crate) mod show;
