//! Requests for many covers at once wait their turn, unless the folder hangs.

use std::sync::Arc;
use std::time::Duration;

use futures_util::future::join_all;
use jam_proto::wire::v1::sources_client::SourcesClient;
use jam_proto::wire::v1::{CoverRequest, LibraryStatusRequest};
use tokio::time::timeout;

use crate::cluster::{Cluster, wait};
use crate::music::{Music, PICTURE};
use crate::share::Share;

const ALBUMS: u32 = 40;

/// Two nodes, of which the first reads albums of one song and a cover each.
async fn library(music: &Music) -> (Cluster, Arc<Share>) {
    for album in 1..=ALBUMS {
        music.put(format!("{album}/1.wav"), album, "");
        music.write(format!("{album}/cover.gif"), PICTURE);
    }

    let mut cluster = Cluster::of_nodes(2, &["--renditions=none"]);
    cluster.set_flags(1, &[&music.flag()]);
    let share = cluster.use_share(1);
    cluster.run_all();
    for node in [1, 2] {
        wait("the scan", async || {
            let mut sources = SourcesClient::new(cluster.channel(node));
            let status = sources.status(LibraryStatusRequest {}).await.ok()?.into_inner();
            (status.items == ALBUMS && !status.scanning).then_some(())
        })
        .await;
    }
    (cluster, share)
}

/// Asks a node for all covers at once, and returns the errors.
async fn errors(cluster: &Cluster, node: usize, size: u32) -> Vec<String> {
    let sources = SourcesClient::new(cluster.channel(node));
    let error_of = async |song: u32| {
        let request = CoverRequest { cover: format!("song-{song}"), size, room: String::new() };
        sources.clone().cover(request).await.err().map(|status| status.message().to_owned())
    };
    join_all((1..=ALBUMS).map(error_of)).await.into_iter().flatten().collect()
}

#[tokio::test(start_paused = true)]
async fn covers_wait_for_a_slow_folder_but_not_for_a_hung_one() {
    let music = Music::new();
    let (cluster, share) = library(&music).await;

    // Each round takes 40 s. Its size is new, so nothing comes from a cache.
    share.slow_down(music.root());
    for (node, size) in [(1, 64), (2, 96)] {
        let errors = errors(&cluster, node, size).await;
        assert!(errors.is_empty(), "node {node}: {errors:?}");
    }

    share.hang(music.root());
    let refused = timeout(Duration::from_secs(20), errors(&cluster, 1, 128)).await;
    let refused = refused.expect("a queue that does not move is given up");
    assert_eq!(refused.len(), ALBUMS as usize);
    assert!(refused.iter().all(|error| error.contains("does not respond")), "{refused:?}");
}
