//! The song store as a mirror: it holds a second copy of every committed song outside the nodes, so
//! that the songs survive the loss of all the nodes' disks.
//!
//! Nothing depends on a mirror. A song is acknowledged by a majority of the nodes' disks alone, and
//! listeners are served from those, so a mirror that is slow, down or lost affects nothing else.
//! The leader copies songs there after they are committed (`sync.rs`). A node that gets a song from
//! no peer fetches it from the mirror and verifies it as usual (`restore.rs`). The reasons are in
//! `docs/decisions/0019-songs-outside-the-nodes.md`.
//!
//! The setting `songs-home` can make the same store the home of songs. Then they do depend on it
//! (`primary.rs`).

mod claim;
mod metrics;
mod object;
mod primary;
mod restore;
mod state;
mod sync;

use std::collections::BTreeMap;
use std::fmt;
use std::io;
use std::time::SystemTime;

use bytes::Bytes;
use futures_util::stream::BoxStream;
use jam_proto::ids::ContentHash;
use jam_store::describe as error_chain;

pub use object::ObjectMirror;
pub(super) use restore::Restored;
pub use state::{Mirror, MirrorTiming};

/// A song's bytes, in order. The stream ends after an error.
pub type Data = BoxStream<'static, io::Result<Bytes>>;

/// All the songs of a mirror.
pub type Listing = BTreeMap<ContentHash, Stored>;

/// Storage for songs outside the nodes.
///
/// A call may take any length of time, and may be cancelled at any point. The caller is responsible
/// for timeouts.
#[tonic::async_trait]
pub trait MirrorStore: fmt::Debug + Send + Sync + 'static {
    /// Makes this store the cluster's mirror, unless it belongs to another cluster, and checks that
    /// it is writable.
    async fn claim(&self, cluster: &str) -> Result<(), MirrorError>;

    /// Stores a song, replacing any object with its id. The object becomes visible only when all of
    /// it is durable, and not at all if `data` ends in an error.
    async fn put(&self, id: &ContentHash, data: Data) -> Result<(), MirrorError>;

    /// Reads a song from `offset`, which is below its length, to the end. The caller has to verify
    /// the bytes.
    async fn read(&self, id: &ContentHash, offset: u64) -> Result<Data, MirrorError>;

    /// Lists all stored songs.
    async fn list(&self) -> Result<Listing, MirrorError>;

    /// Removes a song. It is no error if there is none.
    async fn remove(&self, id: &ContentHash) -> Result<(), MirrorError>;

    /// Writes a marker by which all nodes recognize this store. A store without markers can't be
    /// the home of songs.
    async fn put_marker(&self, _id: u64) -> Result<(), MirrorError> {
        Err(failed(io::ErrorKind::Unsupported.into()))
    }

    /// Fails with [`MirrorError::Missing`] unless the marker exists.
    async fn find_marker(&self, _id: u64) -> Result<(), MirrorError> {
        Err(MirrorError::Missing)
    }
}

/// A song as a mirror lists it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Stored {
    /// Its length.
    pub bytes: u64,
    /// When it was stored, by the mirror's clock.
    pub since: SystemTime,
}

/// Why a call to a mirror failed. None of this affects the nodes' own copies.
#[derive(Debug, thiserror::Error)]
pub enum MirrorError {
    /// There is no such song.
    #[error("the song store does not have this song")]
    Missing,
    /// The store belongs to another cluster, which would remove this cluster's songs as garbage.
    #[error(
        "the song store belongs to cluster {0}: give each cluster a folder or prefix of its own; \
         if that cluster no longer exists and this one inherits its songs, remove the object 'cluster' there"
    )]
    Foreign(String),
    /// The store answered, but refused the request.
    #[error("the song store refuses this; check that it exists, and what its credentials allow")]
    Refused(#[source] object_store::Error),
    /// The store does not answer, or it or the network failed.
    #[error("the song store can't be used; check its address, its credentials and the network")]
    Failed(#[source] object_store::Error),
    /// The store did not answer in time.
    #[error("the song store does not answer in time")]
    Stalled,
    /// The local copy of the song that was to be stored could not be read.
    #[error("the song could not be read here")]
    Unread(#[source] io::Error),
}

fn failed(error: io::Error) -> MirrorError {
    MirrorError::Failed(object_store::Error::Generic { store: "songs", source: Box::new(error) })
}

impl From<object_store::Error> for MirrorError {
    fn from(error: object_store::Error) -> Self {
        use object_store::Error as E;
        match error {
            E::NotFound { .. } => Self::Missing,
            E::Generic { .. } | E::JoinError { .. } => Self::Failed(error),
            _ => Self::Refused(error),
        }
    }
}
