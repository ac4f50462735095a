//! Songs outside the nodes: a mirror holds a second copy of every committed song, so that losing
//! all the nodes' disks is not losing the songs.
//!
//! Nothing rests on it. A song is acknowledged by a majority of the nodes' disks alone, listeners
//! are served from those, and a mirror that is slow, down or lost costs nothing but itself. The
//! leader keeps it complete behind what is committed (`sync.rs`), and a node that gets a song from
//! no peer takes it from there and checks it as always (`restore.rs`). Why:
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
use jam_store::told;

pub use object::ObjectMirror;
pub(super) use restore::Restored;
pub use state::{Mirror, MirrorTiming};

/// A song's bytes, in order. An error ends them.
pub type Data = BoxStream<'static, io::Result<Bytes>>;

/// All the songs of a mirror.
pub type Listing = BTreeMap<ContentHash, Stored>;

/// A place for songs that is none of the nodes.
///
/// Every call may take as long as it likes and may be dropped at any time: who calls has the
/// patience.
#[tonic::async_trait]
pub trait MirrorStore: fmt::Debug + Send + Sync + 'static {
    /// Makes it the mirror of this cluster, if it is nobody's or this cluster's, and finds out
    /// whether it can be written to.
    async fn claim(&self, cluster: &str) -> Result<(), MirrorError>;
    /// Puts a song there, in place of what was there under its id. Nobody sees any of it before all
    /// of it is durable, and nothing comes of it if `data` ends in an error.
    async fn put(&self, id: &ContentHash, data: Data) -> Result<(), MirrorError>;
    /// A song's bytes from `offset`, which is below its length, to the end. They are as they are:
    /// who reads checks them.
    async fn read(&self, id: &ContentHash, offset: u64) -> Result<Data, MirrorError>;
    /// All that is there.
    async fn list(&self) -> Result<Listing, MirrorError>;
    /// Removes a song. It is no error if there is none.
    async fn remove(&self, id: &ContentHash) -> Result<(), MirrorError>;
    /// Writes a marker by which all nodes recognize this store. One without markers can't be the
    /// home of songs.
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
    /// When it was put there, by the mirror's clock.
    pub since: SystemTime,
}

/// Why a mirror did not do it. None of this concerns the nodes' own copies.
#[derive(Debug, thiserror::Error)]
pub enum MirrorError {
    /// There is no such song.
    #[error("the song store does not have this song")]
    Missing,
    /// It holds the songs of another cluster, which would take ours for songs that nobody needs.
    #[error(
        "the song store belongs to cluster {0}: give each cluster a folder or prefix of its own; \
         if that cluster no longer exists and this one inherits its songs, remove the object 'cluster' there"
    )]
    Foreign(String),
    /// It answers, and won't.
    #[error("the song store refuses this; check that it exists, and what its credentials allow")]
    Refused(#[source] object_store::Error),
    /// It does not answer, or something went wrong there or on the way.
    #[error("the song store can't be used; check its address, its credentials and the network")]
    Failed(#[source] object_store::Error),
    /// Nothing came in time.
    #[error("the song store does not answer in time")]
    Stalled,
    /// What was to be put there could not be read here.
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
