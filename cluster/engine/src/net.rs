//! Connections to peers, their credentials, and budgets for large responses.

pub mod credential;
pub mod discovery;
pub mod peers;
pub mod prefix;
pub mod responses;
pub mod send_budget;
pub(crate) mod sightings;
