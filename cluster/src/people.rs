//! People, as a node sees them: it checks passwords and tokens, signs tokens, and proposes changes.
//!
//! [`jam_proto::people`] holds the state and judges rights. Here is what that can't do: keys, hashes, wall clocks, Unicode, files.

mod approvals;
mod audit;
pub mod claim;
mod directory;
mod files;
pub(crate) mod hosted;
mod housekeeping;
mod limits;
pub mod names;
mod passwords;
mod renewal;
mod requester;
mod song_tickets;
pub(crate) mod ticket;
pub mod tokens;

pub(crate) use approvals::parse_code;
pub(crate) use directory::Directory;
pub use directory::Settings;
pub(crate) use housekeeping::{erase_forgotten, keep_files};
pub(crate) use requester::Requester;
