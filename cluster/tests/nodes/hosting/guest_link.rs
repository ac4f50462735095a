//! The terminals of all machines and the page show one guest link.

use serde_json::{Value, json};

use super::host::{Home, text};
use crate::cluster::wait;

/// The host in the web app.
struct Page<'a> {
    home: &'a Home,
    headers: String,
}

impl<'a> Page<'a> {
    fn log_in(home: &'a Home) -> Self {
        let password = home.read("data/password");
        let request = json!({
            "action": "log_in",
            "name": "ann",
            "password": password.trim(),
            "attempt": "a".repeat(64),
        });
        let session = body_of(&home.session(&request));
        let headers =
            format!("Authorization: Bearer {}\r\n", text(&session["login"]["access_token"]));
        Self { home, headers }
    }

    /// Repeats a call that the node has refused as too fast.
    async fn call(&self, path: &str, request: &Value) -> Value {
        let admitted = wait(path, async || {
            let response = self.home.post(path, &self.headers, request);
            (!response.contains("jam-error: too_fast")).then_some(response)
        });
        body_of(&admitted.await)
    }

    async fn has_standing_link(&self) -> bool {
        let reply = self.call("/web/account", &json!({"action": "invites"})).await;
        reply["invites"].as_array().expect("invites").iter().any(|it| it["kind"] == "standing")
    }

    async fn guest_link(&self, room: &Value) -> Value {
        let request = json!({"room": room, "role": "guest", "secret": "", "uses": 1000, "lifetime_secs": 3600});
        self.call("/web/invites", &request).await
    }

    async fn withdraw(&self, link: &Value) {
        self.call("/web/account", &json!({"action": "withdraw", "invite": link["id"]})).await;
    }
}

fn body_of(response: &str) -> Value {
    let (head, body) = response.split_once("\r\n\r\n").expect("a response");
    assert!(head.starts_with("HTTP/1.0 2"), "{response}");
    serde_json::from_str(body).unwrap_or_default()
}

#[tokio::test]
async fn replacing_the_link_ends_the_one_that_every_machine_has_printed() {
    let [ann, bob] = ["ann", "bob"].map(Home::new);
    let (_host, first) = ann.silent(&[]).await;
    let token = ann.jam(&["cluster", "invite"]);
    let (_friend, second) = bob.silent(&[&format!("--join={}", text(&token["token"]))]).await;

    let page = Page::log_in(&ann);
    wait("a standing link", async || page.has_standing_link().await.then_some(())).await;
    let printed = page.guest_link(&first["room"]).await;
    for line in [&first, &second] {
        assert!(text(&line["link"]).ends_with(text(&printed["secret"])));
    }

    page.withdraw(&printed).await;
    let replacement = page.guest_link(&first["room"]).await;
    assert_ne!(replacement["secret"], printed["secret"]);
    let secret = text(&replacement["secret"]);
    for home in [&ann, &bob] {
        home.line(|line| line["link"].as_str().is_some_and(|link| link.ends_with(secret))).await;
    }
}
