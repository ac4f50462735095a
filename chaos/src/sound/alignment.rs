//! Re-exports the sound analysis of [`jam_ear`], and converts its results to history records.

mod stretches;

pub use jam_ear::{
    Damage, Gap, Heard, Jump, Place, Recording, RecordingError, Reference, Song, SongError,
    Unreadable, listen, read_song,
};
pub use stretches::stretches;
