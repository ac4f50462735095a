//! `jam rate` and `jam sleep`.

use std::time::Duration;

use serde_json::Value;
use tokio::time::sleep;

use crate::stage::Stage;

#[tokio::test(start_paused = true)]
async fn a_rating_is_given_listed_and_removed() {
    let stage = Stage::start(&[]).await;
    let ann = stage.person("Ann");
    ann.claim(&stage.cluster).await;
    assert_eq!(ann.run("rate 6 zebra").await.code, 2);

    ann.all(&["rate 4 zebra", "rate 2 --type album night"]).await;
    assert_eq!(ann.column("title", "rate").await, ["Zebra", "Night"]);
    assert_eq!(ann.row("rate").await["rating"], 4);

    ann.done("rate 0 zebra").await;
    assert_eq!(ann.column("title", "rate").await, ["Night"]);
}

#[tokio::test(start_paused = true)]
async fn the_sleep_timer_pauses_the_room_unless_it_is_turned_off() {
    let stage = Stage::start(&[]).await;
    let ann = stage.person("Ann");
    ann.claim(&stage.cluster).await;
    ann.all(&["create Bedroom", "play --all", "sleep 5s"]).await;
    assert_eq!(ann.done("sleep off").await["sleep"], Value::Null);
    sleep(Duration::from_secs(10)).await;
    assert_eq!(ann.done("status").await["playing"], true);

    ann.done("sleep 10s").await;
    let left_ms = ann.done("sleep").await["sleep"]["left_ms"].as_i64().expect("a timer");
    assert!((1..=10_000).contains(&left_ms), "{left_ms}");
    sleep(Duration::from_secs(12)).await;
    assert_eq!(ann.done("status").await["playing"], false);
    assert_eq!(ann.done("sleep").await["sleep"], Value::Null);
}
