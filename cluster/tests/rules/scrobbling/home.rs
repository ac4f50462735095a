//! A cluster whose operator has one song, and a scrobbling service beside it.

use std::time::Duration;

use jam_proto::command::Command;
use jam_proto::error_code::ErrorCode;
use jam_proto::ids::{EntryId, TrackId};
use jam_proto::wire::v1::offline_client::OfflineClient;
use jam_proto::wire::v1::plays_client::PlaysClient;
use jam_proto::wire::v1::scrobbling_client::ScrobblingClient;
use jam_proto::wire::v1::songs_client::SongsClient;
use jam_proto::wire::v1::{self as wire, Scrobbler};
use tokio::time::sleep;

use super::service::Service;
use crate::cluster::wait;
use crate::network::address;
use crate::site::{Signed, Site, settled};

pub const TOKEN: &str = "a-token-that-nobody-may-read";
pub const TITLE: &str = "Ebb & Flöd";
/// The first item of the library.
pub const SONG: &str = "song-1";
const SONG_SECS: u32 = 32;
/// The machine of the service.
const MACHINE: usize = 9;

pub struct Home {
    pub site: Site,
    pub service: Service,
}

impl Home {
    /// The song plays in the room, and nothing is connected.
    pub async fn start(size: usize) -> Self {
        let site = Site::start(size, &[&format!("--allow-fetch={}", address(MACHINE))]).await;
        let service = Service::start(site.cluster.listen_as(MACHINE).await, TOKEN);
        let home = Self { site, service };
        let track = home.upload().await;
        let enqueue = Command::Enqueue { track, next: false, title: String::new() };
        for command in [enqueue, Command::Play { entry: Some(EntryId(1)) }] {
            assert_eq!(home.site.send(&home.site.operator, &home.site.room, command).await, Ok(()));
        }
        home
    }

    /// The song has been heard, so it has an item, and ListenBrainz was connected after that.
    pub async fn connected(size: usize) -> Self {
        let home = Self::start(size).await;
        home.hear_in_room().await;
        home.add("listenbrainz", &url(""), TOKEN).await.expect("a connection");
        home
    }

    pub fn signed(&self) -> Signed {
        self.site.at(self.site.cluster.up()[0], &self.site.operator)
    }

    pub fn scrobbling(&self) -> ScrobblingClient<Signed> {
        ScrobblingClient::new(self.signed())
    }

    pub async fn add(
        &self,
        service: &str,
        url: &str,
        token: &str,
    ) -> Result<Option<Scrobbler>, ErrorCode> {
        let asked = wire::AddScrobblerRequest {
            service: service.into(),
            url: url.into(),
            token: token.into(),
            request: String::new(),
        };
        Ok(settled(async || self.scrobbling().add(asked.clone()).await).await?.added)
    }

    /// Waits until the operator's first connection is as wanted.
    pub async fn shows(&self, what: &str, is_wanted: impl Fn(&Scrobbler) -> bool) -> Scrobbler {
        wait(what, async || {
            let list = self.scrobbling().list(wire::ListScrobblersRequest {}).await.ok()?;
            list.into_inner().scrobblers.into_iter().next().filter(&is_wanted)
        })
        .await
    }

    /// Hears the song in the room for long enough.
    pub async fn hear_in_room(&self) {
        sleep(Duration::from_secs(20)).await;
        self.report_room().await;
    }

    /// Reports all that the room has played, and returns the notice for the player.
    pub async fn report_room(&self) -> String {
        let span = wire::HeardSpan {
            entry: 1,
            track: track_id().to_string(),
            from_ms: 0,
            until_ms: i64::MAX,
        };
        let room = self.site.room.to_string();
        let asked = wire::RecordPlaysRequest { room, spans: vec![span], user: String::new() };
        let reply = settled(async || PlaysClient::new(self.signed()).record(asked.clone()).await);
        reply.await.expect("it is recorded").notice
    }

    /// Reports one batch of plays of the download.
    pub async fn hear_offline(&self, times: &[i64]) {
        let play =
            |at: &i64| wire::ReportedPlay { id: SONG.into(), at_unix: *at, heard_ms: 30_000 };
        let batch = wire::PlayBatch {
            sender: format!("phone {}", times[0]),
            number: 1,
            plays: times.iter().map(play).collect(),
            user: String::new(),
        };
        let reply = settled(async || OfflineClient::new(self.signed()).record(batch.clone()).await);
        assert_eq!(reply.await.map(|reply| reply.recorded as usize), Ok(times.len()));
    }

    async fn upload(&self) -> TrackId {
        let song = song();
        let piece = |data: &[u8]| wire::UploadChunk { start: None, data: data.to_vec().into() };
        let mut pieces = Vec::from_iter(song.chunks(64 << 10).map(piece));
        pieces[0].start = Some(wire::UploadStart {
            id: track_id().to_wire(),
            bytes: song.len() as u64,
            offset: 0,
            file_name: "ebb.wav".into(),
        });
        let uploaded = settled(async || {
            SongsClient::new(self.signed()).upload(futures_util::stream::iter(pieces.clone())).await
        });
        uploaded.await.expect("an upload");
        track_id()
    }
}

/// A URL of the scrobbling service.
pub fn url(path: &str) -> String {
    format!("http://{}{path}", address(MACHINE))
}

fn track_id() -> TrackId {
    TrackId(*blake3::hash(&song()).as_bytes())
}

/// A WAV file of 8 kHz, with tags.
fn song() -> Vec<u8> {
    let chunk = |id: &[u8], body: &[u8]| {
        [id, &(body.len() as u32).to_le_bytes(), body, &[0][..body.len() % 2]].concat()
    };
    let frame = |id: &str, text: &str| {
        [id.as_bytes(), &[0, 0, 0, text.len() as u8 + 1, 0, 0, 3], text.as_bytes()].concat()
    };
    let frames = [frame("TIT2", TITLE), frame("TPE1", "Ada")].concat();
    let samples = (0..8000 * SONG_SECS).flat_map(|n| (n.wrapping_mul(101) as u16).to_le_bytes());
    let mut body = b"WAVE".to_vec();
    body.extend(chunk(b"fmt ", b"\x01\0\x01\0\x40\x1f\0\0\x80\x3e\0\0\x02\0\x10\0"));
    body.extend(chunk(
        b"id3 ",
        &[&b"ID3\x04\0\0\0\0\0"[..], &[frames.len() as u8], &frames].concat(),
    ));
    body.extend(chunk(b"data", &Vec::from_iter(samples)));
    chunk(b"RIFF", &body)
}
