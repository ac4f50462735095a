//! A mirror that can be told to misbehave.

use std::future::pending;
use std::sync::{Arc, Mutex};

use futures_util::StreamExt;
use jam_cluster::songs::blobs::{Data, Listing, MirrorError, MirrorStore, ObjectMirror};
use jam_proto::ids::ContentHash;
use object_store::memory::InMemory;
use object_store::path::Path;

#[derive(Clone, Copy, Debug, Default, PartialEq)]
pub enum Mood {
    #[default]
    Good,
    /// Nobody answers.
    Down,
    /// Nothing ever comes.
    Stalled,
    /// What comes is not what was put.
    Lying,
}

#[derive(Debug)]
pub struct FaultyMirror {
    mirror: ObjectMirror,
    mood: Mutex<Mood>,
}

impl FaultyMirror {
    pub fn new() -> Arc<Self> {
        let mirror = ObjectMirror::new(Arc::new(InMemory::new()), Path::default());
        Arc::new(Self { mirror, mood: Mutex::default() })
    }

    pub fn feel(&self, mood: Mood) {
        *self.mood.lock().expect("no panic") = mood;
    }

    fn mood(&self) -> Mood {
        *self.mood.lock().expect("no panic")
    }

    async fn answer(&self) -> Result<&ObjectMirror, MirrorError> {
        match self.mood() {
            Mood::Good | Mood::Lying => Ok(&self.mirror),
            Mood::Stalled => pending().await,
            Mood::Down => Err(MirrorError::Failed(object_store::Error::Generic {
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
        if self.mood() == Mood::Good {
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
