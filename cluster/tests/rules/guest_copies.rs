//! A guest has no more songs copied than may wait in the room, and can queue those.

use futures_util::future::join_all;
use jam_proto::command::Command;
use jam_proto::error_code::ErrorCode;
use jam_proto::ids::TrackId;
use jam_proto::library::Selection;
use jam_proto::people::Purpose;
use jam_proto::rules::{Role, Setting};
use jam_proto::wire::v1::library_client::LibraryClient;
use jam_proto::wire::v1::{ChangeRoomRequest, PrepareRequest, QueueRequest};
use tempfile::TempDir;

use crate::cluster::wait;
use crate::mp3::write_library;
use crate::site::{Site, settled};

/// A room with a current song, in which a guest may search and have two songs waiting.
struct Party {
    site: Site,
    guest: String,
    _music: TempDir,
}

impl Party {
    async fn start() -> Self {
        let music = write_library();
        let site = Site::start(1, &[&format!("--music=Music={}", music.path().display())]).await;
        let guest = site.invite("Sam", Purpose::Room(site.room.clone(), Role::Guest)).await;
        let party = Self { site, guest, _music: music };
        let site = &party.site;
        wait("the scan", async || party.queue(&site.operator, "song-7").await.ok()).await;

        let limit = Command::Configure(Setting::Waiting(Some(2)));
        assert_eq!(site.send(&site.operator, &site.room, limit).await, Ok(()));
        party.let_guests_search(true).await;
        party
    }

    async fn let_guests_search(&self, is_on: bool) {
        let room = self.site.room.to_string();
        let asked = ChangeRoomRequest { room, guests_search: Some(is_on), ..Default::default() };
        let node = LibraryClient::new(self.site.at(1, &self.site.operator));
        settled(async || node.clone().change_room(asked.clone()).await).await.expect("a change");
    }

    async fn prepare(&self, id: &str) -> Result<TrackId, ErrorCode> {
        let room = self.site.room.to_string();
        let asked = PrepareRequest { room, id: id.to_owned(), ..Default::default() };
        let node = LibraryClient::new(self.site.at(1, &self.guest));
        let reply = settled(async || node.clone().prepare(asked.clone()).await).await?;
        Ok(TrackId::from_wire(&reply.track).expect("a track"))
    }

    async fn queue(&self, token: &str, id: &str) -> Result<(), ErrorCode> {
        let room = self.site.room.to_string();
        let asked = QueueRequest { room, id: id.to_owned(), ..Default::default() };
        let node = LibraryClient::new(self.site.at(1, token));
        settled(async || node.clone().queue(asked.clone()).await).await.map(drop)
    }

    async fn enqueue(&self, track: TrackId) -> Result<(), ErrorCode> {
        let enqueue = Command::Enqueue { track, next: false, title: String::new() };
        self.site.send(&self.guest, &self.site.room, enqueue).await
    }
}

#[tokio::test(start_paused = true)]
async fn prepared_songs_count_as_waiting_and_can_be_queued() {
    let party = Party::start().await;
    let first = party.prepare("song-1").await.expect("a copy");
    assert_eq!(party.enqueue(first).await, Ok(()));
    let second = party.prepare("song-2").await.expect("the first counts only once");
    assert_eq!(party.prepare("song-2").await, Ok(second));

    assert_eq!(party.prepare("song-3").await, Err(ErrorCode::Limit));
    assert_eq!(party.queue(&party.guest, "song-3").await, Err(ErrorCode::Limit));
    assert_eq!(party.queue(&party.guest, &Selection::Track(second).to_string()).await, Ok(()));
}

#[tokio::test(start_paused = true)]
async fn requests_at_the_same_time_stay_within_the_limit() {
    let party = Party::start().await;
    let ids = ["song-1", "song-2", "song-3", "song-4", "song-5"];
    let prepared = join_all(ids.map(|id| party.prepare(id))).await;
    assert_eq!(prepared.iter().flatten().count(), 2, "{prepared:?}");
}

#[tokio::test(start_paused = true)]
async fn a_guest_queues_a_prepared_song_only_while_the_library_is_open_to_them() {
    let party = Party::start().await;
    let track = party.prepare("song-1").await.expect("a copy");
    party.let_guests_search(false).await;
    assert_eq!(party.enqueue(track).await, Err(ErrorCode::TrackGone));
}
