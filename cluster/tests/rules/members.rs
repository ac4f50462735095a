//! Clusters that grow and shrink while they work.

mod keys;

use std::fs;
use std::time::Duration;

use futures_util::future::join_all;
use serde_json::{Value, json};
use tokio::time::{sleep, timeout};

use crate::calls::TIMEOUT;
use crate::cluster::{Cluster, wait};
use crate::jam::{Jam, text};
use crate::songs::square_wave;

/// Starts the first nodes of five, as a cluster of their own.
pub async fn first_of_five(count: usize) -> Cluster {
    let mut cluster = Cluster::of_nodes(5, &["--renditions=none"]);
    let peers = Vec::from_iter((1..=count).map(|node| format!("{node}={}", cluster.address(node))));
    for node in 1..=count {
        cluster.set_flags(node, &[&format!("--peers={}", peers.join(","))]);
        cluster.run(node);
    }
    cluster.wait_for_level().await;
    cluster
}

/// Waits until the members are just these, and all of them vote.
pub async fn expect_voters(jam: &Jam, ids: &[usize]) {
    wait(&format!("the voters {ids:?}"), async || (voters(jam).await? == ids).then_some(())).await;
}

/// The `--id`s of the members, if a node names them and all of them vote.
async fn voters(jam: &Jam) -> Option<Vec<usize>> {
    let mut ids = Vec::new();
    for member in jam.lines("cluster members").await {
        if member["role"] == "learner" {
            return None;
        }
        ids.push(member["place"].as_u64()? as usize);
    }
    ids.sort_unstable();
    (!ids.is_empty()).then_some(ids)
}

/// The `--id` of the node that leads.
async fn leader(jam: &Jam) -> usize {
    let id = wait("a leader", async || {
        let members = jam.lines("cluster members").await;
        members.iter().find(|member| member["role"] == "leader")?["place"].as_u64()
    });
    id.await as usize
}

/// Creates a room, and returns what `jam add` says of its song.
pub async fn add_song(jam: &Jam) -> Value {
    jam.done("create Friday").await;
    fs::write(jam.path("Tide.wav"), square_wave(20)).expect("a song");
    jam.done("add ~/Tide.wav").await
}

#[tokio::test(start_paused = true)]
async fn one_node_becomes_five_and_another_one_is_left_with_everything() {
    let mut cluster = first_of_five(1).await;
    let jam = Jam::at(&cluster, &[1, 2, 3, 4, 5]);
    let added = add_song(&jam).await;
    assert_eq!(jam.refusal("cluster add 1").await.0, "invalid");
    assert_eq!(jam.refusal("cluster remove 1").await.0, "invalid");
    assert_eq!(jam.refusal("cluster remove 2").await.0, "node_unknown");

    for pair in [[2, 3], [4, 5]] {
        for node in pair {
            let add = format!("cluster add {node}");
            assert_eq!(jam.done(&add).await, jam.done(&add).await);
        }
        for node in pair {
            cluster.run(node);
        }
        expect_voters(&jam, &Vec::from_iter(1..=pair[1])).await;
    }
    assert_eq!(jam.done("cluster transfer 4").await["place"], leader(&jam).await);

    // The founder is removed first, and after that always the current leader.
    let mut left = vec![1, 2, 3, 4, 5];
    while left.len() > 1 {
        let node = if left.len() == 5 { 1 } else { leader(&jam).await };
        jam.done(&format!("cluster remove {node}")).await;
        left.retain(|other| *other != node);
        cluster.kill(node);
        expect_voters(&jam, &left).await;
        jam.done(&format!("rename '{} left'", left.len())).await;
    }

    let track = text(&added, "track");
    assert!(cluster.data(left[0]).join("songs").join(&track[..2]).join(track).exists());
    assert_eq!(jam.done("status").await["track"], track);
}

#[tokio::test(start_paused = true)]
async fn a_node_that_may_have_the_only_copy_of_a_song_stays_unless_it_is_forced() {
    let mut cluster = first_of_five(3).await;
    let jam = Jam::at(&cluster, &[1, 2]);
    let added = add_song(&jam).await;
    let title = text(&added, "title");
    jam.all_ready().await;

    cluster.kill_all();
    for node in [1, 2] {
        fs::remove_dir_all(cluster.data(node).join("songs")).expect("they are lost");
        cluster.run(node);
    }
    cluster.leader().await;

    let (code, message) = jam.refusal("cluster remove 3").await;
    assert!(code == "too_few_copies" && message.contains("--force"), "{message}");
    assert!(message.contains(title), "{message}");
    let removed = jam.done("cluster remove 3 --force").await;
    assert!(removed["lacking"].as_u64() > Some(0), "{removed}");
    assert_eq!(removed["lost"], json!([title]));
}

#[tokio::test(start_paused = true)]
async fn a_later_leader_finishes_a_removal_that_the_log_has() {
    let mut cluster = first_of_five(5).await;
    let jam = Jam::at(&cluster, &[1, 2, 3, 4, 5]);
    jam.all_ready().await;
    let first = leader(&jam).await;
    let leaving = first % 5 + 1;

    // No message travels faster than this loop polls, so the leader can't take another step.
    let kill_after_entry = async {
        while !cluster.log().contains("a node is removed") {
            sleep(Duration::from_millis(1)).await;
        }
        cluster.kill(first);
    };
    let remove = format!("cluster remove {leaving}");
    let both = async { tokio::join!(jam.run(&remove), kill_after_entry) };
    let (ran, ()) = timeout(TIMEOUT, both).await.expect("a log entry");

    assert_eq!(ran.code, 0, "{ran:?}");
    expect_voters(&jam, &Vec::from_iter((1..=5).filter(|node| *node != leaving))).await;
}

#[tokio::test(start_paused = true)]
async fn a_new_node_is_promoted_once_it_has_the_songs_and_goes_by_its_id() {
    let mut cluster = first_of_five(1).await;
    let jam = Jam::at(&cluster, &[1, 2]);
    let song = add_song(&jam).await;
    assert_eq!(jam.refusal("cluster promote 2").await.0, "node_unknown");

    let first = cluster.address(1);
    let second = cluster.address(2);
    let peers = format!("1={first},2={second}");
    assert_eq!(jam.refusal(&format!("cluster add 2={first}")).await.0, "invalid");
    assert_eq!(jam.done(&format!("cluster add 2={second}")).await["peers"], peers);
    assert!(jam.refusal("cluster promote 2").await.1.contains("has not joined"));

    fs::remove_dir_all(cluster.data(1).join("songs")).expect("the only copy is lost");
    cluster.set_flags(2, &[&format!("--peers={peers}")]);
    cluster.run(2);
    wait("the reason", async || {
        jam.refusal("cluster promote 2").await.1.contains("files of songs").then_some(())
    })
    .await;
    let mark = format!("cluster songs --lost {}", text(&song, "track"));
    wait("the mark", async || (jam.run(&mark).await.code == 0).then_some(())).await;
    wait("the vote", async || (jam.run("cluster promote 2").await.code == 0).then_some(())).await;

    assert_eq!(jam.done("cluster transfer 2").await["leader"], 2);
    assert_eq!(jam.done("status").await["leader"], 2);
    assert_eq!(jam.done("cluster status").await["leader"], 2);
    let heard = jam.rows("join --headless --output none --for 2").await;
    let uses_ids = |row: &Value| row["node"].as_u64().max(row["leader"].as_u64()) <= Some(2);
    assert!(heard.iter().all(uses_ids), "{heard:?}");
    cluster.wait_for_log("following leader=2").await;
}

/// Runs each command at the same time for an operator of its own. Returns the exit codes.
async fn at_once(cluster: &Cluster, commands: &[&str]) -> Vec<u8> {
    let runs = commands.iter().enumerate().map(async |(index, command)| {
        let jam = Jam::at(cluster, &[index % 3 + 1, 1, 2, 3, 4, 5]);
        jam.run(&format!("cluster {command}")).await.code
    });
    join_all(runs).await
}

#[tokio::test(start_paused = true)]
async fn operators_who_remove_every_node_at_once_leave_a_cluster_that_works() {
    const DONE: u8 = 0;
    const REFUSED: u8 = 1;
    const UNKNOWN: u8 = 3;

    let mut cluster = first_of_five(3).await;
    Jam::at(&cluster, &[1]).all_ready().await;
    assert_eq!(at_once(&cluster, &["add 4", "add 4", "add 5"]).await, [DONE; 3]);
    (4..=5).for_each(|node| cluster.run(node));
    let jam = Jam::at(&cluster, &[1, 2, 3, 4, 5]);
    expect_voters(&jam, &[1, 2, 3, 4, 5]).await;
    jam.all_ready().await;

    // The answer through a node that is removed meanwhile may be lost. Then it may stay or go.
    let removals = ["remove 1", "remove 2", "remove 3", "remove 4", "remove 5"];
    let codes = at_once(&cluster, &removals).await;
    assert!(codes.iter().all(|code| [DONE, REFUSED, UNKNOWN].contains(code)), "{codes:?}");
    assert!(codes.contains(&DONE), "{codes:?}");

    let agrees = |voters: &Vec<usize>| {
        let never = |node| if voters.contains(&node) { DONE } else { REFUSED };
        (1..).zip(&codes).all(|(node, code)| *code != never(node))
    };
    let what = format!("voters for {codes:?}");
    let staying = wait(&what, async || voters(&jam).await.filter(agrees)).await;
    Jam::at(&cluster, &staying).done("create Friday").await;
}

#[tokio::test(start_paused = true)]
async fn a_node_that_returns_after_its_replacement_was_ordered_is_not_ready() {
    let mut cluster = first_of_five(3).await;
    let jam = Jam::at(&cluster, &[1, 2]);
    jam.all_ready().await;
    cluster.kill(3);
    wait("a replacement", async || (jam.run("cluster replace 3").await.code == 0).then_some(()))
        .await;

    cluster.run(3);
    let page = wait("a node whose only fault is that it was replaced", async || {
        let page = cluster.page(3, "/readyz?verbose").await;
        (page.contains("[-] member") && page.matches("[-]").count() == 1).then_some(page)
    });
    assert!(page.await.starts_with("HTTP/1.1 503"));

    let is_replaced =
        |finding: &Value| finding["kind"] == "node_superseded" && finding["node"] == 3;
    let found = wait("the finding", async || {
        let found = jam.lines("cluster check").await;
        found.iter().any(is_replaced).then_some(found)
    })
    .await;
    assert!(found.iter().all(|finding| finding["kind"] != "place_waits"), "{found:?}");
    assert_eq!(jam.refusal("cluster check").await.0, "unhealthy");
    assert_eq!(jam.refusal("cluster remove 2").await.0, "node_silent");

    cluster.erase(3);
    cluster.run(3);
    jam.all_ready().await;
}
