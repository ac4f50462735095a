//! The commands that show and edit a room's queue.

pub(super) mod add;
pub(super) mod export;
pub(crate) mod listing;
pub(super) mod remove;
pub(super) mod titles;
