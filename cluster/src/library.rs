//! The music library of a node. The catalog itself is replicated state: see [`jam_proto::library`].

pub(crate) mod budget;
pub(crate) mod catalog;
pub(crate) mod changes;
pub(crate) mod details;
pub(crate) mod encodings;
pub(crate) mod members;
pub(crate) mod order;
pub(crate) mod party;
pub(crate) mod playlists;
pub(crate) mod queueing;
pub(crate) mod radio;
pub(crate) mod refill;
pub(crate) mod rows;
pub(crate) mod sources;
