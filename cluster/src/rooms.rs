//! What a node does for rooms: event streams, rate limits, the idle pause and expiry.

pub(crate) mod expiry;
pub(crate) mod here;
pub(crate) mod idle_pause;
pub(crate) mod rates;
pub(crate) mod slow_clients;
pub(crate) mod watch;
