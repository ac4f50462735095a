//! Breaks real Jam clusters and judges, from the sound itself, whether the promises held.

pub mod alignment;
pub mod attack;
pub mod bench;
pub mod card;
pub mod certificates;
pub mod cli;
pub mod clock_file;
pub mod cluster;
pub mod coded_pcm;
pub mod history;
pub mod history_recorder;
pub mod live;
pub mod output;
pub mod page;
pub mod promises;
mod reach;
pub mod seed;
pub mod sim;
pub mod stall_detector;
pub mod tagged;
pub mod tls;
pub mod web_socket;
pub mod workload;

pub use jam_ear::coded_noise;
