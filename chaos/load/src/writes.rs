//! Loads of unary calls.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use serde_json::{Value, json};
use tokio::task::JoinSet;
use tokio::time::{sleep, timeout};

use crate::grpc::{Call, Client};
use crate::template::Request;
use crate::timing::{Size, Tally, monotonic_ns, seconds};

const RETRY_PAUSE: Duration = Duration::from_millis(5);

#[derive(clap::Args)]
pub(crate) struct ClosedLoop {
    #[command(flatten)]
    call: Call,
    #[command(flatten)]
    size: Size,
    /// The number of the first client
    #[arg(long, default_value_t = 0)]
    salt: usize,
    /// Stop after this many requests of all clients together
    #[arg(long)]
    count: Option<u64>,
}

impl ClosedLoop {
    /// Lets each client write, one call at a time, until the time is up or `count` calls are sent.
    /// Returns their figures.
    pub async fn run(self) -> anyhow::Result<Value> {
        let connections = self.call.connect_all(self.size.clients).await?;
        let window = self.size.start();
        let started = Instant::now();
        let sent = Arc::new(AtomicU64::new(0));

        let mut clients = JoinSet::new();
        for (client, mut connection) in (self.salt..).zip(connections) {
            let call = self.call.clone();
            let sent = sent.clone();
            clients.spawn(async move {
                let mut tally = Tally::default();
                let may_send =
                    || self.count.is_none_or(|count| sent.fetch_add(1, Ordering::Relaxed) < count);
                for number in (0..).take_while(|_| window.is_open() && may_send()) {
                    let message = Request { client, number, is_marked: false }.encode(&call.fields);
                    let began = Instant::now();
                    let bytes = message.len();
                    match connection.unary(&call.path, message).await {
                        Ok(()) => tally.succeed(window, began, bytes),
                        Err(status) => tally.fail(status.message()).await,
                    }
                }
                tally
            });
        }

        let tallies = clients.join_all().await;
        Ok(Tally::report(tallies, self.size.secs.min(started.elapsed()), "ms"))
    }
}

#[derive(Clone, clap::Args)]
pub(crate) struct Retrying {
    #[command(flatten)]
    call: Call,
    /// How many write
    #[arg(long, default_value_t = 8)]
    workers: usize,
    /// The number of the first writer
    #[arg(long, default_value_t = 0)]
    salt: usize,
    /// An attempt fails after this time
    #[arg(long, default_value_t = 100)]
    timeout_ms: u64,
    /// After each acknowledged write
    #[arg(long, default_value_t = 5)]
    pause_ms: u64,
    /// How long to write
    #[arg(long, default_value = "10", value_parser = seconds)]
    secs: Duration,
}

impl Retrying {
    /// For each writer, when its successful attempts began and ended.
    pub async fn run(self) -> Value {
        let until = Instant::now() + self.secs;
        let writers: JoinSet<_> =
            (0..self.workers).map(|writer| self.clone().write(writer, until)).collect();
        let acks = writers.join_all().await;
        json!({"acks": acks})
    }

    /// Writes until the deadline, and moves to the next server after each failure. Returns the
    /// start and the end of each acknowledged write, in monotonic ns.
    async fn write(self, writer: usize, until: Instant) -> Vec<(u64, u64)> {
        let limit = Duration::from_millis(self.timeout_ms);
        let mut servers: Vec<_> =
            self.call.addrs.iter().map(|address| Client::lazy(*address, limit)).collect();
        let mut server = writer % servers.len();

        let mut acks = Vec::new();
        while Instant::now() < until {
            let request =
                Request { client: self.salt + writer, number: acks.len(), is_marked: false };
            let began_ns = monotonic_ns();
            let attempt = servers[server].unary(&self.call.path, request.encode(&self.call.fields));
            if let Ok(Ok(())) = timeout(limit, attempt).await {
                acks.push((began_ns, monotonic_ns()));
                sleep(Duration::from_millis(self.pause_ms)).await;
            } else {
                server = (server + 1) % servers.len();
                sleep(RETRY_PAUSE).await;
            }
        }
        acks
    }
}
