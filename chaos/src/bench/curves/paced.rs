//! Writes at a fixed rate, while something else is measured.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use tokio::task::JoinSet;
use tokio::time::{Instant, interval_at};

use super::load::{Client, Script, Seeks};

/// Clients that write until they are stopped.
pub(super) struct Paced {
    writers: JoinSet<anyhow::Result<(Client, Vec<f64>)>>,
    is_stopped: Arc<AtomicBool>,
    began: Instant,
}

/// The result of the writes.
pub(super) struct Written {
    pub secs: f64,
    /// The latency of each write, in rising order. Writes start all the time, so the last is the
    /// longest pause.
    pub taken_ms: Vec<f64>,
}

impl Written {
    pub fn per_sec(&self) -> f64 {
        self.taken_ms.len() as f64 / self.secs
    }
}

impl Paced {
    /// Takes the clients. Together they send `per_sec` seeks a second, evenly spaced, and catch up
    /// after a pause.
    pub fn start(clients: &mut Vec<Client>, rooms: &Arc<[String]>, per_sec: u32) -> Self {
        let stride = clients.len();
        let gap = Duration::from_secs(1) / per_sec;
        let mut paced =
            Self { writers: JoinSet::new(), is_stopped: Arc::default(), began: Instant::now() };

        for (at, mut client) in clients.drain(..).enumerate() {
            let mut ticks = interval_at(paced.began + gap * at as u32, gap * stride as u32);
            let mut script = Seeks { rooms: rooms.clone(), at, stride };
            let is_stopped = paced.is_stopped.clone();
            paced.writers.spawn(async move {
                let mut taken_ms = Vec::new();
                while !is_stopped.load(Ordering::Relaxed) {
                    ticks.tick().await;
                    let (room, kind) = script.next(None);
                    let sent = Instant::now();
                    client.submit(room, kind).await?;
                    taken_ms.push(sent.elapsed().as_secs_f64() * 1e3);
                }
                Ok((client, taken_ms))
            });
        }
        paced
    }

    /// Stops the writes, and returns the clients to `clients`.
    pub async fn stop(mut self, clients: &mut Vec<Client>) -> anyhow::Result<Written> {
        self.is_stopped.store(true, Ordering::Relaxed);

        let mut taken_ms: Vec<f64> = Vec::new();
        while let Some(ended) = self.writers.join_next().await {
            let (client, taken) = ended??;
            clients.push(client);
            taken_ms.extend(taken);
        }

        taken_ms.sort_unstable_by(f64::total_cmp);
        Ok(Written { secs: self.began.elapsed().as_secs_f64(), taken_ms })
    }
}
