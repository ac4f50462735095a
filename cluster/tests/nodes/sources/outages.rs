//! Folders and nodes that go away.

use jam_proto::wire::v1::LibraryStatus;

use super::disk::Fault;
use super::node::{Node, skipped, until};
use crate::cluster::Cluster;
use crate::music::Music;

fn two_songs(sound: u32) -> Music {
    let music = Music::new();
    music.put("a/1.wav", sound, "");
    music.put("b/2.wav", sound + 1, "");
    music
}

#[tokio::test]
async fn an_unmounted_or_unreadable_folder_changes_no_item() {
    let music = two_songs(1);
    let node = Node::start(&[&music.flag()]).await;
    let before = node.items();
    music.unmount();
    let source = node.scan().await.sources.remove(0);
    assert!(!source.online && source.problem.contains("empty"), "{source:?}");
    assert_eq!(node.items(), before);

    node.disk.set(Fault::Fails(music.root().join("b")));
    music.mount();
    let status = node.scan().await;
    assert!(
        status.sources[0].online && skipped(&status)["b"].contains("can't be read"),
        "{status:?}"
    );
    assert_eq!(node.items(), before);
}

#[tokio::test]
async fn only_a_node_with_the_same_songs_takes_over_a_source() {
    let (shared, namesake) = (two_songs(1), two_songs(3));
    let mut cluster = Cluster::of_nodes(3, &[]);
    for (node, music) in [(1, &shared), (2, &shared), (3, &namesake)] {
        cluster.set_flags(node, &[&music.flag()]);
        cluster.run(node);
    }
    let address = cluster.address(3);
    let is_settled =
        |it: &LibraryStatus| !it.scanning && it.items >= 4 && it.sources.iter().all(|it| it.online);
    let status = until(&address, is_settled).await;
    assert_eq!((status.sources.len(), status.items, status.missing), (2, 4, 0), "{status:?}");
    let at = status.sources.iter().position(|source| source.node != 3).expect("the shared one");
    let reader = status.sources[at].node;

    cluster.kill(reader as usize);
    shared.put("c/3.wav", 5, "");
    let status = until(&address, |it| it.items >= 5 && is_settled(it)).await;
    assert_eq!((status.sources[at].node, status.items, status.missing), (3 - reader, 5, 0));

    cluster.kill(3);
    cluster.set_flags(3, &[]);
    cluster.run(3);
    let status = until(&address, |it| it.items == 5 && !it.sources[1 - at].online).await;
    assert!(status.sources[1 - at].problem.contains("without its --music flag"), "{status:?}");
}

#[tokio::test]
async fn a_shared_folder_is_recognized_after_it_was_reorganized_while_offline() {
    let music = two_songs(1);
    let mut cluster = Cluster::of_nodes(3, &[]);
    cluster.set_flags(1, &[&music.flag()]);
    (1..=3).for_each(|node| cluster.run(node));
    let address = cluster.address(3);
    until(&address, |status| status.items == 2).await;
    (1..=2).for_each(|node| cluster.kill(node));
    music.rename("a", "x");
    music.remove("b/2.wav");
    music.put("y/2.wav", 2, "TIT2=Retagged");
    music.put("z/3.wav", 3, "");
    cluster.set_flags(2, &[&music.flag()]);
    cluster.run(2);
    let status = until(&address, |status| status.items > 2 && !status.scanning).await;
    assert_eq!((status.sources.len(), status.items, status.missing), (1, 3, 0), "{status:?}");
}
