//! The host names, paths and long URLs that apps use.

use axum::body::{Body, to_bytes};
use jam_link::{Address, Options, channel};
use jam_world::World;
use tower::ServiceExt;

use super::app::Home;

#[tokio::test]
async fn apps_may_use_any_host_name_and_the_page_only_the_machines_own() {
    let home = Home::start(1).await;
    let (app, cluster) = (home.olga().await, &home.site.cluster);
    let get = |path: &str, host: &str| {
        cluster.http(1, &format!("GET {path}"), &format!("Host: {host}\r\n"), b"")
    };
    for path in ["/rest/ping", "//rest/ping.view", "///rest//ping"] {
        let answer = get(&format!("{path}?apiKey={}", app.key), "music.example");
        assert!(answer.contains(r#"status="ok""#), "{answer}");
        assert!(answer.contains("access-control-allow-origin: *"), "{answer}");
    }
    let name = std::fs::read_to_string("/proc/sys/kernel/hostname").expect("a host name");
    let name = name.trim().split('.').next().expect("a label");
    for (suffix, status) in
        [("", 200), (".local.", 200), (".LAN:80", 200), (".evil.example", 421), ("2.lan", 421)]
    {
        let answer = get("/", &format!("{name}{suffix}"));
        assert!(answer.starts_with(&format!("HTTP/1.1 {status}")), "{suffix}: {answer}");
    }

    let (address, songs) = (cluster.address(1).to_string(), "&songId=song-1".repeat(4500));
    let url = format!("http://{address}/rest/createPlaylist?apiKey={}&name=Long{songs}", app.key);
    let http2 =
        channel(&World::real(), &Address::parse(&address).expect("an address"), Options::default());
    let request = http::Request::get(url).body(tonic::body::Body::empty()).expect("a request");
    let response = http2.oneshot(request).await.expect("an answer");
    let body = to_bytes(Body::new(response.into_body()), usize::MAX).await.expect("a body");
    assert!(String::from_utf8_lossy(&body).contains(r#"songCount="4500""#));
}
