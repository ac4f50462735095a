//! Starts, reaches and disturbs real processes.

pub mod attack;
pub mod certificates;
pub mod clock_file;
pub mod cluster;
pub mod household;
mod pause_detector;
pub(crate) mod reach;
pub mod stall_detector;
pub mod tls;
pub mod web_socket;
