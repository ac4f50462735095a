//! gRPC responses that are encoded piece by piece, as the connection accepts them.
//!
//! Tonic encodes each message whole, into a buffer for each call. For a room with ten thousand
//! entries, that is 7 MB per caller, allocated at once and kept until the client reads it. So a
//! handler with a large response attaches it to an empty one ([`attach`]), and a layer swaps it in
//! ([`put_in_place`]). The bytes on the wire are the same.

use std::convert::Infallible;
use std::pin::Pin;
use std::sync::{Arc, Mutex, PoisonError};
use std::task::{Context, Poll, ready};

use axum::response::Response as HttpResponse;
use bytes::{BufMut, Bytes, BytesMut};
use futures_util::{Stream, StreamExt, stream};
use http::{HeaderMap, HeaderValue};
use http_body::Frame;
use pin_project_lite::pin_project;
use tonic::{Response, Status};

use crate::net::send_budget::{SendBudget, Share};

/// The approximate size of a piece that is made on demand.
pub const PIECE_BYTES: usize = 16 << 10;
/// The size of gRPC's message header: the compression flag and the length.
const HEADER_BYTES: usize = 5;

/// One message of a response.
pub struct Message(Form);

enum Form {
    Ready(Bytes),
    InPieces(InPieces),
}

struct InPieces {
    pieces: Box<dyn Iterator<Item = Bytes> + Send>,
    /// The budget for the message's source, held until the last piece is made.
    source: Share,
}

impl Message {
    /// Wraps a complete message, as [`framed`] returns it.
    pub fn ready(framed: Bytes) -> Self {
        Self(Form::Ready(framed))
    }

    /// Creates a message of `length` bytes from pieces of about [`PIECE_BYTES`]. Each piece is made
    /// on demand.
    pub fn in_pieces(
        length: usize,
        pieces: impl Iterator<Item = Bytes> + Send + 'static,
        source: Share,
    ) -> Self {
        let mut header = BytesMut::with_capacity(HEADER_BYTES);
        put_header(&mut header, length);
        let pieces = Box::new(std::iter::once(header.freeze()).chain(pieces));
        Self(Form::InPieces(InPieces { pieces, source }))
    }

    /// Calls the given function whenever a piece is made. It has no effect on a message from
    /// [`Self::ready`].
    #[must_use]
    pub fn telling(self, on_piece: impl Fn() + Send + 'static) -> Self {
        let Form::InPieces(InPieces { pieces, source }) = self.0 else { return self };
        Self(Form::InPieces(InPieces {
            pieces: Box::new(pieces.inspect(move |_| on_piece())),
            source,
        }))
    }

    /// Splits an encoded message into pieces. The whole buffer stays in memory until the last piece
    /// is sent.
    pub fn encoded(bytes: Bytes, source: Share) -> Self {
        Self::in_pieces(bytes.len(), cut(bytes), source)
    }
}

/// Encodes a message with its gRPC header. Clones share the bytes.
pub fn framed(message: &impl prost::Message) -> Bytes {
    framed_all(std::iter::once(message))
}

/// Like [`framed`], but concatenates several messages.
pub fn framed_all<'a>(
    messages: impl Iterator<Item = &'a (impl prost::Message + 'a)> + Clone,
) -> Bytes {
    let lengths = messages.clone().map(|message| HEADER_BYTES + message.encoded_len());
    let mut framed = BytesMut::with_capacity(lengths.sum());
    for message in messages {
        put_header(&mut framed, message.encoded_len());
        message.encode(&mut framed).expect("a buffer grows");
    }
    framed.freeze()
}

fn put_header(buffer: &mut BytesMut, length: usize) {
    buffer.put_u8(0);
    buffer.put_u32(u32::try_from(length).expect("no message has 4 GiB"));
}

/// Splits `bytes` into pieces of at most [`PIECE_BYTES`].
pub fn cut(mut bytes: Bytes) -> impl Iterator<Item = Bytes> {
    std::iter::from_fn(move || {
        let length = bytes.len().min(PIECE_BYTES);
        (length > 0).then(|| bytes.split_to(length))
    })
}

type Messages = Pin<Box<dyn Stream<Item = Result<Message, Status>> + Send>>;

/// The body that replaces the one that tonic would encode.
#[derive(Clone)]
struct Attached(Arc<Mutex<Option<axum::body::Body>>>);

/// Attaches the real response to an empty one. Its pieces are charged to the budget of
/// `connection`.
pub fn attach<T>(
    empty: T,
    connection: Arc<SendBudget>,
    messages: impl Stream<Item = Result<Message, Status>> + Send + 'static,
) -> Response<T> {
    let sending = Sending { connection, messages: Box::pin(messages), message: None };
    attach_pieces(
        empty,
        stream::unfold(sending, |mut sending| async {
            let piece = sending.next().await?;
            Some((piece, sending))
        }),
    )
}

/// Attaches messages that are already charged to the connection's budget. They are framed as by
/// [`framed`], and may be whole or in pieces. The first error ends the response.
pub fn attach_pieces<T>(
    empty: T,
    pieces: impl Stream<Item = Result<Bytes, Status>> + Send + 'static,
) -> Response<T> {
    let body = axum::body::Body::new(Frames { pieces, has_ended: false });
    let mut response = Response::new(empty);
    response.extensions_mut().insert(Attached(Arc::new(Mutex::new(Some(body)))));
    response
}

pin_project! {
    /// A body that yields the pieces, and then the status as trailers.
    struct Frames<S> {
        #[pin]
        pieces: S,
        has_ended: bool,
    }
}

impl<S: Stream<Item = Result<Bytes, Status>>> http_body::Body for Frames<S> {
    type Data = Bytes;
    type Error = Infallible;

    fn poll_frame(
        self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Infallible>>> {
        let this = self.project();
        if *this.has_ended {
            return Poll::Ready(None);
        }
        let status = match ready!(this.pieces.poll_next(context)) {
            Some(Ok(piece)) => return Poll::Ready(Some(Ok(Frame::data(piece)))),
            Some(Err(status)) => status,
            None => Status::ok(""),
        };
        *this.has_ended = true;
        Poll::Ready(Some(Ok(Frame::trailers(trailers(&status)))))
    }
}

/// The layer that replaces a response's body with the attached one, if there is one.
pub async fn put_in_place(mut response: HttpResponse) -> HttpResponse {
    let attached = response.extensions_mut().remove::<Attached>();
    let body = attached
        .and_then(|attached| attached.0.lock().unwrap_or_else(PoisonError::into_inner).take());
    if let Some(body) = body {
        *response.body_mut() = body;
    }
    response
}

struct Sending {
    connection: Arc<SendBudget>,
    messages: Messages,
    /// The message that is being sent.
    message: Option<InPieces>,
}

impl Sending {
    /// Waits for budget, and returns the next piece.
    async fn next(&mut self) -> Option<Result<Bytes, Status>> {
        loop {
            let message = match &mut self.message {
                Some(message) => message,
                None => match self.messages.next().await? {
                    Ok(Message(Form::Ready(whole))) => {
                        let share = self.connection.piece(whole.len()).await;
                        return Some(Ok(self.connection.give(whole, share)));
                    }
                    Ok(Message(Form::InPieces(message))) => self.message.insert(message),
                    Err(status) => return Some(Err(status)),
                },
            };
            if message.pieces.size_hint().1 == Some(0) {
                self.message = None;
                continue;
            }
            let share = self.connection.piece(PIECE_BYTES).await;
            match message.pieces.next() {
                Some(piece) => return Some(Ok(self.connection.give(piece, share))),
                None => self.message = None,
            }
        }
    }
}

fn trailers(status: &Status) -> HeaderMap {
    let mut trailers = HeaderMap::new();
    if status.add_header(&mut trailers).is_err() {
        trailers.insert("grpc-status", HeaderValue::from(tonic::Code::Internal as i32));
    }
    trailers
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt;
    use http_body_util::BodyExt;
    use jam_proto::wire::v1::{ListRoomsReply, RoomSummary};
    use tokio::task::unconstrained;

    use super::*;
    use crate::net::send_budget::SendBudgets;

    fn list(rooms: usize) -> ListRoomsReply {
        let room = |n| RoomSummary { code: format!("room {n}"), ..Default::default() };
        ListRoomsReply { rooms: (0..rooms).map(room).collect(), stale_ms: None }
    }

    async fn body_of(
        connection: &Arc<SendBudget>,
        messages: Vec<Result<Message, Status>>,
    ) -> axum::body::Body {
        let attached = attach((), connection.clone(), stream::iter(messages));
        let mut response = HttpResponse::default();
        *response.extensions_mut() = attached.extensions().clone();
        put_in_place(response).await.into_body()
    }

    #[tokio::test]
    async fn pieces_are_the_same_on_the_wire() {
        let connection = SendBudgets::default().of(None);
        let small = list(1);
        let large = list(20_000);
        let source = connection.source(1).await;
        let encoded = prost::Message::encode_to_vec(&large).into();
        let messages =
            vec![Ok(Message::ready(framed(&small))), Ok(Message::encoded(encoded, source))];
        let collected = body_of(&connection, messages).await.collect().await.expect("a body");
        assert_eq!(collected.trailers().expect("trailers")["grpc-status"], "0");
        let wanted = [framed(&small), framed(&large)].concat();
        assert!(collected.to_bytes() == wanted);
    }

    #[tokio::test]
    async fn an_error_follows_the_earlier_messages() {
        let connection = SendBudgets::default().of(None);
        let ended = Status::from(crate::error::api_error::ApiError::SlowWatcher);
        let messages = vec![Ok(Message::ready(framed(&list(1)))), Err(ended)];
        let collected = body_of(&connection, messages).await.collect().await.expect("a body");
        let trailers = collected.trailers().expect("trailers");
        assert_eq!(
            (&trailers["grpc-status"], &trailers["jam-error"]),
            (&"8".parse().expect("a value"), &"slow_watcher".parse().expect("a value"))
        );
    }

    #[tokio::test]
    async fn no_piece_is_made_before_there_is_budget_for_it() {
        let connection = SendBudgets::default().of(None);
        let source = connection.source(1).await;
        let made = Arc::new(Mutex::new(0));
        let pieces = 1000;
        let counted = made.clone();
        let make = move |_| {
            *counted.lock().expect("no panic") += 1;
            Bytes::from(vec![1; PIECE_BYTES])
        };
        let message = Message::in_pieces(pieces * PIECE_BYTES, (0..pieces).map(make), source);
        let mut body = body_of(&connection, vec![Ok(message)]).await;
        // Keep all frames, like a connection whose client reads nothing.
        let mut unsent = Vec::new();
        while let Some(frame) = unconstrained(body.frame()).now_or_never() {
            unsent.push(frame.expect("goes on").expect("no error"));
        }
        let stopped_at = *made.lock().expect("no panic");
        assert!(stopped_at < 65, "{stopped_at} pieces of 16 KiB were made");
        unsent.clear();
        assert!(unconstrained(body.frame()).now_or_never().is_some(), "there is room again");
    }
}
