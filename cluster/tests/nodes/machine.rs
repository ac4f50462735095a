//! A machine with a `jamd` that sets itself up, by `--found`, `--join` or `--domain`.

use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::Command;

use jam_world::World;
use serde_json::Value;
use tempfile::TempDir;
use tokio::io::{AsyncReadExt, AsyncWriteExt};

pub use crate::calls::{json_of, status};
use crate::cluster::wait;
use crate::jam::{Ran, Running};
use crate::ports::free_ports;

pub const PASSWORD: &str = "correct horse battery staple";

pub struct Machine {
    node: Option<Running>,
    pub port: u16,
    /// Without one the node chooses a port, which another test may have reserved.
    pub peer_port: Option<u16>,
    /// How far the node's time of day is ahead, as in `+40d`.
    pub ahead: Option<&'static str>,
    home: TempDir,
}

impl Machine {
    pub fn new() -> Self {
        let (ports, home) = (free_ports(2), tempfile::tempdir().expect("a folder"));
        fs::write(home.path().join("password"), PASSWORD).expect("a file");
        Self { node: None, port: ports[0], peer_port: Some(ports[1]), ahead: None, home }
    }

    pub async fn started(flags: &[&str]) -> Self {
        let mut machine = Self::new();
        machine.start(flags).await;
        machine
    }

    pub fn address(&self) -> String {
        format!("127.0.0.1:{}", self.port)
    }

    pub fn path(&self, name: &str) -> PathBuf {
        self.home.path().join(name)
    }

    /// Empty if the file is missing.
    pub fn read(&self, name: &str) -> String {
        fs::read_to_string(self.path(name)).unwrap_or_default()
    }

    /// A program that runs in this machine's home folder.
    pub fn program(&self, path: impl AsRef<Path>) -> Command {
        let mut command = Command::new(path.as_ref());
        command.env_clear().env("HOME", self.path("")).current_dir(self.path(""));
        command.envs(std::env::var_os("PATH").map(|path| ("PATH", path)));
        command
    }

    /// Starts a program, with its output in the file `log`.
    pub fn background(&self, command: &mut Command) -> Running {
        let log =
            || File::options().create(true).append(true).open(self.path("log")).expect("a log");
        let child = command.stdout(log()).stderr(log()).spawn();
        Running(
            child.unwrap_or_else(|error| panic!("{command:?}: {error}; scripts/test installs it")),
        )
    }

    pub fn jamd(&self, flags: &[&str]) -> Command {
        let mut jamd = self.program(env!("CARGO_BIN_EXE_jamd"));
        jamd.args(["--data=data", "--renditions=none", "--listen", &self.address()]).args(flags);
        jamd.args(self.peer_port.map(|port| format!("--peer-listen=127.0.0.1:{port}")));
        if let Some(ahead) = self.ahead {
            jamd.env("LD_PRELOAD", "/usr/$LIB/faketime/libfaketimeMT.so.1");
            jamd.env("FAKETIME", ahead).env("FAKETIME_DONT_FAKE_MONOTONIC", "1");
        }
        jamd
    }

    /// Starts the node, after killing a running one, and waits until it belongs to a cluster.
    pub async fn start(&mut self, flags: &[&str]) {
        self.kill();
        let before = self.read("log").len();
        self.node = Some(self.background(&mut self.jamd(flags)));
        wait("a started node", async || {
            let log = self.read("log").split_off(before);
            assert!(!log.lines().any(|line| line.starts_with("jamd: ")), "the node exited");
            (log.contains("belongs to a cluster") && self.path("data/admin-token").exists())
                .then_some(())
        })
        .await;
    }

    pub fn kill(&mut self) {
        self.node = None;
    }

    /// Checks that `jamd` exits with this error.
    pub fn refuses(&self, flags: &[&str], error: &str) {
        let ran = Ran::of(&mut self.jamd(flags));
        assert!(matches!(ran.code, 1 | 2) && ran.stderr.contains(error), "{flags:?}: {ran:?}");
    }

    /// Runs `jam --json`. Without `--servers`, it calls this machine's node.
    pub fn run_jam(&self, words: &str) -> Ran {
        let mut jam = self.program(Path::new(env!("CARGO_BIN_EXE_jamd")).with_file_name("jam"));
        jam.env("JAM_SERVERS", self.address()).args(["--json", "--deadline=30"]);
        Ran::of(jam.args(words.split_whitespace()))
    }

    /// The last line that a command prints.
    pub fn jam(&self, words: &str) -> Value {
        let ran = self.run_jam(words);
        serde_json::from_str(ran.stdout.lines().last().unwrap_or_default())
            .unwrap_or_else(|_| panic!("{ran:?}"))
    }

    /// Repeats a command while nodes start or elect.
    pub async fn done(&self, words: &str) -> Value {
        wait(words, async || {
            let answer = self.jam(words);
            let Some(code) = answer["error"]["code"].as_str() else { return Some(answer) };
            let is_starting = answer["error"]["message"].to_string().contains("an admin token");
            let later = ["no_quorum", "no_leader", "unknown", "unreachable", "unavailable"];
            assert!(is_starting || later.contains(&code), "{words}: {answer}");
            None
        })
        .await
    }

    pub async fn admin(&self, words: &str) -> Value {
        self.done(&format!("{words} --token-file data/admin-token")).await
    }

    /// Makes Ann the operator.
    pub async fn claim(&self, flags: &str) {
        wait("the setup code", async || self.read("log").contains("jam register").then_some(()))
            .await;
        self.done(&format!(
            "register ann --invite-file data/claim --password-file password {flags}"
        ))
        .await;
    }

    pub async fn token(&self) -> String {
        self.admin("cluster invite").await["token"].as_str().expect("a token").to_owned()
    }

    pub async fn logs(&self, text: &str) {
        wait(text, async || self.read("log").contains(text).then_some(())).await;
    }
}

impl Drop for Machine {
    fn drop(&mut self) {
        if std::thread::panicking() {
            eprintln!("the log at {}:\n{}", self.address(), self.read("log"));
        }
    }
}

/// Sends an HTTP/1.0 request, such as `GET /`. `None`: there is no connection.
pub async fn http(
    world: &World,
    address: &str,
    request: &str,
    headers: &str,
    body: &str,
) -> Option<String> {
    let mut stream = jam_link::open(world.net.clone(), address.to_owned()).await.ok()?;
    let (host, length) = (address.trim_end_matches(":443"), body.len());
    let request = format!(
        "{request} HTTP/1.0\r\nHost: {host}\r\n{headers}Content-Length: {length}\r\n\r\n{body}"
    );
    stream.write_all(request.as_bytes()).await.ok()?;
    let mut response = Vec::new();
    // Some servers close a TLS connection without notice.
    let _ = stream.read_to_end(&mut response).await;
    Some(String::from_utf8_lossy(&response).into_owned())
}
