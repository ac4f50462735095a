//! The leader fetches each station that a room hears, and relays it as live sound.
//!
//! The stations follow from the replicated state, and chunks are numbered by shared time. So a new
//! leader takes over by starting them again, and a station that is held or over is disconnected by
//! dropping its task.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use jam_engine::error::api_error::ApiError;
use jam_engine::time::leader_jobs::{Job, Leader, Needs};
use jam_fetch::Fetcher;
use jam_proto::error_code::ErrorCode;
use jam_proto::ids::{EntryId, RoomCode};
use jam_proto::live::{Kind, Station};
use jam_proto::phrase::Phrased;
use jam_sender::{Encoder, POLL_INTERVAL, Sender};
use tokio::task::JoinSet;
use tokio::time::{Instant, sleep};

use crate::changes::Changes;
use crate::live::addresses::Addresses;
use crate::live::relay::Relay;
use crate::live::station_client::connect::connect;
use crate::live::station_client::history::History;
use crate::live::station_client::problem::Problem;
use crate::live::station_client::receive::receive;
use crate::live::watchdog::reconnecting;

const INTERVAL: Duration = Duration::from_millis(500);
/// This leaves time for all addresses of a list.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(20);
/// How long a station that has not played yet is retried, whatever it answers. It has passed its
/// trial, and a host that limits its rate may refuse the connection that follows with a web page.
/// This outlasts the 20 s after which an alarm that nobody has heard is reported. A station that
/// ended earlier would look like an alarm that was turned off.
const GRACE: Duration = Duration::from_secs(30);
const RETRY_PAUSE_MIN: Duration = Duration::from_millis(500);
/// A connection that has lasted this long also resets the pause.
const RETRY_PAUSE_MAX: Duration = Duration::from_secs(8);

pub struct FetchStations {
    fetching: Fetching,
    /// Dropping a set ends its one task.
    running: BTreeMap<(RoomCode, EntryId), JoinSet<()>>,
}

/// What the task of each station needs.
#[derive(Clone)]
struct Fetching {
    changes: Changes,
    fetcher: Fetcher,
    addresses: Addresses,
    relay: Arc<Relay>,
}

impl FetchStations {
    pub fn new(
        changes: Changes,
        fetcher: Fetcher,
        addresses: Addresses,
        relay: Arc<Relay>,
    ) -> Self {
        Self { fetching: Fetching { changes, fetcher, addresses, relay }, running: BTreeMap::new() }
    }
}

impl Job for FetchStations {
    const NEEDS: Needs = Needs::Clock;

    fn interval(&self) -> Duration {
        INTERVAL
    }

    fn clean_up(&mut self) {
        if self.fetching.changes.clock.leads_in().is_none() {
            self.running.clear();
        }
    }

    async fn run(&mut self, leader: &Leader) {
        let mut before = std::mem::take(&mut self.running);
        for station in leader.group.read(|state| state.live().stations_to_fetch(state.core())) {
            let key = (station.room.clone(), station.stream);
            let task = before.remove(&key).unwrap_or_else(|| {
                let mut task = JoinSet::new();
                task.spawn(self.fetching.clone().play(station));
                task
            });
            self.running.insert(key, task);
        }
    }
}

impl Fetching {
    async fn play(self, station: Station) {
        let sender = Sender::new(Kind::Station, station.delay_ms);
        let problem = tokio::select! {
                    problem = self.stay_connected(&station, &sender) => problem,
                    Err(error) = self.publish(&station, &sender) => Phrased::other(error),
        };
        tracing::info!(
            stream = station.stream.0,
            problem = problem.english,
            "a station can't be played"
        );
        self.relay.fail(&station.room, station.stream, &problem).await;
    }

    /// Reconnects until there is a problem that a new connection would not solve, and returns it.
    /// Once a station has played, any failure may be temporary: servers answer with 404 while their
    /// source reconnects. The watchdog ends a station that stays silent.
    async fn stay_connected(&self, station: &Station, sender: &Sender) -> Phrased {
        let url = match self.url_of(station).await {
            Ok(url) => url,
            Err(lost) => return lost.into(),
        };

        let started = Instant::now();
        let mut history = History::default();
        let mut pause = RETRY_PAUSE_MIN;
        loop {
            let began = Instant::now();
            let connected = connect(&self.fetcher, &url, CONNECT_TIMEOUT, &history.failures).await;
            let problem = match connected {
                Ok(stream) => receive(stream, sender, &mut history).await,
                Err(problem) => problem,
            };

            let may_give_up = sender.written_frames() == 0 && started.elapsed() >= GRACE;
            match problem {
                Problem::Permanent(why) if may_give_up => return why,
                Problem::Permanent(why) | Problem::Temporary(why) => {
                    tracing::debug!(
                        stream = station.stream.0,
                        why = why.english,
                        "reconnecting to a station"
                    );
                    self.relay.report(&station.room, station.stream, &reconnecting(why));
                }
            }

            if began.elapsed() > RETRY_PAUSE_MAX {
                pause = RETRY_PAUSE_MIN;
            }
            sleep(pause).await;
            pause = RETRY_PAUSE_MAX.min(pause * 2);
        }
    }

    /// Decrypts the station's address. A new leader may have to wait for the key.
    async fn url_of(&self, station: &Station) -> Result<String, ApiError> {
        loop {
            match self.addresses.open(&station.address).await {
                Err(error) if error.code() != ErrorCode::FetchFailed => {
                    sleep(RETRY_PAUSE_MIN).await
                }
                opened => return opened,
            }
        }
    }

    /// Encodes the station's sound and passes it to the relay. Returns only with an error. Gaps are
    /// left out, so that the watchdog notices a station without sound.
    async fn publish(&self, station: &Station, sender: &Sender) -> anyhow::Result<()> {
        let Changes { world, clock, .. } = &self.changes;
        let mut encoder = Encoder::new()?;
        loop {
            sleep(POLL_INTERVAL).await;
            let sound = sender.poll(clock.epoch(), clock.now());
            let Some(sound) = sound.filter(|sound| !sound.is_gap()) else { continue };

            let encode = move || encoder.encode(&sound).map(|chunk| (encoder, chunk));
            let (returned, chunk) = world.blocking(encode).await??;
            encoder = returned;

            // A chunk is refused if the stream has just ended, or this node has lost its clock. The
            // job then drops this task.
            if let Err(error) = self.relay.publish(&station.room, station.stream, chunk) {
                tracing::debug!(stream = station.stream.0, ?error, "a station's chunk was refused");
            }
        }
    }
}
