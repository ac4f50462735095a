//! A socket's messages on an upgraded connection.

use std::time::Duration;

use bytes::Bytes;
use futures_util::{SinkExt, StreamExt};
use hyper::upgrade::Upgraded;
use hyper_util::rt::TokioIo;
use jam_engine::error::api_error::ApiError;
use tokio::time::{Instant, timeout_at};
use tokio_tungstenite::WebSocketStream;
use tokio_tungstenite::tungstenite::protocol::frame::Frame;
use tokio_tungstenite::tungstenite::protocol::frame::coding::{Data, OpCode};
use tokio_tungstenite::tungstenite::protocol::{Role, WebSocketConfig};
use tokio_tungstenite::tungstenite::{Error, Message};

use super::transport::{BUFFER_BYTES, End, SILENCE_TIMEOUT, message_too_long};
use crate::MESSAGE_BYTES_MAX;

const PING_EVERY: Duration = Duration::from_secs(10);
const READ_BUFFER_BYTES: usize = 512;

pub struct WebSocket {
    stream: WebSocketStream<TokioIo<Upgraded>>,
    heard: Instant,
    pinged: Instant,
}

impl WebSocket {
    pub async fn new(upgraded: Upgraded) -> Self {
        let config = WebSocketConfig::default()
            .read_buffer_size(READ_BUFFER_BYTES)
            .write_buffer_size(0)
            .max_write_buffer_size(2 * BUFFER_BYTES)
            .max_message_size(Some(MESSAGE_BYTES_MAX))
            .max_frame_size(Some(MESSAGE_BYTES_MAX));
        let stream =
            WebSocketStream::from_raw_socket(TokioIo::new(upgraded), Role::Server, Some(config));
        Self { stream: stream.await, heard: Instant::now(), pinged: Instant::now() }
    }

    /// The next message. Nothing is lost if this is cancelled.
    pub async fn receive(&mut self) -> Result<Bytes, End> {
        loop {
            match timeout_at(self.heard + SILENCE_TIMEOUT, self.stream.next()).await {
                Ok(Some(Ok(Message::Text(text)))) => {
                    self.heard = Instant::now();
                    return Ok(text.into());
                }
                Ok(Some(Ok(Message::Binary(_)))) => {
                    return Err(ApiError::bad_request("a message must be JSON text").into());
                }
                Ok(Some(Err(Error::Capacity(_)))) => return Err(message_too_long().into()),
                Ok(Some(Ok(_))) => self.heard = Instant::now(),
                Ok(Some(Err(_)) | None) | Err(_) => return Err(End::Gone),
            }
        }
    }

    /// A long message goes in fragments, so that no socket keeps a larger buffer.
    pub async fn send(&mut self, mut json: Bytes) -> Result<(), End> {
        let mut kind = Data::Text;
        while !json.is_empty() {
            let fragment = json.split_to(json.len().min(BUFFER_BYTES));
            let frame = Frame::message(fragment, OpCode::Data(kind), json.is_empty());
            self.stream.send(Message::Frame(frame)).await.map_err(|_| End::Gone)?;
            kind = Data::Continue;
        }
        if self.pinged.elapsed() >= PING_EVERY && self.heard.elapsed() >= PING_EVERY {
            self.pinged = Instant::now();
            self.stream.send(Message::Ping(Bytes::new())).await.map_err(|_| End::Gone)?;
        }
        Ok(())
    }

    pub async fn close(&mut self) {
        // The connection ends either way.
        let _ = self.stream.close(None).await;
    }
}
