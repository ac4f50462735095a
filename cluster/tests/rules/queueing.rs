//! A song is queued although its copy stops counting while the request is on its way to the log.

use std::fs::{self, File};
use std::path::Path;
use std::time::{Duration, UNIX_EPOCH};

use futures_util::future::join_all;
use jam_proto::ids::RoomCode;
use jam_proto::wire::v1::library_client::LibraryClient;
use jam_proto::wire::v1::radio_client::RadioClient;
use jam_proto::wire::v1::sources_client::SourcesClient;
use jam_proto::wire::v1::{QueueRequest, ScanRequest, StartRadioRequest};
use tempfile::TempDir;
use tokio::time::sleep;
use tonic::Status;

use crate::calls::{Session, create};
use crate::cluster::{Cluster, wait};
use crate::songs::square_wave;

/// They are a millisecond apart, which is less than a commit takes, and outlast a scan.
const REQUESTS: u64 = 60;
const OWNER: &str = "user 1";
const SONG: &str = "song-1";

struct Home {
    cluster: Cluster,
    room: RoomCode,
    music: TempDir,
}

impl Home {
    /// The library has one song, with a copy.
    async fn start() -> Self {
        let music = tempfile::tempdir().expect("a folder");
        let file = music.path().join("song.wav");
        fs::write(&file, square_wave(20)).expect("a song");
        set_modified(&file, 1);
        let flag = format!("--music={}", music.path().display());
        let cluster = Cluster::start_with_first(3, &["--renditions=none"], &[&flag]).await;
        let room = create(&cluster, &mut Session::open(&cluster, 1, 1).await, 1).await;
        let home = Self { cluster, room, music };
        wait("the song", async || home.add().await.ok()).await;
        home
    }

    async fn add(&self) -> Result<(), Status> {
        let room = self.room.to_string();
        let id = SONG.to_owned();
        let asked = QueueRequest { room, id, user: OWNER.into(), ..Default::default() };
        LibraryClient::new(self.cluster.channel(2)).queue(asked).await.map(drop)
    }

    async fn start_radio(&self) -> Result<(), Status> {
        let room = self.room.to_string();
        let id = SONG.to_owned();
        let asked = StartRadioRequest { room, id, user: OWNER.into(), ..Default::default() };
        RadioClient::new(self.cluster.channel(2)).start(asked).await.map(drop)
    }

    /// The errors of requests that come while a scan finds the file changed. Its copy is not used
    /// until the two are compared.
    async fn errors_during_scan(&self, ask: impl AsyncFn() -> Result<(), Status>) -> Vec<Status> {
        set_modified(&self.music.path().join("song.wav"), 2);
        let requests = join_all((0..REQUESTS).map(async |index| {
            sleep(Duration::from_millis(index)).await;
            ask().await
        }));
        let mut sources = SourcesClient::new(self.cluster.channel(1));
        let (scan, answers) = tokio::join!(sources.scan(ScanRequest::default()), requests);
        scan.expect("a scan");
        answers.into_iter().filter_map(Result::err).collect()
    }
}

/// To a day long ago, because a scan waits for a file that was just written.
fn set_modified(file: &Path, day: u32) {
    let time = UNIX_EPOCH + Duration::from_secs(24 * 3600) * day;
    File::open(file).and_then(|file| file.set_modified(time)).expect("a new time");
}

#[tokio::test(start_paused = true)]
async fn a_song_is_added_while_a_scan_finds_its_file_changed() {
    let home = Home::start().await;
    let errors = home.errors_during_scan(async || home.add().await).await;
    assert!(errors.is_empty(), "{errors:?}");
}

#[tokio::test(start_paused = true)]
async fn a_radio_starts_while_a_scan_finds_its_first_file_changed() {
    let home = Home::start().await;
    let errors = home.errors_during_scan(async || home.start_radio().await).await;
    assert!(errors.is_empty(), "{errors:?}");
}
