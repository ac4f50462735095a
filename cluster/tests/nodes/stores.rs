//! The song mirror and backups in stores that are slow or lack features.

mod home;
mod s3;
mod site;

use std::fs;
use std::process::Command;

use crate::calls::metric_value;
use crate::cluster::{Cluster, wait};
use crate::jam::{Jam, Ran};
use crate::stored_songs::wav;

/// Fails as exFAT does.
const NO_HARD_LINKS: &str = "#include <errno.h>
int link() { errno = EPERM; return -1; }
int linkat() { errno = EPERM; return -1; }";

/// Mirrors a song and backs it up at the same time, makes a scheduled backup, and restores that.
async fn mirror_back_up_and_restore(url: &str, variables: &[&str], song: &[u8]) {
    let mut cluster = Cluster::of_nodes(1, &["--renditions=none", "--songs-store", url]);
    cluster.set_launcher(1, &[&["--ignore-environment"], variables].concat());
    cluster.run(1);
    cluster.leader().await;
    let jam = Jam::at(&cluster, &[1]);
    let run = |words: &[&str]| {
        let ran =
            Ran::of(jam.command(words).envs(variables.iter().filter_map(|it| it.split_once('='))));
        assert_eq!(ran.code, 0, "{ran:?}");
    };
    let reached = |cluster: &Cluster, name, least: usize| {
        (metric_value(&cluster.page(1, "/metrics"), name) >= Some(least as f64)).then_some(())
    };
    fs::write(jam.path("song.wav"), song).expect("a file");
    jam.done(&["create", "Friday"]).await;
    let added = jam.done(&["add", "song.wav"]).await;
    run(&["cluster", "backup", url, "--songs"]);
    wait("the mirror", async || reached(&cluster, "jam_songs_store_put_bytes_total", song.len()))
        .await;

    cluster.kill(1);
    fs::remove_file(cluster.data(1).join("last-backup")).expect("the time of the manual backup");
    cluster.set_flags(1, &["--backup-store", url, "--backup-every=6h"]);
    cluster.run(1);
    wait("a scheduled backup", async || {
        reached(&cluster, "jam_backup_last_success_timestamp_seconds", 1)
    })
    .await;
    run(&["cluster", "restore", url, "--data", "restored"]);
    let track = added["track"].as_str().expect("an id");
    let restored = fs::read(jam.path("restored/songs").join(&track[..2]).join(track));
    assert!(restored.expect("the song") == song);
}

async fn use_slow_bucket(song_bytes: u32, variable: &str) {
    let ((bucket, endpoint), song) = (s3::start().await, wav(song_bytes));
    let endpoint = format!("AWS_ENDPOINT={endpoint}");
    let variables = [&endpoint, "AWS_ACCESS_KEY_ID=dummy", "AWS_SECRET_ACCESS_KEY=dummy", variable];
    mirror_back_up_and_restore("s3://bucket/jam", &variables, &song).await;
    let objects = bucket.objects.lock().expect("no panic");
    assert_eq!(objects.values().filter(|bytes| **bytes == song).count(), 2, "{:?}", objects.keys());
}

#[tokio::test(flavor = "multi_thread")]
async fn uploads_outlast_the_read_timeout_in_a_bucket_without_conditional_puts() {
    use_slow_bucket(160_000, "AWS_READ_TIMEOUT=2s").await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "sends 18 MB at 0.5 Mbit/s, which takes five minutes"]
async fn multipart_uploads_complete_on_a_slow_uplink() {
    use_slow_bucket(9_000_000, "AWS_CONDITIONAL_PUT=disabled").await;
}

#[tokio::test]
async fn a_folder_needs_no_hard_links() {
    let folder = tempfile::tempdir().expect("a folder");
    fs::write(folder.path().join("links.c"), NO_HARD_LINKS).expect("a file");
    let build = "cc -shared -fPIC -o links.so links.c && ! LD_PRELOAD=./links.so ln links.c link";
    let built = Ran::of(Command::new("sh").args(["-c", build]).current_dir(folder.path()));
    assert_eq!(built.code, 0, "{built:?}");
    let folder = folder.path().display();
    let preload = format!("LD_PRELOAD={folder}/links.so");
    mirror_back_up_and_restore(&format!("file://{folder}"), &[&preload], &wav(160_000)).await;
}
