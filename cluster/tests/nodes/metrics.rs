//! Dashboards rely on the names, types and meanings of a node's metrics.

use crate::backups::party;
use crate::calls::metric_value;
use crate::cluster::{Cluster, wait};
use crate::jam::Jam;

/// Recorded from the build that formatted the metrics page by hand. Metrics may be added, but these
/// must stay.
const FAMILIES: &str = include_str!("../fixtures/metrics.txt");

#[tokio::test]
async fn metrics_keep_their_names_types_and_meanings() {
    let cluster = Cluster::start(1, &[]).await;
    let page = cluster.page(1, "/metrics");
    for line in FAMILIES.lines() {
        assert!(page.lines().any(|found| found == line), "{line} is not in\n{page}");
    }
}

const TABLE: &str = include_str!("../../../docs/monitoring/README.md");
const USES: [&str; 2] = [
    include_str!("../../../docs/monitoring/alerts.yml"),
    include_str!("../../../docs/monitoring/dashboard.json"),
];

#[tokio::test]
async fn metrics_reflect_activity_and_are_documented() {
    let mut cluster = Cluster::start(3, &[]).await;
    let (first, _) = cluster.leader().await;
    let node = first % 3 + 1;
    let jam = Jam::at(&cluster, &[node]);

    jam.done(&["create", "Friday"]).await;
    jam.done(&["cluster", "snapshot"]).await;
    jam.done(&["cluster", "backup", "monday.jam"]).await;
    jam.all_ready().await;

    cluster.kill(first);
    for sample in [
        "jam_server_leader_changes_seen_total",
        "jam_server_has_leader",
        "jam_server_proposals_applied_total",
        "jam_disk_wal_fsync_duration_seconds_count",
        &format!("jam_network_peer_round_trip_time_seconds_count{{to=\"{first}\"}}"),
        "jam_snapshots_saved_total",
        "jam_rooms",
        "jam_backup_last_success_timestamp_seconds",
        "process_resident_memory_bytes",
        "process_open_fds",
    ] {
        let is_there = || metric_value(&cluster.page(node, "/metrics"), sample) >= Some(1.0);
        wait(sample, async || is_there().then_some(())).await;
    }

    let page = cluster.page(node, "/metrics");
    for name in page.lines().filter_map(|line| line.strip_prefix("# TYPE ")?.split(' ').next()) {
        let is_listed = TABLE.contains(&format!("`{name}`"));
        assert!(is_listed || name.starts_with("jam_debugging_"), "docs/monitoring lacks {name}");
    }
}

#[tokio::test]
async fn a_listener_shows_in_the_metrics() {
    let cluster = Cluster::start(1, &["--renditions=none"]).await;
    let jam = Jam::at(&cluster, &[1]);
    let (room, _) = party(&jam).await;
    let _listener = jam.spawn(&["join", &room, "--headless", "--output", "virtual"]);
    let counted =
        |sample| metric_value(&cluster.page(1, "/metrics"), sample).filter(|count| *count > 0.0);
    for sample in
        ["jam_listeners_by_kind{kind=\"cli\"}", "jam_segments_served_total{rendition=\"original\"}"]
    {
        wait(sample, async || counted(sample)).await;
    }
    assert_eq!(counted("jam_watch_lag_seconds_count"), None, "nothing has happened since it came");
    jam.done(&["pause", &room]).await;
    wait("a lag", async || counted("jam_watch_lag_seconds_count")).await;
}

#[test]
fn alerts_and_dashboard_use_only_documented_metrics() {
    let words =
        USES.iter().flat_map(|text| text.split(|it: char| !it.is_alphanumeric() && it != '_'));
    for word in words.filter(|word| word.starts_with("jam_") || word.starts_with("process_")) {
        let name = word.trim_end_matches("_bucket");
        assert!(TABLE.contains(&format!("`{name}`")), "docs/monitoring lacks {name}");
    }
}
