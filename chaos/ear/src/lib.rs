//! Analyses recordings of what listeners heard, and checks Jam's promises against them.
//!
//! [`listen`] finds which song, and which position in it, sounds at each instant of a recording. It
//! uses only the songs and the sound, and asks neither the player nor the cluster. Each promise is
//! checked in a module of its own, and [`mod@report`] combines the results:
//!
//! | promise | file |
//! | --- | --- |
//! | the music does not stop: no gap, repeat, jump or wrong sound | [`mod@sound`] |
//! | everyone hears the same instant | [`mod@skew`] |
//! | … through a change of the leader too | [`mod@phase`] |
//! | a trace agrees with the sound | [`mod@trace`] |
//!
//! This is a separate crate so that `scripts/demo` can check recordings without the rest of
//! `jam-chaos`.

mod band;
mod block;
pub mod coded_noise;
pub mod command;
mod damage;
mod expected;
mod heard;
mod interpolate;
pub mod phase;
mod recording;
mod reference;
pub mod report;
mod resample;
mod run;
mod short;
pub mod skew;
mod songs;
pub mod sound;
pub mod trace;
mod unreported;
mod walk;

pub use heard::{Damage, Gap, Heard, Jump, Place, listen};
pub use recording::{Recording, RecordingError, Unreadable};
pub use reference::{Reference, Song};
pub use songs::{SongError, read_song};

/// The quantile `share` of `sorted`, by nearest rank.
fn quantile(sorted: &[i64], share: f64) -> i64 {
    let rank = (share * sorted.len() as f64).ceil() as usize;
    sorted[rank.clamp(1, sorted.len()) - 1]
}
