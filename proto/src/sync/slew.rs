//! Slewing corrects a clock by running it slightly faster or slower, so that it never jumps or runs
//! backwards.
//!
//! There are two implementations, because nodes and listeners have different requirements.
//!
//! [`SlewedMap`] is a node's clock:
//!
//! - Every stamp and every probe reads it, on any thread and without a lock.
//! - Each burst of probes steers it, and nothing does between or after the bursts.
//! - It consists of two lines: one until the offset is gone, and one from then on.
//! - It slews by at most 300 ppm, since nobody hears a follower's clock.
//! - It also reports its final rate, which is the reference rate if this node leads next.
//!
//! [`Holdover`] is a listener's clock:
//!
//! - The player reads it, and looks slightly ahead.
//! - A task steers it five times a second.
//! - It is one line, whose slope is set at each update.
//! - It slews by at most 200 ppm, since every listener hears it.
//! - It also reports the remaining offset, which is part of the error bound.
//!
//! With a single line, a node's clock would overshoot whenever the next burst is late, and the
//! leader may be gone by then. With two lines, a listener's clock would change its rate while the
//! player renders ahead.

mod holdover;
mod slewed_map;

pub use holdover::{Holdover, Steered};
pub use slewed_map::SlewedMap;

/// A clock steps if its offset exceeds this. Such an offset is not a measurement error: a machine
/// slept or stalled, or the time was never right. Slewing it out would take minutes.
pub const STEP_NS: i64 = 100_000_000;
