//! The parts of a node, run inside the test's process. `nodes` tests whole `jamd` processes.

mod group;
mod songs;
mod storage;
mod time;
