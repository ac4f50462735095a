//! Imports and exports of playlists, likes and ratings. `jam` runs this code for the terminal, and
//! a node runs it for the web app, so a file gives the same result in both.
//!
//! Nothing here reads a disk or opens a connection. The caller passes a file's text, looks up its
//! songs with `Playlists.Identify`, and saves the result. An error is a sentence that follows
//! "can't import FILE:".
#![allow(missing_docs, reason = "items are public only for the client and the node")]

mod dates;
pub mod json;
mod listing;
pub mod lists;
pub mod m3u;
pub mod names;
pub mod origins;
pub mod plan;
pub mod ratings;
pub mod smart;
