//! A mock S3 bucket behind a 0.5 Mbit/s uplink. Like some real stores, it has no conditional puts
//! and no bulk deletion.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};
use std::time::Duration;

use axum::Router;
use axum::extract::{Request, State};
use axum::response::{IntoResponse, Response};
use futures_util::StreamExt;
use http::StatusCode;
use http::request::Parts;
use percent_encoding::percent_decode_str;
use tokio::net::TcpListener;

const UPLINK_BYTES_PER_SEC: f64 = 62_500.0;

/// The bucket `bucket`.
#[derive(Default)]
pub struct Bucket {
    pub objects: Mutex<BTreeMap<String, Vec<u8>>>,
    /// By key, and by part number.
    parts: Mutex<BTreeMap<String, BTreeMap<u32, Vec<u8>>>>,
    /// All requests share it.
    uplink: tokio::sync::Mutex<()>,
}

/// Serves until the test's runtime ends. Returns the endpoint too.
pub async fn start() -> (Arc<Bucket>, String) {
    let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
    let endpoint = format!("http://{}", listener.local_addr().expect("it is bound"));
    let bucket = Arc::<Bucket>::default();
    let router = Router::new().fallback(serve).with_state(bucket.clone());
    tokio::spawn(axum::serve(listener, router).into_future());
    (bucket, endpoint)
}

async fn serve(State(bucket): State<Arc<Bucket>>, request: Request) -> Response {
    let (head, body) = request.into_parts();
    let (mut chunks, mut body) = (body.into_data_stream(), Vec::new());
    while let Some(chunk) = chunks.next().await {
        let Ok(chunk) = chunk else { return StatusCode::BAD_REQUEST.into_response() };
        for packet in chunk.chunks(8 << 10) {
            let _turn = bucket.uplink.lock().await;
            tokio::time::sleep(Duration::from_secs_f64(packet.len() as f64 / UPLINK_BYTES_PER_SEC))
                .await;
        }
        body.extend(chunk);
    }
    let headers = [("etag", "\"1\""), ("last-modified", "Thu, 01 Jan 2026 00:00:00 GMT")];
    (headers, bucket.respond(&head, body)).into_response()
}

impl Bucket {
    fn respond(&self, head: &Parts, body: Vec<u8>) -> Result<Vec<u8>, StatusCode> {
        let decode = |text: &str| percent_decode_str(text).decode_utf8_lossy().into_owned();
        let key_of =
            |path: &str| decode(path).split_once("bucket/").unwrap_or_default().1.to_owned();
        let pairs = head.uri.query().unwrap_or_default().split('&');
        let query: BTreeMap<_, _> =
            pairs.map(|it| it.split_once('=').unwrap_or((it, ""))).collect();

        let key = key_of(head.uri.path());
        let mut objects = self.objects.lock().expect("no panic");
        let mut parts = self.parts.lock().expect("no panic");

        let xml = match head.method.as_str() {
            _ if head.headers.contains_key("if-none-match") => {
                return Err(StatusCode::NOT_IMPLEMENTED);
            }
            "GET" if key.is_empty() => {
                list(&objects, &decode(query["prefix"]), query.contains_key("delimiter"))
            }
            "GET" => return objects.get(&key).cloned().ok_or(StatusCode::NOT_FOUND),
            "PUT" if query.contains_key("partNumber") => {
                parts
                    .entry(key)
                    .or_default()
                    .insert(query["partNumber"].parse().expect("a number"), body);
                String::new()
            }
            "PUT" => {
                let source = head.headers.get("x-amz-copy-source");
                let bytes =
                    source.map_or(body, |it| objects[&key_of(it.to_str().expect("ASCII"))].clone());
                objects.insert(key, bytes);
                String::new()
            }
            "POST" if query.contains_key("uploads") => "<UploadId>1</UploadId>".to_owned(),
            "POST" if query.contains_key("uploadId") => {
                let parts = parts.remove(&key).ok_or(StatusCode::NOT_FOUND)?;
                objects.insert(key, parts.into_values().flatten().collect());
                "<ETag>1</ETag>".to_owned()
            }
            "DELETE" if !query.contains_key("uploadId") => {
                objects.remove(&key);
                return Ok(Vec::new());
            }
            _ => return Err(StatusCode::NOT_IMPLEMENTED),
        };
        Ok(format!("<Result>{xml}</Result>").into_bytes())
    }
}

fn list(objects: &BTreeMap<String, Vec<u8>>, prefix: &str, is_shallow: bool) -> String {
    let mut xml = String::new();
    for (key, bytes) in objects {
        if key.strip_prefix(prefix).is_some_and(|rest| !(is_shallow && rest.contains('/'))) {
            let size = bytes.len();
            xml += &format!(
                "<Contents><Key>{key}</Key><Size>{size}</Size><LastModified>2026-01-01T00:00:00Z</LastModified></Contents>"
            );
        }
    }
    xml
}
