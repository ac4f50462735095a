//! Real clusters: processes, sockets and disks that are broken on purpose, under load.
//!
//! | Topic | Modules |
//! | --- | --- |
//! | Scenario files and kinds of fault | [`scenario`], [`fault`] |
//! | Which faults one run injects, and when | [`schedule`] |
//! | One run and its folder | [`run`], [`perform`] |
//! | Starting the participants | [`stage`] |
//! | Nodes | [`managed_node`], [`impostor`] |
//! | Clients | [`listener_process`], [`stuck`], `backups`, `guests`, [`crate::workload`] |
//! | Hostile clients | [`attackers`], [`crate::harness::attack`] |
//! | Fault injection | [`director`], through [`proxy_mesh`], [`links`] and [`machine`] |
//! | Finding the leader | [`status_poller`] |
//! | Merging all records into one history | [`gather`] |
//! | Measurements | [`figures`], [`under_attack`], `between_stalls`, `contention` |
//! | The verdict | [`verdict`], [`crate::promises`] |
//! | The command line | [`command`], [`batch`] and its [`totals`], [`selftest`] |

mod announced;
pub mod attackers;
mod backups;
pub mod batch;
mod between_stalls;
pub mod command;
mod contention;
pub mod director;
pub mod fault;
pub mod figures;
pub mod gather;
mod guests;
mod household;
pub mod impostor;
pub mod links;
pub mod listener_process;
pub mod machine;
pub mod managed_node;
mod music_folder;
pub mod perform;
pub mod proxy_mesh;
mod ring;
pub mod run;
pub mod scenario;
pub mod schedule;
pub mod selftest;
pub mod stage;
pub mod status_poller;
pub mod stuck;
pub mod totals;
pub mod under_attack;
pub mod verdict;
mod wifi;

/// The exit code of a command that succeeded without checking any promise.
const EXIT_SUCCESS: u8 = 0;
