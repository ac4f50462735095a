//! `jam cluster status`, `members` and `check`, with and without a quorum.

use serde_json::Value;

use crate::cluster::{Cluster, wait};
use crate::jam::Jam;
use crate::ports::free_ports;

/// Waits until `jam cluster check` finds just these errors, in this order.
async fn expect_errors(jam: &Jam, expected: &[(&str, Option<u64>)]) {
    wait(&format!("the errors {expected:?}"), async || {
        let lines = jam.lines(&["cluster", "check"]);
        let errors = lines.iter().filter(|line| line["severity"] == "error");
        let errors =
            errors.map(|line| (line["kind"].as_str().unwrap_or(""), line["node"].as_u64()));
        let has_failed = lines.last().is_some_and(|last| last["error"]["code"] == "unhealthy");
        (errors.eq(expected.iter().copied()) && has_failed != expected.is_empty()).then_some(())
    })
    .await;
}

#[tokio::test]
async fn status_and_check_stay_accurate_while_nodes_fail() {
    let mut cluster = Cluster::start(3, &[]).await;
    let jam = Jam::at(&cluster, &[1]);
    jam.done(&["cluster", "snapshot"]).await;
    let status = jam.all_ready().await;
    assert!(status["nodes"][0]["snapshot_bytes"].as_u64() > Some(0), "{status}");
    for node in status["nodes"].as_array().expect("nodes") {
        assert_eq!(node["version"], env!("CARGO_PKG_VERSION"));
        for figure in ["node_term", "log_entries", "lag", "clock_error_ns", "uptime_secs"] {
            assert!(node[figure].is_u64(), "{figure}: {node}");
        }
    }
    wait("the figures that take time", async || {
        let second = &jam.lines(&["cluster", "status"])[0]["nodes"][1];
        let figures = ["round_trip_ns", "log_bytes", "disk_free_bytes"];
        figures.iter().all(|figure| second[figure].as_u64() > Some(0)).then_some(())
    })
    .await;
    assert_eq!(jam.lines(&["cluster", "members"]).len(), 3);
    expect_errors(&jam, &[]).await;

    cluster.kill(3);
    expect_errors(&jam, &[("node_down", Some(3))]).await;
    cluster.kill(2);
    let all = [("no_quorum", None), ("node_down", Some(2)), ("node_down", Some(3))];
    expect_errors(&jam, &all).await;
    assert_eq!(jam.run(&["cluster", "check"]).code, 1);
    let status = jam.done(&["cluster", "status"]).await;
    assert_eq!(status["leader"], Value::Null);
    assert!(status["nodes"][0]["uptime_secs"].is_u64(), "{status}");
    assert_eq!(status["nodes"][1]["lag"], Value::Null, "what is unknown is not 0");
    let table = jam.run(&["cluster", "status"]).stdout;
    assert!(table.contains("1 of 3 voters") && table.contains("not answering"), "{table}");
}

#[tokio::test]
async fn listeners_see_the_members_and_no_details() {
    let admin = format!("--admin-listen={}", free_ports(1)[0]);
    let cluster = Cluster::start(1, &[&admin]).await;
    let listener = Jam::at(&cluster, &[1]);
    let node = &listener.done(&["cluster", "status"]).await["nodes"][0];
    assert_eq!((&node["alive"], &node["version"]), (&Value::Bool(true), &Value::Null));
    let (code, message) = listener.refusal(&["cluster", "check"]);
    assert!(code == "forbidden" && message.contains("--admin-listen"), "{message}");
}
