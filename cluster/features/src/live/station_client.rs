//! The HTTP client for a radio station, which turns its address into live sound.

mod batch;
mod body;
pub(crate) mod connect;
pub(crate) mod history;
mod hls;
pub(crate) mod probe;
pub(crate) mod problem;
pub(crate) mod receive;
