//! Votes, bans and the end of rooms, with listeners who run `jam join`.

use std::fs;

use serde_json::json;

use crate::cluster::{Cluster, wait};
use crate::jam::{Jam, text};
use crate::songs::square_wave;

/// A room whose visitors are guests.
async fn create(host: &Jam) -> String {
    let room = text(&host.done("create Kitchen").await, "room").to_owned();
    host.done(&format!("room {room} visitors guest")).await;
    room
}

#[tokio::test(flavor = "local", start_paused = true)]
async fn votes_and_bans_outlast_the_leader() {
    let mut cluster = Cluster::start(3, &["--renditions=none"]).await;
    let [host, ann, bob, cat, eve] =
        ["host", "ann", "bob", "cat", "eve"].map(|name| Jam::at(&cluster, &[1, 2, 3]).named(name));
    let room = create(&host).await;
    fs::write(host.path("song.wav"), square_wave(20)).expect("a song");
    host.done("add ~/song.wav ~/song.wav").await;
    let _listeners = [&ann, &bob, &cat, &eve].map(|person| person.listen(&room));
    host.expect_listeners(4, "paused").await;
    let (code, message) = ann.refusal(&format!("skip {room}")).await;
    assert!(code == "not_allowed" && message.contains("ask host"), "{code}: {message}");

    let vote = format!("vote {room}");
    eve.run(&vote).await;
    host.done("ban eve").await;
    host.expect_listeners(3, "paused").await;
    ann.run(&vote).await;

    let (leader, _) = cluster.leader().await;
    cluster.kill(leader);
    cluster.leader().await;
    host.expect_listeners(3, "paused").await;
    ann.run(&vote).await;
    assert_eq!(eve.refusal(&vote).await.0, "not_member");
    let status = host.done("status").await;
    assert_eq!(status["queue"][0]["votes"], json!({"by": ["ann"], "needed": 2}));

    wait("the second vote to be enough", async || {
        bob.run(&format!("{vote} --entry 1")).await;
        (host.done("status").await["entry"] == 2).then_some(())
    })
    .await;
    host.done(&format!("close {room}")).await;
    assert_eq!(ann.refusal(&format!("status {room}")).await.0, "room_closed");
}

#[tokio::test(flavor = "local", start_paused = true)]
async fn a_room_expires_unless_somebody_listens() {
    let cluster = Cluster::start(1, &["--expire-rooms-after=8s"]).await;
    let [host, ann] = ["host", "ann"].map(|name| Jam::at(&cluster, &[1]).named(name));
    let heard = create(&host).await;
    let _listener = ann.listen(&heard);
    let unheard = create(&host).await;

    let status = async || ann.lines(&format!("status {unheard}")).await.remove(0);
    wait("a warning", async || status().await["expires_in_secs"].as_u64()).await;
    wait("its end", async || (status().await["error"]["code"] == "room_closed").then_some(()))
        .await;
    host.done(&format!("status {heard}")).await;
}

#[tokio::test(flavor = "local", start_paused = true)]
async fn a_guest_is_banned_after_a_kick() {
    let cluster = Cluster::start(1, &["--renditions=none"]).await;
    let [host, sam, kim] = ["host", "Sam", "Kim"].map(|name| Jam::at(&cluster, &[1]).named(name));
    host.claim(&cluster).await;
    let room = create(&host).await;
    let invite = host.done("invite").await;
    let enter = format!("join {} --headless --output none --for 1", text(&invite, "link"));
    sam.done(&enter).await;
    host.done("kick sam").await;

    let (code, message) = host.refusal("ban kim").await;
    assert!(code == "person_unknown" && message.contains("jam invites withdraw"), "{message}");
    assert_eq!(host.refusal("role sam dj").await.0, "person_unknown");

    assert_eq!(host.done("ban sam").await["link_closed"], true);
    let banned = host.done("room").await["banned"].clone();
    assert!(banned[0]["name"] == "Sam" && banned[0]["id"].is_string(), "{banned}");
    assert_eq!(sam.refusal(&format!("status {room}")).await.0, "not_member");
    assert_eq!(kim.refusal(&enter).await.0, "invite_void");
}

#[tokio::test(flavor = "local", start_paused = true)]
async fn an_invite_names_its_room_and_keeps_the_default_room() {
    let cluster = Cluster::start(1, &["--renditions=none"]).await;
    let host = Jam::at(&cluster, &[1]).named("host");
    host.claim(&cluster).await;
    host.all(&["create Kitchen", "create Study"]).await;

    host.expect_shown("invite Kitchen", "the link opens 'Kitchen'").await;
    host.expect_shown("invite", "the link opens 'Study'").await;
}
