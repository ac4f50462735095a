//! Backups, and new clusters that are restored from one.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use jam_proto::command::{Command as Edit, Rejection};
use serde_json::Value;

use crate::cluster::{Cluster, Session, create, wait};
use crate::jam::Jam;

const SONG: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../docs/tunes/slow-tide.opus");
const FLAGS: &[&str] = &["--renditions=none"];

fn text(path: &Path) -> &str {
    path.to_str().expect("UTF-8")
}

fn field<'a>(json: &'a Value, name: &str) -> &'a str {
    json[name].as_str().unwrap_or_else(|| panic!("{json} has no {name}"))
}

/// Creates a room that plays a song. Returns its code and the song's id.
pub async fn party(jam: &Jam) -> (String, String) {
    let room = field(&jam.done(&["create", "Friday"]).await, "room").to_owned();
    let track = field(&jam.done(&["add", &room, SONG]).await, "track").to_owned();
    jam.done(&["play", &room]).await;
    (room, track)
}

fn expect_song(cluster: &Cluster, node: usize, track: &str) {
    let kept = fs::read(cluster.data(node).join("songs").join(&track[..2]).join(track));
    assert!(kept.ok() == fs::read(SONG).ok(), "node {node} has the song");
}

#[tokio::test]
async fn a_backup_founds_a_new_cluster_that_refuses_the_old_nodes() {
    let mut old = Cluster::start(3, FLAGS).await;
    let follower = old.leader().await.0 % 3 + 1;
    let jam = Jam::at(&old, &[follower]);
    let (room, track) = party(&jam).await;
    let mut session = Session::open(&old, follower, 1).await;
    let last_room = create(&old, &mut session, 7).await;
    let written = jam.done(&["cluster", "backup", "monday.jam", "--songs"]).await;
    assert_eq!((&written["rooms"], &written["files_lacking"]), (&2.into(), &0.into()));
    assert_eq!(jam.done(&["cluster", "backup", "check", "monday.jam"]).await, written);
    let before = jam.all_ready().await;
    (1..=3).for_each(|node| old.kill(node));

    let mut new = Cluster::of_nodes(3, FLAGS);
    jam.done(&["cluster", "restore", "monday.jam", "--data", text(&new.data(1))]).await;
    (1..=3).for_each(|node| new.run(node));
    let jam = Jam::at(&new, &[1, 2, 3]);
    let after = jam.all_ready().await;
    assert_ne!(after["cluster"], before["cluster"]);
    assert!(after["epoch"].as_u64() > before["epoch"].as_u64(), "{before} {after}");
    (1..=3).for_each(|node| expect_song(&new, node, &track));
    let stale = session.send_until_known(&new, &last_room, Edit::Clear).await;
    assert_eq!(stale.rejection, Some(Rejection::SessionExpired));

    // The other nodes have all the data, and an old node with the founder's id has no influence.
    new.kill(1);
    fs::rename(new.data(1), new.data(1).with_extension("away")).expect("moved away");
    fs::rename(old.data(1), new.data(1)).expect("moved here");
    let jam = Jam::at(&new, &[2, 3]);
    assert_eq!(jam.done(&["status", &room]).await["track"], track);
    new.run(1);
    let named = format!("another cluster ({}) than node", field(&before, "cluster"));
    wait("a refusal", async || new.log(1).contains(&named).then_some(())).await;
    jam.done(&["rename", &room, "Saturday"]).await;
}

#[tokio::test]
async fn accounts_are_restored_and_logins_invites_and_guests_are_not() {
    let mut cluster = Cluster::start(1, FLAGS).await;
    let (olga, guest, outsider) =
        (Jam::at(&cluster, &[1]), Jam::at(&cluster, &[1]), Jam::at(&cluster, &[1]));
    fs::write(olga.path("password"), "correct horse").expect("a file");
    let claim = cluster.data(1).join("claim");
    let claim = wait("a claim", async || fs::read_to_string(&claim).ok()).await;
    olga.done(&["register", "olga", "--invite", claim.trim(), "--password-file", "password"]).await;
    let (room, track) = party(&olga).await;
    let invite = olga.done(&["invite", &room]).await;
    let listen =
        ["join", field(&invite, "link"), "--user", "gus", "--headless", "--output", "none"];
    guest.done(&[&listen[..], &["--for", "0.1"]].concat()).await;
    assert_eq!(olga.lines(&["people"]).len(), 2);
    for who in [&guest, &outsider] {
        assert_eq!(who.refusal(&["cluster", "backup", "stolen.jam"]).0, "forbidden");
    }
    olga.done(&["cluster", "backup", "kept/", "--songs"]).await;
    let (code, _) = olga.refusal(&["cluster", "restore", "kept", "--data", text(&cluster.data(1))]);
    assert_eq!(code, "local", "a folder that is in use stays");

    cluster.kill(1);
    fs::remove_dir_all(cluster.data(1)).expect("the disk is lost");
    olga.done(&["cluster", "restore", "kept", "--data", text(&cluster.data(1))]).await;
    // Starts twice, because the second start reads the log instead of the backup.
    for _ in 0..2 {
        cluster.kill(1);
        cluster.run(1);
        cluster.leader().await;
    }
    assert_eq!(olga.refusal(&["whoami"]).0, "logged_out");
    olga.done(&["login", "olga", "--password-file", "password"]).await;
    assert_eq!(olga.done(&["status", &room]).await["track"], track);
    assert_eq!(olga.lines(&["people"]).len(), 1);
    assert_eq!(olga.lines(&["devices"]).len(), 1);
    assert_eq!(outsider.refusal(&listen).0, "invite_void");
    expect_song(&cluster, 1, &track);
}

#[tokio::test]
async fn a_node_that_restarts_on_an_empty_disk_neither_overwrites_nor_hides_backups() {
    let store = tempfile::tempdir().expect("a folder");
    let url = format!("file://{}", text(store.path()));
    let mut cluster = Cluster::start(
        1,
        &["--backup-store", &url, "--backup-every=6h", "--backup-keep=1", FLAGS[0]],
    )
    .await;
    let jam = Jam::at(&cluster, &[1]);
    let restore = ["cluster", "restore", &url, "--data", "restored"];
    wait("a scheduled backup", async || stored(store.path()).pop_first()).await;
    assert!(jam.refusal(&restore).1.contains("is empty"));
    party(&jam).await;
    let mut written = Vec::new();
    for target in ["file.jam", "folder/", &url] {
        written.push(jam.done(&["cluster", "backup", target, "--songs"]).await);
    }

    cluster.kill(1);
    fs::remove_dir_all(cluster.data(1)).expect("the disk is lost");
    cluster.run(1);
    wait("a backup of the new cluster", async || (stored(store.path()).len() == 3).then_some(()))
        .await;
    for (target, before) in ["file.jam", "folder/"].into_iter().zip(&written) {
        let (_, message) = jam.refusal(&["cluster", "backup", target]);
        assert!(
            message.contains(&format!("another cluster ({}", field(before, "cluster"))),
            "{message}"
        );
        assert_eq!(jam.done(&["cluster", "backup", "check", target]).await, *before);
    }
    let (refused, good) = (jam.run(&restore), field(&written[2], "backup"));
    assert!(
        refused.code == 1 && refused.stderr.contains(&format!("{good} (1 room")),
        "{refused:?}"
    );
    assert!(!jam.path("restored").exists());
    assert!(jam.run(&["cluster", "backup", "check", &url]).stderr.contains(good));
    assert_eq!(jam.done(&["cluster", "restore", good, "--data", "restored"]).await["rooms"], 1);

    fs::rename(jam.path("folder/state.jam"), jam.path("folder/old.jam")).expect("renamed");
    assert_eq!(jam.done(&["cluster", "backup", "folder/"]).await["empty"], true);
    let named = jam.run(&["cluster", "restore", "folder/", "--data", "empty"]);
    assert!(named.stdout.contains("this backup is empty"), "{named:?}");
}

/// The names of the finished backups in a store.
fn stored(folder: &Path) -> BTreeSet<String> {
    let names = fs::read_dir(folder).expect("a folder").flatten();
    let names = names.map(|entry| entry.file_name().to_string_lossy().into_owned());
    names.filter(|name| name.ends_with(".jam")).collect()
}

#[tokio::test]
async fn without_an_operator_a_listener_gets_no_password_hashes() {
    let cluster = Cluster::start(1, &["--open-registration"]).await;
    let (ann, outsider) = (Jam::at(&cluster, &[1]), Jam::at(&cluster, &[1]));
    outsider.done(&["cluster", "backup", "empty.jam"]).await;
    wait("accounts", async || (cluster.status(1).await.ok()?.level > 0).then_some(())).await;
    fs::write(ann.path("password"), "correct horse").expect("a file");
    ann.done(&["register", "ann", "--password-file", "password"]).await;
    assert_eq!(outsider.refusal(&["cluster", "backup", "stolen.jam"]).0, "forbidden");
}

#[tokio::test]
async fn a_restored_folder_founds_a_cluster_or_says_why_not() {
    let mut cluster = Cluster::start(3, FLAGS).await;
    let jam = Jam::at(&cluster, &[1]);
    jam.done(&["cluster", "backup", "monday.jam"]).await;
    for (node, why) in
        [(2, "only the node with the lowest id"), (1, "node 3 still belongs to an old one")]
    {
        cluster.kill(node);
        fs::remove_dir_all(cluster.data(node)).expect("the disk is lost");
        jam.done(&["cluster", "restore", "monday.jam", "--data", text(&cluster.data(node))]).await;
        cluster.run(node);
        wait(why, async || cluster.log(node).contains(why).then_some(())).await;
        assert!(cluster.data(node).join("restore.jam").exists());
    }
}
