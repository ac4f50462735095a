//! Uploads while a disk has space for the log but not for songs.

use crate::cluster::{Cluster, wait};
use crate::disks::{FLAGS, SONG};
use crate::following::Listener;
use crate::jam::Jam;

/// Node 1 leads. It has a private tmpfs of 100 MB; songs must leave 128 MiB free.
async fn with_full_leader(size: usize) -> Cluster {
    let mut cluster = Cluster::of_nodes(size, FLAGS);
    let mount = r#"mkdir "$0" && mount -t tmpfs -o size=100m tmpfs "$0" && exec "$@""#;
    let data = cluster.data(1).display().to_string();
    cluster.set_launcher(1, &["unshare", "--map-root-user", "--mount", "sh", "-c", mount, &data]);
    (1..=size).for_each(|node| cluster.run(node));
    let jam = Jam::at(&cluster, &[1]);
    wait("node 1 to lead", async || {
        jam.run(&["cluster", "transfer", "1"]);
        (cluster.leader().await.0 == 1).then_some(())
    })
    .await;
    cluster
}

#[tokio::test]
async fn a_song_is_added_and_played_although_the_leader_has_no_space() {
    if !jam_testkit::has_user_namespaces() {
        return;
    }
    let cluster = with_full_leader(3).await;
    let jam = Jam::at(&cluster, &[1]);
    jam.done(&["create", "Friday"]).await;
    let added = jam.done(&["add", SONG]).await;
    let track = added["track"].as_str().expect("an id");
    for node in [2, 3] {
        assert!(cluster.data(node).join("songs").join(&track[..2]).join(track).exists());
    }
    let _listener = Listener::join(&jam, &[]).await;
    jam.done(&["play"]).await;
    Listener::expect_playing(&jam).await;
}

#[tokio::test]
async fn without_space_on_a_majority_the_error_names_a_full_node() {
    if !jam_testkit::has_user_namespaces() {
        return;
    }
    for size in [1, 2] {
        let cluster = with_full_leader(size).await;
        let jam = Jam::at(&cluster, &[1]);
        jam.done(&["create", "Friday"]).await;
        let refused = jam.run(&["add", SONG, "--deadline", "5"]);
        assert!(refused.code == 1 && refused.stderr.contains("disk of node 1"), "{refused:?}");
    }
}
