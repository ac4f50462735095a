//! `jam join` at a node that sends the room and has no clock.

use std::io::{BufRead, BufReader};
use std::process::{Child, Command, Stdio};

use serde_json::Value;

use crate::fake::FakeNode;
use crate::user::User;

/// Starts listening in a new room, through a shell that runs `before` first. Reads the output until
/// `event` is printed.
async fn listen_until(user: &User, before: &str, event: &'static str) -> (Child, Value) {
    let room = user.room().await;
    let jam = user.command("10", &["join", &room, "--output", "none"]);
    let mut shell = Command::new("/bin/sh");
    let script = format!("{before}; exec \"$0\" \"$@\"");
    shell.env_clear().args(["-c", &script]).arg(jam.get_program()).args(jam.get_args());
    shell.envs(jam.get_envs().filter_map(|(name, value)| Some((name, value?))));
    shell.env("JAM_CACHE_DIR", user.path().join("cache"));
    let mut child =
        shell.stdin(Stdio::null()).stdout(Stdio::piped()).spawn().expect("a shell starts");
    let reported = BufReader::new(child.stdout.take().expect("piped"));
    let reported = tokio::task::spawn_blocking(move || {
        let lines = reported.lines().map(|line| line.expect("UTF-8"));
        let mut lines = lines.map(|line| serde_json::from_str::<Value>(&line).expect("JSON"));
        lines.find(|line| line["event"] == event).expect("it is told")
    });
    (child, reported.await.expect("joined"))
}

fn end(mut child: Child) {
    let pid = rustix::process::Pid::from_child(&child);
    rustix::process::kill_process(pid, rustix::process::Signal::TERM).expect("it lives");
    assert!(child.wait().expect("it ends").success());
}

/// Whether a process ignores SIGHUP.
fn ignores_hang_up(pid: u32) -> bool {
    let status = std::fs::read_to_string(format!("/proc/{pid}/status")).expect("it runs");
    let mask = status.lines().find_map(|line| line.strip_prefix("SigIgn:")).expect("Linux");
    u64::from_str_radix(mask.trim(), 16).expect("a mask") & 1 == 1
}

#[tokio::test(flavor = "multi_thread")]
async fn a_signal_that_was_ignored_at_startup_stays_ignored() {
    let node = FakeNode::start().await;
    let user = User::of(&[&node]);
    // The tests themselves may have been started by `nohup`, and a shell can't undo that.
    let inherited = ignores_hang_up(std::process::id());
    for (before, ignored) in [("trap '' HUP", true), ("true", inherited)] {
        let (child, _) = listen_until(&user, before, "room").await;
        assert_eq!(ignores_hang_up(child.id()), ignored, "{before}");
        end(child);
    }
}

#[tokio::test(flavor = "multi_thread")]
async fn the_listener_reports_which_address_does_not_answer() {
    let node = FakeNode::start().await;
    let user = User::of(&[&node]);
    let (child, reported) = listen_until(&user, "true", "unheard").await;
    assert_eq!((&reported["why"], &reported["has_time"]), (&"nobody".into(), &false.into()));
    assert_eq!(reported["silent"][0]["address"], node.address());
    end(child);
}

#[tokio::test(flavor = "multi_thread")]
async fn the_log_file_records_the_listeners_progress() {
    let node = FakeNode::start().await;
    let user = User::of(&[&node]);
    let log = user.path().join("jam.log");
    let before = format!("export JAM_LOG_FILE={}", log.display());
    let (child, _) = listen_until(&user, &before, "unheard").await;
    end(child);
    let reported = std::fs::read_to_string(log).expect("there is a log");
    for what in ["received the room's state", "a node sends the room's events", &node.address()] {
        assert!(reported.contains(what), "{what} is not in\n{reported}");
    }
    assert!(!reported.contains("Friday"), "it names the room:\n{reported}");
}
