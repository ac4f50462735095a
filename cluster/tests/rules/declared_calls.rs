//! A node serves each declared call, and admits it as its declaration says.

use std::time::Duration;

use jam_api::calls::{Call, Rights};
use tokio::time::sleep;

use crate::site::Site;

/// The status and the body of the response to a JSON call.
async fn post(site: &Site, path: &str, token: &str, body: &str) -> (u16, String) {
    let header =
        if token.is_empty() { String::new() } else { format!("Authorization: Bearer {token}\r\n") };
    let response = site.cluster.http(1, &format!("POST {path}"), &header, body).await;
    let (head, body) = response.split_once("\r\n\r\n").expect("a response");
    (head[9..12].parse().expect("a status"), body.to_owned())
}

fn json_calls() -> impl Iterator<Item = Call> {
    Call::all().filter(|call| call.path.starts_with("/web/api/"))
}

#[tokio::test(start_paused = true)]
async fn each_declared_json_call_is_served_and_needs_a_login() {
    let site = Site::start(1, &[]).await;
    assert!(json_calls().count() >= 80);
    for call in json_calls() {
        let (status, body) = post(&site, call.path, &site.operator, "no JSON").await;
        // The calls for operators that are written by hand read no body.
        assert!(status == 200 || body.contains("not a message"), "{}: {body}", call.path);
        // It answers devices whose login has ended, but not a request without ids.
        let refusal = if call.path == "/web/api/Offline/LoginEnd" { 400 } else { 401 };
        assert_eq!(post(&site, call.path, "", "{}").await.0, refusal, "{}", call.path);
    }
}

#[tokio::test(start_paused = true)]
async fn without_a_quorum_an_expired_token_makes_only_the_calls_that_need_none() {
    let mut site = Site::start(2, &[]).await;
    site.cluster.kill(2);
    sleep(Duration::from_secs(15 * 60)).await;

    let page = r#"{"type": "song", "limit": 5}"#;
    assert_eq!(post(&site, "/web/api/Browse/Page", &site.operator, page).await.0, 200);
    for call in json_calls().filter(|call| call.rights == Rights::Client) {
        // A body that is no JSON is refused only after admission, and before the service can wait
        // for a leader.
        let (status, body) = post(&site, call.path, &site.operator, "no JSON").await;
        assert_eq!(status == 503, call.needs_quorum, "{}: {status} {body}", call.path);
    }
}

#[tokio::test(start_paused = true)]
async fn a_mistyped_path_is_not_found_even_without_a_login() {
    let site = Site::start(1, &[]).await;
    for (request, wanted) in [("GET /libary", "404"), ("GET /metrics", "401")] {
        let response = site.cluster.http(1, request, "", "").await;
        assert_eq!(&response[9..12], wanted, "{response}");
    }
}
