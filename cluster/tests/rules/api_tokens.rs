//! An API token lasts until it is revoked, and opens only a part of the web API.

use std::time::Duration;

use serde_json::{Value, json};
use tokio::time::sleep;

use crate::calls::{json_of, status};
use crate::cluster::{Cluster, wait};
use crate::jam::{Jam, text};
use crate::site::Site;

const MANAGE: &str = "api/AppPasswords/ManageTokens";
const SECRET: &str = "00112233445566778899aabbccddeeff";

/// The response to a call below `/web/`.
pub async fn post(site: &Site, node: usize, token: &str, path: &str, body: &Value) -> String {
    let header = format!("Authorization: Bearer {token}\r\n");
    site.cluster.http(node, &format!("POST /web/{path}"), &header, &body.to_string()).await
}

/// Repeats a call of the operator until it succeeds. A new cluster has yet to raise its level.
async fn manage(site: &Site, asked: Value) -> Value {
    wait("the tokens", async || {
        let response = post(site, 1, &site.operator, MANAGE, &asked).await;
        (status(&response) == "200").then(|| json_of(&response))
    })
    .await
}

/// A new token of the operator.
pub async fn create(site: &Site) -> String {
    let reply = manage(site, json!({"create": "doorbell", "secret": SECRET})).await;
    assert_eq!(reply["tokens"][0]["id"], reply["id"]);
    reply["token"].as_str().expect("a token").to_owned()
}

/// Waits until a node answers the token with this status.
async fn expect_status(site: &Site, node: usize, token: &str, wanted: &str) {
    wait(wanted, async || {
        let response = post(site, node, token, "api/Speakers/List", &json!({})).await;
        (status(&response) == wanted).then_some(())
    })
    .await;
}

#[tokio::test(start_paused = true)]
async fn an_api_token_outlasts_an_access_token_and_a_restart() {
    let mut site = Site::start(1, &[]).await;
    let token = create(&site).await;

    site.cluster.kill(1);
    site.cluster.run(1);
    sleep(Duration::from_secs(15 * 60)).await;
    expect_status(&site, 1, &site.operator, "401").await;
    expect_status(&site, 1, &token, "200").await;
}

#[tokio::test(start_paused = true)]
async fn an_api_token_is_valid_at_every_node_until_it_is_revoked() {
    let site = Site::start(3, &[]).await;
    let token = create(&site).await;
    assert_eq!(create(&site).await, token, "a retry");
    for node in 1..=3 {
        expect_status(&site, node, &token, "200").await;
    }

    // It is no app password, and does not end with one.
    let passwords = "api/AppPasswords/Manage";
    for (asked, count) in [(json!({"create": "car"}), 1), (json!({"revoke": "car"}), 0)] {
        let reply = json_of(&post(&site, 1, &site.operator, passwords, &asked).await);
        assert_eq!(reply["passwords"].as_array().map(Vec::len), Some(count));
    }
    expect_status(&site, 1, &token, "200").await;

    assert_eq!(manage(&site, json!({"revoke": "doorbell"})).await["tokens"], json!([]));
    for node in 1..=3 {
        expect_status(&site, node, &token, "401").await;
    }
}

#[tokio::test(start_paused = true)]
async fn a_node_that_has_missed_a_new_credential_does_not_call_it_wrong() {
    let site = Site::start(3, &[]).await;
    let passwords = "api/AppPasswords/Manage";
    expect_status(&site, 3, &create(&site).await, "200").await;
    post(&site, 3, &site.operator, passwords, &json!({"create": "car"})).await;

    site.cluster.isolate(3);
    let reply = manage(&site, json!({"create": "lamp", "secret": "ff".repeat(16)})).await;
    let token = text(&reply, "token");
    let app = json_of(&post(&site, 1, &site.operator, passwords, &json!({"create": "bike"})).await);
    let ping = format!("GET /rest/ping?f=json&apiKey={}", text(&app, "password"));
    let hello = json!({"type": "hello", "version": 1, "room": site.room.as_str(), "token": token});
    let nothing = json!({});

    let (call, socket, pong) = tokio::join!(
        post(&site, 3, token, "rooms", &nothing),
        post(&site, 3, "", "room", &hello),
        site.cluster.http(3, &ping, "", ""),
    );
    assert!(call.contains("jam-error: behind"), "{call}");
    assert!(socket.contains("behind"), "{socket}");
    assert_eq!(json_of(&pong)["subsonic-response"]["error"]["code"], 0, "{pong}");

    site.cluster.reconnect(3);
    expect_status(&site, 3, token, "200").await;
}

#[tokio::test(flavor = "local", start_paused = true)]
async fn a_reset_and_a_logout_everywhere_end_api_tokens_but_a_new_name_does_not() {
    let cluster = Cluster::start(1, &[]).await;
    cluster.wait_for_level().await;
    let [ann, bob] = ["ann", "bob"].map(|name| Jam::at(&cluster, &[1]).named(name));
    ann.claim(&cluster).await;
    let invite = ann.done("people invite").await;
    let link = text(&invite, "link");
    bob.done(&format!("register bob --password-file ~/password --invite {link}")).await;
    let is_valid = async |created: &Value| {
        let header = format!("Authorization: Bearer {}\r\n", text(created, "token"));
        status(&cluster.http(1, "POST /web/rooms", &header, "{}").await) == "200"
    };

    let first = bob.done("api-token create lamp").await;
    bob.done("me rename rob").await;
    assert!(is_valid(&first).await);

    let reset = ann.done("people reset rob").await;
    assert!(!is_valid(&first).await);
    bob.done(&format!("passwd --password-file ~/password --reset {}", text(&reset, "link"))).await;
    assert!(!is_valid(&first).await, "the link of the reset does not bring it back");

    let second = bob.done("api-token create lamp").await;
    bob.done("logout --everywhere").await;
    assert!(!is_valid(&second).await);
}

#[tokio::test(start_paused = true)]
async fn an_operators_api_token_manages_neither_the_account_nor_the_cluster() {
    let site = Site::start(1, &[]).await;
    let token = create(&site).await;
    let room = json!({"room": site.room.to_string()});

    for path in ["rooms", "api/Order/Show", "api/Bridges/List"] {
        let response = post(&site, 1, &token, path, &room).await;
        assert_eq!(status(&response), "200", "{path}: {response}");
    }
    for path in [MANAGE, "api/AppPasswords/Manage", "account", "invites", "api/Cluster/Inspect"] {
        let response = post(&site, 1, &token, path, &room).await;
        assert_eq!(status(&response), "403", "{path}: {response}");
    }
}

#[tokio::test(start_paused = true)]
async fn an_api_token_uploads_in_pieces() {
    let site = Site::start(1, &[]).await;
    let token = create(&site).await;

    let first_piece = json!("RIFF");
    let response = post(&site, 1, &token, "uploads/clip/2000000/0", &first_piece).await;
    assert_eq!(status(&response), "200", "{response}");
    assert_eq!(json_of(&response)["held"], first_piece.to_string().len());
}

#[tokio::test(start_paused = true)]
async fn a_bad_request_for_an_api_token_is_refused() {
    let site = Site::start(1, &[]).await;
    create(&site).await;

    let other = "ff".repeat(16);
    for (asked, problem) in [
        (json!({"create": "short", "secret": "00"}), "16 random bytes"),
        (json!({"create": "doorbell", "secret": other}), "already have an API token"),
        (json!({"revoke": "nothing"}), "no API token of this name"),
    ] {
        let response = post(&site, 1, &site.operator, MANAGE, &asked).await;
        assert!(response.contains(problem), "{response}");
    }
    assert_eq!(manage(&site, json!({})).await["tokens"].as_array().map(Vec::len), Some(1));
}
