//! Connections to peers, their credentials, and budgets for large responses.

pub(crate) mod credential;
pub(crate) mod discovery;
pub(crate) mod lan;
pub(crate) mod peers;
pub(crate) mod prefix;
pub mod responses;
pub mod send_budget;
