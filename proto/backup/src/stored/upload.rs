//! Writes a backup into a store. It sends only the songs that the store lacks, so it goes on where
//! an earlier attempt broke off.

use std::collections::BTreeSet;

use jam_proto::ids::ContentHash;
use jam_proto::wire::v1::BackupPiece;
use object_store::ObjectStoreExt;
use object_store::buffered::BufWriter;
use tokio::io::AsyncWriteExt;

use super::{BackupName, BackupStore, Maker};
use crate::error::{At, BackupError, Flaw};
use crate::frames::{self, Position};
use crate::read::Contents;
use crate::songs::SongHasher;
use crate::state::{State, state_pieces};

/// A longer song goes in parts of this size. S3 wants at least 5 MiB.
const PART_BYTES: usize = 8 << 20;
/// Parts that are on their way while the next one is gathered.
const PARTS_AT_ONCE: usize = 2;

/// A backup on its way into a store. No reader takes it for one before [`Upload::finish`].
#[derive(Debug)]
pub struct Upload {
    store: BackupStore,
    name: BackupName,
    state: State,
    /// The song that is on its way.
    song: Option<BufWriter>,
    hasher: SongHasher,
}

impl BackupStore {
    /// Begins a backup. Its state goes first, so that nobody prunes the songs that it counts on.
    ///
    /// # Errors
    /// If the store can't be used.
    pub async fn begin(
        &self,
        mut state: State,
        with_songs: bool,
        maker: Maker,
    ) -> Result<Upload, BackupError> {
        state.head.has_songs = with_songs;
        let (mut file, mut position) = (Vec::new(), Position::FIRST);
        frames::begin(&mut file).at(&self.url)?;
        for piece in state_pieces(state.head.clone(), state.bytes.clone()) {
            frames::write(&mut file, &mut position, &piece).at(&self.url)?;
        }
        let name = BackupName::of(&state.head, maker);
        let path = self.state_path(&name.unfinished());
        self.store.objects.put(&path, file.into()).await.at(&self.url)?;
        Ok(Upload { store: self.clone(), name, state, song: None, hasher: SongHasher::default() })
    }
}

impl Upload {
    /// The songs that the store lacks. It reads none: one that has its length counts as there.
    ///
    /// # Errors
    /// If the store can't be used.
    pub async fn lacking(&mut self) -> Result<Vec<(ContentHash, u64)>, BackupError> {
        let there = self.store.songs().await?;
        let songs = self.state.songs().into_iter();
        Ok(songs.filter(|(id, bytes)| there.get(id) != Some(bytes)).collect())
    }

    /// Takes the next piece of a song. The song appears in the store once it is whole and has its
    /// hash.
    ///
    /// # Errors
    /// If the song does not have its hash, or the store can't be used.
    pub async fn add(&mut self, piece: &BackupPiece) -> Result<(), BackupError> {
        let BackupStore { store, url } = &self.store;
        let whole = self.hasher.add(piece).at(url)?;
        let id = ContentHash::from_wire(&piece.song).expect("the hasher has parsed it");
        let song = self.song.get_or_insert_with(|| {
            BufWriter::with_capacity(store.objects.clone(), self.store.song_path(&id), PART_BYTES)
                .with_max_concurrency(PARTS_AT_ONCE)
        });
        song.put(piece.data.clone()).await.at(url)?;
        match self.song.take_if(|_| whole.is_some()) {
            Some(mut song) => song.shutdown().await.at(url),
            None => Ok(()),
        }
    }

    /// Gives the backup its name if `sent` says that the songs were sent, and gives it up
    /// otherwise. Whole songs stay either way.
    ///
    /// # Errors
    /// That of `sent`; or if the store can't be used, or lacks a song that the backup is to have.
    pub async fn finish<E: From<BackupError>>(
        mut self,
        sent: Result<(), E>,
    ) -> Result<(BackupName, Contents), E> {
        let named = match sent {
            Ok(()) => self.give_name().await.map_err(E::from),
            Err(error) => Err(error),
        };
        match named {
            Ok(has) => Ok((self.name, Contents::of(self.state, &has))),
            Err(error) => {
                // If these fail too, the store's rule for unfinished uploads and a later pruning
                // clear it away.
                if let Some(mut song) = self.song {
                    let _ = song.abort().await;
                }
                let _ = self.store.remove(&self.store.state_path(&self.name.unfinished())).await;
                Err(error)
            }
        }
    }

    /// Answers which of its songs the store has.
    async fn give_name(&mut self) -> Result<BTreeSet<ContentHash>, BackupError> {
        let (lacking, store) = (self.lacking().await?, &self.store);
        if self.state.head.has_songs && !lacking.is_empty() {
            return Err(Flaw::LacksSongs(lacking.len())).at(&store.url);
        }
        let (from, to) = (store.state_path(&self.name.unfinished()), store.state_path(&self.name));
        store.store.objects.rename(&from, &to).await.at(&store.url)?;
        let mut has = self.state.songs();
        has.retain(|id, bytes| lacking.binary_search(&(*id, *bytes)).is_err());
        Ok(has.into_keys().collect())
    }
}
