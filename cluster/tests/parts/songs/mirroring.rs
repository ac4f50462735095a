//! Songs that are mirrored to a store outside the nodes.

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::Duration;

use jam_proto::wire::v1::Track;
use jam_songs::blobs::MirrorStore;

use super::faulty_mirror::{Behavior, FaultyMirror};
use super::mirrors::bytes_of;
use super::repair::flip;
use super::trio::{Node, Nodes, id_of, song};

impl Nodes {
    async fn with(mirror: &Arc<FaultyMirror>) -> Self {
        let mut nodes = Self::three().await;
        nodes.mirror = Some(mirror.clone());
        nodes.registry.is_bare.store(true, Ordering::Relaxed);
        nodes.lead(1);
        nodes
    }

    fn lead(&self, id: u64) {
        self.registry.leader.store(id, Ordering::Relaxed);
    }

    /// Simulates a restored log, which names the song although no node has it.
    fn commit(&self, track: &Track, song: &[u8]) {
        self.registry.tracks.lock().expect("no panic").insert(id_of(song), track.clone());
        for blobs in self.registry.nodes.lock().expect("no panic").iter() {
            blobs.want_all(track);
        }
    }
}

impl Node {
    async fn until_some(&self, name: &str) {
        while self.metric(name) == 0 {
            tokio::task::yield_now().await;
        }
    }
}

async fn is_there(mirror: &FaultyMirror, song: &[u8]) -> bool {
    let id = id_of(song).into();
    match mirror.list().await.expect("lists").contains_key(&id) {
        true => bytes_of(mirror.read(&id, 0).await.expect("reads")).await == song,
        false => false,
    }
}

#[tokio::test]
async fn a_cluster_that_lost_all_its_disks_gets_its_songs_back() {
    let mirror = FaultyMirror::new();
    let song = song(40);
    let track = {
        let mut nodes = Nodes::with(&mirror).await;
        let three = nodes.start_all().await;
        let track = three[1].send(&song, 0, usize::MAX).await.expect("taken");
        three[0].until("jam_songs_store_put_total", 1).await;
        assert_eq!(three[0].metric("jam_songs_store_put_bytes_total"), song.len() as u64);
        assert_eq!(three[0].metric("jam_songs_store_owed"), 0);
        assert_eq!(three[1].metric("jam_songs_store_put_total"), 0, "it does not lead");
        track
    };
    assert!(is_there(&mirror, &song).await);

    let mut nodes = Nodes::with(&mirror).await;
    let three = nodes.start_all().await;
    nodes.commit(&track, &song);
    let mut taken = 0;
    for node in &three {
        node.until_complete(id_of(&song)).await;
        node.until("jam_songs_missing", 0).await;
        assert_eq!(node.fetch(id_of(&song), 0, 0).await.expect("bytes"), song);
        taken += node.metric("jam_songs_store_taken_total");
    }
    assert!((1..=3).contains(&taken), "{taken}");
}

#[tokio::test]
async fn nothing_waits_for_a_mirror_that_is_down() {
    let mirror = FaultyMirror::new();
    let mut nodes = Nodes::with(&mirror).await;
    nodes.rhythm.stalled_after = Duration::from_millis(20);
    let three = nodes.start_all().await;
    for (n, behavior) in [Behavior::Down, Behavior::Stalled].into_iter().enumerate() {
        mirror.set_behavior(behavior);
        let song = song(41 + n as u32);
        three[0].send(&song, 0, usize::MAX).await.expect("acknowledged all the same");
        let before = three[0].metric("jam_songs_store_failures_total");
        three[0].until("jam_songs_store_up", 0).await;
        while three[0].metric("jam_songs_store_failures_total") < before + 3 {
            tokio::task::yield_now().await;
        }
        assert_eq!(three[0].metric("jam_songs_store_owed"), 1);
        mirror.set_behavior(Behavior::Good);
        three[0].until("jam_songs_store_put_total", n as u64 + 1).await;
        three[0].until("jam_songs_store_owed", 0).await;
        assert_eq!(three[0].metric("jam_songs_store_up"), 1);
        assert!(is_there(&mirror, &song).await);
    }
}

#[tokio::test]
async fn the_next_leader_uploads_only_the_missing_songs() {
    let mirror = FaultyMirror::new();
    let mut nodes = Nodes::with(&mirror).await;
    let three = nodes.start_all().await;
    let (first, second) = (song(43), song(44));
    three[0].send(&first, 0, usize::MAX).await.expect("taken");
    three[0].until("jam_songs_store_put_total", 1).await;
    // The leader changes before it could upload the second song.
    mirror.set_behavior(Behavior::Down);
    three[0].send(&second, 0, usize::MAX).await.expect("taken");
    nodes.lead(2);
    three[0].until("jam_songs_store_owed", 0).await;
    mirror.set_behavior(Behavior::Good);
    three[1].until("jam_songs_store_put_total", 1).await;
    assert!(is_there(&mirror, &second).await);
    nodes.lead(3);
    three[2].until("jam_songs_store_listed", 2).await;
    three[2].until("jam_songs_store_owed", 0).await;
    assert_eq!(three[2].metric("jam_songs_store_put_total"), 0);
    assert_eq!(three[1].metric("jam_songs_store_put_total"), 1);
}

#[tokio::test]
async fn only_forgotten_songs_are_removed_from_the_mirror() {
    let mirror = FaultyMirror::new();
    let mut nodes = Nodes::with(&mirror).await;
    let three = nodes.start_all().await;
    let (kept, gone) = (song(45), song(46));
    for (n, song) in [&kept, &gone].into_iter().enumerate() {
        three[0].send(song, 0, usize::MAX).await.expect("taken");
        three[0].until("jam_songs_store_put_total", n as u64 + 1).await;
    }
    // Forgotten once, and committed again since.
    three[0].blobs.forget(&id_of(&kept).into());
    mirror.set_behavior(Behavior::Down);
    nodes.forget(id_of(&gone));
    three[0].until_some("jam_songs_store_failures_total").await;
    mirror.set_behavior(Behavior::Good);
    three[0].until("jam_songs_store_removed_total", 1).await;
    assert!(is_there(&mirror, &kept).await);
    assert!(!is_there(&mirror, &gone).await);
    assert_eq!(three[1].metric("jam_songs_store_removed_total"), 0, "it does not lead");
}

#[tokio::test]
async fn wrong_bytes_are_not_used_and_are_replaced() {
    let mirror = FaultyMirror::new();
    let mut nodes = Nodes::with(&mirror).await;
    let (mut one, mut two) = (nodes.start(1).await, nodes.start(2).await);
    nodes.close(3);
    let song = song(47);
    let id = id_of(&song);
    let track = one.send(&song, 0, usize::MAX).await.expect("taken");
    one.until("jam_songs_store_put_total", 1).await;
    nodes.stop(&mut one).await;
    nodes.stop(&mut two).await;

    mirror.set_behavior(Behavior::Lying);
    let three = nodes.start(3).await;
    three.blobs.want_all(&track);
    three.until_some("jam_songs_store_wrong_total").await;
    assert!(!three.has(id));
    mirror.set_behavior(Behavior::Down);
    nodes.restart(1, &mut one).await;
    three.until_complete(id).await;
    assert_eq!(three.metric("jam_songs_store_put_total"), 0);
    mirror.set_behavior(Behavior::Good);
    // The node that found the corruption uploads the song, although it is not the leader.
    three.until("jam_songs_store_put_total", 1).await;
    assert!(is_there(&mirror, &song).await);
}

#[tokio::test]
async fn a_damaged_copy_is_not_mirrored() {
    let mirror = FaultyMirror::new();
    let mut nodes = Nodes::with(&mirror).await;
    let three = nodes.start_all().await;
    let song = song(48);
    mirror.set_behavior(Behavior::Down);
    three[0].send(&song, 0, usize::MAX).await.expect("taken");
    for node in &three {
        node.until_complete(id_of(&song)).await;
    }
    flip(&three[0].file(id_of(&song)));
    mirror.set_behavior(Behavior::Good);
    // The song is uploaded once it is repaired.
    three[0].until("jam_songs_store_put_total", 1).await;
    assert_eq!(three[0].metric("jam_songs_damaged_total"), 1);
    assert!(is_there(&mirror, &song).await);
}

#[tokio::test]
async fn another_clusters_mirror_is_left_alone() {
    let mirror = FaultyMirror::new();
    mirror.claim("somebody else").await.expect("nobody's");
    let mut nodes = Nodes::with(&mirror).await;
    let three = nodes.start_all().await;
    let song = song(49);
    three[0].send(&song, 0, usize::MAX).await.expect("taken");
    nodes.forget(id_of(&song));
    three[0].until_some("jam_songs_store_failures_total").await;
    assert!(mirror.list().await.expect("lists").is_empty());
}
