//! Songs on disk: ingest, replication, segments, transcoding and retention.
//!
//! **This crate is internal.** It is no interface for other programs, and any release may change
//! it. Use `jam_cluster` instead.
#![allow(missing_docs, reason = "items are public only for the other crates of the node")]
#![cfg_attr(test, allow(clippy::disallowed_methods))]

pub(crate) mod album_place;
pub mod artist_names;
pub(crate) mod audible;
pub mod blobs;
pub mod context;
pub mod crossfade;
pub(crate) mod demand;
pub(crate) mod ingest;
pub mod lost;
pub mod measure;
pub mod packs;
pub mod progress;
pub mod queued;
pub mod receipts;
pub mod retention;
pub mod segments;
pub mod transcode;
