//! What many pages cost one node.

use std::io::{Read, Write};
use std::net::TcpStream;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, ensure};
use futures_util::future::try_join_all;
use jam_chaos::bench::curves::spread::Spread;
use jam_chaos::bench::curves::usage::{cpu_us, rss_mib};
use jam_chaos::harness::cluster::LocalCluster;
use jam_chaos::harness::web_socket::WebSocket;
use jam_link::{Address, Options, channel};
use jam_proto::wire::v1::rooms_client::RoomsClient;
use jam_proto::wire::v1::watch_message::Kind;
use jam_proto::wire::v1::{WatchMessage, WatchRequest};
use serde_json::{Value, json};
use tokio::runtime::Runtime;
use tonic::Streaming;

use crate::Figures;

const SONG: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../docs/tunes/lantern-street.mp3");
const CROWD: usize = 1_000;
const ENTRIES: usize = 10;
const COMMANDS: u64 = 40;
const PHONES: usize = 30;

/// One node, with a room of ten entries. Also returns the room's code and the track.
fn node(dir: &std::path::Path) -> Result<(LocalCluster, String, String)> {
    let cluster = LocalCluster::start_with(dir, 1, &["--renditions=none"])?;
    let room = cluster.jam(&["create", "Crowd"])?["room"].as_str().context("a code")?.to_owned();
    let added = cluster.jam(&[&["add", &room][..], &[SONG; ENTRIES]].concat())?;
    Ok((cluster, room, added["track"].as_str().context("a track")?.to_owned()))
}

/// A client that follows a room on its own connection.
enum Follower {
    Page(Box<WebSocket>),
    Watcher(Box<Streaming<WatchMessage>>),
}

impl Follower {
    async fn open(is_page: bool, cluster: &LocalCluster, room: &str) -> Result<Self> {
        let (world, address) = (&cluster.world, cluster.address(1));
        let mut follower = if is_page {
            Self::Page(Box::new(
                WebSocket::open(world, &address, "/web/room")
                    .await?
                    .hello(room, "", "page")
                    .await?,
            ))
        } else {
            let options = Options { connect_timeout: None, keep_alive: None, window_bytes: None };
            let mut rooms = RoomsClient::new(channel(world, &Address::parse(&address)?, options));
            let request = WatchRequest { room: room.to_owned(), ..WatchRequest::default() };
            Self::Watcher(Box::new(rooms.watch(request).await?.into_inner()))
        };
        follower.change().await?;
        Ok(follower)
    }

    /// Waits for the room, or for its next change.
    async fn change(&mut self) -> Result<()> {
        loop {
            let is_change = match self {
                Self::Page(socket) => socket.text().await?.starts_with(r#"{"type":"room""#),
                Self::Watcher(stream) => {
                    let kind = stream.message().await?.context("the stream ended")?.kind;
                    matches!(kind, Some(Kind::Snapshot(_) | Kind::Events(_)))
                }
            };
            if is_change {
                return Ok(());
            }
        }
    }
}

pub fn sockets(figures: &mut Figures) -> Result<()> {
    for (name, is_page) in [("room sockets", true), ("gRPC watchers", false)] {
        let dir = tempfile::tempdir()?;
        let (cluster, room, _) = node(dir.path())?;
        let pid = cluster.pids().next().context("a node")?;
        Runtime::new()?.block_on(async {
            let dj = WebSocket::open(&cluster.world, &cluster.address(1), "/web/room").await?;
            let (mut dj, session) = (dj.hello(&room, "", "dj").await?, "ab".repeat(16));
            dj.send(&json!({"type": "open", "session": session})).await?;
            dj.until("answer").await?;
            let (before_mib, mut crowd, mut took_ms) = (rss_mib(pid)?, Vec::new(), Vec::new());
            for _ in 0..CROWD {
                crowd.push(Follower::open(is_page, &cluster, &room).await?);
            }
            for number in 1..=COMMANDS {
                tokio::time::sleep(Duration::from_millis(100)).await;
                let moved = json!({"kind": "move", "entry": 2 + number % 2, "before": 0});
                let began = Instant::now();
                dj.send(&json!({"type": "command", "session": session, "number": number, "command": moved})).await?;
                try_join_all(crowd.iter_mut().map(Follower::change)).await?;
                took_ms.push(began.elapsed().as_secs_f64() * 1e3);
                dj.until("answer").await?;
            }
            figures.add(format!("1,000 {name}: a command to the last, ms"), Spread::of(took_ms).median);
            figures.add(format!("1,000 {name}: memory of the node, MiB"), rss_mib(pid)? - before_mib);
            anyhow::Ok(())
        })?;
    }
    Ok(())
}

/// All phones fetch a whole song at once, as pages do.
pub fn pcm(figures: &mut Figures) -> Result<()> {
    let dir = tempfile::tempdir()?;
    let (cluster, _, track) = node(dir.path())?;
    let (address, base) = (cluster.address(1), format!("/audio/{track}/original"));
    let manifest: Value =
        serde_json::from_slice(&get(&address, &format!("{base}/manifest.json"))?)?;
    let segments = manifest["segments"].as_array().context("segments")?;
    let phone = || {
        let paths = segments
            .iter()
            .enumerate()
            .map(|(n, it)| format!("{base}/{n}/{}/pcm", it["hash"].as_str().unwrap_or("")));
        paths.map(|path| Ok(get(&address, &path)?.len())).sum::<Result<usize>>()
    };
    let before_us = cpu_us(cluster.pids())?;
    let bytes = std::thread::scope(|threads| {
        let phones = [(); PHONES].map(|()| threads.spawn(phone));
        phones.into_iter().map(|phone| phone.join().expect("no panic")).sum::<Result<usize>>()
    })?;
    let secs = manifest["frames"].as_f64().context("frames")?
        / manifest["sample_rate"].as_f64().context("a rate")?;
    figures.add(
        "30 phones by PCM: % of a core over the song",
        (cpu_us(cluster.pids())? - before_us) / secs / 1e4,
    );
    figures.add("30 phones by PCM: Mbit/s over the song", bytes as f64 * 8.0 / secs / 1e6);
    Ok(())
}

fn get(address: &str, path: &str) -> Result<Vec<u8>> {
    let (mut stream, mut answer) = (TcpStream::connect(address)?, Vec::new());
    write!(stream, "GET {path} HTTP/1.1\r\nHost: {address}\r\nConnection: close\r\n\r\n")?;
    stream.read_to_end(&mut answer)?;
    ensure!(answer.starts_with(b"HTTP/1.1 200"), "{path}: {}", String::from_utf8_lossy(&answer));
    let head = answer.windows(4).position(|four| four == b"\r\n\r\n").context("an answer")?;
    Ok(answer.split_off(head + 4))
}
