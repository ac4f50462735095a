//! The leader fetches a station while a room hears it.

mod decoders;
mod hls;
mod passwords;

use std::io;
use std::sync::Arc;
use std::time::Duration;

use jam_proto::command::Command;
use jam_proto::error_code::ErrorCode;
use jam_proto::ids::RoomCode;
use jam_proto::live::chunk::number_at;
use jam_proto::time::SharedTime;
use jam_proto::wire::v1::live_chunks_client::LiveChunksClient;
use jam_proto::wire::v1::live_client::LiveClient;
use jam_proto::wire::v1::schedule_client::ScheduleClient;
use jam_proto::wire::v1::stations_client::StationsClient;
use jam_proto::wire::v1::{
    FetchChunksRequest, SaveStationRequest, SaveTimeRequest, ShowLiveRequest, ShowScheduleRequest,
    StartLiveRequest, StatusRequest, WeeklyTime,
};
use jam_world::Stream;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep};

use crate::calls::{Session, create, wait};
use crate::cluster::Cluster;
use crate::listeners::{at, listen};
use crate::network::{CLIENT, address};
use crate::site::settled;

/// The counters and settings of the test's station.
#[derive(Clone, Copy, Default)]
struct Served {
    requests: usize,
    /// The number of streams so far, and of those that are still open.
    streams: usize,
    open: usize,
    /// Streams up to this number break off.
    broken: usize,
    /// The request of this number is refused.
    refused: usize,
    /// Every request after the first gets a web page.
    is_limited: bool,
}

struct Station {
    served: Arc<watch::Sender<Served>>,
    _tasks: JoinSet<()>,
}

impl Station {
    async fn start(cluster: &Cluster) -> Self {
        let listener = cluster.listen_as(CLIENT).await;
        let served = Arc::new(watch::Sender::new(Served::default()));
        let shared = served.clone();
        let mut tasks = JoinSet::new();
        tasks.spawn(decoders::keep_pace());
        tasks.spawn(async move {
            while let Ok((connection, _)) = listener.accept().await {
                tokio::spawn(answer(connection, shared.clone()));
            }
        });
        Self { served, _tasks: tasks }
    }

    fn served(&self) -> Served {
        *self.served.borrow()
    }

    async fn wait_for(&self, what: &str, is_so: impl Fn(Served) -> bool) {
        wait(what, async || is_so(self.served()).then_some(())).await;
    }
}

fn url(path: &str) -> String {
    format!("http://{}{path}", address(CLIENT))
}

async fn answer(mut connection: Stream, served: Arc<watch::Sender<Served>>) -> io::Result<()> {
    let mut request: Vec<u8> = Vec::new();
    while !request.ends_with(b"\r\n\r\n") {
        request.push(connection.read_u8().await?);
    }

    served.send_modify(|served| served.requests += 1);
    let request = String::from_utf8_lossy(&request).to_lowercase();

    let now = *served.borrow();
    if now.requests == now.refused {
        return connection.write_all(b"HTTP/1.0 403 Forbidden\r\n\r\n").await;
    }

    let asked_path = request.split(' ').nth(1).unwrap_or_default();
    let path = match asked_path {
        _ if now.is_limited && now.requests > 1 => "/page",
        passwords::PAID_PATH => "/stream",
        _ => asked_path,
    };
    match path {
        "/slow" => sleep(Duration::from_secs(6)).await,
        "/dead" => sleep(Duration::from_secs(600)).await,
        _ => {}
    }

    let body = match path {
        "/stream" | "/slow" if request.contains("icy-metadata: 1") => {
            served.send_modify(|served| {
                served.streams += 1;
                served.open += 1;
            });
            let streamed = stream(connection, &served).await;
            served.send_modify(|served| served.open -= 1);
            return streamed;
        }
        "/mirrors" => format!(
            "[playlist]\nFile1={}\nFile2={}\nTitle2=Mirror FM\n",
            url("/gone"),
            url("/stream")
        ),
        "/page" => {
            let page = b"HTTP/1.0 200 OK\r\ncontent-type: text/html\r\n\r\n<!doctype html>";
            return connection.write_all(page).await;
        }
        "/file" => {
            return connection.write_all(b"HTTP/1.0 200 OK\r\ncontent-length: 3\r\n\r\nID3").await;
        }
        "/webm" | "/unknown" => {
            let signature: &[u8] = if path == "/webm" { b"\x1a\x45\xdf\xa3" } else { b"????" };
            connection.write_all(&[&b"ICY 200 OK\r\n\r\n"[..], signature].concat()).await?;
            loop {
                connection.write_all(&[0; 1000]).await?;
                sleep(Duration::from_millis(100)).await;
            }
        }
        "/jingle" => {
            let sound = [&[0xff_u8, 0xfb, 0x18, 0xc0][..], &[0; 140]].concat().repeat(20);
            return connection.write_all(&[&b"HTTP/1.0 200 OK\r\n\r\n"[..], &sound].concat()).await;
        }
        "/text" => "The stream is offline".to_owned(),
        "/obstacles" => "# Jazz\njingle\nfile\ntext\nwebm\ndead\nasx\n".to_owned(),
        "/asx" => format!("<ASX><Entry><Ref href=\"{}\"/></Entry></ASX>", url("/stream")),
        "/loop" => url("/loop"),
        // The node's own port, which the operator has not allowed.
        "/inside" => format!("http://{}/readyz\n", address(1)),
        _ => return connection.write_all(b"HTTP/1.0 404 Not Found\r\n\r\n").await,
    };
    connection.write_all(format!("HTTP/1.0 200 OK\r\n\r\n{body}").as_bytes()).await
}

/// Silent MP3 at 32 kHz. Like Icecast, it starts within a frame and with a burst.
async fn stream(mut connection: Stream, served: &watch::Sender<Served>) -> io::Result<()> {
    let number = served.borrow().streams;
    let mut sound = [&[0xff_u8, 0xfb, 0x18, 0xc0][..], &[0; 140]].concat().repeat(5);
    sound.rotate_left(50);
    let interval = [&sound[..], b"\x02StreamTitle='Ann - Blue';\0\0\0\0\0\0\0"].concat();
    connection.write_all(b"ICY 200 OK\r\nicy-metaint: 720\r\n\r\n").await?;
    connection.write_all(&interval.repeat(20)).await?;
    while served.borrow().broken < number {
        sleep(Duration::from_millis(180)).await;
        connection.write_all(&interval).await?;
    }
    Ok(())
}

fn start_request(room: &RoomCode, path: &str) -> StartLiveRequest {
    StartLiveRequest {
        room: room.to_string(),
        kind: "station".to_owned(),
        url: url(path),
        user: "user 1".to_owned(),
        request: hex::encode(path),
        ..StartLiveRequest::default()
    }
}

async fn start(cluster: &Cluster, room: &RoomCode, path: &str) -> u64 {
    let asked = start_request(room, path);
    let node = LiveClient::new(cluster.channel(1));
    settled(async || node.clone().start(asked.clone()).await).await.expect("a stream").stream
}

/// Waits until a node has a chunk that is `ahead` chunks from now or later, and returns its title.
async fn title(cluster: &Cluster, node: usize, room: &RoomCode, stream: u64, ahead: i64) -> String {
    let asked = StatusRequest { room: room.to_string() };
    let status = settled(async || cluster.rooms(node).status(asked.clone()).await).await;
    let status = status.expect("a status");
    let from = number_at(SharedTime(status.shared_time)) + ahead;
    let asked = FetchChunksRequest { room: room.to_string(), stream, epoch: status.epoch, from };
    wait("a chunk", async || {
        let list = LiveChunksClient::new(cluster.channel(node)).fetch(asked.clone()).await.ok()?;
        Some(list.into_inner().chunks.pop()?.title)
    })
    .await
}

#[tokio::test(start_paused = true)]
async fn a_station_outlasts_its_connection_and_its_node_and_is_left_while_nobody_hears_it() {
    let allowed = format!("--allow-fetch={}", address(CLIENT));
    let mut cluster = Cluster::start(3, &[allowed.as_str()]).await;
    let station = Station::start(&cluster).await;
    let mut session = Session::open(&cluster, 1, 1).await;
    let room = create(&cluster, &mut session, 1).await;
    let (leader, _) = cluster.leader().await;
    let follower = leader % 3 + 1;
    let listener = listen(&at(&cluster, follower), &room, 1);
    let stream = start(&cluster, &room, "/mirrors").await;
    assert_eq!(title(&cluster, follower, &room, stream, 0).await, "Ann - Blue");

    station.served.send_modify(|served| served.broken = served.streams);
    station.wait_for("a new connection", |served| served.streams > served.broken).await;

    let before = station.served().streams;
    let killed = Instant::now();
    cluster.kill(leader);
    station.wait_for("the next leader", |served| served.streams > before).await;
    assert!(killed.elapsed() < Duration::from_secs(10));
    // The dead node has sent nothing that is more than 8 s ahead.
    assert_eq!(title(&cluster, follower, &room, stream, 17).await, "Ann - Blue");

    session.send_until_known(&cluster, &room, Command::Pause { entry: None }).await;
    station.wait_for("the pause", |served| served.open == 0).await;
    session.send_until_known(&cluster, &room, Command::Play { entry: None }).await;
    station.wait_for("the return", |served| served.open == 1).await;

    drop(listener);
    sleep(Duration::from_secs(70)).await;
    let idle = station.served();
    sleep(Duration::from_secs(20)).await;
    assert!(idle.open == 0 && station.served().requests == idle.requests);
}

#[tokio::test(start_paused = true)]
async fn a_station_plays_past_bad_entries_a_slow_answer_and_a_refusal_after_its_trial() {
    let allowed = format!("--allow-fetch={}", address(CLIENT));
    for (path, refused) in [("/obstacles", 0), ("/slow", 0), ("/stream", 2)] {
        let cluster = Cluster::start(1, &[allowed.as_str()]).await;
        let station = Station::start(&cluster).await;
        station.served.send_modify(|served| served.refused = refused);
        let mut session = Session::open(&cluster, 1, 1).await;
        let room = create(&cluster, &mut session, 1).await;
        let _listener = listen(&at(&cluster, 1), &room, 1);

        let stream = start(&cluster, &room, path).await;
        assert_eq!(title(&cluster, 1, &room, stream, 0).await, "Ann - Blue", "{path}");
    }
}

#[tokio::test(start_paused = true)]
async fn an_address_without_a_stream_is_refused_and_leaves_the_room_alone() {
    let allowed = format!("--allow-fetch={}", address(CLIENT));
    let cluster = Cluster::start(1, &[allowed.as_str()]).await;
    let station = Station::start(&cluster).await;
    let mut session = Session::open(&cluster, 1, 1).await;
    let room = create(&cluster, &mut session, 1).await;
    let stream = start(&cluster, &room, "/mirrors").await;
    let asked = StatusRequest { room: room.to_string() };
    let status = settled(async || cluster.rooms(1).status(asked.clone()).await).await;
    let live = status.expect("a status").room.expect("the room").live.expect("live sound");
    assert_eq!(live.name, "Mirror FM");
    // A paused station makes no requests of its own.
    session.send_until_known(&cluster, &room, Command::Pause { entry: None }).await;
    sleep(Duration::from_secs(2)).await;
    let mut node = LiveClient::new(cluster.channel(1));
    for (path, why, requests) in [
        ("/page", "it is a web page", 1),
        ("/file", "`jam add URL`", 1),
        ("/gone", "HTTP status 404", 1),
        ("/webm", "its format is WebM", 1),
        ("/unknown", "no MP3, AAC or Ogg sound", 1),
        ("/text", "no MP3, AAC or Ogg sound", 1),
        ("/inside", "--allow-fetch 127.0.0.1:7701", 1),
        ("/loop", "its list leads to no stream", 8),
    ] {
        let before = station.served().requests;
        let refusal = node.start(start_request(&room, path)).await.expect_err(path);
        assert_eq!(ErrorCode::of(&refusal), Some(ErrorCode::FetchFailed), "{refusal}");
        assert!(refusal.message().contains(why), "{refusal}");
        let shown = node.show(ShowLiveRequest { room: room.to_string() }).await;
        assert_eq!(shown.expect("an answer").into_inner().stream, stream, "{path}");
        assert_eq!(station.served().requests - before, requests, "{path}");
    }
}

#[tokio::test(start_paused = true)]
async fn an_alarm_starts_a_station_and_is_reported_if_that_stays_down() {
    let allowed = format!("--allow-fetch={}", address(CLIENT));
    let cluster = Cluster::start(1, &[allowed.as_str()]).await;
    let station = Station::start(&cluster).await;
    let mut session = Session::open(&cluster, 1, 1).await;
    let room = create(&cluster, &mut session, 1).await;

    let user = "user 1".to_owned();
    let schedule = ScheduleClient::new(cluster.channel(1));
    let due = (cluster.date() / 60 + 2) * 60;

    for (path, due) in [("/gone", due), ("/stream", due + 5 * 60)] {
        let asked = SaveStationRequest { url: url(path), user: user.clone(), ..Default::default() };
        let stations = StationsClient::new(cluster.channel(1));
        let saved = settled(async || stations.clone().save(asked.clone()).await).await;
        let time = Some(WeeklyTime {
            days: (1..=7).collect(),
            minute: (due / 60 % 1440) as u32,
            zone: "UTC".into(),
            action: "start".into(),
            list: saved.expect("an answer").station.expect("a station").id,
            ..Default::default()
        });
        let request = hex::encode(path);
        let asked = SaveTimeRequest { room: room.to_string(), time, request, user: user.clone() };
        settled(async || schedule.clone().save_time(asked.clone()).await).await.expect("a time");
    }

    let asked = ShowScheduleRequest { room: room.to_string(), user };
    let show = async || settled(async || schedule.clone().show(asked.clone()).await).await;

    cluster.set_date(due as u64);
    station.wait_for("another attempt", |served| served.requests > 1).await;
    let waiting = show().await.expect("the schedule");
    assert_eq!((waiting.next_time, waiting.next_due_unix), (1, due));

    let _listener = listen(&at(&cluster, 1), &room, 1);
    cluster.set_date(due as u64 + 11 * 60);
    let fired = wait("the second alarm", async || {
        show().await.ok().filter(|it| it.times[1].fired_unix > 0)
    });
    let misses = fired.await.misses;
    assert!(misses.len() == 1 && misses[0].reason.contains("HTTP status 404"), "{misses:?}");
    let mut node = LiveClient::new(cluster.channel(1));
    let live = node.show(ShowLiveRequest { room: room.to_string() }).await;
    assert_ne!(live.expect("an answer").into_inner().stream, 0);
}

/// Sets a daily alarm with a saved station, and moves the date to when it is due.
async fn ring_alarm(cluster: &Cluster, room: &RoomCode, station_id: String) {
    let due = (cluster.date() / 60 + 2) * 60;
    let time = Some(WeeklyTime {
        days: (1..=7).collect(),
        minute: (due / 60 % 1440) as u32,
        zone: "UTC".into(),
        action: "start".into(),
        list: station_id,
        ..Default::default()
    });

    let user = "user 1".to_owned();
    let request = hex::encode("alarm");
    let asked = SaveTimeRequest { room: room.to_string(), time, request, user };
    let schedule = ScheduleClient::new(cluster.channel(1));
    settled(async || schedule.clone().save_time(asked.clone()).await).await.expect("a time");
    cluster.set_date(due as u64);
}

#[tokio::test(start_paused = true)]
async fn an_alarm_is_missed_if_its_station_passes_the_trial_and_then_stays_refused() {
    let allowed = format!("--allow-fetch={}", address(CLIENT));
    let cluster = Cluster::start(1, &[allowed.as_str()]).await;
    let station = Station::start(&cluster).await;
    station.served.send_modify(|served| served.is_limited = true);
    let mut session = Session::open(&cluster, 1, 1).await;
    let room = create(&cluster, &mut session, 1).await;
    let _listener = listen(&at(&cluster, 1), &room, 1);

    let user = "user 1".to_owned();
    let asked =
        SaveStationRequest { url: url("/stream"), user: user.clone(), ..Default::default() };
    let stations = StationsClient::new(cluster.channel(1));
    let saved = settled(async || stations.clone().save(asked.clone()).await).await;
    ring_alarm(&cluster, &room, saved.expect("an answer").station.expect("a station").id).await;
    station.wait_for("a refusal", |served| served.requests > 1).await;
    sleep(Duration::from_secs(90)).await;

    let asked = ShowScheduleRequest { room: room.to_string(), user };
    let schedule = ScheduleClient::new(cluster.channel(1));
    let shown = settled(async || schedule.clone().show(asked.clone()).await).await;
    let shown = shown.expect("the schedule");
    assert_eq!(shown.times[0].fired_unix, 0);
    assert!(shown.misses.len() == 1 && !shown.misses[0].partly, "{:?}", shown.misses);
    assert!(shown.misses[0].reason.starts_with("the station failed: "), "{:?}", shown.misses);
}
