//! The commands that control a room's music.

pub(super) mod keys;
pub(super) mod play;
pub(super) mod repeat;
