//! The listener's end of an upgraded call.

use std::io::{self, Cursor};
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use std::time::Duration;

use bytes::Bytes;
use futures_util::future::{BoxFuture, Fuse};
use futures_util::stream::{self, BoxStream};
use futures_util::{FutureExt, StreamExt, TryStreamExt};
use http::request::Parts;
use http::{HeaderValue, Request, Response, StatusCode, header};
use http_body::Frame;
use http_body_util::{BodyExt, StreamBody};
use jam_proto::error_code::METADATA_KEY;
use jam_world::{Stream, World};
use tokio::io::{AsyncReadExt, AsyncWriteExt, Chain, ReadHalf, WriteHalf, split};
use tokio::time::{sleep, timeout};
use tonic::Status;
use tonic::body::Body;

use super::PROTOCOL;
use super::frames::{self, END, Frames, Head};
use crate::dial::open_within;
use crate::{Address, NoAnswer, Options};

/// A proxy may lose the request, or the messages that follow it.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(3);
const ALIVE_EVERY: Duration = Duration::from_secs(10);
const HEAD_BYTES_MAX: usize = 16 << 10;
/// The snapshot of a room has up to 10,000 entries of 1 KiB.
const MESSAGE_BYTES_MAX: usize = 64 << 20;

/// The encoded messages of a request.
type Messages = BoxStream<'static, Result<Bytes, Status>>;

/// A new connection to a node, for one call.
pub struct Upgradable {
    connection: Stream,
    address: Address,
}

/// A call that was not upgraded, and had no effect.
#[derive(Debug)]
pub struct Declined {
    /// The whole request, to be sent over HTTP/2.
    pub request: Request<Body>,
    /// False if a node refused this caller. True for a proxy that only passes
    /// gRPC.
    pub is_unsupported: bool,
}

impl Upgradable {
    /// Connects within [`Options::connect_timeout`].
    ///
    /// # Errors
    /// If no connection was made.
    pub async fn connect(
        world: &World,
        address: &Address,
        options: Options,
    ) -> Result<Self, NoAnswer> {
        let opened = open_within(world.net.clone(), address.to_string(), options.connect_timeout);
        match opened.await {
            Ok(connection) => Ok(Self { connection, address: address.clone() }),
            Err(error) => Err(NoAnswer::of(address.clone(), &error)),
        }
    }

    #[cfg(test)]
    pub(super) fn over(connection: Stream) -> Self {
        Self { connection, address: Address::parse("node:1").expect("an address") }
    }

    /// Makes a call that the node answers without further messages. No task runs for it: the
    /// request's messages are sent only while the response's body is polled.
    ///
    /// # Errors
    /// If the other end did not accept the upgrade.
    pub async fn call(mut self, request: Request<Body>) -> Result<Response<Body>, Box<Declined>> {
        let (parts, body) = request.into_parts();

        // The messages that are ready go out with the request's head. They are kept in case the
        // upgrade is declined.
        let mut messages = body.into_data_stream().fuse();
        let mut sent = Vec::new();
        while let Some(Some(message)) = messages.next().now_or_never() {
            sent.push(message);
        }

        let mut opening = self.head(&parts);
        // A failed message has no bytes to send. Its error stays in `sent`.
        for message in sent.iter().flatten() {
            opening.extend_from_slice(message);
        }
        let has_ended = messages.is_done();
        if has_ended {
            opening.extend(END);
        }

        let is_unsupported = match timeout(ANSWER_TIMEOUT, self.open(&opening)).await {
            Ok(Ok((
                Head::Complete { bytes, status: StatusCode::SWITCHING_PROTOCOLS, .. },
                received,
            ))) => {
                let rest = (!has_ended).then(|| messages.boxed());
                return Ok(Response::new(Answer::body(self.connection, &received[bytes..], rest)));
            }
            Ok(Ok((Head::Complete { headers, .. }, _))) => !headers.contains_key(METADATA_KEY),
            _ => true,
        };

        let body = StreamBody::new(stream::iter(sent).chain(messages).map_ok(Frame::data));
        let request = Request::from_parts(parts, Body::new(body));
        Err(Box::new(Declined { request, is_unsupported }))
    }

    fn head(&self, parts: &Parts) -> Vec<u8> {
        let path = parts.uri.path();
        let host = &self.address;
        let mut head = format!("POST {path} HTTP/1.1\r\nhost: {host}\r\n").into_bytes();

        let mut headers = parts.headers.clone();
        headers.remove(header::TE);
        headers.insert(header::CONNECTION, HeaderValue::from_static("upgrade"));
        headers.insert(header::UPGRADE, HeaderValue::from_static(PROTOCOL));
        headers.insert(header::CONTENT_LENGTH, 0.into());
        frames::put_headers(&mut head, &headers);
        head
    }

    /// Sends the opening bytes. Returns the response's head, and all bytes received.
    async fn open(&mut self, opening: &[u8]) -> io::Result<(Head, Vec<u8>)> {
        self.connection.write_all(opening).await?;
        self.connection.flush().await?;

        let mut received = Vec::with_capacity(1024);
        while received.len() < HEAD_BYTES_MAX && self.connection.read_buf(&mut received).await? > 0
        {
            match frames::head(&received) {
                Head::Partial => {}
                // Only the node's first bytes show that the messages have reached it.
                Head::Complete { bytes, status: StatusCode::SWITCHING_PROTOCOLS, .. }
                    if bytes == received.len() => {}
                head => return Ok((head, received)),
            }
        }
        Ok((Head::NotHttp, received))
    }
}

/// The node's messages, and then its status.
struct Answer {
    incoming: Frames<Chain<Cursor<Vec<u8>>, ReadHalf<Stream>>>,
    sending: Fuse<BoxFuture<'static, ()>>,
    has_ended: bool,
}

impl Answer {
    /// `rest` has the request's remaining messages, or is `None` if the request has ended.
    fn body(connection: Stream, received: &[u8], rest: Option<Messages>) -> Body {
        let (reader, mut writer) = split(connection);
        let reader = Cursor::new(received.to_vec()).chain(reader);
        let incoming = frames::read(reader, MESSAGE_BYTES_MAX);
        // After a failed write, reading yields the node's status or the reason.
        let sending = async move { drop(send(&mut writer, rest).await) };
        Body::new(Self { incoming, sending: sending.boxed().fuse(), has_ended: false })
    }
}

/// Sends the remaining messages and the end frame, and then repeats that frame as a keep-alive.
async fn send(writer: &mut WriteHalf<Stream>, rest: Option<Messages>) -> io::Result<()> {
    if let Some(mut messages) = rest {
        while let Some(Ok(message)) = messages.next().await {
            write(writer, &message).await?;
        }
        write(writer, &END).await?;
    }

    loop {
        sleep(ALIVE_EVERY).await;
        write(writer, &END).await?;
    }
}

async fn write(writer: &mut WriteHalf<Stream>, bytes: &[u8]) -> io::Result<()> {
    writer.write_all(bytes).await?;
    writer.flush().await
}

impl http_body::Body for Answer {
    type Data = Bytes;
    type Error = Status;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Status>>> {
        if self.has_ended {
            return Poll::Ready(None);
        }

        // This only drives the sending. Its completion does not end the response.
        let _ = self.sending.poll_unpin(context);

        let last = match ready!(self.incoming.poll_next_unpin(context)) {
            Some(Ok(frame)) if !frames::is_end(&frame) => {
                return Poll::Ready(Some(Ok(Frame::data(frame.freeze()))));
            }
            Some(Ok(frame)) => frames::trailers(&frame)
                .map(Frame::trailers)
                .ok_or_else(|| Status::internal("the node sent an invalid status")),
            Some(Err(error)) => Err(Status::unavailable(format!("the connection failed: {error}"))),
            None => Err(Status::unavailable("the connection was closed")),
        };

        self.has_ended = true;
        Poll::Ready(Some(last))
    }
}
