//! Similar songs, radio picks and mixes, from tags, tastes and sound.
//!
//! A [`Catalog`] has the songs' tags, and a [`Model`] adds what people play, like and list. Tags
//! alone are enough; the more tastes there are, the more those decide. The crate has no clock, no
//! I/O and no random state. Scores use only operations that IEEE 754 defines exactly, so equal
//! inputs give equal results on every machine.
//!
//! Songs are named by the caller's ids, and unknown ids are ignored. Artists, albums and genres are
//! keys, where 0 means unknown.

mod analyzer;
mod catalog;
mod lists;
mod mixes;
mod model;
mod radio;
mod ranking;
mod rows;
mod sound;
mod taste;
#[cfg(test)]
mod tests;

pub use self::analyzer::Analyzer;
pub use self::catalog::{Catalog, Song};
pub use self::mixes::Mix;
pub use self::model::{Allowed, Model, Pick, Reason};
pub use self::sound::Sound;
pub use self::taste::Taste;
