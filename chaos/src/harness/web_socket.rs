//! A page's WebSocket without a browser, for tests, simulations and benchmarks of the web API.

use anyhow::{Context, bail};
use futures_util::{SinkExt, StreamExt};
use jam_world::{Stream, World};
use serde_json::{Value, json};
use tokio_tungstenite::tungstenite::Message;
use tokio_tungstenite::tungstenite::protocol::WebSocketConfig;
use tokio_tungstenite::{WebSocketStream, client_async_with_config};

/// Thousands of them are open in a benchmark.
const READ_BUFFER_BYTES: usize = 8 << 10;

/// One socket.
pub struct WebSocket(WebSocketStream<Stream>);

impl WebSocket {
    /// Opens `/web/room` or `/web/time` at `HOST:PORT`, and says nothing yet.
    pub async fn open(world: &World, address: &str, path: &str) -> anyhow::Result<Self> {
        let stream = jam_link::open(world.net.clone(), address.to_owned()).await?;
        let config = WebSocketConfig::default().read_buffer_size(READ_BUFFER_BYTES);
        // A node answers only to names that it knows, and a simulated one does not know its
        // machine's.
        let url = format!("ws://localhost{path}");
        Ok(Self(client_async_with_config(url, stream, Some(config)).await?.0))
    }

    /// Sends the first message. Without a token one goes by the name `user`.
    pub async fn hello(mut self, room: &str, token: &str, user: &str) -> anyhow::Result<Self> {
        let hello =
            json!({"type": "hello", "version": 1, "room": room, "token": token, "user": user});
        self.send(&hello).await?;
        Ok(self)
    }

    /// Sends a message.
    pub async fn send(&mut self, message: &Value) -> anyhow::Result<()> {
        Ok(self.0.send(Message::text(message.to_string())).await?)
    }

    /// The next message, as it came.
    pub async fn text(&mut self) -> anyhow::Result<String> {
        loop {
            if let Message::Text(text) = self.0.next().await.context("the node ended it")?? {
                return Ok(text.as_str().to_owned());
            }
        }
    }

    /// The next message.
    pub async fn next(&mut self) -> anyhow::Result<Value> {
        Ok(serde_json::from_str(&self.text().await?)?)
    }

    /// The next message of a type. A `bye` before it is an error.
    pub async fn until(&mut self, kind: &str) -> anyhow::Result<Value> {
        loop {
            match self.next().await? {
                message if message["type"] == kind => return Ok(message),
                message if message["type"] == "bye" => bail!("{}", message["error"]),
                _ => {}
            }
        }
    }
}
