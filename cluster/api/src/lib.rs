//! The outside of a node: its configuration, its listening ports, admission, and the APIs for
//! terminals, other nodes and Subsonic apps.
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
//! | `subsonic` | The OpenSubsonic API at `/rest` |
//! | `services` | gRPC services, HTTP routes and admission |
//! | `calls` | The declaration of each call, and the routers that take only declared calls |
//! | `config` | Flags, certificates and allowed origins |
//! | `server` | Accepts connections and limits what each may use |
#![allow(missing_docs, reason = "items are public only for the other crates of the node")]
#![cfg_attr(test, allow(clippy::disallowed_methods))]

pub mod calls;
pub mod config;
pub mod server;
pub mod services;
pub mod subsonic;
