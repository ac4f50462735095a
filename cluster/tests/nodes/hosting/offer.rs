//! `jam host` without a folder, at a terminal that util-linux's `script` makes.

use std::fs::File;
use std::io::Write;
use std::process::{Command, Stdio};

use rustix::process::{Pid, Signal, kill_process};

use super::host::Home;
use crate::cluster::wait;
use crate::jam::Running;

const QUESTION: &str = "Music? [Y/n";

/// Types `answers`, waits for the party, and quits. Returns how often it asked, and how many
/// folders the party has.
async fn host_at_terminal(home: &Home, flags: &str, answers: &str) -> (usize, usize) {
    let (jam, mut script) = (home.host(&[]), Command::new("/usr/bin/script"));
    let line = format!("echo $$ >pid; exec \"$PROGRAM\" host --output=none {flags}");
    script.args(["--quiet", "--flush", "--command", &line, "/dev/null"]);
    script.env_clear().envs(jam.get_envs().filter_map(|(name, value)| Some((name, value?))));
    script.env("PROGRAM", jam.get_program()).current_dir(home.path(""));
    script.stdin(Stdio::piped()).stdout(File::create(home.path("out")).expect("a file"));
    let mut terminal = Running(script.spawn().expect("util-linux is there"));
    let mut keys = terminal.0.stdin.take().expect("piped");
    if !answers.is_empty() {
        wait("the question", async || home.read("out").contains(QUESTION).then_some(())).await;
        keys.write_all(answers.as_bytes()).expect("it reads");
    }
    wait("the link", async || home.read("out").contains("http://").then_some(())).await;
    let pid = home.read("pid").trim().parse().ok().and_then(Pid::from_raw);
    kill_process(pid.expect("a pid"), Signal::TERM).expect("it runs");
    terminal.0.wait().expect("it ends");
    let state: serde_json::Value = home.read("data/host.json").parse().expect("JSON");
    (home.read("out").matches(QUESTION).count(), state["music"].as_array().expect("a list").len())
}

#[tokio::test]
async fn the_first_run_offers_the_music_folder() {
    let ann = Home::new("ann");
    assert_eq!(host_at_terminal(&ann, "", "Nowhere\n\n").await, (2, 1));
    assert!(ann.read("out").contains("Nowhere does not exist"));
}

#[tokio::test]
async fn scripts_and_later_runs_are_not_asked() {
    let (ann, sam) = (Home::new("ann"), Home::new("sam"));
    assert_eq!(host_at_terminal(&ann, "", "n\n").await, (1, 0));
    assert_eq!(host_at_terminal(&ann, "", "").await, (0, 0));
    assert_eq!(host_at_terminal(&sam, "--headless", "").await, (0, 0));
}
