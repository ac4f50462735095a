//! A Jam node: it keeps rooms in a log that Raft replicates, songs on its disk, and a clock that the cluster shares.
//!
//! ```text
//!  clients ─▶ server ─▶ api ─▶ forward ─▶ shard ─▶ raft ─▶ the log of every node
//!                        │                             │
//!                        │        watch ◀── each event as it is applied
//!                        ├─▶ web         the page, and what it talks to
//!                        ├─▶ time        shared time, as the leader has it
//!                        └─▶ segments ◀─ blobs ◀─ media        songs: stored, checked, cut into pieces
//! ```
//!
//! [`node`] wires these parts together, and is the only module that knows all of them. What a command or an event
//! *means* is not in here: `jam_proto` judges and folds, on nodes and clients alike.
//!
//! The binary `jamd` reads its flags and calls [`node::run`], and so does a simulation, with a
//! [`World`](jam_world::World) that it makes up:
//!
//! ```
//! use clap::Parser;
//! use jam_cluster::config::Args;
//! use jam_cluster::{node, observer::NodeObserver};
//! use jam_world::World;
//!
//! # #[tokio::main]
//! # async fn main() -> anyhow::Result<()> {
//! let folder = tempfile::tempdir()?;
//! let data = format!("--data={}", folder.path().display());
//! let flags = ["jamd", "--id=1", "--listen=127.0.0.1:0", "--peers=1=127.0.0.1:7701", &data];
//! let config = Args::try_parse_from(flags)?.check()?;
//! // `node::terminated()` waits for SIGTERM; this node is told to stop right away.
//! let stop = Box::pin(std::future::ready(()));
//! node::run(config, World::real(), NodeObserver::default(), None, stop).await
//! # }
//! ```
#![cfg_attr(test, allow(clippy::disallowed_methods))]

mod about;
pub mod answers;
pub mod api;
pub mod api_error;
mod batches;
pub mod blobs;
mod browsers;
mod certificates;
mod charge;
pub mod config;
mod credential;
pub mod disk_room;
mod disk_wait;
mod doors;
mod ends;
mod evictions;
mod expiry;
mod fair;
mod forgetting;
pub mod formation;
pub mod forward;
pub mod http;
mod http_error;
pub mod identity;
mod idle_pause;
mod intake;
mod last_backup;
mod leader_changes;
mod leader_jobs;
pub mod lines;
mod links;
mod lost;
mod media;
pub mod metrics;
pub mod node;
pub mod observer;
mod on_runtime;
pub mod packs;
pub mod people;
mod prefix;
mod presence;
pub mod raft;
mod rates;
mod receipts;
pub mod record;
mod rendering;
mod report;
mod request;
mod routing;
mod scheduled_backups;
pub mod segments;
pub mod server;
pub mod shard;
mod single_flight;
mod slow;
mod songs;
mod temp_file;
pub mod time;
mod time_marks;
pub mod unique;
mod watch;
pub mod web;
