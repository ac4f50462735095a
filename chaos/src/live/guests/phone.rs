//! One phone at the party: it loads the page, comes in, follows the room, fetches its songs and
//! probes the clock.

use std::collections::{BTreeSet, VecDeque};
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, ensure};
use futures_util::future::try_join_all;
use jam_world::World;
use serde_json::{Value, json};
use tokio::sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel};
use tokio::time::{Instant, sleep, timeout, timeout_at};

use super::http::Http;
use super::{Party, RETRY_AFTER, SECRET};
use crate::harness::web_socket::WebSocket;

/// What Chromium opens to one host over plain HTTP.
const CONNECTIONS: usize = 6;
// These six are the page's own.
const POST_TRIES: usize = 4;
const BURST_PROBES: u64 = 8;
const BURST_EVERY: Duration = Duration::from_secs(1);
const QUICK_BURSTS: usize = 16;
const QUICK_BURST_EVERY: Duration = Duration::from_millis(100);
const SILENCE_TIMEOUT: Duration = Duration::from_millis(3500);
/// The offset is that of the fastest of so many recent probes, a plain stand-in for the page's
/// filter.
const PROBES_KEPT: usize = 32;
/// A phone has lost its clock if it has finished no burst for so long.
const CLOCK_LASTS: Duration = Duration::from_secs(10);

/// What happened to a phone.
#[derive(Default)]
pub(super) struct Seen {
    pub has_page: bool,
    pub entered_after: Option<Duration>,
    pub segments: usize,
    pub change_bytes: Vec<usize>,
    /// After each burst: shared time less the machine's clock, in nanoseconds.
    pub offsets: Vec<(Instant, i64)>,
    pub has_clock: bool,
}

pub(super) struct Phone {
    party: Arc<Party>,
    world: World,
    name: String,
    token: String,
}

impl Phone {
    pub fn new(party: Arc<Party>, world: World, name: String) -> Self {
        Self { party, world, name, token: String::new() }
    }

    pub async fn guest(mut self, arrives_after: Duration) -> Seen {
        sleep(arrives_after).await;
        let mut seen = Seen::default();
        match timeout_at(self.party.until, self.enter(&mut seen)).await {
            Ok(Ok(_idle_connections)) => self.stay(&mut seen).await,
            Ok(Err(error)) => eprintln!("{} did not get in: {error:#}", self.name),
            Err(_) => eprintln!("{} was still waiting at the end", self.name),
        }
        seen
    }

    pub async fn control(self) -> Seen {
        let mut seen = Seen::default();
        self.stay(&mut seen).await;
        seen
    }

    async fn enter(&mut self, seen: &mut Seen) -> anyhow::Result<[Http; CONNECTIONS]> {
        let (began, party) = (Instant::now(), &self.party);
        let mut pool = [(); CONNECTIONS].map(|()| Http::new(&self.world, &party.nodes[0], ""));
        pool[0].get(&format!("/j/{}", party.room)).await?;
        let mut loads = Vec::new();
        for (first, http) in pool.iter_mut().enumerate() {
            loads.push(async move {
                for file in party.files.iter().skip(first).step_by(CONNECTIONS) {
                    http.get(file).await?;
                }
                anyhow::Ok(())
            });
        }
        try_join_all(loads).await?;
        seen.has_page = true;
        let attempt = blake3::hash(self.name.as_bytes()).to_string();
        let enter =
            json!({"action": "enter", "name": self.name, "invite": SECRET, "attempt": attempt});
        let mut answer = pool[0].post("/web/session", &enter).await;
        for _ in 1..POST_TRIES {
            if answer.is_err() {
                sleep(RETRY_AFTER).await;
                answer = pool[0].post("/web/session", &enter).await;
            }
        }
        self.token = answer?["login"]["access_token"].as_str().context("no token")?.to_owned();
        seen.entered_after = Some(began.elapsed());
        Ok(pool)
    }

    /// Listens until the party ends, and moves to the next node after a failure.
    async fn stay(&self, seen: &mut Seen) {
        let (mut fetched, mut probes) = (BTreeSet::new(), VecDeque::new());
        for node in self.party.nodes.iter().cycle() {
            let (want, wanted) = unbounded_channel();
            let listening = async {
                tokio::try_join!(
                    self.follow(node, want, &mut seen.change_bytes),
                    self.fetch(node, wanted, &mut fetched, &mut seen.segments),
                    self.probe(node, &mut probes, &mut seen.offsets),
                )
            };
            if timeout_at(self.party.until, listening).await.is_err() {
                break;
            }
            sleep(RETRY_AFTER).await;
        }
        seen.has_clock = seen.offsets.last().is_some_and(|(at, _)| at.elapsed() < CLOCK_LASTS);
    }

    async fn socket(&self, node: &str, path: &str) -> anyhow::Result<WebSocket> {
        let hello = json!({"type": "hello", "version": 1, "room": self.party.room, "token": self.token, "user": self.name, "changes": true});
        let opening = async {
            let mut socket = WebSocket::open(&self.world, node, path).await?;
            socket.send(&hello).await?;
            socket.until("welcome").await.map(|_| socket)
        };
        timeout(SILENCE_TIMEOUT, opening).await?
    }

    async fn follow(
        &self,
        node: &str,
        want: UnboundedSender<String>,
        sizes: &mut Vec<usize>,
    ) -> anyhow::Result<()> {
        let mut socket = self.socket(node, "/web/room").await?;
        loop {
            let text = timeout(SILENCE_TIMEOUT, socket.text()).await??;
            let message: Value = serde_json::from_str(&text)?;
            ensure!(message["type"] != "bye", "{text}");
            if message["type"] == "room" || message["of"] == "room" {
                sizes.push(text.len());
            }
            let spans = message["spans"].as_array().or(message["lists"]["spans"].as_array());
            for track in spans.into_iter().flatten().filter_map(|it| it["song"]["track"].as_str()) {
                want.send(track.to_owned())?;
            }
        }
    }

    async fn fetch(
        &self,
        node: &str,
        mut wanted: UnboundedReceiver<String>,
        fetched: &mut BTreeSet<String>,
        segments: &mut usize,
    ) -> anyhow::Result<()> {
        let mut http = Http::new(&self.world, node, &self.token);
        while let Some(track) = wanted.recv().await {
            if fetched.contains(&track) {
                continue;
            }
            let path = format!("/audio/{track}/original");
            let manifest: Value =
                serde_json::from_slice(&http.get(&format!("{path}/manifest.json")).await?)?;
            for (index, segment) in
                manifest["segments"].as_array().context("no segments")?.iter().enumerate()
            {
                let hash = segment["hash"].as_str().context("no hash")?;
                http.get(&format!("{path}/{index}/{hash}")).await?;
                *segments += 1;
            }
            fetched.insert(track);
        }
        Ok(())
    }

    /// `probes` holds the round trip and the offset of the last ones.
    async fn probe(
        &self,
        node: &str,
        probes: &mut VecDeque<(i64, i64)>,
        offsets: &mut Vec<(Instant, i64)>,
    ) -> anyhow::Result<()> {
        let mut socket = self.socket(node, "/web/time").await?;
        loop {
            for seq in 0..BURST_PROBES {
                let probe = json!({"type": "probe", "seq": seq, "immediate": seq > 0});
                let sent_ns = self.world.clock.raw_ns();
                socket.send(&probe).await?;
                let reply = timeout(SILENCE_TIMEOUT, socket.until("time")).await??;
                let stamp = |name: &str| reply[name].as_i64().context("the node has no time");
                let down_ns = self.world.clock.raw_ns() - stamp("sent_ns")?;
                let up_ns = stamp("bound_ns").and(stamp("received_ns"))? - sent_ns;
                probes.push_front((up_ns + down_ns, (up_ns - down_ns) / 2));
            }
            probes.truncate(PROBES_KEPT);
            offsets.extend(probes.iter().min().map(|(_, offset_ns)| (Instant::now(), *offset_ns)));
            socket.send(&json!({"type": "report", "device": "phone", "state": "playing"})).await?;
            sleep(if offsets.len() < QUICK_BURSTS { QUICK_BURST_EVERY } else { BURST_EVERY }).await;
        }
    }
}
