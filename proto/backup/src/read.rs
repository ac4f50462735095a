//! Reads a backup from its first byte to its last, and believes nothing that it has not checked.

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

/// What a backup holds.
#[derive(Debug)]
pub struct Contents {
    /// Its state.
    pub state: State,
    /// Files of songs that the state needs and the backup has.
    pub files: usize,
    /// Their bytes.
    pub bytes: u64,
    /// Files of songs that the state needs and the backup does not have.
    pub lacking: usize,
}

impl Contents {
    /// Of a state, where `has` says which of its songs are there.
    pub(crate) fn of(state: State, has: &BTreeSet<ContentHash>) -> Self {
        let (there, lacking): (Vec<_>, Vec<_>) =
            state.songs().into_iter().partition(|(id, _)| has.contains(id));
        let bytes = there.iter().map(|(_, bytes)| bytes).sum();
        Self { state, files: there.len(), bytes, lacking: lacking.len() }
    }

    /// A backup that was written with all songs must still have them.
    pub(crate) fn complete(self) -> Result<Self, Flaw> {
        match self.state.head.has_songs && self.lacking > 0 {
            true => Err(Flaw::LacksSongs(self.lacking)),
            false => Ok(self),
        }
    }
}

/// Checks all of a backup, which is a file or a folder.
///
/// # Errors
/// The first thing that is wrong with it.
pub fn check(path: &Path) -> Result<Contents, BackupError> {
    read(path, |_| Ok(()))
}

/// Checks the bytes of a backup file, which `path` names.
///
/// # Errors
/// The first thing that is wrong with it.
pub fn check_from(source: impl Read, path: &Path) -> Result<Contents, BackupError> {
    read_from(source, path, |_| Ok(()))
}

/// As [`check_from`], and gives the pieces of its songs to `take`.
pub(crate) fn read_from(
    source: impl Read,
    path: &Path,
    mut take: impl FnMut(&BackupPiece) -> Result<(), BackupError>,
) -> Result<Contents, BackupError> {
    let (state, has) = read_file(source, path, &mut take)?;
    Contents::of(state, &has).complete().at(path)
}

/// Reads the state from the bytes of a backup file, which `path` names.
///
/// # Errors
/// The first thing that is wrong with it.
pub fn read_state(source: impl Read, path: &Path) -> Result<State, BackupError> {
    Ok(read_file(source, path, &mut |_| Ok(()))?.0)
}

/// Finds out where and when a backup file was taken. It skips the songs, and verifies nothing.
///
/// # Errors
/// If the file has no header.
pub fn read_head(source: impl Read + Seek, path: &Path) -> Result<BackupHead, BackupError> {
    frames::find_head(source).at(path)
}

/// As [`check`], and gives the pieces of its songs to `take`.
pub(crate) fn read(
    path: &Path,
    mut take: impl FnMut(&BackupPiece) -> Result<(), BackupError>,
) -> Result<Contents, BackupError> {
    let file = if path.is_dir() { path.join(STATE_FILE) } else { path.to_owned() };
    let (state, mut has) = read_file(File::open(&file).at(&file)?, &file, &mut take)?;
    if path.is_dir() {
        for song in state.songs() {
            has.extend(songs::read(path, song, &mut take)?.then_some(song.0));
        }
    }
    Contents::of(state, &has).complete().at(path)
}

fn read_file(
    source: impl Read,
    path: &Path,
    take: &mut impl FnMut(&BackupPiece) -> Result<(), BackupError>,
) -> Result<(State, BTreeSet<ContentHash>), BackupError> {
    let mut frames = Frames::open(source).at(path)?;
    let (mut hasher, mut reader) = (SongHasher::default(), StateReader::default());
    let mut has = BTreeSet::new();
    loop {
        let piece = frames.next().at(path)?;
        if !piece.song.is_empty() {
            has.extend(hasher.add(&piece).at(path)?);
            take(&piece)?;
        } else if let Some(state) = reader.add(piece).at(path)? {
            frames.end().at(path)?;
            return Ok((state, has));
        }
    }
}
