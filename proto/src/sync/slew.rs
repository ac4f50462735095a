//! Slewing corrects a clock by running it slightly faster or slower, so that it never jumps or runs
//! backwards.
//!
//! There are two implementations, because nodes and listeners have different requirements:
//!
//! | | [`SlewedMap`]: a node's clock | [`Holdover`]: a listener's clock |
//! | --- | --- | --- |
//! | readers | every stamp and every probe, on any thread, without a lock | the player, which looks slightly ahead |
//! | steered by | each burst of probes, and nothing between or after them | a task, five times a second |
//! | shape | two lines: one until the offset is gone, and one from then on | one line, whose slope is set at each update |
//! | maximum slew | 300 ppm, since nobody hears a follower's clock | 200 ppm, since every listener hears it |
//! | also reports | its final rate, the reference rate if this node leads next | the remaining offset, part of the bound |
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
