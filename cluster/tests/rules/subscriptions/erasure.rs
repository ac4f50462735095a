//! What remains of the episodes and clips of a deleted account.

use std::fs::{self, File};
use std::time::{Duration, UNIX_EPOCH};

use tokio::time::sleep;

use super::{fetched, holds, person, restart, start, subscribe};
use crate::cluster::{Cluster, wait};
use crate::jam::{Jam, text};
use crate::songs::sawtooth;

/// An operator and another account.
async fn accounts(cluster: &Cluster) -> [Jam; 2] {
    let [olga, bob] = ["Olga", "Bob"].map(|name| person(cluster, name));
    olga.claim(cluster).await;
    let invite = olga.done("people invite").await;
    let link = text(&invite, "link");
    bob.done(&format!("register Bob --password-file ~/password --invite {link}")).await;
    [olga, bob]
}

/// A node keeps every file for a day after its upload, by its memory and by the file's date.
async fn make_uploads_old(cluster: &mut Cluster) {
    let folders = fs::read_dir(cluster.data(1).join("songs")).expect("the songs").flatten();
    let files = folders.filter_map(|folder| fs::read_dir(folder.path()).ok()).flatten().flatten();
    for file in files {
        File::open(file.path()).and_then(|file| file.set_modified(UNIX_EPOCH)).expect("a date");
    }
    restart(cluster).await;
}

#[tokio::test(start_paused = true)]
async fn the_titles_and_the_audio_go_with_the_account() {
    let (mut cluster, _site) = start(&["Moons", "Comets"]).await;
    let [olga, bob] = accounts(&cluster).await;
    bob.done(&subscribe()).await;
    bob.text("podcast remove Moons").await;
    fs::write(bob.path("bell.wav"), sawtooth(["Doorbell", "", ""], 15, 8)).expect("a clip");
    bob.all(&["create Home", "announce ~/bell.wav --every 30"]).await;

    make_uploads_old(&mut cluster).await;
    let words = ["Moons", "Comets", "Doorbell"];
    let songs = cluster.data(1).join("songs");
    assert!(words.iter().all(|word| holds(&songs, word)));

    bob.text("me delete --yes").await;

    wait("deleted files", async || (!words.iter().any(|word| holds(&songs, word))).then_some(()))
        .await;
    olga.done("cluster backup ~/all.jam").await;
    assert!(holds(&olga.path("all.jam"), "Olga"));
    for word in words.into_iter().chain(["Night Sky"]) {
        assert!(!holds(&olga.path("all.jam"), word), "{word}");
    }
}

#[tokio::test(start_paused = true)]
async fn another_subscriber_keeps_the_same_episodes() {
    let (mut cluster, site) = start(&["Moons"]).await;
    let [olga, bob] = accounts(&cluster).await;
    bob.done(&subscribe()).await;
    olga.done(&subscribe()).await;
    make_uploads_old(&mut cluster).await;
    site.requests();

    bob.text("me delete --yes").await;
    sleep(Duration::from_secs(60)).await;

    assert_eq!(fetched(&olga).await, ["Moons"]);
    assert!(holds(&cluster.data(1).join("songs"), "Moons"));
    assert_eq!(site.requests().iter().filter(|request| request.starts_with("Moons")).count(), 0);
}

#[tokio::test(start_paused = true)]
async fn the_titles_go_with_a_name_that_has_no_login() {
    let (cluster, _site) = start(&["Moons"]).await;
    let ann = person(&cluster, "ann");
    ann.done(&subscribe()).await;
    assert_eq!(fetched(&ann).await, ["Moons"]);
    ann.done("cluster backup ~/before.jam").await;
    assert!(holds(&ann.path("before.jam"), "Moons"));

    ann.text("me delete --yes").await;

    ann.done("cluster backup ~/after.jam").await;
    assert!(!holds(&ann.path("after.jam"), "Moons"));
}
