//! Shared time: how nodes maintain one clock, and how listeners estimate it and synchronise
//! playback to it.
//!
//! This module only computes with readings that callers supply. A raw clock reading is the
//! CLOCK_MONOTONIC_RAW of the machine that took it, in nanoseconds.

pub mod clock_follower;
pub(crate) mod envelope;
mod filter;
pub mod floor;
pub mod lead;
pub(crate) mod map;
pub mod playout;
pub mod readings;
pub mod slew;
pub(crate) mod succession;

pub use filter::{ClockFilter, Estimate, Probe};
pub use map::{MapId, SharedMap};
pub use playout::{Controller, DeviceClock, Steering};
pub use slew::{Holdover, SlewedMap};
pub use succession::{ErrorBound, Succession};
