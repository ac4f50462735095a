//! What a node lets a borrowed speaker and its owner read.

use std::time::Duration;

use jam_proto::command::Command;
use jam_proto::error_code::ErrorCode;
use jam_proto::people::Purpose;
use jam_proto::speakers::Speakers;
use jam_proto::wire::v1 as wire;
use jam_proto::wire::v1::order_client::OrderClient;
use jam_proto::wire::v1::rooms_client::RoomsClient;
use jam_proto::wire::v1::speakers_client::SpeakersClient;
use tokio::time::sleep;
use tonic::Request;

use crate::site::{Site, settled};

const RUN: &str = "0000000000000001";

fn request_of<T>(speaker: Option<&str>, message: T) -> Request<T> {
    let mut request = Request::new(message);
    if let Some(run) = speaker {
        request.metadata_mut().insert(Speakers::HEADER, run.parse().expect("ASCII"));
    }
    request
}

async fn read_room(site: &Site, token: &str, speaker: Option<&str>) -> Result<(), ErrorCode> {
    let watch = settled(async || {
        let asked = wire::WatchRequest { room: site.room.to_string(), ..Default::default() };
        RoomsClient::new(site.at(1, token)).watch(request_of(speaker, asked)).await
    });
    watch.await.map(drop)
}

#[tokio::test(start_paused = true)]
async fn a_borrowed_speaker_reads_the_room_for_as_long_as_it_is_lent() {
    let site = Site::start(1, &[]).await;
    let bob = site.invite("Bob", Purpose::Account).await;
    let speakers = |token: &str| SpeakersClient::new(site.at(1, token));
    let attach =
        wire::AttachSpeakerRequest { speaker: RUN.into(), is_house: true, ..Default::default() };
    let list = settled(async || speakers(&bob).attach(attach.clone()).await).await;
    let id = list.expect("it is listed").house[0].id.clone();
    let share = wire::ShareSpeakerRequest {
        speaker: id.clone(),
        account: "OLGA".into(),
        ..Default::default()
    };
    settled(async || speakers(&bob).share(share.clone()).await).await.expect("it is shared");
    assert_eq!(read_room(&site, &bob, Some(RUN)).await, Err(ErrorCode::NotMember));

    let room = site.room.to_string();
    let send = wire::SendSoundRequest { speaker: id, room, ..Default::default() };
    let sent = settled(async || speakers(&site.operator).send(send.clone()).await);
    sent.await.expect("it is lent");
    assert_eq!(read_room(&site, &bob, Some(RUN)).await, Ok(()));
    assert_eq!(read_room(&site, &bob, None).await, Err(ErrorCode::NotMember));
    assert_eq!(site.send(&bob, &site.room, Command::Clear).await, Err(ErrorCode::NotMember));
    let order = settled(async || {
        let asked = wire::ShowOrderRequest { room: site.room.to_string(), ..Default::default() };
        OrderClient::new(site.at(1, &bob)).show(request_of(Some(RUN), asked)).await
    });
    assert_eq!(order.await.map(drop), Err(ErrorCode::NotMember), "a player does not need it");

    // It sends no heartbeat.
    sleep(Duration::from_secs(15)).await;
    assert_eq!(read_room(&site, &bob, Some(RUN)).await, Ok(()));
    sleep(Duration::from_secs(30)).await;
    assert_eq!(read_room(&site, &bob, Some(RUN)).await, Err(ErrorCode::NotMember));
}
