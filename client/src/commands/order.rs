//! Reads and prints a room's order: its requests, its list and its picks.

pub(super) mod read;
pub(super) mod show;
