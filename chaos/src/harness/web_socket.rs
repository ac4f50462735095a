//! A page's WebSocket without a browser, for tests, simulations and benchmarks of the web API.

use anyhow::{Context, bail};
use futures_util::{SinkExt, StreamExt};
use jam_world::{Stream, World};
use serde_json::{Value, json};
use tokio_tungstenite::tungstenite::Message;
use tokio_tungstenite::tungstenite::protocol::WebSocketConfig;
use tokio_tungstenite::{WebSocketStream, client_async_with_config};

/// The buffer is small because a benchmark opens thousands of sockets.
const READ_BUFFER_BYTES: usize = 8 << 10;

/// One WebSocket to a node.
pub struct WebSocket(WebSocketStream<Stream>);

impl WebSocket {
    /// Opens `/web/room` or `/web/time` at `HOST:PORT`, without sending a message yet.
    pub async fn open(world: &World, address: &str, path: &str) -> anyhow::Result<Self> {
        let stream = jam_link::open(world.net.clone(), address.to_owned()).await?;
        let config = WebSocketConfig::default().read_buffer_size(READ_BUFFER_BYTES);
        // A node answers only to host names that it knows, and a simulated node does not know its
        // machine's name.
        let url = format!("ws://localhost{path}");
        let (socket, _response) = client_async_with_config(url, stream, Some(config)).await?;
        Ok(Self(socket))
    }

    /// Sends the first message. Without a token, the client goes by the name `user`.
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

    /// The next text message, unparsed.
    pub async fn text(&mut self) -> anyhow::Result<String> {
        loop {
            let message = self.0.next().await.context("the node ended it")??;
            if let Message::Text(text) = message {
                return Ok(text.as_str().to_owned());
            }
        }
    }

    /// The next message, parsed as JSON.
    pub async fn next(&mut self) -> anyhow::Result<Value> {
        let text = self.text().await?;
        Ok(serde_json::from_str(&text)?)
    }

    /// Skips to the next message of a type, and returns it. A `bye` before it is an error.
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
