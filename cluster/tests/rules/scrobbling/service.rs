//! A scrobbling service with both APIs, and with the faults of real ones.

use std::collections::BTreeMap;
use std::io;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use jam_world::{Listener, Stream};
use md5::{Digest, Md5};
use percent_encoding::percent_decode_str;
use serde_json::{Value, json};
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::task::JoinSet;
use tokio::time::Instant;

pub const SECRET: &str = "the-operators-shared-secret";
const LIMIT_SECS: u64 = 40;

#[derive(Clone, Copy, Default, PartialEq)]
pub enum Fault {
    #[default]
    None,
    /// Its proxy answers with this status and a page.
    Down(u16),
    /// It stores the next listen, and closes the connection.
    LosesReply,
    /// It stores the next listen, and never answers.
    Hangs,
}

#[derive(Default)]
pub struct State {
    /// The user token, and the session key that it hands out.
    pub token: String,
    pub fault: Fault,
    pub is_allowed: bool,
    /// The account's token is valid, but its listens are refused.
    pub is_paused: bool,
    /// Timestamps that it does not take, with the status of its answer.
    pub bad: BTreeMap<i64, u16>,
    pub limited_until: Option<Instant>,
    pub limited_requests: usize,
    /// The timestamps that it has stored, with repeats.
    pub listens: Vec<i64>,
    pub playing: Vec<String>,
}

pub struct Service {
    state: Arc<Mutex<State>>,
    _accepting: JoinSet<()>,
}

impl Service {
    pub fn start(listener: Box<dyn Listener>, token: &str) -> Self {
        let state = Arc::new(Mutex::new(State { token: token.to_owned(), ..State::default() }));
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

    pub fn limit_rate(&self) {
        self.state().limited_until = Some(Instant::now() + Duration::from_secs(LIMIT_SECS));
    }
}

async fn serve(stream: Stream, state: Arc<Mutex<State>>) -> io::Result<()> {
    let mut stream = BufReader::new(stream);
    let mut head = String::new();
    while stream.read_line(&mut head).await? > "\r\n".len() {}
    let length = header(&head, "content-length").parse().unwrap_or(0);
    let mut body = vec![0_u8; length];
    stream.read_exact(&mut body).await?;
    let (fault, response) = respond(&state, &head, &String::from_utf8_lossy(&body));
    match fault {
        Fault::LosesReply => Ok(()),
        Fault::Hangs => stream.read_to_end(&mut body).await.map(drop),
        _ => stream.write_all(response.as_bytes()).await,
    }
}

fn respond(state: &Mutex<State>, head: &str, body: &str) -> (Fault, String) {
    let mut state = state.lock().expect("no panic");
    let stored = state.listens.len();
    let (status, text) = match state.fault {
        Fault::Down(status) => (status, "<h1>Sorry</h1>".to_owned()),
        _ if state.limited_until.is_some_and(|until| Instant::now() < until) => {
            state.limited_requests += 1;
            (429, json!({"code": 429, "error": "slow down"}).to_string())
        }
        _ => {
            let (status, answer) = match head.starts_with("POST /2.0/ ") {
                true => state.lastfm(body),
                false => state.listenbrainz(head, body),
            };
            (status, answer.to_string())
        }
    };
    let has_stored = state.listens.len() > stored;
    let fault = if has_stored { std::mem::take(&mut state.fault) } else { Fault::None };
    let headers = format!("Content-Length: {}\r\nX-RateLimit-Reset-In: {LIMIT_SECS}", text.len());
    (fault, format!("HTTP/1.1 {status} Status\r\n{headers}\r\n\r\n{text}"))
}

impl State {
    fn listenbrainz(&mut self, head: &str, body: &str) -> (u16, Value) {
        let authorization = header(head, "authorization");
        let is_valid = authorization == format!("Token {}", self.token);
        if head.starts_with("GET /1/validate-token ") {
            return (200, json!({"valid": is_valid, "user_name": "olga", "message": "checked"}));
        }
        assert!(head.starts_with("POST /1/submit-listens "), "{head}");
        if !is_valid {
            return (401, json!({"code": 401, "error": format!("bad: {authorization}")}));
        }
        if self.is_paused {
            return (401, json!({"code": 401, "error": "the account is paused"}));
        }
        let body: Value = body.parse().expect("JSON");
        let listen = &body["payload"][0];
        let title = listen["track_metadata"]["track_name"].as_str().expect("a title");
        match self.store(title, listen["listened_at"].as_i64()) {
            Some(status) => (status, json!({"code": status, "error": "not this one"})),
            None => (200, json!({"status": "ok"})),
        }
    }

    fn lastfm(&mut self, body: &str) -> (u16, Value) {
        let decode = |text: &str| percent_decode_str(text).decode_utf8_lossy().into_owned();
        let pairs = body.split('&').filter_map(|pair| pair.split_once('='));
        let mut form = BTreeMap::from_iter(pairs.map(|(name, value)| (name, decode(value))));
        assert_eq!(form.remove("format").as_deref(), Some("json"));
        let signature = form.remove("api_sig");
        let signed = form.iter().fold(String::new(), |text, (name, value)| text + *name + value);
        if signature != Some(hex::encode(&Md5::digest((signed + SECRET).as_bytes())[..])) {
            return (403, json!({"error": 13, "message": "Invalid method signature supplied"}));
        }
        let answer = match form["method"].as_str() {
            "auth.getToken" => json!({"token": "unauthorized"}),
            "auth.getSession" if std::mem::take(&mut self.is_allowed) => {
                json!({"session": {"name": "olga", "key": self.token}})
            }
            "auth.getSession" => json!({"error": 14, "message": "Unauthorized Token"}),
            _ if form["sk"] != self.token => json!({"error": 9, "message": "Invalid session key"}),
            _ => {
                let at_unix = form.get("timestamp").map(|text| text.parse().expect("a number"));
                let code = if self.store(&form["track"], at_unix).is_some() { "3" } else { "0" };
                json!({"scrobbles": {"scrobble": {"ignoredMessage": {"code": code}}}})
            }
        };
        (200, answer)
    }

    /// Returns the status for a bad listen.
    fn store(&mut self, title: &str, at_unix: Option<i64>) -> Option<u16> {
        match at_unix {
            Some(at_unix) if self.bad.contains_key(&at_unix) => return Some(self.bad[&at_unix]),
            Some(at_unix) => self.listens.push(at_unix),
            None => self.playing.push(title.to_owned()),
        }
        None
    }
}

fn header<'a>(head: &'a str, name: &str) -> &'a str {
    let mut headers = head.lines().filter_map(|line| line.split_once(": "));
    headers.find(|it| it.0.eq_ignore_ascii_case(name)).map_or("", |it| it.1)
}
