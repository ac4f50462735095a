//! A room that nobody hears is paused.

use std::time::Duration;

use jam_proto::command::Command;
use tokio::time::sleep;

use crate::calls::{Session, create};
use crate::cluster::Cluster;
use crate::listeners::{at, listen};

#[tokio::test(start_paused = true)]
async fn a_room_is_paused_a_minute_after_its_last_listener_has_left() {
    let cluster = Cluster::start(1, &[]).await;
    let mut session = Session::open(&cluster, 1, 1).await;
    let room = create(&cluster, &mut session, 1).await;
    session.send_until_known(&cluster, &room, Command::Play { entry: None }).await;
    let listener = listen(&at(&cluster, 1), &room, 1);
    sleep(Duration::from_secs(100)).await;

    drop(listener);
    sleep(Duration::from_secs(55)).await;
    assert!(cluster.is_playing(&room).await);
    sleep(Duration::from_secs(10)).await;
    assert!(!cluster.is_playing(&room).await);
}

#[tokio::test(start_paused = true)]
async fn a_room_that_never_has_a_listener_is_paused_after_a_minute() {
    let cluster = Cluster::start(1, &[]).await;
    let mut session = Session::open(&cluster, 1, 1).await;
    let room = create(&cluster, &mut session, 1).await;
    session.send_until_known(&cluster, &room, Command::Play { entry: None }).await;

    sleep(Duration::from_secs(55)).await;
    assert!(cluster.is_playing(&room).await);
    sleep(Duration::from_secs(10)).await;
    assert!(!cluster.is_playing(&room).await);
}
