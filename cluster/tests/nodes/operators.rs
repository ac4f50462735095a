//! Metrics and administration, with a separate port and a separate token.

use jam_proto::wire::v1::cluster_client::ClusterClient;
use jam_proto::wire::v1::rooms_client::RoomsClient;
use jam_proto::wire::v1::{ListRoomsRequest, TransferRequest};
use tonic::Code;

use crate::cluster::{Cluster, channel, wait};
use crate::ports::free_ports;

#[tokio::test]
async fn operator_calls_are_served_only_on_the_operator_port() {
    let ports = free_ports(3);
    let mut cluster = Cluster::of_nodes(3, &[]);
    for node in 1..=3 {
        cluster.set_flags(node, &[&format!("--admin-listen={}", ports[node - 1])]);
        cluster.run(node);
    }
    let (leader, _) = cluster.leader().await;
    let transfer = TransferRequest { to: 0 };
    let refused = ClusterClient::new(cluster.channel(leader)).transfer(transfer).await;
    let refused = refused.expect_err("not here");
    assert_eq!(refused.code(), Code::PermissionDenied);
    assert!(refused.message().contains("--admin-listen"), "{}", refused.message());
    let page = cluster.page(leader, "/metrics");
    assert!(page.starts_with("HTTP/1.1 403") && page.contains("--admin-listen"), "{page}");
    assert!(cluster.page(leader, "/readyz").starts_with("HTTP/1.1 200"));

    // Any node accepts the call on that port and forwards it.
    let operator_port = channel(&format!("127.0.0.1:{}", ports[leader % 3]));
    let operator = ClusterClient::new(operator_port.clone());
    wait("a transfer", async || operator.clone().transfer(transfer).await.ok()).await;
    let refused = RoomsClient::new(operator_port).list_rooms(ListRoomsRequest {}).await;
    assert_eq!(refused.expect_err("not there").code(), Code::PermissionDenied);
}

#[tokio::test]
async fn the_metrics_token_grants_no_other_access() {
    let folder = tempfile::tempdir().expect("a folder");
    let flags = [("token", "what-listeners-show"), ("metrics-token", "what-prometheus-shows")].map(
        |(name, token)| {
            let file = folder.path().join(name);
            std::fs::write(&file, token).expect("a file");
            format!("--{name}-file={}", file.display())
        },
    );
    let cluster = Cluster::start_without_waiting(1, &flags.each_ref().map(String::as_str));
    let said = |path: &str, token: &str| {
        let headers = format!("Host: localhost\r\nAuthorization: Bearer {token}\r\n");
        let page = cluster.http(1, &format!("GET {path}"), &headers, b"");
        page.split_whitespace().nth(1).unwrap_or_default().to_owned()
    };
    wait("a node", async || (said("/readyz", "") == "200").then_some(())).await;
    for (path, token, status) in [
        ("/metrics", "what-prometheus-shows", "200"),
        ("/metrics", "what-listeners-show", "200"),
        ("/metrics", "something-else", "401"),
        ("/audio/0123", "what-prometheus-shows", "401"),
    ] {
        assert_eq!(said(path, token), status, "{path} {token}");
    }
}
