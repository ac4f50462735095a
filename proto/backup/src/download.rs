//! A backup file as a stream of known length.
//!
//! The state comes last, and only after every song has matched its hash. So a stream that fails is
//! both shorter than announced and refused by [`check`](crate::check).

use std::collections::BTreeMap;
use std::io;

use bytes::{Bytes, BytesMut};
use futures_util::stream::{self, BoxStream};
use futures_util::{Stream, StreamExt, TryStreamExt};
use jam_proto::ids::ContentHash;
use jam_proto::limits::CHUNK_BYTES_MAX;
use jam_proto::wire::v1::{BackupHead, BackupPiece};

use crate::error::Flaw;
use crate::frames::{self, Position};
use crate::songs::SongHasher;
use crate::state::{State, state_pieces};

type Chunks = BoxStream<'static, io::Result<Bytes>>;

/// A backup file that is encoded while it is read. It holds the encoded state and one piece of a
/// song.
#[derive(Debug)]
#[non_exhaustive]
pub struct Download {
    /// The exact length of the file.
    pub bytes: u64,
    songs: BTreeMap<ContentHash, u64>,
    state: Vec<BackupPiece>,
}

impl Download {
    /// Takes time in proportion to the number of songs.
    pub fn new(state: State, with_songs: bool) -> Self {
        let songs = if with_songs { state.songs() } else { BTreeMap::new() };
        let head = BackupHead { has_songs: with_songs, ..state.head };
        let state: Vec<_> = state_pieces(head, state.bytes).collect();
        let mut bytes = Position::FIRST.offset + state.iter().map(frames::length).sum::<u64>();
        let (zeros, chunk) = (Bytes::from(vec![0; CHUNK_BYTES_MAX]), CHUNK_BYTES_MAX as u64);
        for (&id, &length) in &songs {
            let frame =
                |data: u64| frames::length(&piece(id, length, zeros.slice(..data as usize)));
            let full = length.saturating_sub(1) / chunk;
            bytes += full * frame(chunk) + frame(length - full * chunk);
        }
        Self { bytes, songs, state }
    }

    /// The file. `read` gives a song's bytes, in chunks of any size. The stream ends at its first
    /// error.
    pub fn stream(
        self,
        mut read: impl FnMut(ContentHash) -> Chunks + Send + 'static,
    ) -> BoxStream<'static, Result<Bytes, Flaw>> {
        let songs = stream::iter(self.songs).flat_map(move |(id, bytes)| song(id, bytes, read(id)));
        let pieces = songs.chain(stream::iter(self.state).map(Ok)).boxed();
        stream::try_unfold((pieces, Position::FIRST), |(mut pieces, mut position)| async move {
            let Some(piece) = pieces.try_next().await? else { return Ok(None) };
            let mut frame = Vec::with_capacity(frames::length(&piece) as usize);
            if position.offset == Position::FIRST.offset {
                frames::begin(&mut frame)?;
            }
            frames::write(&mut frame, &mut position, &piece)?;
            Ok::<_, Flaw>(Some((Bytes::from(frame), (pieces, position))))
        })
        .boxed()
    }
}

fn piece(id: ContentHash, song_bytes: u64, data: Bytes) -> BackupPiece {
    BackupPiece { head: None, song: id.to_wire(), song_bytes, data }
}

/// Cuts a song into the pieces that [`Download::new`] has counted, and verifies its hash.
fn song(
    id: ContentHash,
    bytes: u64,
    chunks: Chunks,
) -> impl Stream<Item = Result<BackupPiece, Flaw>> + Send {
    let start = Some((chunks, BytesMut::new(), SongHasher::default(), bytes));
    stream::try_unfold(start, move |reading| async move {
        let Some((mut chunks, mut buffer, mut hasher, left)) = reading else { return Ok(None) };
        let size = left.min(CHUNK_BYTES_MAX as u64);
        while (buffer.len() as u64) < size {
            let chunk = chunks.try_next().await?.ok_or_else(|| {
                io::Error::other(format!("no node provided song {id}; see `jam cluster check`"))
            })?;
            buffer.extend_from_slice(&chunk);
        }
        let next = piece(id, bytes, buffer.split_to(size as usize).freeze());
        let has_more = hasher.add(&next)?.is_none();
        Ok::<_, Flaw>(Some((next, has_more.then_some((chunks, buffer, hasher, left - size)))))
    })
}
