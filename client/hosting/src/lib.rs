//! The commands of `jam` that run or manage servers. They build on `jam-commands`, and no other
//! command builds on them.
//!
//! **This crate is internal.** It is no interface for other programs, and any release may change
//! it. Use `jam_client` instead.
//!
//! # Layers
//!
//! A layer imports only from those below it. `scripts/imports.rs` enforces this table.
//!
//! | Layer | Job |
//! | --- | --- |
//! | `host` | `jam host`: from a music folder to a party |
//! | `bridge` | `jam bridge`: plays a room on network speakers |
//! | `cluster` | `jam cluster`: status, members, certificates and backups |
#![allow(missing_docs, reason = "items are public only for the other crates of the client")]

pub mod bridge;
pub mod cluster;
pub mod host;
