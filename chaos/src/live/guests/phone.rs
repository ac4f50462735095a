//! One phone at the party: it loads the page, logs in, follows the room, fetches its songs and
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

/// How many connections Chromium opens to one host over plain HTTP.
const CONNECTIONS: usize = 6;

// These six have the same values as in the web page.
const POST_TRIES: usize = 4;
const BURST_PROBES: u64 = 8;
const BURST_EVERY: Duration = Duration::from_secs(1);
const QUICK_BURSTS: usize = 16;
const QUICK_BURST_EVERY: Duration = Duration::from_millis(100);
const SILENCE_TIMEOUT: Duration = Duration::from_millis(3500);

/// The offset is taken from the fastest of this many recent probes, a simple stand-in for the
/// page's filter.
const PROBES_KEPT: usize = 32;
/// A phone has lost its clock if it has finished no burst for this long.
const CLOCK_LASTS: Duration = Duration::from_secs(10);

/// What one phone observed during the party.
#[derive(Default)]
pub(super) struct Observations {
    pub has_page: bool,
    /// How long it took to load the page and log in. `None` if that failed.
    pub entered_after: Option<Duration>,
    /// How many audio segments it fetched.
    pub segments: usize,
    /// The size of each message that described the room or a change to it.
    pub change_bytes: Vec<usize>,
    /// One sample for each burst of probes.
    pub offsets: Vec<OffsetSample>,
    /// Whether its clock was still synchronized at the end.
    pub has_clock: bool,
}

/// A phone's estimate of shared time at one instant.
pub(super) struct OffsetSample {
    pub at: Instant,
    /// Shared time minus the machine's clock.
    pub offset_ns: i64,
}

/// The result of one time probe. The fastest probe sorts first.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Probe {
    round_trip_ns: i64,
    offset_ns: i64,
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

    /// Arrives after a delay, logs in, and listens until the party ends.
    pub async fn run_as_guest(mut self, arrives_after: Duration) -> Observations {
        sleep(arrives_after).await;

        let mut seen = Observations::default();
        match timeout_at(self.party.until, self.enter(&mut seen)).await {
            Ok(Ok(_idle_connections)) => self.listen(&mut seen).await,
            Ok(Err(error)) => eprintln!("{} did not get in: {error:#}", self.name),
            Err(_) => eprintln!("{} was still waiting at the end", self.name),
        }
        seen
    }

    /// Listens until the party ends, without loading the page or logging in.
    pub async fn run_as_control(self) -> Observations {
        let mut seen = Observations::default();
        self.listen(&mut seen).await;
        seen
    }

    /// Loads the page and logs in. Returns the connections, which a browser would keep open.
    async fn enter(&mut self, seen: &mut Observations) -> anyhow::Result<[Http; CONNECTIONS]> {
        let began = Instant::now();
        let party = &self.party;

        let no_token = "";
        let mut pool =
            [(); CONNECTIONS].map(|()| Http::new(&self.world, &party.nodes[0], no_token));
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

        let answer = answer?;
        self.token = answer["login"]["access_token"].as_str().context("no token")?.to_owned();
        seen.entered_after = Some(began.elapsed());
        Ok(pool)
    }

    /// Listens until the party ends, and moves to the next node after a failure.
    async fn listen(&self, seen: &mut Observations) {
        let mut fetched = BTreeSet::new();
        let mut probes = VecDeque::new();

        for node in self.party.nodes.iter().cycle() {
            let (want, wanted) = unbounded_channel();
            let listening = async {
                tokio::try_join!(
                    self.follow(node, want, &mut seen.change_bytes),
                    self.fetch(node, wanted, &mut fetched, &mut seen.segments),
                    self.probe(node, &mut probes, &mut seen.offsets),
                )
            };
            // The three loops end only with an error, which is the cue to try the next node.
            if timeout_at(self.party.until, listening).await.is_err() {
                break;
            }
            sleep(RETRY_AFTER).await;
        }

        seen.has_clock = seen.offsets.last().is_some_and(|last| last.at.elapsed() < CLOCK_LASTS);
    }

    /// Opens a WebSocket, and waits for the node's welcome.
    async fn socket(&self, node: &str, path: &str) -> anyhow::Result<WebSocket> {
        let hello = json!({"type": "hello", "version": 1, "room": self.party.room, "token": self.token, "user": self.name, "changes": true});
        let opening = async {
            let mut socket = WebSocket::open(&self.world, node, path).await?;
            socket.send(&hello).await?;
            socket.until("welcome").await.map(|_| socket)
        };
        timeout(SILENCE_TIMEOUT, opening).await?
    }

    /// Follows the room. Sends its tracks to `want`, and records the sizes of its messages.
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
            for track in
                spans.into_iter().flatten().filter_map(|span| span["song"]["track"].as_str())
            {
                want.send(track.to_owned())?;
            }
        }
    }

    /// Fetches all segments of each wanted track, once.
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
            let manifest_json = http.get(&format!("{path}/manifest.json")).await?;
            let manifest: Value = serde_json::from_slice(&manifest_json)?;
            let listed = manifest["segments"].as_array().context("no segments")?;

            for (index, segment) in listed.iter().enumerate() {
                let hash = segment["hash"].as_str().context("no hash")?;
                http.get(&format!("{path}/{index}/{hash}")).await?;
                *segments += 1;
            }
            fetched.insert(track);
        }
        Ok(())
    }

    /// Probes the node's clock in bursts. `probes` holds the most recent results, newest first.
    async fn probe(
        &self,
        node: &str,
        probes: &mut VecDeque<Probe>,
        offsets: &mut Vec<OffsetSample>,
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
                // A reply without an error bound is unusable.
                stamp("bound_ns")?;
                let up_ns = stamp("received_ns")? - sent_ns;
                probes.push_front(Probe {
                    round_trip_ns: up_ns + down_ns,
                    offset_ns: (up_ns - down_ns) / 2,
                });
            }

            probes.truncate(PROBES_KEPT);
            if let Some(fastest) = probes.iter().min() {
                offsets.push(OffsetSample { at: Instant::now(), offset_ns: fastest.offset_ns });
            }

            socket.send(&json!({"type": "report", "device": "phone", "state": "playing"})).await?;
            let pause = if offsets.len() < QUICK_BURSTS { QUICK_BURST_EVERY } else { BURST_EVERY };
            sleep(pause).await;
        }
    }
}
