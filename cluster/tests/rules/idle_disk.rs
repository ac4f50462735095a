//! A node with nothing playing lets its disk sleep.

use std::time::Duration;

use jam_proto::error_code::ErrorCode;
use jam_proto::people::Purpose;
use jam_proto::wire::v1::RefreshRequest;
use jam_proto::wire::v1::auth_client::AuthClient;
use tokio::time::sleep;

use crate::site::{Site, credentials, settled};

/// The node saves its clock with every log entry, so this changes with any write.
async fn saved_clock(site: &Site) -> [String; 2] {
    [site.file(1, "clock.json").await, site.file(1, "clock.synced.json").await]
}

#[tokio::test(start_paused = true)]
async fn nothing_is_written_while_a_paused_player_renews_its_access() {
    let site = Site::start(1, &[]).await;
    let asked = credentials("Bob", site.new_invite(&Purpose::Account, 1).await);
    let refresh_token = asked.refresh_token.clone();
    let mut access_token = site.admit(&Purpose::Account, asked).await.expect("a login");
    let extend = async |access_token: String, refresh_token: Vec<u8>| {
        let request = RefreshRequest { refresh_token, access_token, ..Default::default() };
        let auth = AuthClient::new(site.cluster.channel(1));
        settled(async || auth.clone().refresh(request.clone()).await).await
    };
    sleep(Duration::from_secs(5)).await;
    site.create(&jam_proto::ids::RoomCode::from_random(2)).await;
    sleep(Duration::from_secs(5)).await;
    let before = saved_clock(&site).await;

    for _ in 0..2 {
        sleep(Duration::from_secs(480)).await;
        access_token =
            extend(access_token, refresh_token.clone()).await.expect("a token").access_token;
    }
    assert_eq!(saved_clock(&site).await, before);

    // With a token that is not the device's latest, or after a long pause, only a new refresh token helps.
    let other = [&refresh_token[..16], &[7; 32]].concat();
    let request = RefreshRequest {
        refresh_token: other,
        access_token: access_token.clone(),
        ..Default::default()
    };
    let mut auth = AuthClient::new(site.cluster.channel(1));
    let refusal = auth.refresh(request).await.expect_err("it is not the latest");
    assert_eq!(ErrorCode::of(&refusal), Some(ErrorCode::TokenExpired));
    site.cluster.shift_date(1, 1);
    let request = RefreshRequest { refresh_token, access_token, ..Default::default() };
    let refusal = auth.refresh(request).await.expect_err("it has expired");
    assert_eq!(ErrorCode::of(&refusal), Some(ErrorCode::TokenExpired));
}
