//! A page's sockets over plain HTTP requests.

use std::collections::VecDeque;
use std::time::Duration;

use jam_proto::people::Purpose;
use jam_proto::rules::Role;
use serde_json::{Value, json};
use tokio::time::{Instant, sleep};

use crate::calls::TIMEOUT;
use crate::site::{Site, credentials};

/// The body of a response, or the code of its error.
async fn post(site: &Site, path: &str, headers: &str, body: &Value) -> Result<Value, String> {
    let response = site.cluster.http(1, &format!("POST {path}"), headers, &body.to_string()).await;
    let (head, body) = response.split_once("\r\n\r\n").expect("a response");
    match head.lines().find_map(|line| line.strip_prefix("jam-error: ")) {
        Some(code) => Err(code.to_owned()),
        None => Ok(body.parse().unwrap_or_else(|_| panic!("no JSON in {response}"))),
    }
}

/// A polled socket at node 1.
struct Socket<'a> {
    site: &'a Site,
    id: Value,
    sent: usize,
    received: usize,
    unread: VecDeque<Value>,
}

impl<'a> Socket<'a> {
    async fn open(site: &'a Site, path: &str, token: &str) -> Result<Self, String> {
        let room = site.room.as_str();
        let hello = json!({"type": "hello", "version": 1, "room": room, "token": token});
        let reply = post(site, path, "", &hello).await?;
        let id = reply["socket"].clone();
        let mut socket = Self { site, id, sent: 0, received: 0, unread: VecDeque::new() };
        socket.take(&reply);
        Ok(socket)
    }

    fn request(&self, messages: &[Value]) -> Value {
        json!({
            "socket": self.id, "first": self.sent, "received": self.received,
            "messages": messages, "wait": true,
        })
    }

    fn take(&mut self, reply: &Value) {
        assert_eq!(reply["first"], self.received);
        let messages = reply["messages"].as_array().expect("messages");
        self.received += messages.len();
        self.unread.extend(messages.iter().cloned());
    }

    /// Makes the request twice, as if the first response had been lost.
    async fn exchange(&mut self, messages: &[Value]) -> Result<(), String> {
        let request = self.request(messages);
        post(self.site, "/web/poll", "", &request).await?;
        let reply = post(self.site, "/web/poll", "", &request).await?;
        self.sent += messages.len();
        assert_eq!(reply["received"], self.sent);
        self.take(&reply);
        Ok(())
    }

    async fn until(&mut self, kind: &str) -> Value {
        let began = Instant::now();
        loop {
            assert!(began.elapsed() < TIMEOUT, "no {kind} came");
            match self.unread.pop_front() {
                Some(message) if message["type"] == kind => return message,
                Some(message) => assert_ne!(message["type"], "bye", "{message}"),
                None => self.exchange(&[]).await.expect("an open socket"),
            }
        }
    }

    /// Sends a message, and returns the next one of this kind.
    async fn ask(&mut self, message: Value, kind: &str) -> Value {
        self.exchange(&[message]).await.expect("an open socket");
        self.until(kind).await
    }

    /// Opens a command session, and returns its id.
    async fn open_session(&mut self) -> String {
        let session = hex::encode(rand::random::<[u8; 16]>());
        let answer = self.ask(json!({"type": "open", "session": session}), "answer").await;
        assert_eq!(answer, json!({"type": "answer"}));
        session
    }
}

fn rename(session: &str, number: u64) -> Value {
    let command = json!({"kind": "rename", "name": format!("Name {number}")});
    json!({"type": "command", "session": session, "number": number, "command": command})
}

async fn guest(site: &Site, name: &str) -> String {
    site.invite(name, Purpose::Room(site.room.clone(), Role::Guest)).await
}

#[tokio::test(start_paused = true)]
async fn repeated_requests_apply_and_answer_each_command_once() {
    let site = Site::start(1, &[]).await;
    let mut socket = Socket::open(&site, "/web/room", &site.operator).await.expect("a socket");
    assert_eq!(socket.until("welcome").await["node"], 1);
    let revision = socket.until("room").await["revision"].as_u64().expect("a revision");
    let session = socket.open_session().await;
    for number in 1..=3 {
        let answer = socket.ask(rename(&session, number), "answer").await;
        assert_eq!(answer, json!({"type": "answer", "revision": revision + number}));
    }

    // A page that has lost its socket repeats the command on a new one.
    let mut socket = Socket::open(&site, "/web/room", &site.operator).await.expect("a socket");
    while socket.until("room").await["name"] != "Name 3" {}
    assert_eq!(socket.ask(rename(&session, 3), "answer").await["revision"], revision + 3);
}

#[tokio::test(start_paused = true)]
async fn a_probe_is_answered_in_its_own_request_and_a_report_makes_a_listener() {
    let site = Site::start(1, &[]).await;
    let token = guest(&site, "Sam").await;
    let mut time = Socket::open(&site, "/web/time", &token).await.expect("a socket");
    time.until("welcome").await;
    let report = json!({"type": "report", "device": "phone", "state": "playing"});
    let request = time.request(&[report, json!({"type": "probe", "seq": 7})]);
    let reply = post(&site, "/web/poll", "", &request).await.expect("a reply");
    assert_eq!(reply["messages"][0]["seq"], 7);
    // New stamps would not belong to the time at which the page sent the probe.
    assert_eq!(post(&site, "/web/poll", "", &request).await, Ok(reply));

    let mut room = Socket::open(&site, "/web/room", &token).await.expect("a socket");
    while room.until("here").await["listeners"][0]["user"] != "Sam" {}
}

#[tokio::test(start_paused = true)]
async fn a_hello_needs_a_login_and_a_poll_needs_the_id_of_its_socket() {
    let site = Site::start(1, &[]).await;
    for path in ["/web/room", "/web/time"] {
        for token in ["", "wrong"] {
            let refusal = Socket::open(&site, path, token).await.err();
            assert_eq!(refusal.as_deref(), Some("unauthenticated"), "{path} {token}");
        }
    }
    let socket = Socket::open(&site, "/web/room", &site.operator).await.expect("a socket");
    let bearer = format!("Authorization: Bearer {}\r\n", site.operator);
    let unknown = json!({"socket": "00".repeat(16), "wait": true});
    assert_eq!(post(&site, "/web/poll", &bearer, &unknown).await, Err("unavailable".to_owned()));
    assert_eq!(post(&site, "/web/poll", &bearer, &json!([])).await, Err("invalid".to_owned()));

    let request = socket.request(&[]).to_string();
    for path in ["POST /web/room", "POST /web/poll"] {
        let response =
            site.cluster.http(1, path, "Origin: http://other.example\r\n", &request).await;
        assert!(response.starts_with("HTTP/1.1 403"), "{response}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_guest_has_the_rights_of_a_guest_until_a_ban_ends_the_socket() {
    let site = Site::start(1, &[]).await;
    let token = guest(&site, "Sam").await;
    let mut socket = Socket::open(&site, "/web/room", &token).await.expect("a socket");
    let you = socket.until("you").await;
    let session = socket.open_session().await;
    assert_eq!(socket.ask(rename(&session, 1), "answer").await["error"]["outcome"], "refused");

    let mut owner = Socket::open(&site, "/web/room", &site.operator).await.expect("a socket");
    let session = owner.open_session().await;
    let ban = json!({"kind": "member", "id": you["person"]["id"], "change": "ban"});
    let command = json!({"type": "command", "session": session, "number": 1, "command": ban});
    assert_eq!(owner.ask(command, "answer").await["error"], Value::Null);

    assert_eq!(socket.until("bye").await["error"]["code"], "not_member");
    assert_eq!(socket.exchange(&[]).await, Err("unavailable".to_owned()));
    assert_eq!(Socket::open(&site, "/web/time", &token).await.err().as_deref(), Some("not_member"));
}

#[tokio::test(start_paused = true)]
async fn a_ban_names_its_link_also_in_a_retry_and_the_wall_gets_a_new_one() {
    let site = Site::start(1, &[]).await;
    let wall = async |token: &str, create: bool| {
        let bearer = format!("Authorization: Bearer {token}\r\n");
        let asked = json!({"room": site.room.as_str(), "key": "07".repeat(32), "create": create});
        post(&site, "/web/wall", &bearer, &asked).await.expect("an answer")["secret"].clone()
    };
    let purpose = Purpose::Room(site.room.clone(), Role::Guest);
    let enter = async |name: &str, secret: &Value| {
        let secret = hex::decode(secret.as_str().expect("a secret")).expect("hex");
        site.admit(&purpose, credentials(name, secret)).await
    };
    let screen = site.invite("Wall", Purpose::Room(site.room.clone(), Role::Listener)).await;
    let first = wall(&site.operator, true).await;
    let sam = enter("Sam", &first).await.expect("a login");
    let mut socket = Socket::open(&site, "/web/room", &sam).await.expect("a socket");
    let you = socket.until("you").await;

    let mut owner = Socket::open(&site, "/web/room", &site.operator).await.expect("a socket");
    let session = owner.open_session().await;
    let ban = json!({"kind": "member", "id": you["person"]["id"], "change": "ban"});
    let mut links = Vec::new();
    for number in [1, 1, 2] {
        let sent = json!({"type": "command", "session": session, "number": number, "command": ban});
        links.push(owner.ask(sent, "answer").await["closed_link"].clone());
    }
    assert_eq!(links[0]["role"], "guest");
    assert!(links[0]["uses"].as_u64() > Some(0));
    assert_eq!(links[1], links[0], "a retry gets the same answer");
    assert_eq!(links[2], Value::Null, "a second ban closes nothing");

    let bearer = format!("Authorization: Bearer {}\r\n", site.operator);
    let asked = json!({"room": site.room.as_str(), "role": "guest", "secret": "", "uses": 9, "lifetime_secs": 600});
    let shared = post(&site, "/web/invites", &bearer, &asked).await.expect("a link");
    let second = wall(&screen, false).await;
    assert_eq!(second, shared["secret"]);
    assert!(enter("Sammy", &first).await.is_err());
    enter("Kim", &second).await.expect("the new link works");
    assert_eq!(wall(&screen, false).await, second);
    let guest = format!("Authorization: Bearer {screen}\r\n");
    assert!(post(&site, "/web/invites", &guest, &asked).await.is_err(), "it may not invite");
}

#[tokio::test(start_paused = true)]
async fn a_logout_ends_both_sockets() {
    let site = Site::start(1, &[]).await;
    let mut room = Socket::open(&site, "/web/room", &site.operator).await.expect("a socket");
    let mut time = Socket::open(&site, "/web/time", &site.operator).await.expect("a socket");
    let bearer = format!("Authorization: Bearer {}\r\n", site.operator);
    post(&site, "/web/logout", &bearer, &json!({})).await.expect("a logout");

    assert_eq!(room.until("bye").await["error"]["code"], "logged_out");
    let bye = time.ask(json!({"type": "probe", "seq": 1}), "bye").await;
    assert_eq!(bye["error"]["code"], "logged_out");
}

#[tokio::test(start_paused = true)]
async fn a_person_has_few_sockets_and_abandoned_ones_end() {
    let site = Site::start(1, &[]).await;
    let token = guest(&site, "Sam").await;
    let mut sockets = Vec::new();
    for path in ["/web/room", "/web/time"].repeat(32) {
        sockets.push(Socket::open(&site, path, &token).await.expect("a socket"));
    }
    let refusal = Socket::open(&site, "/web/room", &token).await.err();
    assert_eq!(refusal.as_deref(), Some("unavailable"));
    let mut other = Socket::open(&site, "/web/room", &site.operator).await.expect("a socket");

    let close = json!({"socket": sockets[0].id, "close": true});
    post(&site, "/web/poll", "", &close).await.expect("closed");
    assert!(Socket::open(&site, "/web/room", &token).await.is_ok());

    for _ in 0..8 {
        sleep(Duration::from_secs(5)).await;
        other.exchange(&[]).await.expect("a socket that is polled stays open");
    }
    for socket in &mut sockets {
        assert_eq!(socket.exchange(&[]).await, Err("unavailable".to_owned()));
    }
    assert!(Socket::open(&site, "/web/room", &token).await.is_ok());
}
