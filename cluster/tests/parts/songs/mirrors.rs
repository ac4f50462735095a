//! The contract of every mirror backend.

use std::io;
use std::sync::Arc;

use bytes::Bytes;
use futures_util::{StreamExt, TryStreamExt, stream};
use jam_songs::blobs::{Data, MirrorError, MirrorStore, ObjectMirror};
use object_store::local::LocalFileSystem;
use object_store::memory::InMemory;
use object_store::path::Path;
use object_store::{ObjectStore, ObjectStoreExt, PutPayload};

use super::trio::id_of;

/// Slightly more than two parts, and not a multiple of the chunk size.
const LONG: usize = (16 << 20) + 5;

fn data(bytes: &[u8]) -> Data {
    let chunks: Vec<_> = bytes.chunks(100_001).map(Bytes::copy_from_slice).map(Ok).collect();
    stream::iter(chunks).boxed()
}

pub async fn bytes_of(data: Data) -> Vec<u8> {
    let join = |mut all: Vec<u8>, chunk: Bytes| async move {
        all.extend_from_slice(&chunk);
        Ok(all)
    };
    data.try_fold(Vec::new(), join).await.expect("bytes")
}

async fn check(store: Arc<dyn ObjectStore>) {
    let mirror = ObjectMirror::new(store.clone(), Path::from("some/where"));
    for length in [0, 1000, 8 << 20, LONG] {
        let song: Vec<u8> = (0..length).map(|n| (n * 7 + n / 1000) as u8).collect();
        let id = id_of(&song).into();
        assert!(matches!(mirror.read(&id, 0).await.err(), Some(MirrorError::Missing)));

        let cut = data(&song).chain(stream::iter([Err(io::Error::other("cut"))])).boxed();
        assert!(matches!(mirror.put(&id, cut).await, Err(MirrorError::Unread(_))));
        assert!(mirror.list().await.expect("lists").is_empty(), "nothing came of it");

        mirror.put(&id, data(&song)).await.expect("takes it");
        assert_eq!(bytes_of(mirror.read(&id, 0).await.expect("reads")).await, song);
        for offset in [1, length / 2, length.saturating_sub(1)] {
            if offset > 0 && offset < length {
                let rest = mirror.read(&id, offset as u64).await.expect("reads");
                assert_eq!(bytes_of(rest).await, song[offset..]);
            }
        }
        let other = Path::from("some/where/songs/a note");
        store.put(&other, PutPayload::from_static(b"?")).await.expect("writes");
        let listed = mirror.list().await.expect("lists");
        assert_eq!(listed.keys().collect::<Vec<_>>(), [&id]);
        assert_eq!(listed[&id].bytes, length as u64);

        mirror.put(&id, data(b"another")).await.expect("in its place");
        assert_eq!(bytes_of(mirror.read(&id, 0).await.expect("reads")).await, b"another");
        mirror.remove(&id).await.expect("removes");
        mirror.remove(&id).await.expect("it is gone already");
        assert!(mirror.list().await.expect("lists").is_empty());
    }
}

async fn check_claims(store: Arc<dyn ObjectStore>) {
    let mirror = ObjectMirror::new(store.clone(), Path::default());
    mirror.claim("one").await.expect("nobody's");
    mirror.claim("one").await.expect("its own");
    let refused = mirror.claim("two").await.expect_err("another's");
    assert!(matches!(refused, MirrorError::Foreign(owner) if owner == "one"));
    let below = ObjectMirror::new(store, Path::from("below"));
    below.claim("two").await.expect("a place of its own");
}

#[tokio::test]
async fn a_mirror_in_memory_meets_the_contract() {
    check(Arc::new(InMemory::new())).await;
    check_claims(Arc::new(InMemory::new())).await;
}

#[tokio::test]
async fn a_mirror_in_a_folder_meets_the_contract() {
    let folder = tempfile::tempdir().expect("a folder");
    let store = LocalFileSystem::new_with_prefix(folder.path()).expect("a store");
    let store = Arc::new(store.with_fsync(true));
    check(store.clone()).await;
    check_claims(store).await;
}
