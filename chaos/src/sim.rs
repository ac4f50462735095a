//! Simulated machines: clocks, disks and a network that are made up from a seed.
//!
//! The nodes and clients of a simulation are the real code, over a [`jam_world::World`] that comes
//! from a [`Machine`]. A machine outlives its processes: each [`Machine::world`] begins a *life*,
//! and what an earlier life still holds fails from then on.
//!
//! A [`SimHosts`] wires machines by turmoil's network, runs a process on each, all in one thread,
//! and breaks what its director wants broken, between two steps:
//!
//! | what happens | |
//! | --- | --- |
//! | a process is killed | [`SimHosts::kill`] |
//! | a process is stopped, as by SIGSTOP | [`SimHosts::stop`] |
//! | a machine sleeps | [`SimHosts::suspend`] |
//! | the power goes | [`SimHosts::cut_power`], and later [`Machine::power_up`] |
//! | the power goes within a step | [`Disk::light_fuse`], and [`SimHosts::cut_power`] once [`Disk::is_dark`] |
//! | messages are lost or wait | [`SimHosts::cut`], [`SimHosts::hold`] |
//! | a disk fails, is full, is slow | [`Machine::disk`] |
//!
//! Every draw comes from a [`Stream`](crate::history::seed::Stream) of its own purpose, so that one
//! draw more in one place leaves all other places as they were. What the process draws from the
//! operating system is taken over by [`entropy`], and time goes on by [`SimHosts::step`] only.

mod backups;
mod copy_counter;
pub mod clock;
pub mod command;
mod departures;
mod director;
pub mod disk;
pub mod entropy;
pub mod hosts;
mod links;
mod log;
pub mod machine;
mod music_folder;
mod net;
mod network_card;
pub mod node;
mod object_store;
pub mod one;
mod outages;
pub mod plan;
mod process;
pub mod stage;
mod sweep;
pub mod time;
mod work;

pub use clock::Clocks;
pub use disk::{Disk, Event, Pace, Tally};
pub use hosts::SimHosts;
pub use machine::Machine;
pub use time::Time;
