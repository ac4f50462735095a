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

/// Verifies the hashes of songs whose pieces arrive in order, one song after the other.
#[derive(Debug, Default)]
pub struct SongHasher {
    open: Option<OpenSong>,
}

/// A song whose last piece has not arrived yet.
#[derive(Debug)]
struct OpenSong {
    id: ContentHash,
    hasher: blake3::Hasher,
}

impl SongHasher {
    /// Hashes the next piece. Returns the song's id once the song is complete and verified.
    pub fn add(&mut self, piece: &BackupPiece) -> Result<Option<ContentHash>, Flaw> {
        let id = ContentHash::from_wire(&piece.song)
            .map_err(|error| Flaw::Senseless(error.to_string()))?;
        let song = self.open.get_or_insert_with(|| OpenSong { id, hasher: blake3::Hasher::new() });
        song.hasher.update(&piece.data);
        if song.id == id && song.hasher.count() < piece.song_bytes {
            return Ok(None);
        }

        // The song is complete, or a piece of another song has cut it short.
        let expected = song.id;
        let hash = song.hasher.finalize();
        self.open = None;
        if hash == expected.0 {
            Ok(Some(expected))
        } else {
            Err(Flaw::WrongSong(expected.to_string()))
        }
    }
}

/// The path of a song in a backup folder or a data folder.
pub fn path(folder: &Path, id: &ContentHash) -> PathBuf {
    let name = id.to_string();
    folder.join(FOLDER).join(&name[..2]).join(name)
}

/// Reads and verifies a song in a folder, and passes its pieces to `take`. Returns whether the
/// folder has the song.
pub fn read(
    folder: &Path,
    id: ContentHash,
    song_bytes: u64,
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
        let is_complete = hasher.add(&piece).at(&path)?.is_some();
        take(&piece)?;
        if is_complete || is_at_end {
            return Ok(is_complete);
        }
    }
}
