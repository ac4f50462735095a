//! HLS stations, here with bare MP3 segments of 1.8 s.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use jam_proto::command::Command;
use jam_proto::error_code::ErrorCode;
use jam_proto::wire::v1::live_client::LiveClient;
use jam_proto::wire::v1::stations_client::StationsClient;
use jam_proto::wire::v1::{SaveStationRequest, ShowLiveRequest};
use jam_world::Stream;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::sync::watch;
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep};

use super::{decoders, ring_alarm, start, start_request, title, url};
use crate::calls::{Session, create, wait};
use crate::cluster::Cluster;
use crate::listeners::{at, listen};
use crate::network::{CLIENT, address};
use crate::site::settled;

const SEGMENT_MS: u128 = 1800;
const SEGMENT_FRAMES: usize = 50;
const WINDOW_SEGMENTS: u128 = 8;
/// The playlist names this segment, but the server does not have it.
const MISSING: u128 = 7;
/// Where the spare encoder starts to count.
const SPARE_FIRST: u128 = 5000;

struct Served {
    began: Instant,
    /// When the encoder stopped.
    stopped: Option<Instant>,
    /// Whether the spare encoder has restarted, and counts from 0.
    has_restarted: bool,
    /// How long the main encoder's segments take to arrive.
    segment_delay: Duration,
    /// Until when both encoders answer with 404.
    outage_end: Option<Instant>,
    /// The first request for this segment of the main encoder gets no answer.
    hanging: Option<u128>,
    /// Whether a request has hung.
    has_hung: bool,
    /// The numbers of the segments that were requested.
    segments: Vec<u128>,
}

impl Served {
    fn is_impaired(&self) -> bool {
        let has_failed = self.stopped.is_some() || self.outage_end.is_some() || self.has_hung;
        has_failed || !self.segment_delay.is_zero()
    }
}

struct Station {
    served: Arc<watch::Sender<Served>>,
    _tasks: JoinSet<()>,
}

impl Station {
    async fn start(cluster: &Cluster) -> Self {
        let listener = cluster.listen_as(CLIENT).await;
        let served = Served {
            began: Instant::now(),
            stopped: None,
            has_restarted: false,
            segment_delay: Duration::ZERO,
            outage_end: None,
            hanging: None,
            has_hung: false,
            segments: Vec::new(),
        };
        let served = Arc::new(watch::Sender::new(served));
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

    fn newest_requested(&self) -> u128 {
        self.served.borrow().segments.iter().copied().max().unwrap_or_default()
    }

    async fn wait_for_request(&self, number: u128) {
        wait("a segment", async || (self.newest_requested() >= number).then_some(())).await;
    }
}

async fn answer(mut connection: Stream, served: Arc<watch::Sender<Served>>) -> io::Result<()> {
    let mut request: Vec<u8> = Vec::new();
    while !request.ends_with(b"\r\n\r\n") {
        request.push(connection.read_u8().await?);
    }

    let request = String::from_utf8_lossy(&request).into_owned();
    let path = request.split(' ').nth(1).unwrap_or_default();
    if path == "/dead" {
        sleep(Duration::from_secs(600)).await;
    }

    let hanging = served.borrow().hanging;
    if hanging.is_some_and(|number| path == format!("/live/{number}")) {
        served.send_modify(|served| {
            served.hanging = None;
            served.has_hung = true;
        });
        sleep(Duration::from_secs(600)).await;
    }

    if let Some(kbits) = path.strip_prefix("/segment?kbits=") {
        // This is the time for 6 s of sound on a link of 64 kbit/s.
        sleep(Duration::from_secs(6) * kbits.parse::<u32>().expect("a number") / 64).await;
    }

    if path.starts_with("/live/") && !path.starts_with("/live/list") {
        let delay = served.borrow().segment_delay;
        sleep(delay).await;
    }

    let unpacked_path = path.strip_prefix("/packed");
    let response = match body(unpacked_path.unwrap_or(path), &served) {
        Some(body) if unpacked_path.is_some() => {
            let head = b"HTTP/1.0 200 OK\r\ncontent-encoding: deflate\r\n\r\n";
            [head.to_vec(), deflated(&body)].concat()
        }
        Some(body) => {
            let head = format!("HTTP/1.0 200 OK\r\ncontent-length: {}\r\n\r\n", body.len());
            [head.into_bytes(), body].concat()
        }
        None => b"HTTP/1.0 404 Not Found\r\n\r\n".to_vec(),
    };
    connection.write_all(&response).await
}

/// One final block that is stored as it is (RFC 1951, 3.2.4).
fn deflated(body: &[u8]) -> Vec<u8> {
    let length = u16::try_from(body.len()).expect("a short body");
    let mut block = vec![1_u8];
    block.extend(length.to_le_bytes());
    block.extend((!length).to_le_bytes());
    block.extend_from_slice(body);
    block
}

fn body(path: &str, served: &watch::Sender<Served>) -> Option<Vec<u8>> {
    let is_out = served.borrow().outage_end.is_some_and(|end| Instant::now() < end);
    if is_out && path != "/two" {
        return None;
    }
    if path.starts_with("/segment?") {
        return Some(segment());
    }
    if path == "/mirrors" {
        return Some(b"#EXTM3U\nlive/list\nspare\n".to_vec());
    }
    if let Some(number) = path.strip_prefix("/live/").and_then(|name| name.parse::<u128>().ok()) {
        served.send_modify(|served| served.segments.push(number));
        return (number != MISSING).then(segment);
    }

    // The node's own port, which the operator has not allowed.
    let inside = format!("http://{}/readyz", address(1));
    let lines = match path {
        "/master" => {
            "#EXT-X-STREAM-INF:BANDWIDTH=2\ngone\n#EXT-X-STREAM-INF:BANDWIDTH=1\nlive/list"
                .to_owned()
        }
        "/backup" => {
            "#EXT-X-STREAM-INF:BANDWIDTH=1\ndead\n#EXT-X-STREAM-INF:BANDWIDTH=1\nlive/list"
                .to_owned()
        }
        "/two" => "#EXT-X-STREAM-INF:BANDWIDTH=4\nlive/list\n#EXT-X-STREAM-INF:BANDWIDTH=1\nspare"
            .to_owned(),
        "/ladder" => {
            let mut lines = String::new();
            for bandwidth in 2..12 {
                lines +=
                    &format!("#EXT-X-STREAM-INF:BANDWIDTH={bandwidth}\nlive/list?{bandwidth}\n");
            }
            lines + "#EXT-X-STREAM-INF:BANDWIDTH=1\nspare"
        }
        "/narrow" => {
            let variant =
                |kbits: u32| format!("#EXT-X-STREAM-INF:BANDWIDTH={kbits}000\nnarrow?{kbits}");
            [320, 128, 48].map(variant).join("\n")
        }
        _ if path.starts_with("/narrow?") => {
            let kbits = path.trim_start_matches("/narrow?");
            let first = served.borrow().began.elapsed().as_secs() / 6;
            let segments = format!("#EXTINF:6,{kbits} kbit/s\nsegment?kbits={kbits}\n").repeat(5);
            format!("#EXT-X-MEDIA-SEQUENCE:{first}\n{segments}")
        }
        _ if path.starts_with("/live/list") => window(&served.borrow()),
        // Until it is needed, a reconnection must not end up there.
        "/spare" if !served.borrow().is_impaired() => return None,
        "/spare" | "/counting" => spare_window(&served.borrow()),
        "/long" => {
            let comments = format!("# {}\n", "-".repeat(1000)).repeat(1200);
            format!("{comments}{}", spare_window(&served.borrow()))
        }
        "/encrypted" => "#EXT-X-KEY:METHOD=AES-128,URI=\"key\"\nlive/0".to_owned(),
        "/recording" => "live/0\n#EXT-X-ENDLIST".to_owned(),
        "/text" => "#EXTINF:2,\ntext".to_owned(),
        "/local" => "#EXTINF:2,\nfile:///nowhere.aac".to_owned(),
        "/inside-variant" => format!("#EXT-X-STREAM-INF:BANDWIDTH=1\n{inside}"),
        "/inside-map" => format!("#EXT-X-MAP:URI=\"{inside}\"\nlive/0"),
        "/inside-segment" => inside,
        _ => return None,
    };
    Some(format!("#EXTM3U\n#EXT-X-VERSION:6\n{lines}\n").into_bytes())
}

fn window(served: &Served) -> String {
    let now = served.stopped.unwrap_or_else(Instant::now);
    let first = (now - served.began).as_millis() / SEGMENT_MS;
    let mut lines = format!("#EXT-X-TARGETDURATION:2\n#EXT-X-MEDIA-SEQUENCE:{first}\n");
    for number in first..first + WINDOW_SEGMENTS {
        if number % 5 == 0 {
            lines += "#EXT-X-DISCONTINUITY\n";
        }
        lines += &format!("#EXTINF:1.8,Ann - Tide\n{number}\n");
    }
    lines
}

/// An encoder that never stops, and has its numbers only in the query.
fn spare_window(served: &Served) -> String {
    let offset = if served.has_restarted { 0 } else { SPARE_FIRST };
    let title = if served.has_restarted { "Restarted" } else { "Spare" };
    let first = offset + served.began.elapsed().as_millis() / SEGMENT_MS;
    let mut lines = format!("#EXT-X-TARGETDURATION:2\n#EXT-X-MEDIA-SEQUENCE:{first}\n");
    for number in first..first + WINDOW_SEGMENTS {
        lines += &format!("#EXTINF:1.8,{title}\nsegment?n={number}\n");
    }
    lines
}

/// An empty ID3 tag, and silent MP3 at 32 kHz.
fn segment() -> Vec<u8> {
    let frame = [&[0xff_u8, 0xfb, 0x18, 0xc0][..], &[0; 140]].concat();
    [b"ID3\x04\0\0\0\0\0\0".to_vec(), frame.repeat(SEGMENT_FRAMES)].concat()
}

#[tokio::test(start_paused = true)]
async fn an_hls_station_outlasts_a_missing_segment_and_its_node_and_does_not_loop_when_it_stops() {
    let allowed = format!("--allow-fetch={}", address(CLIENT));
    let mut cluster = Cluster::start(3, &[allowed.as_str()]).await;
    let mut session = Session::open(&cluster, 1, 1).await;
    let room = create(&cluster, &mut session, 1).await;
    let (leader, _) = cluster.leader().await;
    let follower = leader % 3 + 1;
    let _listener = listen(&at(&cluster, follower), &room, 1);
    let station = Station::start(&cluster).await;
    let stream = start(&cluster, &room, "/master").await;
    station.wait_for_request(MISSING + 2).await;
    assert_eq!(title(&cluster, follower, &room, stream, 0).await, "Ann - Tide");

    cluster.kill(leader);
    station.wait_for_request(station.newest_requested() + 2).await;
    // The dead node has sent nothing that is more than 8 s ahead.
    title(&cluster, follower, &room, stream, 17).await;

    station.served.send_modify(|served| served.stopped = Some(Instant::now()));
    let before = station.served.borrow().segments.len();
    sleep(Duration::from_secs(55)).await;
    // Each new connection examines one segment. Playing the backlog again would reach the newest.
    let newest = station.newest_requested();
    let since = station.served.borrow().segments[before..].to_vec();
    assert!(since.iter().filter(|number| **number == newest).count() <= 1, "{since:?}");
}

/// Plays `path`, and expects the title `before`. After the `change`, it expects the title `after`.
async fn expect_titles(path: &str, before: &str, change: fn(&mut Served), after: &str) {
    let allowed = format!("--allow-fetch={}", address(CLIENT));
    let cluster = Cluster::start(1, &[allowed.as_str()]).await;
    let station = Station::start(&cluster).await;
    let mut session = Session::open(&cluster, 1, 1).await;
    let room = create(&cluster, &mut session, 1).await;
    let _listener = listen(&at(&cluster, 1), &room, 1);
    let stream = start(&cluster, &room, path).await;

    let shows = async |expected: &str| title(&cluster, 1, &room, stream, 0).await == expected;
    wait(before, async || shows(before).await.then_some(())).await;
    station.served.send_modify(change);
    wait(after, async || shows(after).await.then_some(())).await;
}

#[tokio::test(start_paused = true)]
async fn a_stopped_hls_playlist_gives_way_to_another_variant_or_mirror_also_if_compressed() {
    for path in ["/two", "/ladder", "/packed/mirrors"] {
        let stop = |served: &mut Served| served.stopped = Some(Instant::now());
        expect_titles(path, "Ann - Tide", stop, "Spare").await;
    }
}

#[tokio::test(start_paused = true)]
async fn an_hls_station_that_counts_anew_plays_on() {
    expect_titles("/counting", "Spare", |served| served.has_restarted = true, "Restarted").await;
}

#[tokio::test(start_paused = true)]
async fn an_hls_variant_that_arrives_too_slowly_gives_way_to_a_smaller_one() {
    let slow_down = |served: &mut Served| served.segment_delay = Duration::from_secs(3);
    expect_titles("/two", "Ann - Tide", slow_down, "Spare").await;
}

#[tokio::test(start_paused = true)]
async fn an_hls_station_starts_with_a_smaller_variant_on_a_slow_link() {
    let allowed = format!("--allow-fetch={}", address(CLIENT));
    let cluster = Cluster::start(1, &[allowed.as_str()]).await;
    let station = Station::start(&cluster).await;
    station.served.send_modify(|served| served.segment_delay = Duration::from_secs(20));
    let mut session = Session::open(&cluster, 1, 1).await;
    let room = create(&cluster, &mut session, 1).await;
    let _listener = listen(&at(&cluster, 1), &room, 1);

    let stream = start(&cluster, &room, "/two").await;
    assert_eq!(title(&cluster, 1, &room, stream, 0).await, "Spare");
}

#[tokio::test(start_paused = true)]
async fn an_hls_playlist_may_be_larger_than_a_list_of_stations() {
    expect_titles("/long", "Spare", |served| served.has_restarted = true, "Restarted").await;
}

#[tokio::test(start_paused = true)]
async fn an_hls_station_plays_on_a_link_that_barely_carries_its_smallest_variant() {
    expect_titles("/narrow", "48 kbit/s", |_| {}, "48 kbit/s").await;
}

#[tokio::test(start_paused = true)]
async fn an_hls_station_keeps_its_best_variant_after_an_outage_or_one_hanging_request() {
    let changes: [fn(&mut Served); 2] = [
        |served| served.outage_end = Some(Instant::now() + Duration::from_secs(12)),
        |served| served.hanging = served.segments.iter().max().map(|newest| newest + 1),
    ];
    for change in changes {
        let allowed = format!("--allow-fetch={}", address(CLIENT));
        let cluster = Cluster::start(1, &[allowed.as_str()]).await;
        let station = Station::start(&cluster).await;
        let mut session = Session::open(&cluster, 1, 1).await;
        let room = create(&cluster, &mut session, 1).await;
        let _listener = listen(&at(&cluster, 1), &room, 1);
        start(&cluster, &room, "/two").await;
        station.wait_for_request(MISSING + 2).await;

        station.served.send_modify(change);
        // Only the best variant's segments are counted.
        station.wait_for_request(station.newest_requested() + 4).await;
    }
}

#[tokio::test(start_paused = true)]
async fn an_hls_stream_that_cannot_or_may_not_be_played_is_refused_with_the_cause() {
    let allowed = format!("--allow-fetch={}", address(CLIENT));
    let cluster = Cluster::start(1, &[allowed.as_str()]).await;
    let station = Station::start(&cluster).await;
    let mut session = Session::open(&cluster, 1, 1).await;
    let room = create(&cluster, &mut session, 1).await;

    // A station that plays shows that the node is ready. It is paused, so that it fetches nothing.
    start(&cluster, &room, "/master").await;
    session.send_until_known(&cluster, &room, Command::Pause { entry: None }).await;
    sleep(Duration::from_secs(2)).await;
    station.served.send_modify(|served| served.segments.clear());

    let mut node = LiveClient::new(cluster.channel(1));
    for (path, why) in [
        ("/encrypted", "encrypted with AES-128"),
        ("/recording", "is a recording"),
        ("/text", "no AAC or MP3 sound"),
        ("/local", "only addresses that start with http://"),
        ("/inside-variant", "--allow-fetch 127.0.0.1:7701"),
        ("/inside-map", "--allow-fetch 127.0.0.1:7701"),
        ("/inside-segment", "--allow-fetch 127.0.0.1:7701"),
    ] {
        let refusal = node.start(start_request(&room, path)).await.expect_err(path);
        assert_eq!(ErrorCode::of(&refusal), Some(ErrorCode::FetchFailed), "{refusal}");
        assert!(refusal.message().contains(why), "{path}: {refusal}");
    }
    assert!(station.served.borrow().segments.is_empty());
}

#[tokio::test(start_paused = true)]
async fn an_hls_station_is_saved_without_a_warning_and_plays_as_an_alarm() {
    let allowed = format!("--allow-fetch={}", address(CLIENT));
    let cluster = Cluster::start(1, &[allowed.as_str()]).await;
    let _station = Station::start(&cluster).await;
    let mut session = Session::open(&cluster, 1, 1).await;
    let room = create(&cluster, &mut session, 1).await;
    let _listener = listen(&at(&cluster, 1), &room, 1);

    let user = "user 1".to_owned();
    let asked = SaveStationRequest { url: url("/backup"), user, check: true, ..Default::default() };
    let stations = StationsClient::new(cluster.channel(1));
    let saved = settled(async || stations.clone().save(asked.clone()).await).await;
    let saved = saved.expect("an answer");
    assert_eq!(saved.warning, "");

    ring_alarm(&cluster, &room, saved.station.expect("a station").id).await;
    let stream = wait("the alarm", async || {
        let asked = ShowLiveRequest { room: room.to_string() };
        let shown = LiveClient::new(cluster.channel(1)).show(asked).await.ok()?.into_inner();
        (shown.stream != 0).then_some(shown.stream)
    })
    .await;
    assert_eq!(title(&cluster, 1, &room, stream, 0).await, "Ann - Tide");
}
