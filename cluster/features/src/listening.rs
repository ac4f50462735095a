//! Personal listening at a node: an account's speakers, and what people have heard.
//!
//! The state is replicated: see [`jam_proto::speakers`] and [`jam_proto::plays`].

pub mod bridges;
pub mod heartbeats;
pub mod offline;
pub mod plays;
pub mod podcasts;
pub mod retention;
pub mod sleep;
pub mod speakers;
