//! The replicated engine of a node: it keeps a `jam_proto::shard::Shard` in a Raft log, shares a
//! clock with the other nodes, and streams the events of rooms to their listeners.
//!
//! A proposal enters at `group::forward`, which sends it to the leader. There `group::shard` stamps
//! it with shared time from `time`, and `raft` replicates, stores and applies it. `rooms::watch`
//! then sends the resulting events to the watchers.
//!
//! The engine does not know what an operation means; `jam_proto` does. It has no code for the
//! catalog, playlists or the web app.
//!
//! **This crate is internal.** It is no interface for other programs, and any release may change
//! it. Use `jam_cluster` instead.
//!
//! # Layers
//!
//! A layer imports only from those below it. `scripts/imports.rs` reads this table and enforces
//! that.
//!
//! | Layer | Job |
//! | --- | --- |
//! | `rooms` | What a node does for rooms: event streams, rate limits, the idle pause and expiry |
//! | `time` | Shared time, who is listening, and the runner of the leader's jobs |
//! | `group` | The Raft group as the rest of a node sees it: formation, proposals and forwarding |
//! | `raft` | The adapters for openraft: log store, state machine and transport |
//! | `net` | Connections to peers, their credentials, and budgets for large responses |
//! | `metrics` | Prometheus metrics and labels for logs |
//! | `disk` | The data folder: its identity, free space and temporary files |
//! | `task` | Asynchronous work: CPU accounting, batching, fairness and request ids |
//! | `error` | The errors that clients see |
#![allow(missing_docs, reason = "items are public only for the other crates of the node")]
#![cfg_attr(test, allow(clippy::disallowed_methods))]

pub mod disk;
pub mod error;
pub mod group;
pub mod metrics;
pub mod net;
pub mod raft;
pub mod rooms;
pub mod task;
pub mod time;
