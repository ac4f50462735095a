//! Checks at the start that a mirror belongs to this cluster and can be used.

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;

use jam_store::StoreUrl;
use jam_world::{World, write_and_sync};

use super::{Mirror, MirrorError, MirrorTiming, ObjectMirror, error_chain};

/// The file in a node's data folder that records the URL of the store that the node has used.
const USED_STORE_FILE: &str = "songs-store";

impl Mirror {
    /// Opens and checks the store for a node's songs.
    ///
    /// A store that this node has never used must work, because a typo in its address would
    /// otherwise show only when the songs are needed. A store that it has used before is not waited
    /// for: it may be down, and that must not keep a node from serving. `None` means that its
    /// folder is gone, and the node runs without it.
    ///
    /// # Errors
    /// If a store that was never used does not work or belongs to another cluster, or if the data
    /// folder is not writable.
    pub async fn open(
        url: &StoreUrl,
        world: &World,
        data: &Path,
        cluster: &str,
    ) -> anyhow::Result<Option<Mirror>> {
        let explain =
            |error: MirrorError| anyhow::anyhow!("--songs-store {url}: {}", error_chain(&error));
        let disk = world.disk.as_ref();
        let path = data.join(USED_STORE_FILE);
        let text = url.to_string();
        let is_known = disk.read(&path).is_ok_and(|known| known == text.as_bytes());

        let store = match url.open().map_err(MirrorError::Refused) {
            Err(error) if is_known => {
                let error = error_chain(&error);
                tracing::error!(
                    store = text,
                    error,
                    "the song store is disabled until this node restarts"
                );
                return Ok(None);
            }
            opened => opened.map_err(explain)?,
        };
        let store = Arc::new(ObjectMirror::new(store.objects, store.base));
        let mirror = Self::new(store, cluster, MirrorTiming::default());
        if is_known {
            return Ok(Some(mirror));
        }

        mirror.claim().await.map_err(explain)?;
        write_and_sync(disk, &path, text.as_bytes())?;
        disk.sync_folder(data)?;
        Ok(Some(mirror))
    }

    /// Makes sure that the mirror belongs to this cluster. After the first success, this does
    /// nothing.
    pub(super) async fn claim(&self) -> Result<(), MirrorError> {
        if !self.is_claimed.load(Relaxed) {
            let claim = self.store.claim(&self.cluster);
            self.with_timeout(self.timing.stalled_after, claim).await?;
            self.is_claimed.store(true, Relaxed);
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::*;

    #[tokio::test]
    async fn a_store_must_work_before_a_node_relies_on_it() {
        let data = tempfile::tempdir().expect("one");
        let store = tempfile::tempdir().expect("two");
        let folder = store.path().join("songs of jam");
        let url: StoreUrl = format!("file://{}", folder.display()).parse().expect("a URL");
        let claim = async |cluster| Mirror::open(&url, &World::real(), data.path(), cluster).await;

        let refused = claim("one").await.expect_err("no folder").to_string();
        assert!(refused.contains("--songs-store file://"), "{refused}");
        assert!(refused.contains("check that it exists"), "{refused}");
        fs::create_dir(&folder).expect("a folder");
        assert!(claim("one").await.expect("a folder").is_some());
        assert_eq!(fs::read(folder.join("cluster")).expect("its mark"), b"one\n");

        // Once the node has used the store, it also starts without it.
        fs::rename(&folder, store.path().join("elsewhere")).expect("moves");
        assert!(claim("one").await.expect("a node that does without").is_none());
        fs::rename(store.path().join("elsewhere"), &folder).expect("moves");
        assert!(claim("one").await.expect("back").is_some());

        fs::remove_file(data.path().join(USED_STORE_FILE)).expect("another node's folder");
        let refused = claim("two").await.expect_err("another cluster's").to_string();
        assert!(refused.contains("belongs to cluster one"), "{refused}");
    }
}
