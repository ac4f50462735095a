//! The commands that control a room's music.

pub mod back;
pub mod pause;
pub mod play;
pub mod repeat;
pub mod seek;
pub mod skip;
pub mod toggle;
pub mod vote;
