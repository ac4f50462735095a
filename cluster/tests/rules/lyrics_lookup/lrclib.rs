//! A stand-in for LRCLIB on the simulated network, with the faults of a real service.

use std::collections::BTreeMap;
use std::io;
use std::sync::{Arc, Mutex, MutexGuard};

use jam_world::{Listener, Stream};
use percent_encoding::percent_decode_str;
use serde_json::{Value, json};
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::task::JoinSet;
use tokio::time::Instant;

pub const RETRY_AFTER_SECS: u64 = 300;

#[derive(Clone, Copy, Default, PartialEq)]
pub enum Fault {
    #[default]
    None,
    /// Its proxy answers with this status and a page.
    Down(u16),
    /// It answers the next request with its rate limit.
    Limited,
    /// It never answers the next request.
    Hangs,
    /// It fails on the song of this title.
    FailsOn(&'static str),
    IgnoresLength,
}

/// A song by the Owls, whose lyrics are one line.
pub struct Record {
    pub title: &'static str,
    pub album: &'static str,
    pub secs: u32,
    pub line: &'static str,
}

pub struct Asked {
    pub at: Instant,
    pub head: String,
    pub query: BTreeMap<String, String>,
}

#[derive(Default)]
pub struct State {
    pub records: Vec<Record>,
    /// The records of this album have lyrics without times.
    pub untimed_album: &'static str,
    pub fault: Fault,
    pub requests: Vec<Asked>,
}

pub struct Lrclib {
    state: Arc<Mutex<State>>,
    _accepting: JoinSet<()>,
}

impl Lrclib {
    pub fn start(listener: Box<dyn Listener>, records: Vec<Record>) -> Self {
        let state = Arc::new(Mutex::new(State { records, ..State::default() }));
        let shared = state.clone();
        let mut accepting = JoinSet::new();
        accepting.spawn(async move {
            while let Ok((stream, _)) = listener.accept().await {
                tokio::spawn(serve(stream, shared.clone()));
            }
        });
        Self { state, _accepting: accepting }
    }

    pub fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().expect("no panic")
    }

    /// The title in each request so far.
    pub fn titles(&self) -> Vec<String> {
        self.state().requests.iter().map(|asked| asked.query["track_name"].clone()).collect()
    }
}

async fn serve(stream: Stream, state: Arc<Mutex<State>>) -> io::Result<()> {
    let mut stream = BufReader::new(stream);
    let mut head = String::new();
    while stream.read_line(&mut head).await? > "\r\n".len() {}

    let response = state.lock().expect("no panic").respond(head);
    match response {
        Some(response) => stream.write_all(response.as_bytes()).await,
        None => stream.read_to_end(&mut Vec::new()).await.map(drop),
    }
}

impl State {
    fn respond(&mut self, head: String) -> Option<String> {
        let query = query_of(&head)?;
        let fault = self.fault;
        if matches!(fault, Fault::Limited | Fault::Hangs) {
            self.fault = Fault::None;
        }

        let response = match fault {
            Fault::Hangs => None,
            Fault::Down(status) => Some(http(status, "", "<h1>Sorry</h1>")),
            Fault::Limited => Some(http(429, &format!("Retry-After: {RETRY_AFTER_SECS}\r\n"), "")),
            Fault::FailsOn(title) if query["track_name"] == title => {
                Some(error(500, "UnknownError"))
            }
            _ if head.starts_with("GET /api/search?") => Some(self.search(&query)),
            _ => Some(self.find(&query)),
        };
        self.requests.push(Asked { at: Instant::now(), head, query });
        response
    }

    fn find(&self, query: &BTreeMap<String, String>) -> String {
        let secs: u32 = query["duration"].parse().expect("whole seconds");
        let found = self.records.iter().find(|record| {
            query["track_name"] == record.title
                && query["artist_name"] == "Owls"
                && query.get("album_name").is_none_or(|album| album == record.album)
                && (secs.abs_diff(record.secs) <= 2 || self.fault == Fault::IgnoresLength)
        });
        let Some(record) = found else { return error(404, "TrackNotFound") };
        http(200, "", &self.describe(record).to_string())
    }

    /// A search ignores lengths, and also finds longer titles.
    fn search(&self, query: &BTreeMap<String, String>) -> String {
        let found = self.records.iter().filter(|it| it.title.contains(&query["track_name"]));
        let found: Value = found.map(|record| self.describe(record)).collect();
        http(200, "", &found.to_string())
    }

    fn describe(&self, record: &Record) -> Value {
        let is_timed = record.album != self.untimed_album;
        json!({
            "id": 1,
            "name": record.title,
            "trackName": record.title,
            "artistName": "Owls",
            "albumName": record.album,
            "duration": f64::from(record.secs),
            "instrumental": false,
            "plainLyrics": record.line,
            "syncedLyrics": is_timed.then(|| format!("[00:01.50] {}", record.line)),
        })
    }
}

/// Returns `None` for any other request than `GET /api/get` and `GET /api/search`.
fn query_of(head: &str) -> Option<BTreeMap<String, String>> {
    let rest = head.strip_prefix("GET /api/get?").or(head.strip_prefix("GET /api/search?"))?;
    let (query, _) = rest.split_once(' ')?;
    let query = query.replace('+', " ");
    let decode = |text: &str| percent_decode_str(text).decode_utf8_lossy().into_owned();
    let pairs = query.split('&').filter_map(|pair| pair.split_once('='));
    Some(pairs.map(|(name, value)| (decode(name), decode(value))).collect())
}

fn error(status: u16, name: &str) -> String {
    http(status, "", &json!({"statusCode": status, "name": name, "message": "no"}).to_string())
}

fn http(status: u16, headers: &str, body: &str) -> String {
    format!("HTTP/1.1 {status} Status\r\n{headers}Content-Length: {}\r\n\r\n{body}", body.len())
}
