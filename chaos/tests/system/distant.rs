//! Real nodes with default timings behind delaying proxies.

use std::process::Command;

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
#[ignore = "takes two minutes"]
fn so_they_do_on_other_paths() {
    assert_continues("--rtt-ms 20,20,20", 20.0);
    assert_continues("--rtt-ms 0,200,200 --jitter-ms 60", 200.0);
    assert_continues("--rtt-ms 300,300,300 --tls", 300.0);
    assert_continues("--rtt-ms 80,120,150 --late", 0.0);
}
