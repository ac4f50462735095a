//! Listeners and saved logins in a cluster whose members change.

use std::fs::{self, File};
use std::path::PathBuf;
use std::process::Stdio;

use serde_json::{Value, json};

use crate::cluster::{Cluster, wait};
use crate::jam::{Jam, Running};
use crate::members::first_of_five;

/// A running `jam join`.
pub struct Listener {
    _process: Running,
    output: PathBuf,
}

impl Listener {
    /// Returns once it follows the room, which is called Friday.
    pub async fn join(jam: &Jam, words: &[&str]) -> Self {
        let output = jam.path("output");
        let mut join = jam.command(&["join", "--headless", "--json", "--output", "virtual"]);
        join.args(words).stdin(Stdio::null()).stdout(File::create(&output).expect("a file"));
        let listener = Self { _process: Running(join.spawn().expect("it runs")), output };
        listener.expect_output("Friday").await;
        listener
    }

    /// Waits until the leader has a report that the listener plays, which takes the room, the clock
    /// and the song.
    pub async fn expect_playing(owner: &Jam) {
        wait("a listener that plays", async || {
            (owner.done(&["status"]).await["listeners"][0]["state"] == "playing").then_some(())
        })
        .await;
    }

    async fn expect_output(&self, text: &str) {
        wait(text, async || fs::read_to_string(&self.output).ok()?.contains(text).then_some(()))
            .await;
    }
}

/// The file of the only login, and its contents.
fn login(jam: &Jam) -> (PathBuf, Value) {
    let files = fs::read_dir(jam.path(".local/state/jam/logins")).expect("logins").flatten();
    let path = files.map(|file| file.path()).find(|path| path.extension() == Some("json".as_ref()));
    let path = path.expect("a login");
    let saved = serde_json::from_slice(&fs::read(&path).expect("a file")).expect("JSON");
    (path, saved)
}

fn edit_login(jam: &Jam, field: &str, value: Value) {
    let (path, mut saved) = login(jam);
    saved[field] = value;
    fs::write(path, saved.to_string()).expect("a file");
}

async fn operator(cluster: &Cluster) -> Jam {
    let jam = Jam::at(cluster, &[1]);
    fs::write(jam.path("password"), "correct horse").expect("a file");
    let claim =
        wait("a claim", async || fs::read_to_string(cluster.data(1).join("claim")).ok()).await;
    jam.done(&["register", "olga", "--invite", claim.trim(), "--password-file", "password"]).await;
    jam
}

#[tokio::test]
async fn a_login_learns_nothing_while_an_unknown_server_may_answer() {
    let cluster = first_of_five(1).await;
    let olga = operator(&cluster).await;
    edit_login(&olga, "nodes", json!([]));
    let with_unknown = format!("{},{}", cluster.address(1), cluster.address(2));
    assert_eq!(olga.done(&["whoami", "--servers", &with_unknown]).await["name"], "olga");
    assert_eq!(login(&olga).1["nodes"], json!([]));
    olga.done(&["whoami"]).await;
    assert_eq!(login(&olga).1["nodes"], json!([cluster.address(1)]));
}
