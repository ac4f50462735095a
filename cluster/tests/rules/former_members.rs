//! A page that a removed member has served goes on playing, but gets no use of cookies.

use jam_proto::people::Purpose;
use jam_proto::rules::Role;
use serde_json::json;

use crate::calls::{json_of, status};
use crate::site::Site;

const MEMBER: &str = "192.168.1.2:7701";
const FORMER_MEMBER: &str = "192.168.1.9:7701";
const STRANGER: &str = "203.0.113.9:7701";

/// Lets a guest enter, and returns their cookie.
async fn enter(site: &Site) -> String {
    let purpose = Purpose::Room(site.room.clone(), Role::Guest);
    let invite = hex::encode(site.new_invite(&purpose, 1).await);
    let body =
        json!({"action": "enter", "name": "Gus", "invite": invite, "attempt": "a".repeat(64)});

    let response = site.cluster.http(1, "POST /web/session", "", &body.to_string()).await;
    let cookie = response.lines().find_map(|line| line.strip_prefix("set-cookie: "));
    cookie.and_then(|it| it.split(';').next()).expect(&response).to_owned()
}

async fn resume(site: &Site, page: &str, cookie: &str) -> String {
    let headers = format!("Origin: http://{page}\r\nCookie: {cookie}\r\n");
    let body = json!({"action": "resume", "salt": "b".repeat(64)});
    site.cluster.http(1, "POST /web/session", &headers, &body.to_string()).await
}

#[tokio::test(start_paused = true)]
async fn a_former_members_page_is_answered_but_cannot_use_a_cookie() {
    let site = Site::start(1, &[&format!("--advertise={MEMBER}")]).await;
    let cookie = enter(&site).await;

    assert_eq!(status(&resume(&site, STRANGER, &cookie).await), "403");

    let former = resume(&site, FORMER_MEMBER, &cookie).await;
    assert!(former.contains(&format!("allow-origin: http://{FORMER_MEMBER}")), "{former}");
    assert!(!former.contains("Gus"), "{former}");

    let member = resume(&site, MEMBER, &cookie).await;
    assert!(json_of(&member).to_string().contains("Gus"), "{member}");
}
