//! Copies on a small disk, and copies that every node has lost.

use std::fs;

use jam_proto::ids::TrackId;
use jam_proto::wire::v1::ConfigureLibraryRequest;
use jam_proto::wire::v1::library_client::LibraryClient;
use jam_world::World;

use super::copies::{queue, start};
use super::node::{scan, until};
use crate::cluster::{Cluster, Session, create, wait};
use crate::music::{Music, song};
use crate::volume::Volume;

const MIB: u64 = 1 << 20;

#[tokio::test]
async fn copies_leave_space_and_give_way_to_a_wanted_song() {
    let Some(volume) = Volume::mount("copies_leave_space_and_give_way_to_a_wanted_song") else {
        return;
    };
    let (music, mut cluster) = (Music::new(), Cluster::of_nodes(1, &[]));
    (1..=16).for_each(|number| music.write(format!("{number}.wav"), &song(number, 65, "")));
    volume.hold(&cluster.data(1));
    cluster.set_flags(1, &[&music.flag()]);
    cluster.run(1);
    let address = cluster.address(1);
    let source = until(&address, |status| !status.scanning).await.sources.remove(0).name;
    let room = create(&cluster, &mut Session::open(&cluster, 1, 1).await, 1).await;
    let spare = || World::real().disk.free_bytes(&volume.path("")).expect("a disk") - 128 * MIB;
    fs::write(volume.path("photos"), vec![1; (spare() - 14 * MIB) as usize]).expect("a file");
    let all = ConfigureLibraryRequest { source, copy_all: Some(true), ..Default::default() };
    LibraryClient::new(cluster.channel(1)).configure(all).await.expect("it copies all");
    until(&address, |status| status.sources[0].copied >= 6).await;

    music.write("long.wav", &song(17, 650, ""));
    scan(&address).await;
    assert!((5 * MIB..9 * MIB).contains(&spare()), "{} bytes are spare", spare());
    queue(&cluster, &room, 17).await.expect("copies give way to its 10 MiB");
    assert!(cluster.log(1).contains("evicted copies to free disk space"));
}

#[tokio::test]
async fn a_queued_song_that_no_node_has_is_copied_from_its_folder_again() {
    let (music, bytes) = (Music::new(), song(1, 30, ""));
    music.write("1.wav", &bytes);
    let (mut cluster, room) = start(1, &music).await;
    queue(&cluster, &room, 1).await.expect("queued");
    cluster.kill(1);
    let (songs, name) =
        (cluster.data(1).join("songs"), TrackId(blake3::hash(&bytes).into()).to_string());
    fs::remove_dir_all(&songs).expect("the songs");
    cluster.run(1);
    let copy = songs.join(&name[..2]).join(&name);
    assert!(wait("a new copy", async || fs::read(&copy).ok()).await == bytes);
    assert!(!cluster.log(1).contains("marked as lost"));
}
