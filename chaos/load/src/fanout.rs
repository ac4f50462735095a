//! One publisher and many subscribers, over gRPC or NATS.

use std::net::SocketAddr;
use std::num::NonZeroU32;
use std::sync::Arc;
use std::time::Duration;

use anyhow::{Context, Result, bail, ensure};
use http::uri::PathAndQuery;
use serde_json::Value;
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::TcpStream;
use tokio::time::{Interval, interval, timeout};

use crate::deliveries::Deliveries;
use crate::grpc::Call;
use crate::template::{Field, Request, marker};
use crate::upgraded::Upgraded;

const SUBSCRIBE_TIMEOUT: Duration = Duration::from_secs(60);

#[derive(clap::Args)]
struct Plan {
    /// Subscribers, each with a connection of its own
    #[arg(long, default_value_t = 1)]
    subs: usize,
    /// Events that are measured
    #[arg(long, default_value_t = 100)]
    events: usize,
    /// Events before those
    #[arg(long, default_value_t = 10)]
    skip: usize,
    /// Events a second
    #[arg(long, default_value = "10")]
    rate: NonZeroU32,
}

impl Plan {
    fn total(&self) -> usize {
        self.skip + self.events
    }

    fn ticks(&self) -> Interval {
        interval(Duration::from_secs(1) / self.rate.get())
    }
}

#[derive(clap::Args)]
pub(crate) struct Watchers {
    #[command(flatten)]
    write: Call,
    #[command(flatten)]
    plan: Plan,
    /// The method that watchers call. Its first message confirms the watch
    #[arg(long)]
    stream_path: PathAndQuery,
    /// A field of their request, as for --field
    #[arg(long)]
    stream_field: Vec<Field>,
    /// Keep the request stream open
    #[arg(long)]
    bidi: bool,
    /// Watch over an upgraded HTTP/1.1 connection, as `jam join` does
    #[arg(long)]
    upgrade: bool,
    /// The server that is written to, counted from 0
    #[arg(long, default_value_t = 0)]
    publish_to: usize,
}

impl Watchers {
    /// Opens the watches, sends marked writes at the planned rate, and reports how they were
    /// delivered.
    pub async fn run(self) -> Result<Value> {
        let deliveries = Arc::new(Deliveries::new(self.plan.subs, self.plan.total()));
        for client in 0..self.plan.subs {
            timeout(SUBSCRIBE_TIMEOUT, self.watch(client, deliveries.clone())).await??;
        }

        let mut writer = self.write.connect(self.publish_to).await?;
        let mut ticks = self.plan.ticks();
        let mut errors = 0_u32;
        for number in 0..self.plan.total() {
            ticks.tick().await;
            let message = Request { client: 0, number, is_marked: true }.encode(&self.write.fields);
            deliveries.sending(number);
            if writer.unary(&self.write.path, message).await.is_err() {
                errors += 1;
            }
        }

        let mut report = deliveries.report(self.plan.skip).await;
        report["errors"] = errors.into();
        Ok(report)
    }

    /// Opens one client's watch and waits for its first message. A background task then records all
    /// deliveries.
    async fn watch(&self, client: usize, deliveries: Arc<Deliveries>) -> Result<()> {
        let request = Request { client, ..Request::default() }.encode(&self.stream_field);
        if self.upgrade {
            let address = self.write.addrs[client % self.write.addrs.len()];
            let mut stream = Upgraded::call(address, &self.stream_path, &request).await?;
            stream.message().await?;
            // A watcher that fails shows as lost events.
            tokio::spawn(async move {
                while let Ok(message) = stream.message().await {
                    deliveries.received(message);
                }
            });
            return Ok(());
        }

        let mut connection = self.write.connect(client).await?;
        let mut stream = connection.stream(&self.stream_path, request, self.bidi).await?;
        stream.message().await?.context("the server ended a watch at once")?;
        tokio::spawn(async move {
            while let Ok(Some(message)) = stream.message().await {
                deliveries.received(&message);
            }
            drop(connection);
        });
        Ok(())
    }
}

#[derive(clap::Args)]
pub(crate) struct Subscribers {
    /// The server
    #[arg(long, value_name = "IP:PORT")]
    addr: SocketAddr,
    #[command(flatten)]
    plan: Plan,
    /// The size of an event
    #[arg(long, default_value_t = 256)]
    bytes: u16,
}

impl Subscribers {
    /// Subscribes to a NATS subject, publishes marked messages at the planned rate, and reports how
    /// they were delivered.
    pub async fn run(self) -> Result<Value> {
        let deliveries = Arc::new(Deliveries::new(self.plan.subs, self.plan.total()));
        for _ in 0..self.plan.subs {
            let mut socket = self.connect().await?;
            let deliveries = deliveries.clone();
            socket.write_all(b"SUB room 1\r\nPING\r\n").await?;
            timeout(SUBSCRIBE_TIMEOUT, read_until_pong(&mut socket, &deliveries)).await??;
            // No second PONG comes. A subscriber that fails shows as lost events.
            tokio::spawn(async move { read_until_pong(&mut socket, &deliveries).await });
        }

        let mut publisher = self.connect().await?;
        let mut ticks = self.plan.ticks();
        for number in 0..self.plan.total() {
            ticks.tick().await;
            let payload = format!("{:x<1$}", marker(number), usize::from(self.bytes));
            let message = format!("PUB room {}\r\n{payload}\r\n", payload.len());
            deliveries.sending(number);
            publisher.write_all(message.as_bytes()).await?;
        }

        Ok(deliveries.report(self.plan.skip).await)
    }

    async fn connect(&self) -> Result<BufReader<TcpStream>> {
        let mut socket = TcpStream::connect(self.addr).await?;
        socket.set_nodelay(true)?;
        socket.write_all(b"CONNECT {\"verbose\":false,\"pedantic\":false}\r\n").await?;
        Ok(BufReader::new(socket))
    }
}

/// Reads the NATS protocol and records each message, until the server sends `PONG`.
async fn read_until_pong(socket: &mut BufReader<TcpStream>, deliveries: &Deliveries) -> Result<()> {
    let mut line = String::new();
    let mut payload = Vec::new();
    loop {
        line.clear();
        ensure!(socket.read_line(&mut line).await? > 0, "NATS closed the connection");

        let mut words = line.split_ascii_whitespace();
        match (words.next(), words.next_back()) {
            (Some("MSG"), Some(length)) => {
                payload.resize(usize::from(length.parse::<u16>()?) + "\r\n".len(), 0);
                socket.read_exact(&mut payload).await?;
                deliveries.received(&payload);
            }
            (Some("PING"), _) => socket.write_all(b"PONG\r\n").await?,
            (Some("PONG"), _) => return Ok(()),
            (Some("-ERR"), _) => bail!("NATS answered {line}"),
            _ => {}
        }
    }
}
