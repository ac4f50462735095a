//! Real clusters: processes, sockets and disks that are broken on purpose, under load.
//!
//! | what | file |
//! | --- | --- |
//! | a kind of run, as people write it | [`scenario`], [`fault`] |
//! | what is going to break in one run, and when | [`schedule`] |
//! | one run, and its folder | [`run`], [`perform`] |
//! | who takes part | [`stage`], [`managed_node`], [`listener_process`], [`stuck`], [`impostor`], `backups`, `guests`, [`attackers`] with [`crate::harness::attack`], and [`crate::workload`] |
//! | who breaks it | [`director`], by [`proxy_mesh`], [`links`] and [`machine`] |
//! | who leads | [`status_poller`] |
//! | one history of it all | [`gather`] |
//! | how it stands | [`verdict`], [`figures`], [`under_attack`], `between_stalls`, and [`crate::promises`] |
//! | the command line | [`command`], [`batch`] and its [`totals`], [`selftest`] |

mod announced;
pub mod attackers;
mod backups;
pub mod batch;
mod between_stalls;
pub mod command;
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
