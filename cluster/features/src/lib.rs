//! What a node does for each feature above rooms and songs: its gRPC service, its background jobs,
//! and what it derives from the replicated state. That state itself is in `jam_proto`.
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
//! | `subscriptions` | Podcast subscriptions, and the fetching of their feeds and episodes |
//! | `schedules` | Weekly times, announcements and wall texts |
//! | `stations` | Saved radio stations, and the fetching of those that rooms play |
//! | `live` | Live sound, the relay of its chunks, and the encryption of stations' addresses |
//! | `lyrics_lookup` | Looks up missing lyrics at LRCLIB |
//! | `scrobbling` | Sends plays to ListenBrainz and Last.fm |
//! | `links` | Links to rooms, and the short codes on walls |
//! | `app_passwords` | The logins of Subsonic apps, and the keys that are kept outside the log |
//! | `speakers` | The speakers of accounts and of the house, and sleep timers |
//! | `bridges` | Connects bridges with those who control their devices |
//! | `podcasts` | Episodes, audiobooks and their positions |
//! | `downloads` | What a download holds, its lease, and its plays |
//! | `plays` | Histories, statistics and reports |
//! | `party` | Reactions, wishes, the last song and the recap |
//! | `playlists` | Playlists, likes, ratings, follows and inboxes |
//! | `radio` | Radios, autoplay, similar songs and mixes |
//! | `orders` | All that a room will play, and the copying of its next songs |
//! | `library` | Music folders, copies, search, and queueing from the catalog |
//! | `fetching` | Checks that a caller may make a node fetch an address |
//! | `changes` | Reads the replicated state, and commits changes |
#![allow(missing_docs, reason = "items are public only for the other crates of the node")]
#![cfg_attr(test, allow(clippy::disallowed_methods))]

pub mod app_passwords;
pub mod bridges;
pub mod changes;
pub mod downloads;
mod fetching;
pub mod library;
pub mod links;
pub mod live;
pub mod lyrics_lookup;
pub mod orders;
pub mod party;
pub mod playlists;
pub mod plays;
pub mod podcasts;
pub mod radio;
pub mod schedules;
pub mod scrobbling;
pub mod speakers;
pub mod stations;
pub mod subscriptions;

/// Marks a request that came as JSON, in its extensions.
#[derive(Clone, Copy, Debug)]
pub struct JsonCall;
