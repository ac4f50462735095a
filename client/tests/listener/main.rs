//! The parts of a listener, run inside the test's process. `commands` tests the `jam` program.

mod earlier_cache;
mod fetching;
mod following;
