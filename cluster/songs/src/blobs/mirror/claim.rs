//! At the start: is this mirror ours, and can it be used?

use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;

use jam_store::StoreUrl;
use jam_world::{World, write_and_sync};

use super::{Mirror, MirrorError, MirrorTiming, ObjectMirror, told};

/// In a node's data folder: the store that it has used.
const KNOWN: &str = "songs-store";

impl Mirror {
    /// The store for a node's songs, checked.
    ///
    /// One that this node never used must work, or a slip in its address would show when the songs
    /// are needed. One that it used before is not waited for: it may be down, and that must not
    /// keep a node from serving. `None`: its folder is gone, and the node does without it.
    ///
    /// # Errors
    /// If it was never used and can't be, or belongs to another cluster; or if the data folder
    /// can't be written to.
    pub async fn open(
        url: &StoreUrl,
        world: &World,
        data: &Path,
        cluster: &str,
    ) -> anyhow::Result<Option<Mirror>> {
        let wrong = |error: MirrorError| anyhow::anyhow!("--songs-store {url}: {}", told(&error));
        let (disk, path) = (world.disk.as_ref(), data.join(KNOWN));
        let text = url.to_string();
        let is_known = disk.read(&path).is_ok_and(|known| known == text.as_bytes());
        let store = match url.open().map_err(MirrorError::Refused) {
            Err(error) if is_known => {
                let error = told(&error);
                tracing::error!(
                    store = text,
                    error,
                    "the song store is disabled until this node restarts"
                );
                return Ok(None);
            }
            opened => opened.map_err(wrong)?,
        };
        let store = Arc::new(ObjectMirror::new(store.objects, store.base));
        let mirror = Self::new(store, cluster, MirrorTiming::default());
        if is_known {
            return Ok(Some(mirror));
        }
        mirror.claim().await.map_err(wrong)?;
        write_and_sync(disk, &path, text.as_bytes())?;
        disk.sync_folder(data)?;
        Ok(Some(mirror))
    }

    /// Makes sure that the mirror is this cluster's, which it asks until it has been once.
    pub(super) async fn claim(&self) -> Result<(), MirrorError> {
        if !self.is_claimed.load(Relaxed) {
            let claim = self.store.claim(&self.cluster);
            self.within(self.rhythm.stalled_after, claim).await?;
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
    async fn a_store_must_work_before_a_node_counts_on_it() {
        let (data, store) = (tempfile::tempdir().expect("one"), tempfile::tempdir().expect("two"));
        let folder = store.path().join("songs of jam");
        let url: StoreUrl = format!("file://{}", folder.display()).parse().expect("a URL");
        let claim = async |cluster| Mirror::open(&url, &World::real(), data.path(), cluster).await;

        let refused = claim("one").await.expect_err("no folder").to_string();
        assert!(refused.contains("--songs-store file://"), "{refused}");
        assert!(refused.contains("check that it exists"), "{refused}");
        fs::create_dir(&folder).expect("a folder");
        assert!(claim("one").await.expect("a folder").is_some());
        assert_eq!(fs::read(folder.join("cluster")).expect("its mark"), b"one\n");

        // From now on it may be gone.
        fs::rename(&folder, store.path().join("elsewhere")).expect("moves");
        assert!(claim("one").await.expect("a node that does without").is_none());
        fs::rename(store.path().join("elsewhere"), &folder).expect("moves");
        assert!(claim("one").await.expect("back").is_some());

        fs::remove_file(data.path().join(KNOWN)).expect("another node's folder");
        let refused = claim("two").await.expect_err("another cluster's").to_string();
        assert!(refused.contains("belongs to cluster one"), "{refused}");
    }
}
