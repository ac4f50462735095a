//! Reads a backup from its first byte to its last, and verifies everything that it reads.

use std::collections::BTreeSet;
use std::fs::File;
use std::io::{Read, Seek};
use std::path::Path;

use jam_proto::ids::ContentHash;
use jam_proto::wire::v1::{BackupHead, BackupPiece};

use crate::STATE_FILE;
use crate::error::{At, BackupError, Flaw};
use crate::frames::{self, Frames};
use crate::songs::{self, SongHasher};
use crate::state::{State, StateReader};

/// The contents of a backup.
#[derive(Debug)]
pub struct Contents {
    /// Its state.
    pub state: State,
    /// The number of song files that the state needs and the backup has.
    pub files: usize,
    /// The total size of those files.
    pub bytes: u64,
    /// The number of song files that the state needs and the backup lacks.
    pub lacking: usize,
}

impl Contents {
    /// Counts the songs of a state. `has` holds those that the backup has.
    pub(crate) fn of(state: State, has: &BTreeSet<ContentHash>) -> Self {
        let (present, lacking): (Vec<_>, Vec<_>) =
            state.songs().into_iter().partition(|(id, _)| has.contains(id));
        let bytes = present.iter().map(|(_, bytes)| bytes).sum();
        Self { state, files: present.len(), bytes, lacking: lacking.len() }
    }

    /// Checks that a backup that was written with all songs still has them.
    pub(crate) fn complete(self) -> Result<Self, Flaw> {
        if self.state.head.has_songs && self.lacking > 0 {
            return Err(Flaw::LacksSongs(self.lacking));
        }
        Ok(self)
    }
}

/// Checks all of a backup, which is a file or a folder.
///
/// # Errors
/// If it can't be read, or is damaged or incomplete.
pub fn check(path: &Path) -> Result<Contents, BackupError> {
    read(path, |_| Ok(()))
}

/// Checks a backup file from a reader. `path` is used in errors.
///
/// # Errors
/// As [`check`].
pub fn check_from(source: impl Read, path: &Path) -> Result<Contents, BackupError> {
    read_from(source, path, |_| Ok(()))
}

/// As [`check_from`], and passes the pieces of its songs to `take`.
pub(crate) fn read_from(
    source: impl Read,
    path: &Path,
    mut take: impl FnMut(&BackupPiece) -> Result<(), BackupError>,
) -> Result<Contents, BackupError> {
    let (state, has) = read_file(source, path, &mut take)?;
    Contents::of(state, &has).complete().at(path)
}

/// Reads the state from a backup file. `path` is used in errors.
///
/// # Errors
/// If the file can't be read, or is damaged.
pub fn read_state(source: impl Read, path: &Path) -> Result<State, BackupError> {
    let (state, _) = read_file(source, path, &mut |_| Ok(()))?;
    Ok(state)
}

/// Finds out where and when a backup file was taken. It skips the songs, and verifies nothing.
///
/// # Errors
/// If the file has no header.
pub fn read_head(source: impl Read + Seek, path: &Path) -> Result<BackupHead, BackupError> {
    frames::find_head(source).at(path)
}

/// As [`check`], and passes the pieces of its songs to `take`.
pub(crate) fn read(
    path: &Path,
    mut take: impl FnMut(&BackupPiece) -> Result<(), BackupError>,
) -> Result<Contents, BackupError> {
    let file = if path.is_dir() { path.join(STATE_FILE) } else { path.to_owned() };
    let source = File::open(&file).at(&file)?;
    let (state, mut has) = read_file(source, &file, &mut take)?;

    if path.is_dir() {
        for (id, song_bytes) in state.songs() {
            let is_present = songs::read(path, id, song_bytes, &mut take)?;
            if is_present {
                has.insert(id);
            }
        }
    }

    Contents::of(state, &has).complete().at(path)
}

/// Reads all frames of a file. Returns the state, and the songs that the file holds.
fn read_file(
    source: impl Read,
    path: &Path,
    take: &mut impl FnMut(&BackupPiece) -> Result<(), BackupError>,
) -> Result<(State, BTreeSet<ContentHash>), BackupError> {
    let mut frames = Frames::open(source).at(path)?;
    let mut hasher = SongHasher::default();
    let mut reader = StateReader::default();
    let mut has = BTreeSet::new();

    loop {
        let piece = frames.next().at(path)?;
        if !piece.song.is_empty() {
            let completed = hasher.add(&piece).at(path)?;
            has.extend(completed);
            take(&piece)?;
        } else if let Some(state) = reader.add(piece).at(path)? {
            frames.end().at(path)?;
            return Ok((state, has));
        }
    }
}
