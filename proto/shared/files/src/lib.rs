//! Music folders and song lists as people keep them, read the same way by the client and the
//! scanner.
//!
//! Only [`convert`] and [`settings`] touch the real disk. The other modules work on names and text,
//! so a node can feed them from a simulated disk.

pub mod artists;
pub mod convert;
pub mod covers;
pub mod cue;
mod error;
pub mod layout;
pub mod lists;
pub mod location;
pub mod lyrics;
pub mod names;
pub mod nsp;
pub mod own;
pub mod settings;
pub mod shares;
pub mod stations;
pub mod table;

pub use jam_media::decode_text;
