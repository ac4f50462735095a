//! What a node does for each feature above rooms and songs: its gRPC service, its background jobs, and what it derives from the
//! replicated state. That state itself is in `jam_proto`.
//!
//! **This crate is internal.** It is no interface for other programs, and any release may change it. Use `jam_cluster` instead.
//!
//! # Layers
//!
//! A layer imports only from those below it. `scripts/imports.rs` reads this table and enforces that.
//!
//! | Layer | Job |
//! | --- | --- |
//! | `station_streams` | Fetching the radio stations that rooms play |
//! | `listening` | The speakers of accounts, plays and reports |
//! | `live` | Live sound, and the relay of its chunks |
//! | `library` | Music folders, search, and queueing from the catalog |
#![allow(missing_docs, reason = "items are public only for the other crates of the node")]
#![cfg_attr(test, allow(clippy::disallowed_methods))]

pub mod library;
pub mod listening;
pub mod live;
pub mod station_streams;

/// Marks a request that came as JSON, in its extensions.
#[derive(Clone, Copy, Debug)]
pub struct JsonCall;
