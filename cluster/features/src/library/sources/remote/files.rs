//! Fetches a song and its cover from a server.

use std::fmt::Display;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use jam_engine::disk::temp_file::TempFile;
use jam_files::names::PICTURE_BYTES_MAX;
use jam_media::Cover;
use jam_proto::ids::TrackId;
use jam_proto::limits::SONG_BYTES_MAX;
use jam_proto::phrase;
use jam_proto::phrase::Phrased;
use jam_proto::wire::log::v1::{ItemDetails, ItemFile};
use jam_subsonic::client::{Body, Client, Error};
use jam_world::{Cursor, File, Open};
use tokio::time::timeout;

use super::{entry, outage};
use crate::library::details::LIMITS;
use crate::library::sources::Sources;
use crate::library::sources::folder::Folder;
use crate::library::sources::prepare::{Failure, Prepared};
use crate::library::sources::root::{Lane, Root};

const WRITE_BYTES: usize = 256 << 10;
/// A song waits at most this long for its cover.
const COVER_TIMEOUT: Duration = Duration::from_secs(5);

impl From<Error> for Failure {
    fn from(error: Error) -> Self {
        if matches!(error, Error::NotFound) || outage::is_forbidden(&error) {
            Self::Unplayable(Phrased::other(error))
        } else {
            temporary(error)
        }
    }
}

impl Sources {
    /// Downloads a song, and converts it if Jam does not play its format. The result has no cover.
    pub(in crate::library::sources) async fn download(
        &self,
        folder: &Folder,
        server: &Client,
        song: &ItemDetails,
    ) -> Result<Prepared, Failure> {
        let mut body = match Self::open_remote(server, song).await {
            Err(Failure::Unplayable(_)) => {
                let source = folder.state.borrow().active;
                if source.is_none() || outage::is_disk_away(&self.changes, server, source).await {
                    folder.probe_now.notify_one();
                    return Err(temporary(outage::PROBLEM));
                }
                // The disk may just have come back.
                Self::open_remote(server, song).await?
            }
            body => body?,
        };

        let blobs = self.blobs.clone();
        let created = self.changes.compute(move || blobs.temp_file()).await;
        let mut file = created?.map_err(temporary)?;
        while let Some(bytes) = body.read(WRITE_BYTES).await? {
            if body.length().unwrap_or(file.bytes() + bytes.len() as u64) > SONG_BYTES_MAX {
                let limit = SONG_BYTES_MAX >> 30;
                return Err(Failure::Unplayable(phrase!(
                    large_song,
                    "a song may have {limit} GiB"
                )));
            }
            let write = self.changes.compute(move || file.write(&bytes).map(|()| file));
            file = write.await?.map_err(temporary)?;
        }
        if !body.is_delimited()
            && song.file.as_ref().is_some_and(|listed| file.bytes() < listed.bytes)
        {
            return Err(temporary("the Subsonic server sent only a part of the song; try again"));
        }

        let prepared = folder.root.clone().run(Lane::Serve, move |root| playable(root, file));
        prepared.await?
    }

    /// Starts a download, unless the id is gone or has been given to another song.
    pub(in crate::library::sources) async fn open_remote(
        server: &Client,
        song: &ItemDetails,
    ) -> Result<Body, Failure> {
        let id = &song.file.as_ref().ok_or(Failure::Changed)?.remote_id;
        let current = match server.song(id).await {
            Ok(current) if !entry::is_same(song, &current) => return Err(Failure::Changed),
            Err(error) if !error.is_refusal() => return Err(error.into()),
            current => current,
        };

        match server.file(id).await {
            Err(Error::NotFound) if current == Err(Error::NotFound) => Err(Failure::Changed),
            // The server works, and can't read this file. A retry would hold up the songs after it.
            Err(error) if current.is_ok() && outage::is_unreadable(&error) => {
                Err(Failure::Unplayable(Phrased::other(error)))
            }
            body => Ok(body?),
        }
    }

    /// `None`: the song has no cover that can be read.
    pub(in crate::library::sources) async fn remote_cover(
        &self,
        server: &Client,
        song: &ItemFile,
    ) -> Option<Cover> {
        let id = std::str::from_utf8(&song.cover_path).ok().filter(|id| !id.is_empty())?;
        let fetch = server.cover(id, PICTURE_BYTES_MAX as usize);
        let picture = timeout(COVER_TIMEOUT, fetch).await.ok()?.ok()?;
        self.changes.compute(move || Cover::from_picture(&picture)).await.ok()?
    }
}

/// Converts a download to FLAC, unless Jam plays its format. Blocks.
fn playable(root: &Root, download: TempFile) -> Result<Prepared, Failure> {
    let mut file: Arc<dyn File> = root.world.disk.open(download.path(), Open::Read)?;
    let mut bytes = download.bytes();
    let mut id = TrackId(download.hash().0);

    let media = jam_media::source(Cursor::new(file.clone()), bytes);
    if let Err(refusal) = jam_media::read_header(media, LIMITS) {
        let path = std::path::absolute(download.path())?;
        let scratch = Root::new(&root.world, path.parent().unwrap_or(&path), &root.data);
        let name = Path::new(path.file_name().unwrap_or_default());
        let flac = scratch
            .with_ffmpeg(name, refusal, |ffmpeg, path, format| ffmpeg.convert(path, format))?;
        file = Arc::new(flac.into_file());

        let mut hasher = blake3::Hasher::new();
        hasher.update_reader(Cursor::new(file.clone()))?;
        bytes = hasher.count();
        id = TrackId(hasher.finalize().into());
    }

    Ok(Prepared { file, bytes, id, cover: None, scratch: Some(download) })
}

fn temporary(reason: impl Display) -> Failure {
    Failure::Temporary(Phrased::other(reason))
}
