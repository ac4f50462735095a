//! Clusters that grow and shrink while they work.

use serde_json::{Value, json};

use crate::cluster::{Cluster, wait};
use crate::jam::Jam;

const SONG: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../docs/tunes/slow-tide.opus");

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

/// The `--id` of the node that leads.
async fn leader(jam: &Jam) -> usize {
    wait("a leader", async || {
        let members = jam.lines(&["cluster", "members"]);
        members.iter().find(|member| member["role"] == "leader")?["place"].as_u64()
    })
    .await as usize
}

async fn expect_end(cluster: &Cluster, node: usize) {
    let last_words = format!("jamd: node {node} was removed");
    wait(&last_words, async || cluster.log(node).contains(&last_words).then_some(())).await;
}

/// Starts the first nodes of five, as a cluster of their own that knows how to change.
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
async fn one_node_becomes_five_and_another_one_is_left_with_everything() {
    let mut cluster = first_of_five(1).await;
    let jam = Jam::at(&cluster, &[1, 2, 3, 4, 5]);
    jam.done(&["create", "Friday"]).await;
    let track = jam.done(&["add", SONG]).await["track"].clone();
    assert_eq!(jam.refusal(&["cluster", "add", "1"]).0, "invalid");
    assert_eq!(jam.refusal(&["cluster", "remove", "1"]).0, "invalid");
    assert_eq!(jam.refusal(&["cluster", "remove", "2"]).0, "node_unknown");
    for pair in [[2, 3], [4, 5]] {
        for node in pair {
            let added = jam.done(&["cluster", "add", &node.to_string()]).await;
            assert_eq!(jam.done(&["cluster", "add", &node.to_string()]).await, added);
        }
        pair.into_iter().for_each(|node| cluster.run(node));
        expect_voters(&jam, &Vec::from_iter(1..=pair[1])).await;
    }
    assert_eq!(jam.done(&["cluster", "transfer", "4"]).await["place"], leader(&jam).await);

    // Each time the one that leads, but for the founder, which goes first.
    let mut left = vec![1, 2, 3, 4, 5];
    while left.len() > 1 {
        let node = if left.len() == 5 { 1 } else { leader(&jam).await };
        jam.done(&["cluster", "remove", &node.to_string()]).await;
        left.retain(|other| *other != node);
        cluster.kill(node);
        expect_voters(&jam, &left).await;
        jam.done(&["rename", &format!("{} left", left.len())]).await;
    }
    let name = track.as_str().expect("an id");
    assert!(cluster.data(left[0]).join("songs").join(&name[..2]).join(name).exists());
    assert_eq!(jam.done(&["status"]).await["track"], track);
}

#[tokio::test]
async fn a_removed_node_ends_and_comes_back_only_when_it_is_added() {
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

    // While it runs.
    jam.done(&["cluster", "remove", "1"]).await;
    expect_end(&cluster, 1).await;
    expect_voters(&jam, &[2, 3]).await;
}

#[tokio::test]
async fn a_node_that_may_have_the_only_copy_of_a_song_stays_unless_it_is_forced() {
    let mut cluster = first_of_five(3).await;
    let jam = Jam::at(&cluster, &[1, 2]);
    jam.done(&["create", "Friday"]).await;
    let title = jam.done(&["add", SONG]).await["title"].clone();
    jam.all_ready().await;
    (1..=3).for_each(|node| cluster.kill(node));
    for node in [1, 2] {
        std::fs::remove_dir_all(cluster.data(node).join("songs")).expect("they are lost");
        cluster.run(node);
    }
    cluster.leader().await;
    let (code, message) = jam.refusal(&["cluster", "remove", "3"]);
    assert!(code == "too_few_copies" && message.contains("--force"), "{message}");
    assert!(message.contains(title.as_str().expect("a title")), "{message}");
    let removed = jam.done(&["cluster", "remove", "3", "--force"]).await;
    assert!(
        removed["lacking"].as_u64() > Some(0) && removed["lost"] == json!([title]),
        "{removed}"
    );
}

#[tokio::test]
async fn a_later_leader_finishes_a_removal_that_the_log_has() {
    let mut cluster = first_of_five(5).await;
    let jam = Jam::at(&cluster, &[1, 2, 3, 4, 5]);
    jam.all_ready().await;
    let first = leader(&jam).await;
    let leaving = first % 5 + 1;
    let asked = std::thread::scope(|scope| {
        let asking = scope.spawn(|| jam.run(&["cluster", "remove", &leaving.to_string()]));
        // As close behind the log entry as a look at the log gets.
        while !asking.is_finished() && !cluster.log(first).contains("a node is removed") {
            std::thread::yield_now();
        }
        cluster.kill(first);
        asking.join().expect("it ends")
    });
    assert_eq!(asked.code, 0, "{asked:?}");
    expect_voters(&jam, &Vec::from_iter((1..=5).filter(|node| *node != leaving))).await;
}

#[tokio::test]
async fn a_new_node_is_promoted_once_it_has_the_songs_and_goes_by_its_id() {
    let mut cluster = first_of_five(1).await;
    let jam = Jam::at(&cluster, &[1, 2]);
    jam.done(&["create", "Friday"]).await;
    let track = jam.done(&["add", SONG]).await["track"].clone();
    assert_eq!(jam.refusal(&["cluster", "promote", "2"]).0, "node_unknown");
    let (first, second) = (cluster.address(1), cluster.address(2));
    assert_eq!(jam.refusal(&["cluster", "add", &format!("2={first}")]).0, "invalid");
    let added = jam.done(&["cluster", "add", &format!("2={second}")]).await;
    let peers = format!("1={first},2={second}");
    assert_eq!(added["peers"], peers);
    assert!(jam.refusal(&["cluster", "promote", "2"]).1.contains("has not joined"));

    std::fs::remove_dir_all(cluster.data(1).join("songs")).expect("the only copy is lost");
    cluster.set_flags(2, &[&format!("--peers={peers}")]);
    cluster.run(2);
    wait("the reason", async || {
        jam.refusal(&["cluster", "promote", "2"]).1.contains("files of songs").then_some(())
    })
    .await;
    let mark = ["cluster", "songs", "--lost", track.as_str().expect("an id")];
    wait("the mark", async || (jam.run(&mark).code == 0).then_some(())).await;
    wait("the vote", async || (jam.run(&["cluster", "promote", "2"]).code == 0).then_some(()))
        .await;

    assert_eq!(jam.done(&["cluster", "transfer", "2"]).await["leader"], 2);
    assert_eq!(jam.done(&["status"]).await["leader"], 2);
    assert_eq!(jam.done(&["cluster", "status"]).await["leader"], 2);
    let heard = jam.lines(&["join", "--headless", "--output", "none", "--for", "2"]);
    assert!(
        heard.iter().all(|line| line["node"].as_u64().max(line["leader"].as_u64()) <= Some(2)),
        "{heard:?}"
    );
    wait("the line", async || cluster.log(1).contains("following leader=2").then_some(())).await;
}

#[tokio::test]
async fn operators_who_remove_every_node_at_once_leave_a_cluster_that_works() {
    let mut cluster = first_of_five(3).await;
    Jam::at(&cluster, &[1]).all_ready().await;
    let at_once = |cluster: &Cluster, commands: &[[&str; 2]]| {
        std::thread::scope(|scope| {
            let operator = |(&[verb, node], first): (&[&str; 2], usize)| {
                let jam = Jam::at(cluster, &[first % 3 + 1, 1, 2, 3, 4, 5]);
                let (verb, node) = (verb.to_owned(), node.to_owned());
                scope.spawn(move || jam.run(&["cluster", &verb, &node]).code)
            };
            let operators: Vec<_> = commands.iter().zip(0..).map(operator).collect();
            operators.into_iter().map(|it| it.join().expect("it ends")).collect::<Vec<_>>()
        })
    };
    assert_eq!(at_once(&cluster, &[["add", "4"], ["add", "4"], ["add", "5"]]), [0; 3]);
    (4..=5).for_each(|node| cluster.run(node));
    let jam = Jam::at(&cluster, &[1, 2, 3, 4, 5]);
    expect_voters(&jam, &[1, 2, 3, 4, 5]).await;
    jam.all_ready().await;

    let codes = at_once(&cluster, &["1", "2", "3", "4", "5"].map(|node| ["remove", node]));
    // Who asks through a node that is removed meanwhile may lose the answer. That outcome is unknown, and the node may stay or go.
    let (done, refused, unknown) = (0, 1, 3);
    assert!(codes.iter().all(|code| [done, refused, unknown].contains(code)), "{codes:?}");
    assert!(codes.contains(&done), "{codes:?}");
    let agrees = |voters: &Vec<usize>| {
        let never = |node| if voters.contains(&node) { done } else { refused };
        (1..).zip(&codes).all(|(node, code)| *code != never(node))
    };
    let staying =
        wait(&format!("voters for {codes:?}"), async || voters(&jam).filter(agrees)).await;
    Jam::at(&cluster, &staying).done(&["create", "Friday"]).await;
}

#[tokio::test]
async fn a_node_that_returns_after_its_replacement_was_ordered_is_not_ready() {
    let mut cluster = first_of_five(3).await;
    let jam = Jam::at(&cluster, &[1, 2]);
    jam.all_ready().await;
    cluster.kill(3);
    wait("a replacement", async || (jam.run(&["cluster", "replace", "3"]).code == 0).then_some(()))
        .await;
    cluster.run(3);
    let page = wait("a node whose only fault is that it was replaced", async || {
        let page = cluster.page(3, "/readyz?verbose");
        (page.contains("[-] member") && page.matches("[-]").count() == 1).then_some(page)
    });
    assert!(page.await.starts_with("HTTP/1.1 503"));
    let found = wait("the finding", async || {
        let found = jam.lines(&["cluster", "check"]);
        found.iter().any(|it| it["kind"] == "node_superseded" && it["node"] == 3).then_some(found)
    })
    .await;
    assert!(found.iter().all(|it| it["kind"] != "place_waits"), "{found:?}");
    assert_eq!(jam.refusal(&["cluster", "check"]).0, "unhealthy");
    assert_eq!(jam.refusal(&["cluster", "remove", "2"]).0, "node_silent");

    cluster.kill(3);
    std::fs::remove_dir_all(cluster.data(3)).expect("it is removed");
    cluster.run(3);
    jam.all_ready().await;
}
