//! A cluster that requires logins, with one private room, and plain HTTP to it.

use std::fs;
use std::io::{Read, Write};
use std::net::TcpStream;
use std::sync::Arc;

use anyhow::{Context, Result, ensure};
use jam_chaos::harness::cluster::{LocalCluster, TIMEOUT, wait_until};
use jam_chaos::harness::web_socket::WebSocket;
use serde_json::{Value, json};
use tempfile::TempDir;
use tokio::runtime::Runtime;

pub const SONG: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../docs/tunes/slow-tide.opus");

pub struct Site {
    pub cluster: LocalCluster,
    pub room: String,
    runtime: Arc<Runtime>,
    dir: TempDir,
}

/// The credentials of one browser.
pub struct Guest {
    pub token: String,
    pub cookie: String,
}

pub struct Answer {
    pub status: u16,
    head: String,
    pub body: Vec<u8>,
}

impl Site {
    pub fn start(nodes: usize, flags: &[&str]) -> Result<Self> {
        let dir = tempfile::tempdir()?;
        let path = |name: &str| dir.path().join(name).display().to_string();
        fs::write(path("peers"), "a-token-that-only-nodes-know")?;
        fs::write(path("password"), "correct horse")?;
        let peers = format!("--peer-token-file={}", path("peers"));
        let flags = [&["--renditions=none", "--require-login", &peers], flags].concat();
        let mut cluster = LocalCluster::spawn(dir.path(), nodes, &flags)?;
        wait_until("a claim", || Ok(fs::read(path("node1/claim")).ok()))?;
        cluster.jam(&[
            "register",
            "--invite-file",
            &path("node1/claim"),
            "--password-file",
            &path("password"),
        ])?;
        cluster.wait_for_leader()?;
        let room =
            cluster.jam(&["create", "Party"])?["room"].as_str().context("a code")?.to_owned();
        Ok(Self { cluster, room, runtime: Arc::new(Runtime::new()?), dir })
    }

    pub fn admin_token(&self) -> Result<String> {
        Ok(fs::read_to_string(self.dir.path().join("node1/admin-token"))?.trim().to_owned())
    }

    /// Runs a command of the owner's about the room.
    pub fn host(&self, verb: &str, more: &[&str]) -> Result<Value> {
        self.cluster.jam(&[&[verb, &self.room], more].concat())
    }

    /// The request with which a page enters by a new single-use invite.
    pub fn entering(&self, name: &str, role: &str) -> Result<Value> {
        let link = self.host("invite", &["--as", role, "--uses=1"])?["link"].clone();
        let (_, secret) = link.as_str().and_then(|link| link.split_once('#')).context("a link")?;
        Ok(json!({"action": "enter", "name": name, "invite": secret, "attempt": secret.repeat(2)}))
    }

    pub fn enter(&self, name: &str, role: &str) -> Result<Guest> {
        self.session("", &self.entering(name, role)?)?.context("a login")
    }

    /// `None`: the browser has no login.
    pub fn session(&self, cookie: &str, action: &Value) -> Result<Option<Guest>> {
        let answer =
            self.post("/web/session", &format!("Cookie: other=1; {cookie}\r\n"), action)?;
        ensure!(answer.status == 200, "{}", answer.text());
        let cookie = answer.header("set-cookie").context("a cookie")?;
        ensure!(cookie.contains("; Path=/web/session; HttpOnly; SameSite=Strict"), "{cookie}");
        let cookie = cookie.split(';').next().unwrap_or_default().to_owned();
        Ok(answer.json()?["login"]["access_token"]
            .as_str()
            .map(|token| Guest { token: token.to_owned(), cookie }))
    }

    /// Posts a request, and retries as a page does while the nodes elect a leader.
    pub fn post(&self, path: &str, headers: &str, message: &Value) -> Result<Answer> {
        wait_until("an answer that is final", || {
            let answer =
                self.http(&format!("POST {path}"), headers, message.to_string().as_bytes())?;
            Ok(Some(answer).filter(|answer| answer.status < 503))
        })
    }

    /// One request to the first node.
    pub fn http(&self, request: &str, headers: &str, body: &[u8]) -> Result<Answer> {
        let (address, length) = (self.cluster.address(1), body.len());
        let mut stream = TcpStream::connect(&address)?;
        stream.set_read_timeout(Some(TIMEOUT))?;
        let head = format!(
            "{request} HTTP/1.1\r\nHost: {address}\r\nConnection: close\r\nContent-Length: {length}\r\n{headers}\r\n"
        );
        stream.write_all(&[head.as_bytes(), body].concat())?;
        let mut bytes = Vec::new();
        stream.read_to_end(&mut bytes)?;
        let split = bytes.windows(4).position(|four| four == b"\r\n\r\n").context("an answer")?;
        let head = String::from_utf8(bytes[..split].to_vec())?;
        Ok(Answer { status: head[9..12].parse()?, head, body: bytes[split + 4..].to_vec() })
    }

    /// A socket to the first node that has sent nothing yet.
    pub fn silent_socket(&self, path: &str) -> Result<Socket> {
        let (world, address) = (&self.cluster.world, self.cluster.address(1));
        let socket = self.runtime.block_on(WebSocket::open(world, &address, path))?;
        Ok(Socket { socket, runtime: self.runtime.clone() })
    }

    /// A socket that has said hello.
    pub fn socket(&self, node: usize, path: &str, token: &str) -> Result<Socket> {
        let opening = async {
            let socket =
                WebSocket::open(&self.cluster.world, &self.cluster.address(node), path).await?;
            socket.hello(&self.room, token, "somebody").await
        };
        Ok(Socket { socket: self.runtime.block_on(opening)?, runtime: self.runtime.clone() })
    }
}

impl Guest {
    pub fn bearer(&self) -> String {
        format!("Authorization: Bearer {}\r\n", self.token)
    }
}

impl Answer {
    pub fn header(&self, name: &str) -> Option<&str> {
        self.head.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(": "))
    }

    pub fn text(&self) -> String {
        format!("{}\n{}", self.head, String::from_utf8_lossy(&self.body))
    }

    pub fn json(&self) -> Result<Value> {
        serde_json::from_slice(&self.body).with_context(|| self.text())
    }
}

/// A [`WebSocket`] for a test that blocks.
pub struct Socket {
    socket: WebSocket,
    runtime: Arc<Runtime>,
}

impl Socket {
    pub fn send(&mut self, message: &Value) -> Result<()> {
        self.runtime.block_on(self.socket.send(message))
    }

    pub fn next(&mut self) -> Result<Value> {
        self.runtime.block_on(self.socket.next())
    }

    pub fn until(&mut self, kind: &str) -> Result<Value> {
        self.runtime
            .block_on(async { tokio::time::timeout(TIMEOUT, self.socket.until(kind)).await? })
    }

    /// Repeats a request until its answer is final.
    pub fn ask(&mut self, request: &Value) -> Result<Value> {
        wait_until("an answer that is final", || {
            self.send(request)?;
            let answer = self.until("answer")?;
            Ok(Some(answer)
                .filter(|it| it["error"].is_null() || it["error"]["outcome"] == "refused"))
        })
    }
}
