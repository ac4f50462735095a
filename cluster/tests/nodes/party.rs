//! The messages that hosts and guests get during a party.

use std::fs::{self, File};

use serde_json::Value;

use crate::backups::party;
use crate::cluster::{Cluster, wait};
use crate::jam::{Jam, Running};

async fn wait_for_listeners(jam: &Jam, count: usize) {
    wait("the listeners", async || {
        (jam.done(&["status"]).await["listeners"].as_array()?.len() == count).then_some(())
    })
    .await;
}

#[tokio::test]
async fn a_new_device_knows_the_names_of_its_users_rooms_only() {
    let cluster = Cluster::start(1, &["--renditions=none"]).await;
    let device = || Jam::at(&cluster, &[1]);
    let (room, _) = party(&device()).await;
    let new = device();
    assert_eq!(new.done(&["pause", "friday"]).await["room"], room);
    assert_eq!(new.done(&["status"]).await["room"], room);
    assert_eq!(device().done(&["remove", "Friday", "1"]).await["room"], room);
    assert!(device().refusal(&["pause", "Friday", "--user=eve"]).1.contains("no room called"));
}

#[tokio::test]
async fn voters_who_do_not_listen_raise_the_threshold() {
    let cluster = Cluster::start(1, &["--renditions=none"]).await;
    let jam = Jam::at(&cluster, &[1]);
    party(&jam).await;
    jam.done(&["pause"]).await;
    let listen = |user| jam.spawn(&["join", "--output=none", "--user", user]);
    let _listeners = ["ann", "bob", "cat", "dee"].map(listen);
    wait_for_listeners(&jam, 4).await;
    let vote = async |user: &str| -> Value {
        jam.run(&["vote", "--entry=1", "--user", user]);
        jam.done(&["status"]).await["queue"][0]["votes"]["needed"].clone()
    };
    // A new leader skips nothing until it knows its listeners. A vote that passes in another room
    // shows that it does.
    let other = Jam::at(&cluster, &[1]);
    party(&other).await;
    let passes = async || other.run(&["vote"]).stdout.contains("skipped by vote").then_some(());
    wait("a vote that passes", passes).await;
    assert_eq!([vote("absent").await, vote("away").await], [3, 3]);
    wait("the skip", async || vote("ann").await.is_null().then_some(())).await;
}

#[tokio::test]
async fn a_listener_is_not_called_a_guest_and_is_told_of_a_kick() {
    let cluster = Cluster::start(1, &["--open-registration"]).await;
    let [ann, sam, kim] = [(); 3].map(|()| Jam::at(&cluster, &[1]));
    fs::write(ann.path("password"), "correct horse").expect("a file");
    ann.done(&["register", "ann", "--password-file=password"]).await;
    ann.done(&["create", "Friday"]).await;
    ann.done(&["room", "access", "private"]).await;
    let invite = ann.run(&["invite", "--as=listener", "--quiet"]);
    assert!(invite.stderr.contains("only on the node's own machine"), "{invite:?}");
    let link = invite.stdout.trim();
    let mut join = sam.command(&["join", link, "--output=none", "--headless", "--user=Sam"]);
    let log = File::create(sam.path("log")).expect("a file");
    join.stdout(log.try_clone().expect("a file")).stderr(log);
    let mut listener = Running(join.spawn().expect("it runs"));
    let reported = || fs::read_to_string(sam.path("log")).expect("a log");
    wait("Sam", async || reported().contains("in Friday").then_some(())).await;

    kim.done(&["join", link, "--output=none", "--for=0.1", "--user=Kim"]).await;
    assert!(kim.refusal(&["kick", "Sam"]).1.ends_with("ask ann"));
    ann.done(&["kick", "Sam"]).await;
    listener.0.wait().expect("it ends");
    assert!(
        reported().contains("Sam (no account)") && reported().contains("you were kicked"),
        "{}",
        reported()
    );
}

#[tokio::test]
async fn an_invite_avoids_a_drained_node() {
    let cluster = Cluster::start(3, &[]).await;
    let jam = Jam::at(&cluster, &[1]);
    jam.done(&["create", "Friday"]).await;
    jam.all_ready().await;
    jam.done(&["cluster", "drain", "1"]).await;
    let link = jam.done(&["invite"]).await["link"].to_string();
    assert!([2, 3].iter().any(|node| link.contains(&cluster.address(*node))), "{link}");
}

#[tokio::test]
async fn a_restore_warns_root_about_ownership() {
    let cluster = Cluster::start(1, &[]).await;
    let jam = Jam::at(&cluster, &[1]);
    jam.done(&["cluster", "backup", "backup.jam"]).await;
    let steps = jam.run(&["cluster", "restore", "backup.jam", "--data=new"]).stdout;
    assert!(steps.contains("the lowest id") && steps.contains("jamd --found"), "{steps}");
    assert_eq!(steps.contains("chown -R jam: new"), rustix::process::geteuid().is_root());
}
