//! Albums are compared once for each change. All are compared again only if a node can't tell what
//! has changed.

use std::fs;
use std::time::Duration;

use tokio::time::sleep;

use crate::cluster::Cluster;
use crate::jam::Jam;
use crate::music::Music;

/// Longer than a node takes to start and to scan, and its job to catch up twice.
const SETTLE: Duration = Duration::from_secs(20);

fn put_album(music: &Music, title: &str, sound: u32) {
    for track in 1..=2 {
        let tags = format!("TIT2={title} {track}|TPE1=Ann|TPE2=Ann|TALB={title}|TRCK={track}");
        music.put(format!("Ann/{title}/0{track} Song.wav"), sound + track, &tags);
    }
}

/// Its files imply two albums.
fn put_record(music: &Music) {
    music.put("Side A/1.wav", 91, "TIT2=a|TPE1=Bob|TALB=Record|TRCK=A1");
    music.put("Side B/1.wav", 92, "TIT2=b|TPE1=Bob|TALB=Record|TRCK=B1");
}

/// Makes a change, and returns how many album titles are compared because of it.
async fn compared(cluster: &mut Cluster, change: impl FnOnce(&mut Cluster)) -> u32 {
    let log_bytes = cluster.log().len();
    change(cluster);
    sleep(SETTLE).await;

    let log = cluster.log();
    let counts = log[log_bytes..].lines().filter_map(|it| it.split_once("compared albums titles="));
    counts.map(|(_, count)| count.parse::<u32>().expect("a number")).sum()
}

fn restart(cluster: &mut Cluster) {
    cluster.kill(1);
    cluster.run(1);
}

#[tokio::test(start_paused = true)]
async fn neither_the_leader_nor_a_restart_repeats_what_a_scan_has_regrouped() {
    let music = Music::new();
    put_album(&music, "Dawn", 10);
    put_album(&music, "Noon", 20);
    let mut cluster = Cluster::of_nodes(1, &[&music.flag()]);
    assert_eq!(compared(&mut cluster, |cluster| cluster.run(1)).await, 2);
    assert_eq!(compared(&mut cluster, |_| put_album(&music, "Dusk", 30)).await, 1);
    assert_eq!(compared(&mut cluster, restart).await, 0);

    cluster.kill(1);
    put_album(&music, "Night", 40);
    assert_eq!(compared(&mut cluster, |cluster| cluster.run(1)).await, 1);

    // Rewritten entries are compared once more, and only then noted as done.
    assert_eq!(compared(&mut cluster, |_| put_record(&music)).await, 2);
    assert_eq!(compared(&mut cluster, restart).await, 0);
    assert_eq!(Jam::at(&cluster, &[1]).lines("search record --type album").await.len(), 1);
}

#[tokio::test(start_paused = true)]
async fn all_albums_are_compared_unless_the_marker_names_this_catalog_and_this_program() {
    let music = Music::new();
    put_album(&music, "Dawn", 10);
    let mut cluster = Cluster::start(1, &[&music.flag()]).await;
    sleep(SETTLE).await;
    let marker = cluster.data(1).join("regrouped");
    let of_other_catalog = fs::read_to_string(&marker).expect("a marker");

    put_album(&music, "Noon", 20);
    sleep(SETTLE).await;
    let current = fs::read_to_string(&marker).expect("a marker");
    let of_other_program = current.replace("version ", "version 0");

    for wrong in [of_other_catalog, of_other_program, String::new()] {
        cluster.kill(1);
        fs::write(&marker, &wrong).expect("written");
        assert_eq!(compared(&mut cluster, |cluster| cluster.run(1)).await, 2, "{wrong}");
        assert_eq!(fs::read_to_string(&marker).expect("a marker"), current);
    }
}
