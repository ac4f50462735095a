//! The song store as the home of songs, and disks as caches.

use std::fs;
use std::path::PathBuf;

use futures_util::future::join_all;
use tempfile::TempDir;

use crate::calls::upload;
use crate::cluster::{Cluster, wait};
use crate::jam::Jam;
use crate::members::expect_voters;
use crate::stored_songs::{CACHE_BYTES, fetch, id, refused_upload, song, song_file};

const ORIGINALS: &str = "--renditions=none";
/// Ten times the cache.
const SONGS: u32 = 11;

/// Nodes with small caches, and a folder as their song store.
struct Site {
    jam: Jam,
    cluster: Cluster,
    store: TempDir,
}

impl Site {
    async fn start(size: usize, renditions: &str) -> Self {
        let store = tempfile::tempdir().expect("a folder");
        fs::create_dir(store.path().join("bucket")).expect("a folder");
        let flag = format!("--songs-store=file://{}/bucket", store.path().display());
        let mut cluster =
            Cluster::of_nodes(size, &["--songs-cache-mb=1", "--packs-mb=1", renditions]);
        (1..=size).for_each(|node| cluster.set_flags(node, &[&flag]));
        cluster.run_all();

        let jam = Jam::at(&cluster, &cluster.up());
        jam.all_ready().await;
        Self { jam, cluster, store }
    }

    fn bucket(&self) -> PathBuf {
        self.store.path().join("bucket")
    }

    /// Leaves an empty mount point.
    fn unmount_store(&self) {
        fs::rename(self.bucket(), self.store.path().join("away")).expect("moved");
        fs::create_dir(self.bucket()).expect("a folder");
    }

    fn mount_store(&self) {
        fs::remove_dir_all(self.bucket()).expect("the mount point");
        fs::rename(self.store.path().join("away"), self.bucket()).expect("moved");
    }

    fn is_stored(&self, number: u32) -> bool {
        song_file(&self.bucket(), number).exists()
    }

    /// Writes a song where `jam` finds it, and returns its path.
    fn file(&self, number: u32) -> String {
        fs::write(self.jam.path(&format!("{number}.wav")), song(number)).expect("a file");
        format!("~/{number}.wav")
    }

    /// Repeats the command while the mirror is incomplete or the nodes elect.
    async fn set_home(&self, home: &str) {
        let command = format!("cluster settings songs-home {home}");
        wait(&command, async || (self.jam.run(&command).await.code == 0).then_some(())).await;
    }

    async fn metric(&self, node: usize, name: &str) -> f64 {
        self.cluster.metric(node, name).await.expect(name)
    }

    async fn expect_small_caches(&self) {
        wait("evictions", async || {
            for node in self.cluster.up() {
                if self.metric(node, "jam_songs_bytes").await > CACHE_BYTES {
                    return None;
                }
            }
            Some(())
        })
        .await;
    }

    async fn expect_at_all_nodes(&self, number: u32) {
        let nodes = self.cluster.up().into_iter();
        let files = Vec::from_iter(nodes.map(|node| song_file(&self.cluster.data(node), number)));
        let what = format!("song {number} at all nodes");
        wait(&what, async || files.iter().all(|file| file.exists()).then_some(())).await;
    }

    /// Waits until `jam cluster check` reports a problem with the store for so many nodes.
    async fn expect_problems(&self, count: usize) {
        wait("the findings", async || {
            let found = self.jam.lines("cluster check").await;
            let problems = found.iter().filter(|finding| finding["kind"] == "store_fails");
            (problems.count() == count).then_some(())
        })
        .await;
    }
}

#[tokio::test(flavor = "local", start_paused = true)]
async fn a_collection_ten_times_the_cache_moves_to_the_store_and_back() {
    let mut site = Site::start(3, ORIGINALS).await;
    upload(&site.cluster, 1, song(0)).await;
    site.set_home("store").await;
    for number in 1..SONGS {
        upload(&site.cluster, 2, song(number)).await;
        assert!(site.is_stored(number), "acknowledged before it was stored");
    }
    site.expect_small_caches().await;

    // Every voter fetches an evicted song once it is queued, and keeps it.
    site.jam.all(&["create Friday", "repeat one", &format!("add {}", site.file(0)), "pause"]).await;
    site.expect_at_all_nodes(0).await;
    for number in 0..SONGS {
        fetch(&site.cluster, 1, number).await.expect("the song");
    }

    site.cluster.erase(3);
    site.jam.done("cluster replace 3").await;
    site.cluster.run(3);
    site.expect_at_all_nodes(0).await;
    expect_voters(&site.jam, &[1, 2, 3]).await;
    site.jam.all_ready().await;
    let copied = site.metric(3, "jam_songs_store_taken_total").await;
    assert!(copied <= 2.0, "only the queued song and its waveform, not {copied} files");
    site.expect_small_caches().await;

    site.unmount_store();
    expect_outage(&site).await;

    // Switching back during the outage loses nothing either.
    site.set_home("nodes").await;
    fetch(&site.cluster, 1, 1).await.expect_err("it is not cached");
    assert_eq!(site.metric(1, "jam_songs_lost").await, 0.0);
    site.mount_store();
    for number in 0..SONGS {
        site.expect_at_all_nodes(number).await;
    }
    site.cluster.wait_for_log("only a mirror").await;
}

/// Uploads and evicted songs are refused, nothing counts as lost, and the queued song plays.
async fn expect_outage(site: &Site) {
    let Site { jam, cluster, .. } = site;
    for node in 1..=3 {
        let refusal = refused_upload(cluster, node).await;
        assert!(refusal.contains("songs can't be added now"), "{refusal}");
    }
    site.expect_problems(3).await;

    let refusal = fetch(cluster, 1, 1).await.expect_err("it is not cached");
    assert!(refusal.message().contains("song store"), "{refusal}");
    let page = cluster.page(1, &format!("/audio/{}", id(1))).await;
    assert!(page.starts_with("HTTP/1.1 503") && page.contains("song store"), "{page}");
    assert_eq!(site.metric(1, "jam_songs_lost").await, 0.0);

    let listener = jam.listen("");
    listener.wait_for_output("Friday").await;
    jam.done("toggle").await;
    jam.expect_listeners(1, "playing").await;
}

#[tokio::test(start_paused = true)]
async fn an_edge_fetches_a_song_once_on_demand_and_its_copy_counts_for_nothing() {
    let mut site = Site::start(1, ORIGINALS).await;
    upload(&site.cluster, 1, song(0)).await;
    let edge = site.cluster.add_edge(&[]).await;
    let cluster = &site.cluster;
    upload(cluster, 1, song(1)).await;
    assert_eq!(site.metric(edge, "jam_songs").await, 0.0);
    assert!(join_all((0..10).map(|_| fetch(cluster, edge, 1))).await.iter().all(Result::is_ok));
    assert_eq!(site.metric(edge, "jam_songs_cache_misses_total").await, 1.0);
    upload(cluster, edge, song(2)).await;
    assert!(song_file(&cluster.data(1), 2).exists(), "acknowledged without the voter");

    site.set_home("store").await;
    Jam::at(cluster, &[edge]).done("cluster settings").await;
    upload(cluster, edge, song(3)).await;
    assert!(site.is_stored(3), "acknowledged before it was stored");
    site.expect_small_caches().await;
    fetch(cluster, edge, 0).await.expect("from the store, through the voter");

    site.unmount_store();
    let refusal = refused_upload(cluster, edge).await;
    assert!(refusal.contains("songs can't be added now"), "{refusal}");
}

#[tokio::test(start_paused = true)]
async fn a_backup_has_evicted_songs_and_renditions_and_restores_without_the_store() {
    let mut site = Site::start(1, "--renditions=96").await;
    site.set_home("store").await;
    site.jam.all(&["create Friday", "repeat one", &format!("add {}", site.file(0))]).await;
    site.cluster.wait_for_log("transcoded a song").await;
    site.jam.done("skip").await;
    for number in 1..4 {
        site.jam.done(&format!("library add {}", site.file(number))).await;
    }
    site.expect_small_caches().await;
    site.jam.done("cluster backup ~/all.jam --songs").await;

    site.cluster.erase(1);
    let data = site.cluster.data(1);
    site.jam.done(&format!("cluster restore ~/all.jam --data '{}'", data.display())).await;
    site.cluster.set_flags(1, &[]);
    site.cluster.run(1);
    site.jam = Jam::at(&site.cluster, &[1]);
    site.expect_problems(1).await;

    site.set_home("nodes").await;
    site.expect_problems(0).await;
    site.jam.all_ready().await;
    assert!(site.metric(1, "jam_songs_bytes").await > 3.0 * CACHE_BYTES);
}
