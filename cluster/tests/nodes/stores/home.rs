//! The song store as the home of songs, and disks as caches.

use std::fs;
use std::process::Command;

use super::site::{
    SECRET, Store, expect_problems, expect_small_caches, file, metric, set_home, until,
};
use crate::calls::upload;
use crate::cluster::{Cluster, wait};
use crate::following::Listener;
use crate::jam::Ran;
use crate::members::expect_voters;
use crate::stored_songs::{fetch, id, refused_upload, song, song_file};

const ORIGINALS: &str = "--renditions=none";
/// Ten times the cache.
const SONGS: u32 = 11;

#[tokio::test]
#[ignore = "needs MinIO, and waits for timeouts while it hangs"]
async fn a_collection_ten_times_the_cache_moves_to_minio_and_back() {
    let store = Store::minio().await;
    let (mut cluster, jam) = store.cluster(3, &[ORIGINALS]).await;
    upload(&cluster, 1, song(0)).await;
    set_home(&jam, "store").await;
    for number in 1..SONGS {
        upload(&cluster, 2, song(number)).await;
        assert!(store.object(number).exists(), "acknowledged before it was stored");
    }
    expect_small_caches(&cluster, &[1, 2, 3]).await;

    // Every voter fetches an evicted song once it is queued, and keeps it.
    jam.done(&["create", "Friday"]).await;
    jam.done(&["repeat", "one"]).await;
    jam.done(&["add", &file(&jam, 0)]).await;
    jam.done(&["pause"]).await;
    let all_hold = |cluster: &Cluster, number: u32| {
        (1..=3).all(|node| song_file(&cluster.data(node), number).exists())
    };
    until("the queued song", &|| all_hold(&cluster, 0)).await;
    for number in 0..SONGS {
        fetch(&cluster, 1, number).await.expect("the song");
    }

    cluster.kill(3);
    fs::remove_dir_all(cluster.data(3)).expect("its folder");
    jam.done(&["cluster", "replace", "3"]).await;
    store.run(&mut cluster, 3);
    until("the queued song", &|| all_hold(&cluster, 0)).await;
    expect_voters(&jam, &[1, 2, 3]).await;
    jam.all_ready().await;
    let copied = metric(&cluster, 3, "jam_songs_store_taken_total");
    assert!(copied <= 2.0, "only the queued song and its waveform, not {copied} files");
    expect_small_caches(&cluster, &[1, 2, 3]).await;

    store.set_down(true);
    for node in 1..=3 {
        let refusal = refused_upload(&cluster, node).await;
        assert!(refusal.contains("songs can't be added now"), "{refusal}");
    }
    expect_problems(&jam, 3).await;
    let refusal = fetch(&cluster, 1, 1).await.expect_err("it is not cached");
    assert!(refusal.message().contains("song store"), "{refusal}");
    let page = cluster.page(1, &format!("/audio/{}", id(1)));
    assert!(page.starts_with("HTTP/1.1 503") && page.contains("song store"), "{page}");
    assert_eq!(metric(&cluster, 1, "jam_songs_lost"), 0.0);
    let _listener = Listener::join(&jam, &[]).await;
    jam.done(&["toggle"]).await;
    Listener::expect_playing(&jam).await;

    // Switching back during the outage loses nothing either.
    set_home(&jam, "nodes").await;
    fetch(&cluster, 1, 1).await.expect_err("it is not cached");
    assert_eq!(metric(&cluster, 1, "jam_songs_lost"), 0.0);
    store.set_down(false);
    until("all songs", &|| (0..SONGS).all(|number| all_hold(&cluster, number))).await;
    until("the release", &|| (1..=3).any(|node| cluster.log(node).contains("only a mirror"))).await;
    let found = Ran::of(Command::new("grep").args(["-rl", SECRET]).arg(cluster.data(1)));
    assert!(found.stdout.is_empty() && !cluster.log(1).contains(SECRET), "{found:?}");
}

#[tokio::test]
async fn a_voter_with_another_store_or_none_is_noticed_and_acknowledges_nothing() {
    let (store, other) = (Store::folder(), Store::folder());
    let (mut cluster, jam) = store.cluster(2, &[ORIGINALS]).await;

    cluster.kill(2);
    other.run(&mut cluster, 2);
    jam.all_ready().await;
    let refusal = || jam.refusal(&["cluster", "settings", "songs-home", "store"]).1;
    until("a refusal", &|| refusal().contains("the same --songs-store")).await;
    assert_eq!(jam.refusal(&["cluster", "settings", "songs-home", "store:1"]).0, "invalid");

    cluster.kill(2);
    store.run(&mut cluster, 2);
    set_home(&jam, "store").await;
    upload(&cluster, 1, song(0)).await;

    for flags in [&[other.flag.as_str()][..], &[]] {
        cluster.kill(2);
        for node in [1, 2] {
            fs::remove_file(song_file(&cluster.data(node), 0)).expect("a cached copy");
        }
        cluster.set_flags(2, flags);
        cluster.run(2);

        expect_problems(&jam, 1).await;
        let refusal = refused_upload(&cluster, 2).await;
        assert!(refusal.contains("--songs-store"), "{refusal}");
        let is_cached = || song_file(&cluster.data(2), 0).exists();
        wait("the song through node 1", async || {
            fetch(&cluster, 2, 0).await.ok().filter(|()| is_cached())
        })
        .await;
    }
    assert!(!other.object(0).exists());
}

#[tokio::test]
async fn damaged_objects_are_replaced_before_eviction_and_never_served() {
    let store = Store::folder();
    let (cluster, jam) = store.cluster(1, &[ORIGINALS]).await;
    set_home(&jam, "store").await;
    let mut damaged = song(0);
    damaged[5000] ^= 1;
    let is_intact = || fs::read(store.object(0)).is_ok_and(|bytes| bytes == song(0));
    upload(&cluster, 1, song(0)).await;
    until("the leader's check", &|| metric(&cluster, 1, "jam_songs_store_owed") == 0.0).await;
    fs::write(store.object(0), &damaged).expect("writes");
    upload(&cluster, 1, song(1)).await;
    until("the eviction", &|| !song_file(&cluster.data(1), 0).exists()).await;
    assert!(is_intact());
    let (_, refusal) = jam.refusal(&["cluster", "songs", "--lost", &id(0).to_string()]);
    assert!(refusal.contains("intact in the song store"), "{refusal}");

    fs::write(store.object(0), &damaged).expect("writes");
    fetch(&cluster, 1, 0).await.expect_err("no good copy");
    expect_problems(&jam, 1).await;
    jam.done(&["library", "add", &file(&jam, 0)]).await;
    assert!(is_intact());
    expect_problems(&jam, 0).await;
}

#[tokio::test]
#[ignore = "a song counts as lost only after a minute"]
async fn a_song_that_the_store_lacks_is_lost_and_a_deleted_one_leaves_the_store() {
    let store = Store::folder();
    let (mut cluster, jam) = store.cluster(1, &[ORIGINALS, "--forget-after=5s"]).await;
    set_home(&jam, "store").await;
    // A dead edge must not hold up the poll.
    let edge = cluster.add_edge(&[]).await;
    cluster.kill(edge);
    jam.done(&["library", "add", &file(&jam, 0)]).await;
    upload(&cluster, 1, song(1)).await;
    until("the deletion", &|| !store.object(1).exists()).await;
    jam.done(&["library", "add", &file(&jam, 2)]).await;
    until("the eviction", &|| !song_file(&cluster.data(1), 0).exists()).await;
    fs::remove_file(store.object(0)).expect("the object");
    fetch(&cluster, 1, 0).await.expect_err("no copy");
    until("several polls", &|| cluster.log(1).matches("could not restore").count() >= 7).await;
    until("the mark", &|| cluster.log(1).contains("it is marked as lost")).await;
}

/// As after a restore from an older backup.
#[tokio::test]
async fn an_old_object_that_the_log_does_not_know_stays_in_the_store() {
    let store = Store::folder();
    let (mut cluster, jam) = store.cluster(1, &[ORIGINALS]).await;
    set_home(&jam, "store").await;
    cluster.kill(1);
    let object = store.object(1);
    fs::create_dir_all(object.parent().expect("a parent")).expect("a folder");
    let created = fs::File::create(&object).expect("an object");
    created.set_modified(std::time::UNIX_EPOCH).expect("an old time");
    store.run(&mut cluster, 1);
    until("the comparison", &|| cluster.log(1).contains("unknown=1")).await;
    upload(&cluster, 1, song(0)).await;
    assert!(object.exists());
}
