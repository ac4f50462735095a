//! Runs `jam` against nodes, as an operator does. `cargo build --workspace --bins` builds it.

use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

use serde_json::Value;
use tempfile::TempDir;

use crate::cluster::{Cluster, wait};

/// A user with their own home folder.
pub struct Jam {
    home: TempDir,
    servers: String,
}

/// How a program ended.
#[derive(Debug)]
pub struct Ran {
    pub code: i32,
    pub stdout: String,
    pub stderr: String,
}

/// A `jam` process that is killed when this is dropped.
pub struct Running(pub Child);

impl Drop for Running {
    fn drop(&mut self) {
        // It may have ended by itself.
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

impl Jam {
    /// A user who knows the addresses of these nodes.
    pub fn at(cluster: &Cluster, nodes: &[usize]) -> Self {
        let servers: Vec<String> = nodes.iter().map(|node| cluster.address(*node)).collect();
        Self { home: tempfile::tempdir().expect("a folder"), servers: servers.join(",") }
    }

    /// A path in the home folder, where commands run.
    pub fn path(&self, name: &str) -> PathBuf {
        self.home.path().join(name)
    }

    pub fn run(&self, words: &[&str]) -> Ran {
        Ran::of(&mut self.command(words))
    }

    /// Starts a command in the background.
    pub fn spawn(&self, words: &[&str]) -> Running {
        let mut jam = self.command(words);
        Running(jam.stdin(Stdio::null()).stdout(Stdio::null()).spawn().expect("it runs"))
    }

    pub fn command(&self, words: &[&str]) -> Command {
        let mut jam = Command::new(Path::new(env!("CARGO_BIN_EXE_jamd")).with_file_name("jam"));
        jam.env_clear().env("HOME", self.home.path()).current_dir(self.home.path());
        jam.args(["--servers", &self.servers, "--deadline", "30"]).args(words);
        jam
    }

    /// With `--json`: the lines that it prints.
    pub fn lines(&self, words: &[&str]) -> Vec<Value> {
        let ran = self.run(&[words, &["--json"]].concat());
        ran.stdout.lines().map(|line| serde_json::from_str(line).expect("JSON")).collect()
    }

    /// The last line of a command that succeeds. It is repeated while the nodes elect.
    pub async fn done(&self, words: &[&str]) -> Value {
        wait(&format!("jam {words:?}"), async || {
            let last = self.lines(words).pop().unwrap_or_default();
            let code = last["error"]["code"].as_str();
            let is_later =
                matches!(code, Some("no_quorum" | "no_leader" | "unknown" | "unreachable"));
            assert!(code.is_none() || is_later, "jam {words:?}: {last}");
            code.is_none().then_some(last)
        })
        .await
    }

    /// The code and the message of a command that fails.
    pub fn refusal(&self, words: &[&str]) -> (String, String) {
        let last = self.lines(words).pop().unwrap_or_default();
        let text = |name: &str| last["error"][name].as_str().map(str::to_owned);
        text("code").zip(text("message")).unwrap_or_else(|| panic!("jam {words:?}: {last}"))
    }

    /// Waits until all nodes are ready and have all songs. Returns the status.
    pub async fn all_ready(&self) -> Value {
        wait("nodes that are ready", async || {
            let status = self.lines(&["cluster", "status"]).pop()?;
            let is_well = |node: &Value| node["ready"] == true && node["songs_missing"] == 0;
            status["nodes"].as_array()?.iter().all(is_well).then_some(status)
        })
        .await
    }
}

impl Ran {
    pub fn of(command: &mut Command) -> Self {
        let output = command.stdin(Stdio::null()).output();
        let output = output.expect("it runs, after `cargo build --workspace --bins`");
        let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
        let code = output.status.code().expect("it ends by itself");
        Self { code, stdout: text(&output.stdout), stderr: text(&output.stderr) }
    }
}
