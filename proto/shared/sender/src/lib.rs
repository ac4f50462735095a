//! The sender of live sound, for `jam live` and for the node that fetches a station.
//!
//! ```text
//!  pipe ─▶ Pcm ──────┐
//!  station ─▶ Decoding ─▶ Feed ─▶ queue ─▶ Sender::poll ─▶ Encoder ─▶ chunk
//!  capture ──────────┘     ▲                    │
//!                          └────── speed ───────┘
//! ```
//!
//! A source writes to a [`Feed`] on a thread of its own, and waits while the queue is full. The
//! owner calls [`Sender::poll`] with the shared time, every [`POLL_INTERVAL`], and encodes what
//! that returns. Nothing here reads a clock or opens a connection.

mod encoder;
mod error;
mod feed;
pub mod hls;
mod icy;
mod pacing;
mod pcm;
mod resample;
mod sender;
mod station;
mod trial;

pub use encoder::Encoder;
pub use error::{EncodeError, SourceError};
pub use feed::Feed;
pub use icy::Icy;
pub use pcm::{Block, Format, Pcm};
pub use sender::{POLL_INTERVAL, Sender, Sound};
pub use station::Decoding;
pub use trial::has_sound;
