//! A mirror with injected faults.

use std::future::pending;
use std::sync::{Arc, Mutex};

use futures_util::StreamExt;
use jam_proto::ids::ContentHash;
use jam_songs::blobs::{Data, Listing, MirrorError, MirrorStore, ObjectMirror};
use object_store::memory::InMemory;
use object_store::path::Path;

#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub enum Behavior {
    #[default]
    Good,
    /// Every request fails.
    Down,
    /// Every request hangs.
    Stalled,
    /// Reads return other bytes than were stored.
    Lying,
}

#[derive(Debug)]
pub struct FaultyMirror {
    mirror: ObjectMirror,
    behavior: Mutex<Behavior>,
}

impl FaultyMirror {
    pub fn new() -> Arc<Self> {
        let mirror = ObjectMirror::new(Arc::new(InMemory::new()), Path::default());
        Arc::new(Self { mirror, behavior: Mutex::default() })
    }

    pub fn set_behavior(&self, behavior: Behavior) {
        *self.behavior.lock().expect("no panic") = behavior;
    }

    fn behavior(&self) -> Behavior {
        *self.behavior.lock().expect("no panic")
    }

    async fn answer(&self) -> Result<&ObjectMirror, MirrorError> {
        match self.behavior() {
            Behavior::Good | Behavior::Lying => Ok(&self.mirror),
            Behavior::Stalled => pending().await,
            Behavior::Down => Err(MirrorError::Failed(object_store::Error::Generic {
                store: "moody",
                source: "nobody answers".into(),
            })),
        }
    }
}

#[tonic::async_trait]
impl MirrorStore for FaultyMirror {
    async fn claim(&self, cluster: &str) -> Result<(), MirrorError> {
        self.answer().await?.claim(cluster).await
    }
    async fn put(&self, id: &ContentHash, data: Data) -> Result<(), MirrorError> {
        self.answer().await?.put(id, data).await
    }
    async fn read(&self, id: &ContentHash, offset: u64) -> Result<Data, MirrorError> {
        let data = self.answer().await?.read(id, offset).await?;
        if self.behavior() == Behavior::Good {
            return Ok(data);
        }
        let bend = |chunk: bytes::Bytes| chunk.iter().map(|byte| byte ^ 1).collect();
        Ok(data.map(move |chunk| chunk.map(bend)).boxed())
    }
    async fn list(&self) -> Result<Listing, MirrorError> {
        self.answer().await?.list().await
    }
    async fn remove(&self, id: &ContentHash) -> Result<(), MirrorError> {
        self.answer().await?.remove(id).await
    }
}
