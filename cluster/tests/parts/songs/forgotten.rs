//! Garbage collection of songs that the log forgets.

use std::fs::File;
use std::time::{Duration, SystemTime};

use jam_proto::ids::{ContentHash, TrackId};
use jam_proto::wire::v1::HaveReply;
use jam_songs::blobs::UNFINISHED_KEPT;

use super::trio::{Node, Nodes, error_of, id_of, song};

impl Nodes {
    /// Applies the entry on all nodes. Returns the hashes of the song and its derived files.
    pub fn forget(&self, id: TrackId) -> Vec<ContentHash> {
        let track = self.registry.tracks.lock().expect("no panic").remove(&id).expect("committed");
        let made = track.derived.iter().map(|one| ContentHash::from_wire(&one.id).expect("a hash"));
        let gone: Vec<ContentHash> = std::iter::once(id.into()).chain(made).collect();
        for blobs in self.registry.nodes.lock().expect("no panic").iter() {
            for id in gone.iter() {
                blobs.forget(id);
            }
        }
        gone
    }
}

impl Node {
    /// Makes the song's file old. A restarted node takes a song's age from its file.
    fn age(&self, id: TrackId) {
        let long_ago = SystemTime::now() - UNFINISHED_KEPT - Duration::from_secs(60);
        if let Ok(file) = File::options().append(true).open(self.file(id)) {
            file.set_modified(long_ago).expect("sets");
        }
    }

    /// Waits until the node has removed the forgotten song. A peer's request may have just renewed
    /// the copy's retention, so the file is aged repeatedly until then.
    async fn until_collected(&self, id: TrackId) {
        while self.file(id).exists() || self.has(id) {
            self.age(id);
            self.blobs.forget(&id.into());
            tokio::task::yield_now().await;
        }
    }
}

#[tokio::test]
async fn a_forgotten_song_is_removed_everywhere_and_can_be_added_again() {
    let mut nodes = Nodes::three().await;
    let song = song(30);
    let id = id_of(&song);
    let mut three = nodes.start_all().await;
    let track = three[0].send(&song, 0, usize::MAX).await.expect("taken");
    for node in &mut three {
        node.until_complete(id).await;
        // Waits for the derived files too, because a file that arrives later is retained for a day.
        node.until("jam_songs_missing", 0).await;
    }
    for node_id in 1..=3 {
        nodes.restart(node_id, &mut three[node_id - 1]).await;
    }
    let gone = nodes.forget(id);
    assert!(gone.len() > 1);
    for node in &three {
        for id in &gone {
            node.until_collected(id.track()).await;
        }
        assert_eq!(node.metric("jam_songs"), 0);
        assert_eq!(node.have(id).await, HaveReply { track: None, offset: 0, checked_percent: 0 });
    }
    let gone = three[1].fetch(id, 0, 0).await.expect_err("forgotten");
    assert_eq!(error_of(&gone), Some("track_gone"));

    assert_eq!(three[1].send(&song, 0, usize::MAX).await.expect("taken again"), track);
    for node in &three {
        node.until_complete(id).await;
        assert_eq!(node.fetch(id, 0, 0).await.expect("bytes"), song);
    }
}

#[tokio::test]
async fn a_song_that_a_client_still_relies_on_is_kept() {
    let mut nodes = Nodes::three().await;
    let mut one = nodes.start(1).await;
    nodes.close(2);
    nodes.close(3);
    let (left, new) = (song(31), song(32));
    for song in [&left, &new] {
        let refused = one.send(song, 0, usize::MAX).await.expect_err("alone");
        assert_eq!(error_of(&refused), Some("no_quorum"));
    }
    nodes.restart(1, &mut one).await;
    // The client of one upload returns, and then the wall clock jumps.
    one.send(&new, new.len(), 0).await.expect_err("still alone");
    one.age(id_of(&new));
    one.blobs.forget(&id_of(&new).into());
    one.until_collected(id_of(&left)).await;
    assert_eq!(one.have(id_of(&left)).await.offset, 0);
    assert_eq!(one.have(id_of(&new)).await.offset, new.len() as u64);

    let _two = nodes.start(2).await;
    one.send(&new, new.len(), 0).await.expect("no byte is sent again");
}

#[tokio::test]
async fn a_song_that_the_log_has_stays_however_old_it_is() {
    let mut nodes = Nodes::three().await;
    let (kept, gone) = (song(33), song(34));
    let mut three = nodes.start_all().await;
    for song in [&kept, &gone] {
        three[0].send(song, 0, usize::MAX).await.expect("taken");
        three[2].until_complete(id_of(song)).await;
    }
    three[2].until("jam_songs_missing", 0).await;
    nodes.restart(3, &mut three[2]).await;
    // The song was added again before the node removed it.
    three[2].age(id_of(&kept));
    three[2].blobs.forget(&id_of(&kept).into());
    nodes.forget(id_of(&gone));
    three[2].until_collected(id_of(&gone)).await;
    assert_eq!(three[2].fetch(id_of(&kept), 0, 0).await.expect("bytes"), kept);
    assert!(three[2].file(id_of(&kept)).exists());
}
