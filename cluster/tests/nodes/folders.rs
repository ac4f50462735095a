//! Supported locations of a data folder and its songs.

use std::fs;
use std::process::Command;

use futures_util::stream;
use jam_proto::wire::v1::songs_client::SongsClient;
use jam_proto::wire::v1::{UploadChunk, UploadStart};

use crate::cluster::{Cluster, wait};
use crate::disks::{FLAGS, SONG, add_song, serves};
use crate::jam::{Jam, Ran};
use crate::volume::{Volume, not_run, succeeds};

const OTHER_SONG: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../docs/tunes/lantern-street.mp3");

#[tokio::test]
async fn songs_move_to_another_disk() {
    let Some(volume) = Volume::mount("songs that move to another disk") else { return };
    let mut cluster = Cluster::start(3, FLAGS).await;
    let jam = Jam::at(&cluster, &[3]);
    let song = add_song(&jam, SONG).await;
    jam.all_ready().await;

    // The recipe of docs/run/scale.md.
    assert!(cluster.stop(3));
    let (link, moved) = (cluster.data(3).join("songs"), volume.path("songs"));
    assert!(succeeds(Command::new("mv").arg(&link).arg(&moved)));
    assert!(succeeds(Command::new("mv").arg(cluster.data(3).join("uploads")).arg(&moved)));
    std::os::unix::fs::symlink(&moved, &link).expect("a link");
    cluster.run(3);
    jam.all_ready().await;
    assert!(serves(&cluster, 3, &song));

    // An upload, a damaged copy and its repair: each renames a file into or out of the folder.
    let file_of = |path: &str| {
        let id = path.trim_start_matches("/audio/");
        moved.join(&id[..2]).join(id)
    };
    let other = add_song(&jam, OTHER_SONG).await;
    let is_there = |path, song| (fs::read(file_of(path)).ok() == fs::read(song).ok()).then_some(());
    wait("the new song", async || is_there(&other, OTHER_SONG)).await;
    fs::write(file_of(&song), b"short").expect("it is damaged");
    wait("the repaired song", async || is_there(&song, SONG)).await;
    assert!(!cluster.log(3).contains("cross-device"), "{}", cluster.log(3));

    volume.fill();
    let is_full =
        |finding: &serde_json::Value| finding["kind"] == "disk_full" && finding["node"] == 3;
    wait("a full disk", async || jam.lines(&["cluster", "check"]).into_iter().find(is_full)).await;
    let start = UploadStart { id: vec![7; 32], bytes: 1000, ..UploadStart::default() };
    let upload = stream::iter([UploadChunk { start: Some(start), ..UploadChunk::default() }]);
    let refusal = SongsClient::new(cluster.channel(3)).upload(upload).await.expect_err("no room");
    assert_eq!(refusal.metadata().get("jam-error").expect("a code"), "disk_full");

    // Simulates an unmounted disk. The node must not treat its songs as lost.
    assert!(cluster.stop(3));
    fs::rename(&moved, volume.path("away")).expect("it is gone");
    cluster.run(3);
    let says_why = || cluster.log(3).contains("is a broken link; mount the disk");
    wait("a node that says why it ends", async || says_why().then_some(())).await;
}

#[test]
fn a_data_folder_on_nfs_is_refused() {
    if !succeeds(Command::new("strace").arg("true")) {
        return not_run("a data folder on NFS", "strace");
    }
    // The kernel's answer is changed: its first field names the file system.
    let (folder, mut jamd) = (tempfile::tempdir().expect("a folder"), Command::new("strace"));
    jamd.args(["-o", "/dev/null", "--inject=statfs:poke_exit=@arg2=6969000000000000"]);
    jamd.args([
        env!("CARGO_BIN_EXE_jamd"),
        "--id=1",
        "--listen=127.0.0.1:1",
        "--peers=1=127.0.0.1:1",
    ]);
    let ran = Ran::of(jamd.arg("--check-config").arg("--data").arg(folder.path().join("new")));
    assert!(ran.code == 1 && ran.stderr.contains("is on NFS"), "{ran:?}");
}
