//! The listener and its connections: what a program needs to reach a cluster, edit a room and play
//! it. It knows no command and draws no screen, so the simulator builds on this crate alone.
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
//! | `options` | The global options, the config file, and the login and room that they lead to |
//! | `listener` | Follows a room and its clock, and drives the player of `jam-audio` |
//! | `offline` | Encrypted downloads, their lease and their plays |
//! | `songs` | Uploads, downloads and the cache |
//! | `net` | Connections to nodes, sessions and logins |
//! | `print` | What `jam` prints: text, JSON, templates and its log |
//! | `held_file` | Locked files by which running players know of each other |
//! | `state_file` | Reads the files of a user's state folder |
//! | `error` | Failures and exit codes |
//! | `surroundings` | The machine and the standard streams of a command |
#![allow(missing_docs, reason = "items are public only for Jam's other crates")]

pub mod error;
mod held_file;
pub mod listener;
pub mod net;
pub mod offline;
pub mod options;
pub mod print;
pub mod songs;
pub mod state_file;
pub mod surroundings;

#[cfg(test)]
#[path = "../../tests/common/live_room.rs"]
mod live_room;
