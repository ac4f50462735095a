//! Caps as settings: `jam cluster settings` and `--max-connections`.

use std::process::Command;

use jam_proto::error_code::ErrorCode;
use jam_proto::people::Purpose;
use jam_proto::wire::v1::cluster_settings_client::ClusterSettingsClient;
use jam_proto::wire::v1::{ClusterSettingsRequest, ListRoomsRequest};
use serde_json::json;

use crate::cluster::{Cluster, wait};
use crate::jam::{Jam, Ran};
use crate::people::site::{Site, credentials, settled};

#[tokio::test]
async fn a_cap_is_named_when_reached_and_survives_a_restart() {
    let mut cluster = Cluster::start(1, &[]).await;
    let jam = Jam::at(&cluster, &[1]);
    jam.done(&["cluster", "settings", "rooms", "1"]).await;
    jam.done(&["create", "Kitchen"]).await;
    assert!(jam.refusal(&["invite", "--uses", "5000"]).1.contains("settings invite-uses"));
    jam.done(&["cluster", "settings", "members", "5000"]).await;
    jam.done(&["cluster", "snapshot"]).await;
    cluster.kill(1);
    cluster.run(1);
    let rooms = jam.done(&["cluster", "settings", "rooms"]).await;
    assert_eq!(rooms, json!({"setting": "rooms", "value": 1, "default": false, "used": 1}));
    jam.done(&["invite", "--uses", "5000"]).await;
    assert!(jam.refusal(&["create", "Garden"]).1.contains("jam cluster settings rooms"));
    for (name, value, advice) in [("rooms", "-1", "1 to 1000000"), ("room", "1", "rooms, ")] {
        let (code, message) = jam.refusal(&["cluster", "settings", name, value]);
        assert!(code == "invalid" && message.contains(advice), "{code}: {message}");
    }
    assert_eq!(jam.done(&["cluster", "settings", "rooms", "default"]).await["value"], 100_000);
    jam.done(&["create", "Garden"]).await;
}

#[tokio::test]
async fn only_operators_change_a_cap() {
    let site = Site::start(1, &["--open-registration"]).await;
    let register =
        async |name: &str| site.admit(&Purpose::Account, credentials(name, vec![])).await;
    let set = async |token: &str, value: &str| {
        let node = ClusterSettingsClient::new(site.at(1, token));
        let request = ClusterSettingsRequest { name: "accounts".into(), value: Some(value.into()) };
        settled(async || node.clone().configure(request.clone()).await).await.map(drop)
    };
    let account = register("Bobby").await.expect("an account");
    assert_eq!(set(&site.operator, "1").await, Ok(()));
    assert_eq!(set(&account, "3").await, Err(ErrorCode::Forbidden));
    assert_eq!(register("Carla").await, Err(ErrorCode::Limit));
    assert_eq!(set(&site.operator, "3").await, Ok(()));
    register("Carla").await.expect("the third account");
    assert_eq!(register("Dora").await, Err(ErrorCode::Limit));
}

#[tokio::test]
async fn a_node_accepts_as_many_connections_as_its_flag_says() {
    let cluster = Cluster::start(1, &["--max-connections=16"]).await;
    let connect = async || {
        let mut client = cluster.rooms(1);
        let answer = client.stale_rooms(ListRoomsRequest {}).await;
        answer.map(|_| client)
    };
    let mut open = Vec::new();
    for _ in 0..16 {
        open.push(wait("a connection", async || connect().await.ok()).await);
    }
    let refusal = connect().await.map(drop).expect_err("the node is full");
    assert!(refusal.message().contains("--max-connections"), "{refusal}");
    open.pop();
    wait("the freed connection", async || connect().await.ok()).await;
}

#[test]
fn the_connection_cap_must_fit_the_open_file_limit() {
    let folder = tempfile::tempdir().expect("a folder");
    let check = |count: &str| {
        let script = "ulimit -n 4000 && exec \"$0\" --check-config --id 1 --data data \
                      --listen 127.0.0.1:7701 --peers 1=127.0.0.1:7701";
        let mut shell = Command::new("sh");
        shell.args(["-c", script, env!("CARGO_BIN_EXE_jamd")]).current_dir(folder.path());
        Ran::of(shell.env("JAM_MAX_CONNECTIONS", count))
    };
    let (fits, exceeds) = (check("928"), check("929"));
    assert_eq!((fits.code, exceeds.code), (0, 2), "{fits:?} {exceeds:?}");
    assert!(exceeds.stderr.contains("needs 4001 open files"), "{exceeds:?}");
}
