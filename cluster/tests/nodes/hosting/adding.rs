//! `jam host --add DIR` while the party runs.

use std::fs;
use std::os::unix::fs::chown;

use rustix::process::{Signal, geteuid};

use super::host::Home;
use super::machines::invite;
use crate::cluster::wait;
use crate::jam::Ran;
use crate::volume::not_run;

async fn expect_online_with_one_song(home: &Home, name: &str) {
    wait(name, async || {
        let status = home.jam(&["library", "status"]);
        let source = status["sources"].as_array()?.iter().find(|source| source["name"] == name)?;
        let is_scanned = source["scanned_unix"].as_i64()? > 0;
        (is_scanned && source["online"] == true && source["items"] == 1).then_some(())
    })
    .await;
}

#[tokio::test]
async fn a_folder_is_added_to_the_running_party_and_stays_after_a_kill() {
    let ann = Home::new("ann");
    for folder in ["usb/Music/Inner", "Music/Inner/Empty"] {
        fs::create_dir_all(ann.path(folder)).expect("a folder");
    }
    fs::rename(ann.path("Music/slow-tide.opus"), ann.path("usb/Music/a.opus")).expect("moved");
    let (mut host, _) = ann.silent(&["Music"]).await;
    let add = |folder: &str| Ran::of(&mut ann.host(&["--add", folder]));

    // The second run finds nothing to do.
    for _ in 0..2 {
        let ran = add("usb/Music");
        assert_eq!(ran.code, 0, "{ran:?}");
    }
    assert!(ann.notice("folder_added").await.contains("usb-Music"));
    expect_online_with_one_song(&ann, "usb-Music").await;

    for (folder, reason) in [("Music/Inner", "overlap"), ("usb", "quit"), ("x=Music", "quit")] {
        let ran = add(folder);
        assert!(ran.code == 2 && ran.stderr.contains(reason), "{folder}: {ran:?}");
    }

    host.end(Signal::KILL);
    let _host = ann.silent(&[]).await;
    expect_online_with_one_song(&ann, "usb-Music").await;
}

#[tokio::test]
async fn a_folder_that_is_added_while_a_friend_takes_part_is_copied() {
    let [ann, bob] = ["ann", "bob"].map(Home::new);
    fs::create_dir(ann.path("More")).expect("a folder");
    fs::rename(ann.path("Music/slow-tide.opus"), ann.path("More/a.opus")).expect("moved");
    let _host = ann.silent(&["Music"]).await;
    let _friend = bob.silent(&[&invite(&ann)]).await;
    assert!(ann.notice("copying").await.contains("Music"));

    assert_eq!(Ran::of(&mut ann.host(&["--add", "More"])).code, 0);

    wait("the copies", async || {
        let status = ann.jam(&["library", "status"]);
        (status["items"] == 2 && status["copied"] == 2).then_some(())
    })
    .await;
}

#[tokio::test]
async fn root_leaves_no_file_in_the_party_of_another_user() {
    const NOBODY: u32 = 65_534;

    if !geteuid().is_root() {
        return not_run("jam host --add with sudo", "root");
    }
    let ann = Home::new("ann");
    fs::create_dir(ann.path("usb")).expect("a folder");
    fs::copy(ann.path("Music/slow-tide.opus"), ann.path("usb/a.opus")).expect("a song");
    let _host = ann.silent(&["Music"]).await;
    chown(ann.path("data/node/admin-token"), Some(NOBODY), None).expect("another owner");

    assert!(ann.refusal(&["--add", "usb"]).contains("sudo -u '#65534'"));
    assert!(!ann.path("data/add-music.lock").exists());
}
