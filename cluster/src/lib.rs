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
//! use jam_cluster::node;
//! use jam_cluster::node::observer::NodeObserver;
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
//!
//! # Layers
//!
//! A layer imports only from those below it. `scripts/imports.rs` reads this table and enforces that.
//!
//! | Layer | Job |
//! | --- | --- |
//! | `node` | Starts and stops a node, and wires its parts together |
//! | `subsonic` | The OpenSubsonic API at `/rest` |
//! | `web` | The web page and its API |
//! | `api` | gRPC services, HTTP routes and admission |
//! | `config` | Flags, certificates and allowed origins |
//! | `server` | Accepts connections and limits what each may use |
//! | `listening` | The speakers of accounts, plays and reports |
//! | `library` | Music folders, search, and queueing from the catalog |
//! | `songs` | Songs on disk: ingest, replication, segments, transcoding and retention |
//! | `people` | Logins, tokens, passwords and their rate limits |
//! | `rooms` | What a node does for rooms: event streams, rate limits, the idle pause and expiry |
//! | `time` | Shared time, who is listening, and the runner of the leader's jobs |
//! | `group` | The Raft group as the rest of a node sees it: formation, proposals and forwarding |
//! | `raft` | The adapters for openraft: log store, state machine and transport |
//! | `net` | Connections to peers, their credentials, and budgets for large responses |
//! | `metrics` | Prometheus metrics and labels for logs |
//! | `disk` | The data folder: its identity, free space and temporary files |
//! | `task` | Building blocks for asynchronous work: CPU accounting, batching, fairness and request ids |
//! | `error` | The errors that clients see, over gRPC and HTTP |
#![cfg_attr(test, allow(clippy::disallowed_methods))]

pub mod api;
mod compat;
pub mod config;
pub mod disk;
pub mod error;
pub mod group;
mod library;
mod listening;
pub mod metrics;
pub mod net;
pub mod node;
pub mod people;
pub mod raft;
mod rooms;
pub mod server;
pub mod songs;
mod subsonic;
mod task;
pub mod time;
pub mod web;

#[doc(hidden)]
pub use compat::*;
