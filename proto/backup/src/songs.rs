//! Songs in a backup: checked against their hashes as their pieces pass, and kept as files in a
//! folder.

use std::fs::File;
use std::io;
use std::path::{Path, PathBuf};

use jam_proto::ids::ContentHash;
use jam_proto::limits::CHUNK_BYTES_MAX;
use jam_proto::wire::v1::BackupPiece;

use crate::error::{At, BackupError, Flaw};
use crate::frames::up_to;

/// The folder of songs, within a backup and within a data folder.
pub const FOLDER: &str = "songs";

/// Follows the pieces of one song after the other.
#[derive(Debug, Default)]
pub struct SongHasher {
    open: Option<(ContentHash, blake3::Hasher)>,
}

impl SongHasher {
    /// Takes the next piece. Answers its song, once that is whole.
    pub fn add(&mut self, piece: &BackupPiece) -> Result<Option<ContentHash>, Flaw> {
        let id = ContentHash::from_wire(&piece.song)
            .map_err(|error| Flaw::Senseless(error.to_string()))?;
        let (open, hasher) = self.open.get_or_insert_with(|| (id, blake3::Hasher::new()));
        hasher.update(&piece.data);
        if *open == id && hasher.count() < piece.song_bytes {
            return Ok(None);
        }
        let (open, hash) = (*open, hasher.finalize());
        self.open = None;
        if hash == open.0 { Ok(Some(open)) } else { Err(Flaw::WrongSong(open.to_string())) }
    }
}

/// Where a song lies below a backup that is a folder, or below a data folder.
pub fn path(folder: &Path, id: &ContentHash) -> PathBuf {
    let name = id.to_string();
    folder.join(FOLDER).join(&name[..2]).join(name)
}

/// Reads a song of so many bytes from a folder, and gives its pieces to `take`. False: the folder
/// does not have it.
pub fn read(
    folder: &Path,
    (id, song_bytes): (ContentHash, u64),
    take: &mut impl FnMut(&BackupPiece) -> Result<(), BackupError>,
) -> Result<bool, BackupError> {
    let path = path(folder, &id);
    let mut file = match File::open(&path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(false),
        opened => opened.at(&path)?,
    };
    if file.metadata().at(&path)?.len() != song_bytes {
        return Err(Flaw::WrongSong(id.to_string())).at(&path);
    }
    let mut hasher = SongHasher::default();
    loop {
        let data = up_to(&mut file, CHUNK_BYTES_MAX).at(&path)?;
        let is_at_end = data.is_empty();
        let piece = BackupPiece { head: None, song: id.to_wire(), song_bytes, data: data.into() };
        let whole = hasher.add(&piece).at(&path)?;
        take(&piece)?;
        if whole.is_some() || is_at_end {
            return Ok(whole.is_some());
        }
    }
}
