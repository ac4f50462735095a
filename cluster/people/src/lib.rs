//! People, as a node sees them: it checks passwords and tokens, signs tokens, and proposes changes.
//!
//! [`jam_proto::people`] holds the state and checks rights. This crate has what that one can't use:
//! keys, hashes, wall clocks, Unicode tables and files.
//!
//! **This crate is internal.** It is no interface for other programs, and any release may change
//! it. Use `jam_cluster` instead.
#![allow(missing_docs, reason = "items are public only for the other crates of the node")]
#![cfg_attr(test, allow(clippy::disallowed_methods))]

mod account_device;
mod approvals;
mod audit;
pub mod claim;
mod directory;
mod erasure;
mod files;
pub mod hosted;
mod housekeeping;
mod limits;
pub mod names;
mod passwords;
mod renewal;
mod requester;
mod song_tickets;
pub mod ticket;
mod ticket_login;
pub mod tokens;

pub use account_device::AccountDevice;
pub use approvals::{code_from_hash, parse_code};
pub use directory::{Directory, Settings, WaitingDevice};
pub use erasure::Erasure;
pub use housekeeping::keep_files;
pub use requester::Requester;
