//! When a node rewrites its snapshot and purges its log, so that a deleted name is gone.

use std::time::Duration;

use jam_proto::people::Purpose;
use jam_proto::rules::Role;
use jam_proto::wire::v1::accounts_client::AccountsClient;
use jam_proto::wire::v1::cluster_client::ClusterClient;
use jam_proto::wire::v1::cluster_settings_client::ClusterSettingsClient;
use jam_proto::wire::v1::forget_request::Who;
use jam_proto::wire::v1::{ClusterSettingsRequest, ForgetRequest, LogOutRequest, SnapshotRequest};
use tokio::time::sleep;

use crate::calls::metric_value;
use crate::cluster::{Cluster, wait};
use crate::site::{Site, settled};

/// Since the node's start.
const SNAPSHOTS: &str = "jam_snapshots_saved_total";
const PURGED: &str = "jam_purged_index";
const MINUTE: Duration = Duration::from_secs(60);

/// Returns the log index of the deletion.
async fn delete(cluster: &Cluster, name: &str) -> f64 {
    let request = ForgetRequest { who: Some(Who::Unverified(name.to_owned())) };
    let node = AccountsClient::new(cluster.channel(1));
    settled(async || node.clone().forget(request.clone()).await).await.expect("a deletion");
    cluster.status(1).await.expect("a status").nodes[0].applied as f64
}

async fn wait_for_purge(cluster: &Cluster, index: f64) {
    wait("a purge", async || (cluster.metric(1, PURGED).await? >= index).then_some(())).await;
}

/// A node that has just erased one name, so that a second one waits. Returns the index of that.
async fn with_waiting_deletion() -> (Cluster, f64) {
    let cluster = Cluster::start(1, &[]).await;
    let first = delete(&cluster, "ann").await;
    wait_for_purge(&cluster, first).await;
    let second = delete(&cluster, "bob").await;

    sleep(MINUTE).await;
    assert!(cluster.metric(1, PURGED).await.expect("a metric") < second);
    (cluster, second)
}

fn crash_and_restart(cluster: &mut Cluster) {
    cluster.kill(1);
    cluster.run(1);
}

#[tokio::test(start_paused = true)]
async fn a_second_deletion_is_erased_after_ten_minutes_and_a_restart_repeats_nothing() {
    let (mut cluster, deletion) = with_waiting_deletion().await;
    sleep(9 * MINUTE + Duration::from_secs(5)).await;
    assert!(cluster.metric(1, PURGED).await.expect("a metric") >= deletion);
    assert_eq!(cluster.metric(1, SNAPSHOTS).await, Some(2.0));

    crash_and_restart(&mut cluster);
    sleep(MINUTE).await;

    assert_eq!(cluster.metric(1, SNAPSHOTS).await, Some(0.0));
}

#[tokio::test(start_paused = true)]
async fn a_crash_between_a_deletion_and_its_erasure_still_erases() {
    let (mut cluster, deletion) = with_waiting_deletion().await;

    crash_and_restart(&mut cluster);

    wait_for_purge(&cluster, deletion).await;
    assert_eq!(cluster.metric(1, SNAPSHOTS).await, Some(1.0));
}

#[tokio::test(start_paused = true)]
async fn a_crash_between_the_snapshot_and_the_purge_only_purges() {
    let (mut cluster, deletion) = with_waiting_deletion().await;
    let mut node = ClusterClient::new(cluster.channel(1));
    node.snapshot(SnapshotRequest {}).await.expect("a snapshot");
    assert!(cluster.metric(1, PURGED).await.expect("a metric") < deletion);

    crash_and_restart(&mut cluster);

    wait_for_purge(&cluster, deletion).await;
    assert_eq!(cluster.metric(1, SNAPSHOTS).await, Some(0.0));
}

async fn snapshots_of(site: &Site) -> Option<f64> {
    let bearer = format!("Authorization: Bearer {}\r\n", site.operator);
    metric_value(&site.cluster.http(1, "GET /metrics", &bearer, "").await, SNAPSHOTS)
}

#[tokio::test(start_paused = true)]
async fn an_evicted_guest_waits_even_across_a_restart_but_a_logout_does_not() {
    let mut site = Site::start(1, &[]).await;
    let cap = ClusterSettingsRequest { name: "guests".to_owned(), value: Some("1".to_owned()) };
    let node = ClusterSettingsClient::new(site.at(1, &site.operator));
    settled(async || node.clone().configure(cap.clone()).await).await.expect("a setting");
    let purpose = Purpose::Room(site.room.clone(), Role::Guest);
    site.invite("Idle", purpose.clone()).await;
    sleep(MINUTE).await;

    // The only way to admit this guest is to evict the first.
    let guest = site.invite("Gus", purpose).await;
    sleep(MINUTE).await;
    assert_eq!(snapshots_of(&site).await, Some(0.0));

    crash_and_restart(&mut site.cluster);
    sleep(MINUTE).await;
    assert_eq!(snapshots_of(&site).await, Some(0.0));

    let mut node = AccountsClient::new(site.at(1, &guest));
    node.log_out(LogOutRequest::default()).await.expect("a logout");
    wait("an erasure", async || (snapshots_of(&site).await? == 1.0).then_some(())).await;
}
