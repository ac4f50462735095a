use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpListener;
use std::sync::mpsc::{Receiver, channel};
use std::time::Duration;

use flate2::Compression;
use flate2::read::{DeflateEncoder, GzEncoder, ZlibEncoder};

use crate::Error;
use crate::fetch::{Limits, Request, Version};

const LIMITS: Limits = Limits { mib: 1, ..Limits::FEED };

struct Server {
    address: String,
    requests: Receiver<String>,
}

/// Gives each connection the next answer, and repeats the last.
fn serve(answers: &[&str]) -> Server {
    serve_bytes(answers.iter().map(|answer| format!("HTTP/1.1 {answer}").into()).collect())
}

fn serve_bytes(answers: Vec<Vec<u8>>) -> Server {
    let listener = TcpListener::bind("127.0.0.1:0").expect("a port");
    let address = listener.local_addr().expect("an address").to_string();
    let (seen, requests) = channel();
    std::thread::spawn(move || {
        for (index, mut stream) in listener.incoming().flatten().enumerate() {
            let head = BufReader::new(&stream).lines().map_while(Result::ok);
            // The test may have dropped its receiver.
            let _ = seen.send(head.take_while(|line| !line.is_empty()).collect());
            // The client may hang up at a limit.
            let _ = stream.write_all(&answers[index.min(answers.len() - 1)]);
        }
    });
    Server { address, requests }
}

async fn get(
    address: &str,
    limits: Limits,
    known: Version,
) -> Result<Option<(Vec<u8>, Version)>, Error> {
    let url = format!("http://ann:s3cret@{address}/s3cret");
    let mut body = Vec::new();
    let request = Request { url: &url, allowed: &[address.to_owned()], limits, known };
    Ok(request.fetch(&mut body).await?.changed.map(|(_, version)| (body, version)))
}

async fn refusal(address: &str, limits: Limits) -> String {
    let error = get(address, limits, Version::default()).await.err().expect("a refusal");
    assert!(!format!("{error} {error:?}").contains("s3cret"));
    error.to_string()
}

#[tokio::test]
async fn redirects_are_followed_and_an_unchanged_feed_is_not_sent_again() {
    let server = serve(&[
        "302 Found\r\nLocation: /new\r\n\r\n",
        "200 OK\r\nETag: été\r\n\r\nfeed",
        "304 Same\r\n\r\n",
    ]);

    let first = get(&server.address, LIMITS, Version::default()).await.expect("an answer");
    let (body, version) = first.expect("a body");
    assert_eq!(body, b"feed");
    assert!(matches!(get(&server.address, LIMITS, version).await, Ok(None)));

    let requests: Vec<_> = server.requests.try_iter().collect();
    assert!(requests[1].starts_with("GET /new ") && requests[1].contains("Basic YW5uOnMzY3JldA=="));
    assert!(!requests[1].contains("Referer") && requests[2].contains("If-None-Match: été"));
}

#[tokio::test]
async fn a_redirect_is_checked_after_resolution_and_before_connecting() {
    let other = serve(&["200 OK\r\n\r\n"]);
    for address in [other.address.clone(), other.address.replace("127.0.0.1", "localhost")] {
        let server = serve(&[&format!("307 Moved\r\nLocation: http://{address}/\r\n\r\n")]);
        assert!(refusal(&server.address, LIMITS).await.contains("add `--allow-host "));
    }
    assert_eq!(other.requests.try_iter().count(), 0);
}

#[tokio::test]
async fn limits_and_failures_are_named_without_the_url() {
    let unstated = format!("200 OK\r\n\r\n{}", "x".repeat((1 << 20) + 1));
    for (answer, reason) in [
        ("200 OK\r\nContent-Length: 1048577\r\n\r\n", "larger than 1 MiB"),
        (&unstated, "larger than 1 MiB"),
        ("200 OK\r\nContent-Length: 9\r\n\r\ncut", "try again later"),
        ("301 Moved\r\nLocation: /s3cret\r\n\r\n", "more than 10 redirects"),
        ("301 Moved\r\nLocation: data:,s3cret\r\n\r\n", "only URLs that start with http"),
        ("403 No\r\n\r\n", "status 403; check the password"),
        ("nonsense", "can't fetch from 127.0.0.1"),
    ] {
        let message = refusal(&serve(&[answer]).address, LIMITS).await;
        assert!(message.contains(reason), "{message}");
    }

    let silent = TcpListener::bind("127.0.0.1:0").expect("a port");
    let address = silent.local_addr().expect("an address").to_string();
    let short = Limits { time: Duration::from_millis(50), ..LIMITS };
    assert!(refusal(&address, short).await.contains("took more than"));
}

#[tokio::test]
async fn a_compressed_body_is_unpacked_within_the_limit() {
    let packed = |encoding: &str, body: &mut dyn Read| {
        let mut answer = format!("HTTP/1.1 200 OK\r\nContent-Encoding: {encoding}\r\n\r\n").into();
        body.read_to_end(&mut answer).expect("packed");
        serve_bytes(vec![answer])
    };

    let text = &b"feed"[..];
    let level = Compression::fast();
    for server in [
        packed("gzip", &mut GzEncoder::new(text, level)),
        packed("identity", &mut GzEncoder::new(text, level)),
        packed("gzip", &mut { text }),
        packed("deflate", &mut ZlibEncoder::new(text, level)),
        packed("deflate", &mut DeflateEncoder::new(text, level)),
    ] {
        let answer = get(&server.address, LIMITS, Version::default()).await.expect("an answer");
        assert_eq!(answer.expect("a body").0, text);
    }

    let large = packed("gzip", &mut GzEncoder::new(std::io::repeat(0).take(2 << 20), level));
    assert!(refusal(&large.address, LIMITS).await.contains("larger than 1 MiB"));
    let cut = packed("gzip", &mut GzEncoder::new(text, level).take(14));
    assert!(refusal(&cut.address, LIMITS).await.contains("is damaged"));
}

#[tokio::test]
async fn a_missing_episode_is_not_blamed_on_the_feed() {
    let server = serve(&["404 No\r\n\r\n"]);
    assert!(refusal(&server.address, Limits::FEED).await.contains("check the feed's URL"));
    assert!(refusal(&server.address, Limits::EPISODE).await.contains("the publisher's link"));
}
