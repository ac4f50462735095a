//! Cuts songs into segments.

use std::io;
use std::sync::Arc;

use jam_engine::disk::space::RoomError;
use jam_engine::disk::temp_file::TempFile;
use jam_media::{Manifest, Refusal, SegmentInfo};
use jam_proto::wire::v1::Track;
use jam_world::{Cursor, File};

use super::pack::tail;
use super::store::PackStore;

/// Why a song was not cut.
#[derive(Debug, thiserror::Error)]
pub enum CutError {
    /// The song can't be cut.
    #[error(transparent)]
    Refused(#[from] Refusal),
    /// The disk failed.
    #[error(transparent)]
    Disk(#[from] io::Error),
}

/// Cuts a song that is about to be accepted, so that one that can't be cut is refused. For that
/// reason it is also cut if it needs no pack, or the disk has no space for one. Blocks.
///
/// # Errors
/// If the song can't be cut.
pub(crate) fn cut_new(
    packs: &Arc<PackStore>,
    file: Arc<dyn File>,
    track: &Track,
    needs_pack: bool,
) -> Result<Option<TempFile>, CutError> {
    if needs_pack {
        match cut_into(packs, file.clone(), track) {
            Ok((temp_file, _)) => return Ok(Some(temp_file)),
            Err(error @ CutError::Refused(_)) => return Err(error),
            Err(CutError::Disk(error)) => {
                tracing::warn!(%error, "no pack was written for a new song");
            }
        }
    }

    cut(file, track, |_, _| Ok(()))?;
    Ok(None)
}

/// Cuts a song into a pack. Blocks.
///
/// # Errors
/// If the song can't be cut, or the disk fails.
pub(crate) fn cut_into(
    packs: &Arc<PackStore>,
    file: Arc<dyn File>,
    track: &Track,
) -> Result<(TempFile, Manifest), CutError> {
    let full = |error: RoomError| io::Error::new(io::ErrorKind::StorageFull, error);
    // The segments hold the song's bytes and little more.
    let mut room = packs.room.promise(track.bytes).map_err(full)?;

    let mut temp_file = packs.temp_files.begin()?;
    let manifest = cut(file, track, |_, bytes| {
        room.check(bytes.len()).map_err(full)?;
        room.written(bytes.len());
        temp_file.write(&bytes)
    })?;
    temp_file.write(&tail(&manifest))?;
    Ok((temp_file, manifest))
}

/// Cuts a song, and passes each segment to `take`. Blocks.
///
/// # Errors
/// If the song can't be cut, or `take` fails.
pub(crate) fn cut(
    file: Arc<dyn File>,
    track: &Track,
    mut take: impl FnMut(&SegmentInfo, Vec<u8>) -> io::Result<()>,
) -> Result<Manifest, CutError> {
    let source = jam_media::source(Cursor::new(file), track.bytes);
    jam_media::cut(source, track.frames, track.sample_rate, |info, bytes| Ok(take(info, bytes)?))
}
