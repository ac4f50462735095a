//! A Jam node: it keeps rooms in a log that Raft replicates, songs on its disk, and a clock that
//! the cluster shares.
//!
//! ```text
//!  clients ─▶ server ─▶ api ─▶ forward ─▶ shard ─▶ raft ─▶ the log of every node
//!                        │                             │
//!                        │        watch ◀── each event as it is applied
//!                        ├─▶ web         the web app and its API
//!                        ├─▶ time        shared time, which follows the leader
//!                        └─▶ segments ◀─ blobs ◀─ media    songs: stored, checked, segmented
//! ```
//!
//! [`node`] wires these parts together, and is the only module that knows all of them. What a
//! command or an event *means* is not in here: `jam_proto` validates and applies them, on nodes and
//! clients alike.
//!
//! The binary `jamd` reads its flags and calls [`node::run`]. A simulation does the same with a
//! simulated [`World`](jam_world::World):
//!
//! ```
//! use clap::Parser;
//! use jam_api::config::CommandLine;
//! use jam_cluster::node;
//! use jam_cluster::node::observer::NodeObserver;
//! use jam_world::World;
//!
//! # #[tokio::main]
//! # async fn main() -> anyhow::Result<()> {
//! let folder = tempfile::tempdir()?;
//! let data = format!("--data={}", folder.path().display());
//! let flags = ["jamd", "--id=1", "--listen=127.0.0.1:0", "--peers=1=127.0.0.1:7701", &data];
//! let world = World::real();
//! let startup = CommandLine::try_parse_from(flags)?.check(world.disk.as_ref())?;
//! // `node::terminated()` waits for SIGTERM; this node is told to stop right away.
//! let stop = Box::pin(std::future::ready(()));
//! node::run(startup, world, NodeObserver::default(), None, None, stop).await
//! # }
//! ```
//!
//! # Crates
//!
//! This crate has the wiring. The parts are in the crates below, each of which depends only on
//! those under it.
//!
//! | Crate | Job |
//! | --- | --- |
//! | `jam-web` | The web app and its API |
//! | `jam-api` | Flags, listening ports, admission, the core gRPC services and the Subsonic API |
//! | `jam-features` | The library, and a module for each other feature |
//! | `jam-songs` | Songs on disk: ingest, replication, segments, transcoding and retention |
//! | `jam-people` | Logins, tokens, passwords and their rate limits |
//! | `jam-engine` | Raft, shared time, and the event streams of rooms |
#![cfg_attr(test, allow(clippy::disallowed_methods))]

pub mod node;
