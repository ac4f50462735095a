//! Real nodes with default timings behind delaying proxies.

use std::process::Command;

use jam_chaos::harness::cluster::{LocalCluster, wait_until};
use jam_chaos::live::links::{Link, LinkCondition};
use serde_json::Value;

/// The nodes take edits before and after a handover and a killed leader, in one clock epoch.
fn assert_continues(options: &str, nearest_ms: f64) {
    let ran = Command::new(env!("CARGO_BIN_EXE_jam-chaos"))
        .args(["--json", "bench", "distant"])
        .args(options.split(' '))
        .output()
        .expect("jam-chaos starts");
    assert!(ran.status.success(), "{options}: {ran:?}");
    let row: Value = serde_json::from_slice(&ran.stdout).expect("one result");
    assert!(row["terms"].as_u64() >= Some(2), "{row}");
    assert_eq!(row["epochs_lost"], 0, "{row}");
    assert!(row["clock_bound_ms"].as_f64() >= Some(nearest_ms / 2.0), "an honest bound: {row}");
}

#[test]
fn distant_nodes_elect_and_continue_the_clock() {
    assert_continues("--rtt-ms 80,80,80", 80.0);
}

#[test]
fn a_distant_edge_serves_and_leaves_the_timeouts_of_voters_alone() -> anyhow::Result<()> {
    let (dir, runtime) = (tempfile::tempdir()?, tokio::runtime::Runtime::new()?);
    let mut cluster = LocalCluster::start(dir.path(), 1)?;
    let edge = cluster.add_edge(&[])?;
    let mut links = Vec::new();
    for (from, to, flags) in [(1, edge, &[][..]), (edge, 1, &["--edge"][..])] {
        let address = cluster.address(to);
        let link = runtime.block_on(Link::open(&address, address.parse()?, 1))?;
        link.set(LinkCondition::delay(75, 10), LinkCondition::delay(75, 10));
        let detour = format!("--connect-to={address}={}", link.address());
        cluster.kill(from)?;
        cluster.start_node_with(from, &[flags, &[detour.as_str()][..]].concat())?;
        links.push(link);
    }
    cluster.wait_for_leader()?;
    let status = wait_until("an edge that is ready and knows its distance", || {
        let status = cluster.jam(&["cluster", "status"])?;
        let edge = &status["nodes"][1];
        let is_ready = edge["ready"] == true && edge["election_ms"].as_u64() > Some(450);
        Ok(is_ready.then_some(status))
    })?;
    assert_eq!(status["nodes"][0]["election_ms"], 95, "{status}");
    Ok(())
}

#[test]
#[ignore = "takes two minutes"]
fn distant_nodes_continue_the_clock_with_other_delays() {
    assert_continues("--rtt-ms 20,20,20", 20.0);
    assert_continues("--rtt-ms 0,200,200 --jitter-ms 60", 200.0);
    assert_continues("--rtt-ms 300,300,300 --tls", 300.0);
    assert_continues("--rtt-ms 80,120,150 --late", 0.0);
}
