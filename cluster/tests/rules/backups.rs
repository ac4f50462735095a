//! Scheduled backups, and recovery from the last node.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use jam_proto::command::Command;
use serde_json::Value;
use tonic::Code;

use crate::calls::{Session, create};
use crate::cluster::{Cluster, wait};
use crate::jam::{Jam, text};
use crate::members::add_song;

/// The names of the finished backups in a store.
fn stored(folder: &Path) -> BTreeSet<String> {
    let files = fs::read_dir(folder).expect("a folder").flatten();
    let names = files.map(|file| file.file_name().to_string_lossy().into_owned());
    names.filter(|name| name.ends_with(".jam")).collect()
}

fn expect_song(cluster: &Cluster, track: &str) {
    let kept = fs::read(cluster.data(1).join("songs").join(&track[..2]).join(track));
    assert_eq!(blake3::hash(&kept.expect("the song")).to_string(), track);
}

/// Waits until a sample is at least 1 at any node.
async fn expect_metric(cluster: &Cluster, sample: &str) {
    wait(sample, async || {
        for node in cluster.up() {
            if cluster.metric(node, sample).await >= Some(1.0) {
                return Some(());
            }
        }
        None
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn a_scheduled_backup_is_overdue_for_as_long_as_its_store_fails() {
    let home = tempfile::tempdir().expect("a folder");
    let folder = home.path().join("backups");
    let url = format!("file://{}", folder.display());
    let cluster = Cluster::start(1, &["--backup-store", &url, "--renditions=none"]).await;
    let jam = Jam::at(&cluster, &[1]);
    let overdue = async || jam.done("cluster status").await["overdue_backups"][0].clone();
    let finding = async || {
        let findings = jam.lines("cluster check").await;
        findings.into_iter().find(|finding| finding["kind"] == "backup_old")
    };

    let backup = wait("a warning", async || Some(overdue().await).filter(Value::is_object)).await;
    assert_eq!(backup["backup"], "scheduled");
    assert!(jam.text("cluster status").await.contains("--backup-store"));
    assert!(text(&finding().await.expect("a finding"), "what").contains("The last attempt failed"));

    fs::create_dir(&folder).expect("the store is there now");
    wait("a backup", async || overdue().await.is_null().then_some(())).await;
    assert_eq!(finding().await, None);
}

#[tokio::test(start_paused = true)]
async fn leaders_make_backups_and_keep_the_last_ones() {
    let home = tempfile::tempdir().expect("a folder");
    let folder = home.path().join("backups");
    let url = format!("file://{}", folder.display());
    let flags =
        ["--backup-store", &url, "--backup-every=1s", "--backup-keep=2", "--renditions=none"];
    let mut old = Cluster::start(3, &flags).await;
    let jam = Jam::at(&old, &[1, 2, 3]);
    let song = add_song(&jam).await;
    jam.done("play").await;

    expect_metric(&old, "jam_backup_failures_total").await;
    assert_eq!(jam.refusal(&format!("cluster backup check '{url}'")).await.0, "local");
    fs::create_dir(&folder).expect("the store is there now");
    expect_metric(&old, "jam_backup_last_success_timestamp_seconds").await;
    let manual = jam.done(&format!("cluster backup '{url}' --songs")).await;

    let (leader, _) = old.leader().await;
    old.kill(leader);
    jam.done("rename Saturday").await;
    for _ in 0..2 {
        let before = stored(&folder);
        wait("two new backups, and the manual one", async || {
            let now = stored(&folder);
            (now.len() == 3 && now.difference(&before).count() == 2).then_some(())
        })
        .await;
    }
    old.kill_all();
    let check = format!("cluster backup check '{}'", text(&manual, "backup"));
    assert_eq!(jam.done(&check).await, manual);

    let mut new = Cluster::of_nodes(1, &["--renditions=none"]);
    jam.done(&format!("cluster restore '{url}' --data '{}'", new.data(1).display())).await;
    new.run(1);
    new.leader().await;
    expect_song(&new, text(&song, "track"));
    assert_eq!(Jam::at(&new, &[1]).done("rooms").await["name"], "Saturday");
}

#[tokio::test(start_paused = true)]
async fn a_recovery_from_the_last_node_of_three_keeps_all_that_it_has() {
    let mut old = Cluster::start(3, &["--renditions=none"]).await;
    let (last, _) = old.leader().await;
    let jam = Jam::at(&old, &[last]);
    let song = add_song(&jam).await;
    jam.done("play").await;
    jam.all_ready().await;

    let mut new = Cluster::of_nodes(1, &["--renditions=none"]);
    let without_token = format!("cluster recover --data '{}'", new.data(1).display());
    let token = old.data(last).join("admin-token");
    let recover = format!("{without_token} --token-file '{}'", token.display());
    assert!(jam.refusal(&recover).await.1.contains("reaches a majority"));

    // This node has the entry, but does not know that it is committed.
    let mut session = Session::open(&old, last, 1).await;
    let room = create(&old, &mut session, 7).await;
    old.isolate(last);
    session.advance();
    let rename = Command::Rename { name: "the last word".to_owned() };
    let unsure = session.within(&old, last, &room, rename, 100).await.expect_err("no majority");
    assert_eq!(unsure.code(), Code::DeadlineExceeded, "{unsure}");
    (1..=3).filter(|node| *node != last).for_each(|node| old.kill(node));

    let warning = wait("a warning", async || {
        let (code, message) = jam.refusal(&recover).await;
        (code == "not_confirmed").then_some(message)
    });
    assert!(warning.await.contains("is lost") && !new.data(1).exists());
    assert!(jam.refusal(&without_token).await.1.contains("admin-token"));
    jam.done(&format!("{recover} --yes")).await;

    old.kill(last);
    new.run(1);
    new.leader().await;
    expect_song(&new, text(&song, "track"));
    let mut names = Jam::at(&new, &[1]).column("name", "rooms").await;
    names.sort();
    assert_eq!(names, ["Friday", "the last word"]);
}
