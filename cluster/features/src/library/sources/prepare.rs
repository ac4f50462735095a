//! Makes the bytes of an item's copy: its file, a conversion of it, or one track of it. All of this blocks.

use std::io::{self, BufWriter, Write};
use std::sync::Arc;

use jam_engine::disk::temp_file::TempFile;
use jam_files::{convert, names};
use jam_media::{Cover, Details, Refusal};
use jam_proto::ids::TrackId;
use jam_proto::wire::log::v1::{ItemDetails, ItemFile};
use jam_songs::blobs::Blobs;
use jam_world::{Cursor, File, Open};

use super::root::{Root, unreadable};
use super::stamp;
use crate::library::details::LIMITS;

pub(super) struct Prepared {
    pub file: Arc<dyn File>,
    pub bytes: u64,
    pub id: TrackId,
    /// One that `file` does not contain.
    pub cover: Option<Cover>,
    /// Must outlive `file`.
    pub scratch: Option<TempFile>,
}

pub(super) enum Failure {
    /// The file is not what the catalog says.
    Changed,
    Temporary(String),
    Unplayable(String),
}

impl From<io::Error> for Failure {
    fn from(error: io::Error) -> Self {
        use io::ErrorKind::{InvalidInput, NotADirectory, NotFound, PermissionDenied};
        match error.kind() {
            NotFound | NotADirectory | InvalidInput => Self::Changed,
            PermissionDenied => Self::Unplayable(format!("its file can't be read: {error}")),
            _ => Self::Temporary(format!("the song's file can't be copied: {error}")),
        }
    }
}

impl From<Refusal> for Failure {
    fn from(refusal: Refusal) -> Self {
        match refusal {
            Refusal::Unreadable(_) => Self::Temporary(refusal.to_string()),
            _ => Self::Unplayable(convert::explain(&refusal)),
        }
    }
}

fn open_current(root: &Root, indexed: &ItemFile) -> Result<Arc<dyn File>, Failure> {
    match root.open(stamp::path(&indexed.path))? {
        (file, stat) if stamp::is_current(indexed, &stat) => Ok(file),
        _ => Err(Failure::Changed),
    }
}

/// The song as a file that Jam plays, and a temporary file that must outlive it.
pub(super) fn extract(
    root: &Root,
    blobs: &Blobs,
    song: &ItemDetails,
) -> Result<(Arc<dyn File>, Option<TempFile>), Failure> {
    let indexed = song.file.as_ref().ok_or(Failure::Changed)?;
    let path = stamp::path(&indexed.path);
    let media = |file: &Arc<dyn File>| {
        file.len().map(|len| jam_media::source(Cursor::new(file.clone()), len))
    };
    let (mut file, mut scratch) = (open_current(root, indexed)?, None);
    if let Err(refusal) = jam_media::read_header(media(&file)?, LIMITS) {
        let flac =
            root.with_ffmpeg(path, refusal, |ffmpeg, path, format| ffmpeg.convert(path, format))?;
        file = Arc::new(flac.into_file());
    }
    if (indexed.cue_start, indexed.cue_end) != (0, 0) {
        let excerpt = scratch.insert(blobs.temp_file()?);
        let mut out = BufWriter::with_capacity(256 << 10, Appender(excerpt));
        jam_media::write_excerpt(
            media(&file)?,
            indexed.cue_start,
            indexed.cue_end,
            &tags(song),
            &mut out,
        )?;
        out.flush()?;
        file = root.world.disk.open(out.get_ref().0.path(), Open::Read)?;
    }
    Ok((file, scratch))
}

pub(super) fn prepare(root: &Root, blobs: &Blobs, song: &ItemDetails) -> Result<Prepared, Failure> {
    let indexed = song.file.as_ref().ok_or(Failure::Changed)?;
    let (file, scratch) = extract(root, blobs, song)?;
    let mut hasher = blake3::Hasher::new();
    hasher.update_reader(Cursor::new(file.clone()))?;
    open_current(root, indexed)?;
    let needs_cover = song.has_cover && (scratch.is_some() || !indexed.cover_path.is_empty());
    // A bad picture must not cost the song.
    let cover = needs_cover.then(|| read_cover(root, indexed).ok().flatten()).flatten();
    Ok(Prepared {
        file,
        bytes: hasher.count(),
        id: TrackId(hasher.finalize().into()),
        cover,
        scratch,
    })
}

/// From the song's tags, or from the picture beside it.
pub(super) fn read_cover(root: &Root, song: &ItemFile) -> Result<Option<Cover>, Refusal> {
    if song.cover_path.is_empty() {
        let path = stamp::path(&song.path);
        return jam_media::read_cover(root.media(path).map_err(unreadable)?).or_else(|refusal| {
            root.with_ffmpeg(path, refusal, |ffmpeg, path, format| ffmpeg.cover(path, format))
        });
    }
    let (file, stat) = root.open(stamp::path(&song.cover_path)).map_err(unreadable)?;
    if stat.len > names::PICTURE_BYTES_MAX {
        return Ok(None);
    }
    let mut picture = vec![0; stat.len as usize];
    file.read_exact_at(&mut picture, 0).map_err(unreadable)?;
    Ok(Cover::from_picture(&picture))
}

fn tags(song: &ItemDetails) -> Details {
    let ItemDetails { title, artist, album, album_artist, disc, number, .. } = song.clone();
    Details { title, artist, album, album_artist, disc, number, ..Details::default() }
}

struct Appender<'a>(&'a mut TempFile);

impl Write for Appender<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.0.write(bytes).map(|()| bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
