//! The music library of a node. The catalog itself is replicated state: see [`jam_proto::library`].

pub mod budget;
pub mod catalog;
pub mod changes;
pub mod details;
pub mod encodings;
pub mod fetching;
pub mod members;
pub mod order;
pub mod party;
pub mod playlists;
pub mod queueing;
pub mod radio;
pub mod refill;
pub mod rows;
pub mod sources;
