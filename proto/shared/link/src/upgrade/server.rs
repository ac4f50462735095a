//! The node's end of an upgraded call.

use std::future::pending;
use std::io;
use std::time::Duration;

use bytes::Bytes;
use futures_util::future::BoxFuture;
use futures_util::{StreamExt, stream};
use http::Response;
use http_body::Frame;
use http_body_util::{BodyExt, StreamBody};
use jam_proto::limits::REQUEST_BYTES_MAX;
use jam_world::Stream;
use tokio::io::{AsyncWriteExt, ReadHalf, WriteHalf, split};
use tokio::sync::oneshot;
use tokio::time::timeout;
use tonic::Status;
use tonic::body::Body;

use super::frames::{self, Frames};

/// Clients send a probe or a keep-alive at least every 10 s.
pub(super) const SILENCE_TIMEOUT: Duration = Duration::from_secs(30);

type Incoming = Frames<ReadHalf<Stream>>;

/// Serves one call on a connection whose upgrade was accepted, until its answer has ended or the
/// client is gone. `call` answers the request that has this body.
pub async fn serve(
    connection: Stream,
    call: impl FnOnce(Body) -> BoxFuture<'static, Response<Body>>,
) {
    let (reader, writer) = split(connection);
    let (return_reader, returned) = oneshot::channel();
    let response = call(request_body(frames::read(reader, REQUEST_BYTES_MAX), return_reader));

    let gone = async {
        // The reader comes back once the request has ended. Until then the service reads, and
        // notices a lost client by itself.
        let Ok(mut incoming) = returned.await else { return pending().await };
        while next(&mut incoming).await.is_ok_and(|frame| frames::is_end(&frame)) {}
    };

    tokio::select! {
        biased;
        // An error means that the client is gone.
        _ = answer(response, writer) => {}
        () = gone => {}
    }
}

/// The service reads from the connection itself, so that no task lies between a probe and its
/// timestamp.
fn request_body(incoming: Incoming, return_reader: oneshot::Sender<Box<Incoming>>) -> Body {
    let state = (Box::new(incoming), return_reader);
    let messages = stream::try_unfold(state, |(mut incoming, return_reader)| async move {
        let frame = next(&mut incoming).await?;
        if frames::is_end(&frame) {
            // The receiver is gone only if the call has ended.
            let _ = return_reader.send(incoming);
            return Ok::<_, Status>(None);
        }
        Ok(Some((Frame::data(frame), (incoming, return_reader))))
    });
    Body::new(StreamBody::new(messages))
}

async fn next(incoming: &mut Incoming) -> Result<Bytes, Status> {
    match timeout(SILENCE_TIMEOUT, incoming.next()).await {
        Ok(Some(Ok(frame))) => Ok(frame.freeze()),
        Ok(Some(Err(error))) => Err(Status::unavailable(format!("can't read a message: {error}"))),
        Ok(None) => Err(Status::unavailable("the client closed the connection")),
        Err(_) => Err(Status::unavailable("the client sent nothing for too long")),
    }
}

/// Writes a gRPC response to the upgraded connection: its messages as they come, and then an end
/// frame with the trailers. If the body fails, no end frame is sent.
async fn answer(
    response: BoxFuture<'static, Response<Body>>,
    mut writer: WriteHalf<Stream>,
) -> io::Result<()> {
    let (parts, mut body) = response.await.into_parts();
    // A call that is refused at once has its status in the headers.
    let mut trailers =
        Some(parts.headers).filter(|headers| headers.contains_key(Status::GRPC_STATUS));
    while trailers.is_none() {
        let Some(Ok(frame)) = body.frame().await else { return Ok(()) };
        match frame.into_data() {
            Ok(data) => {
                writer.write_all(&data).await?;
                writer.flush().await?;
            }
            Err(frame) => trailers = frame.into_trailers().ok(),
        }
    }

    writer.write_all(&frames::end_with(&trailers.unwrap_or_default())).await?;
    writer.shutdown().await
}
