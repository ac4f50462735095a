//! Backups of a cluster: its state at one log index and, if wanted, its songs.
//!
//! A backup is one file, or a folder. A file holds the songs and then the state, in [`frames`] with
//! checksums. A folder holds the state as such a file, `state.jam`, and each song as
//! `songs/ab/<hash>`, as a node does. The state is written last, and renamed into place. So a
//! backup under its final name is complete, and an interrupted one can be resumed.
//!
//! An object store holds many backups, which share their songs: [`BackupStore`]. A node sends a
//! file to a browser as a [`Download`].
//!
//! `jam` writes backups with a [`Writer`], and reads them with [`check`] and [`restore`]. A
//! restored data folder holds the songs and the file [`SEED`]. The node that founds a cluster on
//! that folder reads it with [`read_state`].
//!
//! All functions that work on files block.

mod download;
mod error;
pub mod frames;
mod irreplaceable;
mod links;
mod read;
mod restore;
mod sequential;
mod songs;
mod state;
mod stored;
mod write;

pub use download::Download;
pub use error::{BackupError, Flaw};
pub use irreplaceable::{files_of, irreplaceable, irreplaceable_tracks};
pub use links::{link_songs, retain_songs};
pub use read::{Contents, check, check_from, read_head, read_state};
pub use restore::{SEED, UNFINISHED_SEED, expect_empty, restore, restore_from, seed_writer};
pub use sequential::SequentialWriter;
pub use state::{State, StateReader, state_pieces};
pub use stored::{BackupName, BackupStore, Maker, Pruned, Upload};
pub use write::Writer;

/// The file with the state, in a backup that is a folder.
pub const STATE_FILE: &str = "state.jam";
