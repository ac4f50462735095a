//! Runs the player and the virtual device periodically, each on a thread of its own.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::time::Duration;

use jam_world::{Pacer, World};

use super::{AudioError, priority};

/// Calls `turn` repeatedly until the pacer is dropped. Each call returns how long to wait before
/// the next one. If it panics, the loop ends and `on_panic` is called. If `urgent` is set, the
/// thread asks for a raised priority.
pub fn begin(
    world: &World,
    name: &str,
    urgent: bool,
    mut turn: impl FnMut() -> Duration + Send + 'static,
    mut on_panic: impl FnMut() + Send + 'static,
) -> Result<Box<dyn Pacer>, AudioError> {
    let mut is_first = true;
    let turn = move || {
        if std::mem::take(&mut is_first) && urgent {
            priority::raise_or_log();
        }

        let turned = catch_unwind(AssertUnwindSafe(&mut turn));
        if turned.is_err() {
            on_panic();
        }
        turned.ok()
    };

    world.paced(name, turn).map_err(AudioError::Thread)
}
