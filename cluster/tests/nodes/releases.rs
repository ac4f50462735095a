//! The data folder, backup and client state of every release open whole. `scripts/compat record`
//! adds a release.

mod party;

use std::collections::BTreeSet;
use std::fs;
use std::io::{Read, Write};
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};

use jam_proto::level::FeatureLevel;
use serde::Deserialize;
use serde_json::Value;
use tempfile::TempDir;

use crate::cluster::wait;
use crate::jam::Ran;
use crate::ports::free_ports;

const RELEASES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/fixtures/releases");
const OLDER: [&str; 6] = ["d1efb77", "3465e7e", "2e14079f", "dfd377b9", "328c39aa", "2f6c14b3"];
const NEWEST: &str = "38bf09b4c";
/// The node's address in the stored data. `--connect-to` maps it to a free port.
const ADDRESS: &str = "jam.invalid:7701";
/// These fields must exist, but a restart, a rewording or another hash changes their values.
const VOLATILE: [&str; 6] =
    ["digest", "epoch", "leader", "shared_time_ns", "silent_because", "term"];

#[tokio::test]
async fn the_newest_data_folder_and_client_state_open_whole() {
    assert_opens_whole(NEWEST).await;
}

#[tokio::test]
async fn older_data_folders_and_client_state_open_whole() {
    for name in releases().iter().filter(|name| *name != NEWEST) {
        assert_opens_whole(name).await;
    }
}

#[tokio::test]
async fn the_first_data_folder_opens_on_a_network_with_a_peer_token() {
    // `jamd` treats this as a network address, but no other machine can reach it.
    const NETWORK: &str = "[::ffff:127.0.0.1]";
    const TOKEN: &str = "--token-file=token";

    let mut release = Release::unpack("d1efb77");
    for file in ["token", "peers"] {
        fs::write(release.path(file), format!("the-{file}-of-this-test")).expect("a file");
    }

    release.start(NETWORK, &[TOKEN, "--peer-token-file=peers", "--insecure-listen"]).await;
    release.wait_for_level(FeatureLevel::CURRENT, &[TOKEN]).await;
    release.assert_answers(&[TOKEN]);
}

#[tokio::test]
async fn backups_restore_whole() {
    // The first release had no backups.
    for name in releases().into_iter().filter(|name| name != "d1efb77") {
        let mut release = Release::unpack(&name);
        fs::remove_dir_all(release.path("data")).expect("the data folder");
        release.done("ann", &["cluster", "restore", "backup.jam", "--data=data"]);
        release.start("127.0.0.1", &[]).await;
        for user in ["ann", "bob"] {
            release.done(user, &["login", user, "--password-file=password"]);
        }
        // The restored cluster has a new id, so Bob has no default room in it yet.
        let rooms = release.done("bob", &["rooms"]);
        let kitchen = rooms.as_array().into_iter().flatten().find(|room| room["name"] == "Küche");
        release.done("bob", &["use", kitchen.and_then(|it| it["room"].as_str()).expect("a room")]);
        release.assert_answers(&[]);
        release.assert_songs().await;
        release.assert_linked_login();
    }
}

async fn assert_opens_whole(name: &str) {
    let mut release = Release::unpack(name);
    release.start("127.0.0.1", &[]).await;
    release.wait_for_level(FeatureLevel::CURRENT, &[]).await;
    release.assert_answers(&[]);

    // The log now has entries of both releases.
    release.start("127.0.0.1", &[]).await;
    release.assert_answers(&[]);
    release.assert_songs().await;
    release.assert_linked_login();

    let (session, number) = release.session();
    release.done("ann", &["create", "After the upgrade"]);
    assert_eq!(release.session(), (session, number + 1), "{name}: the session continues");
}

fn releases() -> BTreeSet<String> {
    let name = |path: PathBuf| path.file_name().expect("a name").display().to_string();
    let names: BTreeSet<_> = files(Path::new(RELEASES)).map(name).collect();
    let listed: BTreeSet<_> = OLDER.into_iter().chain([NEWEST]).map(str::to_owned).collect();
    assert_eq!(names, listed, "each recorded release must be in `OLDER` or be `NEWEST`");
    names
}

fn files(folder: &Path) -> impl Iterator<Item = PathBuf> + use<> {
    fs::read_dir(folder).expect("a folder").map(|entry| entry.expect("an entry").path())
}

/// A command, and what the release printed for it.
#[derive(Deserialize)]
struct Answer {
    user: String,
    words: Vec<String>,
    lines: Value,
}

/// A copy of what a release stored, and a node of this build that runs on it.
pub struct Release {
    name: String,
    root: TempDir,
    port: u16,
    node: Option<Child>,
}

impl Release {
    pub fn unpack(name: &str) -> Self {
        let root = tempfile::tempdir().expect("a folder");
        let archive = format!("{RELEASES}/{name}/stored.tar.gz");
        let tar = Ran::of(Command::new("tar").args(["-xozf", &archive]).current_dir(&root));
        assert_eq!(tar.code, 0, "{tar:?}");
        Self { name: name.to_owned(), root, port: free_ports(1)[0], node: None }
    }

    pub fn path(&self, name: &str) -> PathBuf {
        self.root.path().join(name)
    }

    pub fn log(&self) -> String {
        fs::read_to_string(self.path("log")).unwrap_or_default()
    }

    pub fn program(&self, name: &str) -> Command {
        let mut command = Command::new(Path::new(env!("CARGO_BIN_EXE_jamd")).with_file_name(name));
        command.env_clear().current_dir(&self.root);
        command.env("JAM_CONNECT_TO", format!("{ADDRESS}=127.0.0.1:{}", self.port));
        command
    }

    pub fn jamd(&self, host: &str, flags: &[&str]) -> Command {
        let mut jamd = self.program("jamd");
        jamd.args(["--id=1", "--data=data", "--renditions=24"]).args(flags);
        jamd.args([format!("--listen={host}:{}", self.port), format!("--peers=1={ADDRESS}")]);
        jamd
    }

    /// Starts or restarts the node, and waits until it is ready.
    pub async fn start(&mut self, host: &str, flags: &[&str]) {
        self.kill();
        let log = fs::File::create(self.path("log")).expect("a log");
        let node = self.jamd(host, flags).stdout(Stdio::null()).stderr(log).spawn();
        self.node = Some(node.expect("jamd starts"));
        wait("a ready node", async || self.fetch("/readyz", "")).await;
    }

    fn kill(&mut self) {
        if let Some(mut node) = self.node.take() {
            node.kill().and_then(|()| node.wait()).expect("it exits");
        }
    }

    pub fn jam(&self, user: &str, words: &[&str]) -> Ran {
        let mut jam = self.program("jam");
        jam.env("HOME", self.path("homes").join(user));
        jam.args(["--json", "--deadline=30", "--servers", ADDRESS, "--user", user]);
        Ran::of(jam.args(words))
    }

    /// The lines of a command that succeeds, as an array.
    pub fn done(&self, user: &str, words: &[&str]) -> Value {
        let ran = self.jam(user, words);
        assert_eq!(ran.code, 0, "{}: jam {words:?}: {ran:?}", self.name);
        ran.stdout.lines().map(|line| line.parse::<Value>().expect("JSON")).collect()
    }

    pub async fn wait_for_level(&self, level: FeatureLevel, flags: &[&str]) {
        let words = [&["cluster", "feature-level"], flags].concat();
        wait("the level", async || (self.done("ann", &words)[0]["level"] == level.0).then_some(()))
            .await;
    }

    pub fn assert_answers(&self, flags: &[&str]) {
        let answers = fs::read(format!("{RELEASES}/{}/answers.json", self.name)).expect("a file");
        let answers: Vec<Answer> = serde_json::from_slice(&answers).expect("answers");
        for Answer { user, words, lines } in answers {
            let words: Vec<&str> = words.iter().map(String::as_str).collect();
            let now = self.done(&user, &[&words, flags].concat());
            assert_includes(&now, &lines, &format!("{}: jam {words:?}", self.name));
        }
    }

    /// Releases from feature level 13 on have linked Bob's account to single sign-on.
    fn assert_linked_login(&self) {
        let Ok(then) = fs::read(format!("{RELEASES}/{}/identity.json", self.name)) else { return };
        let then: Value = serde_json::from_slice(&then).expect("an identity");
        let export: Value = self.jam("bob", &["me", "export"]).stdout.parse().expect("an export");
        assert_eq!(export["identity"], then, "{}", self.name);
    }

    async fn assert_songs(&self) {
        for song in files(&self.path("songs")) {
            let bytes = fs::read(&song).expect("a song");
            let served = wait("the song", async || {
                let token = fs::read_to_string(self.path("data/admin-token")).ok()?;
                self.fetch(&format!("/audio/{}", blake3::hash(&bytes)), token.trim())
            });
            assert!(served.await.ends_with(&bytes), "{}: {}", self.name, song.display());
        }
    }

    /// The whole response, if its status is 200.
    fn fetch(&self, path: &str, token: &str) -> Option<Vec<u8>> {
        let mut stream = std::net::TcpStream::connect(("127.0.0.1", self.port)).ok()?;
        let headers = format!("Host: localhost\r\nAuthorization: Bearer {token}\r\n");
        let request = format!("GET {path} HTTP/1.1\r\n{headers}Connection: close\r\n\r\n");
        let mut response = Vec::new();
        stream.write_all(request.as_bytes()).ok()?;
        stream.read_to_end(&mut response).ok()?;
        response.starts_with(b"HTTP/1.1 200").then_some(response)
    }

    /// The id of Ann's saved session, and the number of its last command.
    fn session(&self) -> (Value, u64) {
        let clusters = files(&self.path("homes/ann/.local/state/jam/sessions"));
        let user = clusters.flat_map(|cluster| files(&cluster)).next().expect("a session");
        let saved = fs::read_to_string(user.join("0.json")).expect("a file");
        let saved: Value = saved.parse().expect("JSON");
        (saved["session"].clone(), saved["number"].as_u64().expect("a number"))
    }
}

impl Drop for Release {
    fn drop(&mut self) {
        self.kill();
        if std::thread::panicking() {
            eprintln!("--- node on the folder of {}\n{}", self.name, self.log());
        }
    }
}

/// Equality, except that objects may have gained fields.
fn includes(now: &Value, then: &Value) -> bool {
    first_difference(now, then).is_none()
}

/// Names only the first difference, because a log cuts off the line of a long answer.
#[track_caller]
fn assert_includes(now: &Value, then: &Value, what: &str) {
    if let Some(difference) = first_difference(now, then) {
        panic!("{what} differs at {difference}");
    }
}

/// The path of the first value of `then` that `now` lacks, followed by both values.
fn first_difference(now: &Value, then: &Value) -> Option<String> {
    match (now, then) {
        (Value::Object(now), Value::Object(then)) => then.iter().find_map(|(key, then)| {
            let difference = match now.get(key) {
                None => format!(": was {then}, is missing"),
                Some(_) if VOLATILE.contains(&key.as_str()) => return None,
                Some(now) => first_difference(now, then)?,
            };
            Some(format!(".{key}{difference}"))
        }),
        (Value::Array(now), Value::Array(then)) if now.len() == then.len() => {
            now.iter().zip(then).enumerate().find_map(|(index, (now, then))| {
                Some(format!("[{index}]{}", first_difference(now, then)?))
            })
        }
        _ => (now != then).then(|| format!(":\nwas {then}\nis  {now}")),
    }
}
