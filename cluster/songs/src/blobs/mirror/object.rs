//! A mirror in an object store. Each song is the object `songs/ab/<hash>`, and the object `cluster`
//! holds the id of the cluster that owns them. If the store is the home of songs, it also has the
//! *home marker* `homes/<id>`. That id is in the cluster's settings, so each node can check that it
//! reaches the right store.

use std::io;
use std::sync::Arc;

use bytes::Bytes;
use futures_util::{StreamExt, TryStreamExt};
use jam_proto::ids::ContentHash;
use object_store::path::Path;
use object_store::{
    GetOptions, GetRange, MultipartUpload, ObjectStore, ObjectStoreExt, PutMode, PutPayload,
};

use super::{Data, Listing, MirrorError, MirrorStore, Stored};

/// A song below this size is sent in one request, and any other in parts of this size. S3 requires
/// parts of at least 5 MiB, and no more than 10,000 of them.
const PART_BYTES: usize = 8 << 20;

/// Songs below a path of an object store.
#[derive(Debug)]
pub struct ObjectMirror {
    store: Arc<dyn ObjectStore>,
    base: Path,
}

impl ObjectMirror {
    /// Creates a mirror that keeps all its objects below `base`.
    pub fn new(store: Arc<dyn ObjectStore>, base: Path) -> Self {
        Self { store, base }
    }

    fn songs(&self) -> Path {
        self.base.clone().join("songs")
    }

    fn home_marker(&self, id: u64) -> Path {
        self.base.clone().join("homes").join(id.to_string().as_str())
    }

    fn path_of(&self, id: &ContentHash) -> Path {
        let name = id.to_string();
        self.songs().join(&name[..2]).join(name.as_str())
    }

    /// Whether the owner object `mark` exists. It is an error if it names another cluster.
    async fn is_marked_for(&self, mark: &Path, cluster: &str) -> Result<bool, MirrorError> {
        let text = match self.store.get(mark).await {
            Err(object_store::Error::NotFound { .. }) => return Ok(false),
            found => found?.bytes().await?,
        };
        match String::from_utf8_lossy(&text).trim() {
            owner if owner == cluster => Ok(true),
            owner => Err(MirrorError::Foreign(owner.to_owned())),
        }
    }

    async fn put_parts(
        &self,
        upload: &mut Box<dyn MultipartUpload>,
        mut part: PutPayload,
        parts: &mut Parts,
    ) -> Result<(), MirrorError> {
        while part.content_length() > 0 {
            upload.put_part(part).await?;
            part = parts.next().await?;
        }
        upload.complete().await?;
        Ok(())
    }
}

#[tonic::async_trait]
impl MirrorStore for ObjectMirror {
    /// Records `cluster` as the owner of the store, unless another cluster owns it.
    async fn claim(&self, cluster: &str) -> Result<(), MirrorError> {
        let mark = self.base.clone().join("cluster");
        let text = || PutPayload::from(format!("{cluster}\n"));
        if !self.is_marked_for(&mark, cluster).await? {
            let created = self.store.put_opts(&mark, text(), PutMode::Create.into()).await;
            if created.is_ok() || self.is_marked_for(&mark, cluster).await? {
                return Ok(());
            }
        }

        // A plain put shows that this node may write. It also serves stores without conditional
        // puts or hard links, which have no common error for that. Reading back detects a cluster
        // that has overwritten the owner meanwhile.
        match self.store.put(&mark, text()).await {
            Ok(_) => self.is_marked_for(&mark, cluster).await.map(drop),
            // The bucket does not exist.
            Err(error @ object_store::Error::NotFound { .. }) => Err(MirrorError::Refused(error)),
            Err(error) => Err(error.into()),
        }
    }

    async fn put(&self, id: &ContentHash, data: Data) -> Result<(), MirrorError> {
        let path = self.path_of(id);
        let mut parts = Parts { data, rest: Bytes::new() };
        let first = parts.next().await?;
        if first.content_length() < PART_BYTES {
            self.store.put(&path, first).await?;
            return Ok(());
        }

        let mut upload = self.store.put_multipart(&path).await?;
        let put = self.put_parts(&mut upload, first, &mut parts).await;
        if put.is_err() {
            // If this fails as well, the store's own rule for unfinished uploads clears them away.
            let _ = upload.abort().await;
        }
        put
    }

    async fn read(&self, id: &ContentHash, offset: u64) -> Result<Data, MirrorError> {
        let range = if offset > 0 { Some(GetRange::Offset(offset)) } else { None };
        let options = GetOptions { range, ..GetOptions::default() };
        let found = self.store.get_opts(&self.path_of(id), options).await?;
        Ok(found.into_stream().map_err(io::Error::other).boxed())
    }

    async fn list(&self) -> Result<Listing, MirrorError> {
        let mut songs = Listing::new();
        let mut objects = self.store.list(Some(&self.songs()));
        while let Some(object) = objects.try_next().await? {
            // An object whose name is not a hash was not written by Jam.
            let Some(hash) =
                object.location.filename().and_then(|name| blake3::Hash::from_hex(name).ok())
            else {
                continue;
            };

            let stored = Stored { bytes: object.size, since: object.last_modified.into() };
            songs.insert(ContentHash(*hash.as_bytes()), stored);
        }
        Ok(songs)
    }

    /// Writes the home marker.
    async fn put_marker(&self, id: u64) -> Result<(), MirrorError> {
        self.store.put(&self.home_marker(id), PutPayload::from(format!("{id}\n"))).await?;
        Ok(())
    }

    /// Fails unless the home marker exists.
    async fn find_marker(&self, id: u64) -> Result<(), MirrorError> {
        self.store.head(&self.home_marker(id)).await?;
        Ok(())
    }

    async fn remove(&self, id: &ContentHash) -> Result<(), MirrorError> {
        match self.store.delete(&self.path_of(id)).await {
            Err(object_store::Error::NotFound { .. }) => Ok(()),
            removed => Ok(removed?),
        }
    }
}

/// Cuts a stream into parts of equal size, which some stores require of all parts but the last.
struct Parts {
    data: Data,
    /// The remainder of a chunk that did not fit into the previous part.
    rest: Bytes,
}

impl Parts {
    /// Returns the next part. Only the last one is shorter than [`PART_BYTES`], and any after it
    /// are empty.
    async fn next(&mut self) -> Result<PutPayload, MirrorError> {
        let mut chunks = Vec::new();
        let mut missing = PART_BYTES;
        while missing > 0 {
            if self.rest.is_empty() {
                match self.data.next().await {
                    Some(chunk) => self.rest = chunk.map_err(MirrorError::Unread)?,
                    None => break,
                }
            }

            let chunk = self.rest.split_to(missing.min(self.rest.len()));
            missing -= chunk.len();
            chunks.push(chunk);
        }
        Ok(chunks.into_iter().collect())
    }
}
