//! Clusters that grow and shrink while they work.

use serde_json::{Value, json};

use crate::cluster::{Cluster, wait};
use crate::jam::Jam;

/// The `--id`s of the members, if a node names them and all of them vote.
fn voters(jam: &Jam) -> Option<Vec<usize>> {
    let place = |it: &Value| it["place"].as_u64().filter(|_| it["role"] != "learner");
    let members = jam.lines(&["cluster", "members"]);
    let places = members.iter().map(|member| place(member).map(|place| place as usize));
    let mut places: Vec<usize> = places.collect::<Option<_>>()?;
    places.sort_unstable();
    Some(places).filter(|places| !places.is_empty())
}

/// Waits until the members are just these, and all of them vote.
pub async fn expect_voters(jam: &Jam, places: &[usize]) {
    wait(&format!("the voters {places:?}"), async || (voters(jam)? == places).then_some(())).await;
}

async fn expect_end(cluster: &Cluster, node: usize) {
    let last_words = format!("jamd: node {node} was removed");
    wait(&last_words, async || cluster.log(node).contains(&last_words).then_some(())).await;
}

/// Starts the first nodes of five, as a cluster that supports membership changes.
pub async fn first_of_five(count: usize) -> Cluster {
    let mut cluster = Cluster::of_nodes(5, &["--renditions=none"]);
    let peers: Vec<String> =
        (1..=count).map(|it| format!("{it}={}", cluster.address(it))).collect();
    for node in 1..=count {
        cluster.set_flags(node, &[&format!("--peers={}", peers.join(","))]);
        cluster.run(node);
    }
    wait("the level", async || (cluster.status(1).await.ok()?.level > 0).then_some(())).await;
    cluster
}

#[tokio::test]
async fn a_removed_node_exits_and_returns_only_when_it_is_added() {
    let mut cluster = first_of_five(3).await;
    let jam = Jam::at(&cluster, &[1, 2]);
    jam.all_ready().await;
    cluster.kill(3);
    assert_eq!(jam.refusal(&["cluster", "remove", "2", "--force"]).0, "node_silent");
    assert_eq!(jam.done(&["cluster", "remove", "3"]).await["voters"], json!([1, 2]));
    jam.done(&["cluster", "remove", "3"]).await;
    cluster.run(3);
    expect_end(&cluster, 3).await;

    cluster.kill(3);
    std::fs::remove_dir_all(cluster.data(3)).expect("it is removed");
    jam.done(&["cluster", "add", "3"]).await;
    let waits = jam.lines(&["cluster", "check"]);
    assert!(waits.iter().any(|it| it["kind"] == "place_waits" && it["node"] == 3), "{waits:?}");
    cluster.run(3);
    expect_voters(&jam, &[1, 2, 3]).await;
    jam.all_ready().await;

    // Removes the node while it runs.
    jam.done(&["cluster", "remove", "1"]).await;
    expect_end(&cluster, 1).await;
    expect_voters(&jam, &[2, 3]).await;
}
