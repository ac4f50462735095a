//! The HTTP client for a radio station, which turns its address into live sound.

pub(crate) mod connect;
pub(crate) mod probe;
pub(crate) mod receive;
