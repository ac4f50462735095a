//! Which nodes listeners and saved logins use while the members change or die.

use std::collections::BTreeMap;
use std::fs;
use std::path::PathBuf;

use serde_json::{Value, json};

use crate::cluster::{Cluster, wait};
use crate::jam::{Jam, Running, text};
use crate::members::{expect_voters, first_of_five};
use crate::songs::sawtooth;

async fn play_long_song(jam: &Jam) {
    fs::write(jam.path("song.wav"), sawtooth(["Tide", "", ""], 240, 32)).expect("a song");
    jam.done("add ~/song.wav").await;
    jam.done("play").await;
}

/// The file of the only login.
fn login_file(jam: &Jam) -> PathBuf {
    let files = fs::read_dir(jam.path("state/logins")).expect("logins").flatten();
    let mut paths = files.map(|file| file.path());
    paths.find(|path| path.extension() == Some("json".as_ref())).expect("a login")
}

fn login(jam: &Jam) -> Value {
    serde_json::from_slice(&fs::read(login_file(jam)).expect("a file")).expect("JSON")
}

async fn expect_saved(jam: &Jam, cluster: &Cluster, nodes: &[usize]) {
    let addresses = Value::from_iter(nodes.iter().map(|node| cluster.address(*node)));
    let what = format!("a login with {nodes:?}");
    wait(&what, async || (login(jam)["nodes"] == addresses).then_some(())).await;
}

#[tokio::test(flavor = "local", start_paused = true)]
async fn a_listener_and_a_login_outlive_the_only_node_that_they_were_given() {
    let mut cluster = first_of_five(1).await;
    let [olga, gus] = ["olga", "gus"].map(|name| Jam::at(&cluster, &[1]).named(name));
    olga.claim(&cluster).await;
    olga.done("create Friday").await;
    let listener = gus.listen(text(&olga.done("invite").await, "link"));
    listener.wait_for_output("Friday").await;

    for node in [2, 3] {
        olga.done(&format!("cluster add {node}")).await;
        cluster.run(node);
    }
    expect_voters(&olga, &[1, 2, 3]).await;
    olga.all_ready().await;
    expect_saved(&gus, &cluster, &[1, 2, 3]).await;
    cluster.kill(1);

    let mut due = login(&olga);
    due["renew_unix"] = json!(0);
    fs::write(login_file(&olga), due.to_string()).expect("a file");
    olga.done("rename Saturday").await;
    listener.wait_for_output("Saturday").await;
    play_long_song(&olga).await;
    olga.expect_listeners(1, "playing").await;
    wait("a token from a new node", async || {
        olga.done("status").await;
        (login(&olga)["refresh"] != due["refresh"]).then_some(())
    })
    .await;

    olga.done("cluster remove 1").await;
    expect_saved(&gus, &cluster, &[2, 3]).await;
    assert_eq!(gus.done("whoami").await["name"], "gus");
}

/// What a listener has last printed about its clock.
fn last_sync(listener: &Running) -> Option<Value> {
    listener.lines().into_iter().rfind(|line| line["event"] == "sync")
}

/// Waits until a listener has fresh time, and at most four connections to two nodes. `wanted` is
/// asked about these connections, and is told the leader.
async fn settle(listener: &Running, wanted: impl Fn(&BTreeMap<usize, usize>, usize) -> bool) {
    let earlier = last_sync(listener);
    wait("one node and a spare", async || {
        let sync = last_sync(listener).filter(|sync| Some(sync) != earlier.as_ref())?;
        let is_fresh = sync["unheard_ns"].as_i64()? < 1_200_000_000;
        let leader = sync["leader"].as_u64()? as usize;
        let connections = listener.connections();
        let is_small = connections.len() == 2 && connections.values().sum::<usize>() <= 4;
        (is_fresh && is_small && wanted(&connections, leader)).then_some(())
    })
    .await;
}

/// The spare has one connection, and the leader none.
async fn settle_at(listener: &Running, edge: usize) {
    settle(listener, |seen, leader| seen.get(&edge) > Some(&1) && !seen.contains_key(&leader))
        .await;
}

#[tokio::test(flavor = "local", start_paused = true)]
async fn listeners_keep_to_two_of_five_nodes_when_the_leader_and_an_edge_die() {
    let mut cluster = Cluster::start(3, &["--renditions=none"]).await;
    let first_edge = cluster.add_edge(&[]).await;
    let second_edge = cluster.add_edge(&[]).await;
    let host = Jam::at(&cluster, &[1, 2, 3]);
    let room = text(&host.done("create Party").await, "room").to_owned();
    play_long_song(&host).await;

    let ann = Jam::at(&cluster, &[first_edge]).named("ann");
    let bob = Jam::at(&cluster, &[1]).named("bob");
    let at_edge = ann.listen(&room);
    host.expect_listeners(1, "playing").await;
    let at_voter = bob.listen(&room);
    host.expect_listeners(2, "playing").await;
    let uses_voters = |seen: &BTreeMap<usize, usize>| seen.keys().all(|node| *node <= 3);
    settle(&at_voter, |seen, leader| seen.contains_key(&leader) && uses_voters(seen)).await;
    settle_at(&at_edge, first_edge).await;

    let (leader, _) = cluster.leader().await;
    cluster.kill(leader);
    cluster.kill(first_edge);
    settle(&at_voter, |seen, leader| seen.contains_key(&leader)).await;
    settle_at(&at_edge, second_edge).await;
    host.expect_listeners(2, "playing").await;

    host.done("pause").await;
    host.expect_listeners(2, "paused").await;
    for listener in [&at_edge, &at_voter] {
        assert_eq!(last_sync(listener).expect("a line")["epoch"], 1);
    }
}
