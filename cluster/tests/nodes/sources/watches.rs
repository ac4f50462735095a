//! A node that runs out of inotify watches.

use std::fs;

use super::node::{scan, until};
use crate::cluster::Cluster;
use crate::jam::Jam;
use crate::music::Music;

/// The limit applies only within the node's user namespace.
const WITH_FIVE_WATCHES: &str = r#"echo 5 > /proc/sys/user/max_inotify_watches && exec "$@""#;

/// It needs four watches.
fn three_albums(first_sound: u32) -> Music {
    let music = Music::new();
    for (sound, album) in (first_sound..).zip(["a", "b", "c"]) {
        music.put(format!("{album}/{sound}.wav"), sound, "");
    }
    music
}

#[tokio::test]
async fn a_source_says_so_while_it_lacks_watches_and_a_replaced_folder_frees_its_own() {
    let music = three_albums(1);
    let mut cluster = Cluster::of_nodes(1, &[]);
    cluster.set_flags(1, &[&music.flag()]);
    cluster.set_launcher(1, &["unshare", "--map-root-user", "sh", "-c", WITH_FIVE_WATCHES, "sh"]);
    cluster.run(1);
    let address = cluster.address(1);
    until(&address, |status| status.items == 3 && !status.scanning).await;

    let new = three_albums(4);
    fs::rename(music.root(), music.beside("Music.old")).expect("renamed");
    fs::rename(new.root(), music.root()).expect("renamed");
    let status = until(&address, |status| status.missing == 3 && !status.scanning).await;
    assert_eq!(status.sources[0].watch_problem, "");

    music.put("d/e/7.wav", 7, "");
    until(&address, |status| !status.sources[0].watch_problem.is_empty()).await;
    let jam = Jam::at(&cluster, &[1]);
    for command in [["library", "status"], ["cluster", "check"]] {
        let shown = jam.run(&command).stdout;
        assert!(shown.contains("sysctl fs.inotify.max_user_watches="), "{shown}");
    }

    fs::remove_dir_all(music.path("d")).expect("removed");
    assert_eq!(scan(&address).await.sources[0].watch_problem, "");
}
