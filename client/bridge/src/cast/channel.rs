//! The connection to a Cast device. A task of its own keeps it alive between requests.

use std::io::{self, ErrorKind};
use std::time::Duration;

use futures_util::StreamExt;
use serde_json::{Value, json};
use tokio::io::{AsyncRead, AsyncWrite, AsyncWriteExt};
use tokio::sync::mpsc;
use tokio::task::JoinSet;
use tokio::time::{MissedTickBehavior, interval, timeout};
use tokio_util::codec::LengthDelimitedCodec;

use super::message::{self, DEVICE, Envelope, Event, HEARTBEAT, Incoming};
use crate::access::TIMEOUT;

/// Devices hang up on a sender that is silent.
const PING_INTERVAL: Duration = Duration::from_secs(5);
/// Far more messages than a device sends between two polls.
const QUEUE_LENGTH: usize = 256;

/// Dropping it closes the connection.
pub(crate) struct Channel {
    outgoing: mpsc::Sender<Envelope>,
    incoming: mpsc::Receiver<Incoming>,
    _task: JoinSet<()>,
}

impl Channel {
    pub fn new(socket: impl AsyncRead + AsyncWrite + Send + Unpin + 'static) -> Self {
        let (outgoing, to_send) = mpsc::channel(QUEUE_LENGTH);
        let (received, incoming) = mpsc::channel(QUEUE_LENGTH);
        let mut task = JoinSet::new();
        task.spawn(async move {
            if let Err(error) = exchange(socket, to_send, received).await {
                tracing::debug!(%error, "a Cast device's connection ended");
            }
        });
        Self { outgoing, incoming, _task: task }
    }

    pub fn send(&self, destination: &str, namespace: &str, payload: &Value) -> io::Result<()> {
        let envelope = Envelope::new(destination, namespace, payload);
        self.outgoing.try_send(envelope).map_err(|_| ErrorKind::NotConnected.into())
    }

    /// The next message other than a ping. It may be cancelled without a loss.
    pub async fn receive(&mut self) -> io::Result<Incoming> {
        self.incoming.recv().await.ok_or_else(|| ErrorKind::NotConnected.into())
    }
}

/// Passes messages on in both directions, and exchanges pings, until either side closes.
async fn exchange(
    socket: impl AsyncRead + AsyncWrite + Unpin,
    mut to_send: mpsc::Receiver<Envelope>,
    received: mpsc::Sender<Incoming>,
) -> io::Result<()> {
    let mut frames =
        LengthDelimitedCodec::builder().max_frame_length(message::BYTES_MAX).new_read(socket);
    let mut pings = interval(PING_INTERVAL);
    pings.set_missed_tick_behavior(MissedTickBehavior::Delay);
    // The first message must be the sender's `CONNECT`.
    pings.reset();

    loop {
        let envelope = tokio::select! {
            Some(envelope) = to_send.recv() => envelope,
            _ = pings.tick() => Envelope::new(DEVICE, HEARTBEAT, &json!({"type": "PING"})),
            frame = frames.next() => {
                let Some(frame) = frame.transpose()? else { return Ok(()) };
                let Some(message) = Incoming::parse(&frame) else { continue };
                match message.event {
                    Event::Ping => Envelope::new(DEVICE, HEARTBEAT, &json!({"type": "PONG"})),
                    Event::Close if message.source == DEVICE => return Ok(()),
                    _ => {
                        received.try_send(message).map_err(io::Error::other)?;
                        continue;
                    }
                }
            }
        };

        let socket = frames.get_mut();
        timeout(TIMEOUT, socket.write_all(&envelope.to_frame())).await??;
        timeout(TIMEOUT, socket.flush()).await??;
    }
}
