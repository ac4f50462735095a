//! The keys that a removed node knew stop working.

use std::fs;

use jam_proto::level::FeatureLevel;
use serde_json::{Value, json};

use crate::calls::{json_of, wait};
use crate::disk::holds;
use crate::jam::{Jam, text};
use crate::site::Site;

const OLD_STATION: &str = "http://ann:old@radio.example/";
const NEW_STATION: &str = "http://ann:new@radio.example/";

async fn post(site: &Site, path: &str, body: Value) -> Value {
    let request = format!("POST {path}");
    let header = format!("Authorization: Bearer {}\r\n", site.operator);
    wait(path, async || {
        let response = site.cluster.http(1, &request, &header, &body.to_string()).await;
        (!response.contains("jam-error: ")).then(|| json_of(&response))
    })
    .await
}

/// The secret of the guests' link that a wall shows.
async fn link_on_wall(site: &Site, create: bool) -> String {
    let body = json!({"room": site.room.as_str(), "key": "07".repeat(32), "create": create});
    text(&post(site, "/web/wall", body).await, "secret").to_owned()
}

async fn is_open(site: &Site, link: &str) -> bool {
    post(site, "/web/preview", json!({"invite": link})).await["invite"].is_object()
}

async fn new_app_password(olga: &Jam, name: &str) -> String {
    text(&olga.done(&format!("app-password create {name}")).await, "password").to_owned()
}

async fn logs_in(site: &Site, password: &str) -> bool {
    let response = site.cluster.page(2, &format!("/rest/ping?f=json&u=Olga&p={password}")).await;
    json_of(&response)["subsonic-response"]["status"] == "ok"
}

async fn save_station(site: &Site, url: &str) {
    post(site, "/web/api/Stations/Save", json!({"url": url})).await;
}

#[tokio::test(start_paused = true)]
async fn a_removal_ends_app_passwords_and_links_and_new_secrets_get_new_keys() {
    let site = Site::start(3, &[]).await;
    let olga = Jam::at(&site.cluster, &[1]);
    olga.done("login Olga --password-file ~/password").await;
    let level = json!(FeatureLevel::CURRENT.0);
    wait("the level", async || {
        (olga.done("cluster feature-level").await["level"] == level).then_some(())
    })
    .await;

    let old_password = new_app_password(&olga, "phone").await;
    let old_link = link_on_wall(&site, /* create */ true).await;
    save_station(&site, OLD_STATION).await;
    let known = [site.file(3, "app-keys").await, site.file(3, "feed-keys").await];
    assert!(logs_in(&site, &old_password).await);
    assert!(is_open(&site, &old_link).await);

    olga.all_ready().await;
    olga.expect_shown("cluster remove 3", "app passwords").await;
    assert!(!logs_in(&site, &old_password).await);
    assert_ne!(link_on_wall(&site, /* create */ false).await, old_link);
    assert!(!is_open(&site, &old_link).await);

    let new_password = new_app_password(&olga, "phone").await;
    save_station(&site, NEW_STATION).await;
    olga.done("cluster remove 3").await;
    assert!(logs_in(&site, &new_password).await, "a repeated removal ends nothing");
    let list = post(&site, "/web/api/Stations/List", json!({})).await;
    assert_eq!([0, 1].map(|at| text(&list["stations"][at], "url")), [OLD_STATION, NEW_STATION]);

    for (file, known) in ["app-keys", "feed-keys"].into_iter().zip(known) {
        let keys = fs::read_to_string(site.cluster.data(2).join(file)).expect("keys");
        let (old, new): (Vec<_>, Vec<_>) = keys.lines().partition(|key| known.contains(key));
        assert_eq!((old.len(), new.len()), (1, 1), "{file}");
        assert!(!holds(&site.cluster.data(3), new[0]), "{file}");
    }
}
