//! The commands that control a room's music.

pub(crate) mod back;
pub(crate) mod pause;
pub(crate) mod play;
pub(crate) mod repeat;
pub(crate) mod seek;
pub(crate) mod skip;
pub(crate) mod toggle;
pub(crate) mod vote;
