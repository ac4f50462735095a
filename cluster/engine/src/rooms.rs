//! What a node does for rooms: event streams, rate limits, the idle pause and expiry.

pub mod expiry;
pub mod here;
pub mod idle_pause;
pub mod rates;
pub mod slow_clients;
pub mod watch;
