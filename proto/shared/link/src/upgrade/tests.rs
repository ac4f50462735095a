use std::time::Duration;

use bytes::Bytes;
use futures_util::{FutureExt, StreamExt, stream};
use http::{HeaderMap, Request, Response};
use http_body::Frame;
use http_body_util::{BodyExt, Full, StreamBody};
use jam_proto::limits::REQUEST_BYTES_MAX;
use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use tokio::io::{AsyncReadExt, AsyncWriteExt, DuplexStream, duplex};
use tokio::task::JoinHandle;
use tokio::time::{Instant, timeout};
use tonic::Status;
use tonic::body::Body;

use super::frames::{self, END};
use super::server::SILENCE_TIMEOUT;
use super::{Declined, Upgradable, check_parsers, serve};

const ACCEPTED: &[u8] = b"HTTP/1.1 101 Switching Protocols\r\nupgrade: jam-stream\r\n\r\n";

fn message(payload: &[u8]) -> Bytes {
    [&[0][..], &(payload.len() as u32).to_be_bytes(), payload].concat().into()
}

fn body(frames: impl stream::Stream<Item = Frame<Bytes>> + Send + 'static) -> Body {
    Body::new(StreamBody::new(frames.map(Ok::<_, Status>)))
}

fn request(body: Body) -> Request<Body> {
    Request::post("/jam.v1.Time/Sync").body(body).expect("a request")
}

fn status(code: &'static str) -> HeaderMap {
    HeaderMap::from_iter([(Status::GRPC_STATUS, code.parse().expect("a value"))])
}

/// A connection that carries `window` bytes at a time, to a node that answers the head with `head`
/// and then runs `then`.
fn connect<F: Future<Output = ()> + Send>(
    window: usize,
    head: &'static [u8],
    then: impl FnOnce(DuplexStream) -> F + Send + 'static,
) -> (Upgradable, JoinHandle<()>) {
    let (near, mut far) = duplex(window);
    let node = tokio::spawn(async move {
        let mut received = Vec::new();
        while !received.ends_with(b"\r\n\r\n") {
            received.push(far.read_u8().await.expect("a whole head"));
        }
        far.write_all(head).await.expect("the client reads");
        then(far).await;
    });
    (Upgradable::over(Box::new(near)), node)
}

/// Sends every message back, and then a status.
async fn echo(connection: DuplexStream) {
    let call = |request: Body| {
        let messages =
            request.into_data_stream().filter_map(async |data| data.ok().map(Frame::data));
        let frames = messages.chain(stream::iter([Frame::trailers(status("7"))]));
        async { Response::new(body(frames)) }.boxed()
    };
    serve(Box::new(connection), call).await;
}

/// Reads the request, greets, and then says nothing.
async fn greet(connection: DuplexStream) {
    let frames = stream::iter([Frame::data(message(b"hello"))]).chain(stream::pending());
    let call = |request: Body| request.collect().map(|_| Response::new(body(frames))).boxed();
    serve(Box::new(connection), call).await;
}

async fn swallow(mut connection: DuplexStream) {
    tokio::io::copy(&mut connection, &mut tokio::io::sink()).await.expect("it ends cleanly");
}

#[tokio::test(start_paused = true)]
async fn messages_and_the_status_arrive_however_the_bytes_are_cut() {
    let sent = [message(b""), message(b"probe"), message(&[7; 3000])];
    for window in [64, 97, 1 << 16] {
        let later = stream::iter(sent[1..].to_vec())
            .then(|bytes| tokio::time::sleep(Duration::from_secs(1)).map(|()| bytes));
        let messages = stream::iter([sent[0].clone()]).chain(later).map(Frame::data);

        let (connection, _node) = connect(window, ACCEPTED, echo);
        let response = connection.call(request(body(messages))).await.expect("an upgrade");
        let received = response.into_body().collect().await.expect("a whole answer");
        assert_eq!(received.trailers(), Some(&status("7")));
        assert_eq!(received.to_bytes(), sent.concat());
    }
}

#[tokio::test(start_paused = true)]
async fn a_refusal_in_the_headers_becomes_the_status() {
    let refuse = |connection| {
        let mut response = Response::new(Body::empty());
        *response.headers_mut() = status("5");
        serve(Box::new(connection), |_| async { response }.boxed())
    };

    let (connection, _node) = connect(4096, ACCEPTED, refuse);
    let response = connection.call(request(Body::empty())).await.expect("an upgrade");
    let received = response.into_body().collect().await.expect("a whole answer");
    assert_eq!(received.trailers(), Some(&status("5")));
}

#[tokio::test(start_paused = true)]
async fn a_declined_request_is_returned_whole() {
    let answers: [(&[u8], bool); 5] = [
        (b"HTTP/1.1 415 Unsupported Media Type\r\n\r\n", true),
        (b"\0\0\x08\x07\0\0\0\0\0", true),
        (b"", true),
        (ACCEPTED, true),
        (b"HTTP/1.1 200 OK\r\ngrpc-status: 16\r\njam-error: token_expired\r\n\r\n", false),
    ];
    for (answer, unsupported) in answers {
        let (connection, _node) = connect(4096, answer, swallow);
        let declined = connection.call(request(Body::new(Full::new(message(b"room"))))).await;
        let Declined { request, is_unsupported } = *declined.expect_err("no upgrade");
        assert_eq!(is_unsupported, unsupported, "{answer:?}");
        assert_eq!(
            request.into_body().collect().await.expect("a body").to_bytes(),
            message(b"room")
        );
    }
}

#[tokio::test(start_paused = true)]
async fn a_watcher_is_kept_while_it_is_polled_and_dropped_once_it_is_silent() {
    let (connection, node) = connect(4096, ACCEPTED, greet);
    let mut answer = connection.call(request(Body::empty())).await.expect("an upgrade").into_body();
    assert!(answer.frame().await.is_some_and(|hello| hello.is_ok()));
    assert!(timeout(10 * SILENCE_TIMEOUT, answer.frame()).await.is_err());
    assert!(!node.is_finished());

    let silent_from = Instant::now();
    node.await.expect("no panic");
    assert!(silent_from.elapsed() <= SILENCE_TIMEOUT);
    let lost = answer.frame().await.expect("an error").expect_err("no status came");
    assert_eq!(lost.code(), tonic::Code::Unavailable);
}

#[tokio::test(start_paused = true)]
async fn a_node_ends_a_call_at_an_oversized_message_or_one_after_the_end() {
    let oversized = message(&vec![0; REQUEST_BYTES_MAX + 1]).slice(..5);
    let (mut near, far) = duplex(4096);
    near.write_all(&oversized).await.expect("there is room");
    assert!(timeout(SILENCE_TIMEOUT / 2, echo(far)).await.is_ok());

    let (mut near, far) = duplex(4096);
    near.write_all(&[END, message(b"late")].concat()).await.expect("there is room");
    assert!(timeout(SILENCE_TIMEOUT / 2, greet(far)).await.is_ok());
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

    #[test]
    fn heads_and_statuses_are_refused_or_consistent(
        text in "(HTTP/1\\.[01] [0-9]{3} ?\r\n|.{5})([a-zA-Z-]{0,6}: ?[ -~\t]{0,9}\r?\n){0,4}(\r\n)?.{0,4}",
    ) {
        check_parsers(text.as_bytes());
    }

    #[test]
    fn a_status_survives_a_round_trip(pairs in prop::collection::vec(("[a-z-]{1,9}", "[!-~]([ -~]{0,20}[!-~])?"), 0..8)) {
        let mut trailers = HeaderMap::new();
        for (name, value) in pairs {
            trailers.append(http::HeaderName::try_from(name)?, value.parse()?);
        }
        prop_assert_eq!(frames::trailers(&frames::end_with(&trailers)), Some(trailers));
    }
}
