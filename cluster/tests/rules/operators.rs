//! What an operator manages: other operators, hidden songs and machines.

use jam_proto::people::Purpose;

use crate::cluster::{Cluster, wait};
use crate::jam::{Jam, text};
use crate::mp3::LIBRARY_SONGS;
use crate::site::Site;
use crate::stage::Stage;

/// Olga, who is the operator, and Bob, who has an account.
async fn olga_and_bob(cluster: &Cluster) -> [Jam; 2] {
    let [olga, bob] = ["Olga", "Bob"].map(|name| Jam::at(cluster, &[1]).named(name));
    olga.claim(cluster).await;
    let invite = olga.done("people invite").await;
    let link = text(&invite, "link");
    bob.done(&format!("register Bob --password-file ~/password --invite {link}")).await;
    [olga, bob]
}

#[tokio::test(start_paused = true)]
async fn a_login_gains_and_loses_the_rights_of_an_operator_at_once() {
    let cluster = Cluster::start(1, &[]).await;
    let [olga, bob] = olga_and_bob(&cluster).await;
    assert!(olga.refusal("people demote Olga").await.1.contains("last operator"));
    assert_eq!(bob.refusal("people").await.0, "forbidden");

    assert_eq!(olga.done("people promote Bob").await["kind"], "operator");
    assert_eq!(bob.done("people demote Olga").await["kind"], "account");
    assert_eq!(bob.column("kind", "people").await, ["operator", "account"]);
    assert_eq!(olga.refusal("people").await.0, "forbidden");
}

#[tokio::test(start_paused = true)]
async fn an_operator_restores_one_of_two_hidden_songs() {
    let stage = Stage::start(&[]).await;
    let [olga, bob] = olga_and_bob(&stage.cluster).await;
    olga.done("library hide Zebra Harbour").await;
    let hidden = olga.column("id", "library hidden").await;
    assert_eq!(hidden.len(), 2);

    let restore = format!("library restore {}", hidden[0]);
    for command in ["library hidden", &restore] {
        assert_eq!(bob.refusal(command).await.0, "forbidden", "{command}");
    }
    assert_eq!(olga.refusal("library restore song-999").await.0, "item_unknown");

    assert_eq!(olga.done("library restore zebra").await["restored"], 1);
    assert_eq!(olga.column("title", "library hidden").await, ["Harbour"]);
    assert_eq!(bob.rows("songs").await.len(), LIBRARY_SONGS - 1);
}

#[tokio::test(start_paused = true)]
async fn only_an_operator_removes_a_machine_in_the_page() {
    let site = Site::start(3, &[]).await;
    let bob = site.invite("Bob", Purpose::Account).await;
    let remove = async |token: &str| {
        let header = format!("Authorization: Bearer {token}\r\n");
        site.cluster.http(1, "POST /web/api/Cluster/Remove", &header, r#"{"node": 3}"#).await
    };
    assert_eq!(&remove(&bob).await[9..12], "403");

    let is_removed = async || remove(&site.operator).await.contains(r#""voters":[1,2]"#);
    wait("the removal", async || is_removed().await.then_some(())).await;
}
