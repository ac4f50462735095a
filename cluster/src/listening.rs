//! Personal listening at a node: an account's speakers, and what people have heard.
//!
//! The state is replicated: see [`jam_proto::speakers`] and [`jam_proto::plays`].

pub(crate) mod bridges;
pub(crate) mod heartbeats;
pub(crate) mod offline;
pub(crate) mod plays;
pub(crate) mod podcasts;
pub(crate) mod retention;
pub(crate) mod speakers;
