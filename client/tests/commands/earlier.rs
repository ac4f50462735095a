//! This `jam` resumes from the state that an earlier release left (`tests/fixtures`).

use std::fs;
use std::path::{Path, PathBuf};
use std::time::{SystemTime, UNIX_EPOCH};

use serde_json::Value;

use super::fake::FakeNode;
use super::user::{Ran, User};

/// `jam add` was killed after it sent the second song's command and before it got the reply. The
/// node had applied the command.
#[tokio::test(flavor = "multi_thread")]
async fn a_command_line_that_an_earlier_jam_left_is_resumed() {
    let node = FakeNode::start().await;
    node.load(&fs::read(fixtures().join("shard")).expect("the state of the node of that time"));
    let user = User::of(&[&node]);
    copy(&fixtures().join("state"), &user.path().join("state"));
    begin_now(&user.slot());

    let room = node.only_room();
    user.file("one.mp3", b"song one");
    user.file("two.mp3", b"song two");
    let mut again = user.command("10", &["add", &room, "one.mp3", "two.mp3"]);
    again.current_dir(user.path());
    let ran = Ran::of(again).await;
    let entries: Vec<_> = ran.lines().iter().map(|line| line["entry"].as_u64()).collect();
    assert_eq!((ran.code(), entries), (0, vec![Some(1), Some(2)]), "{}", ran.stderr());
    assert_eq!(node.titles(&room), ["one.mp3", "two.mp3"], "neither is queued twice");
    assert_eq!(node.submits(), 1, "the first one has its reply");
}

fn fixtures() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/fixtures")
}

fn copy(from: &Path, to: &Path) {
    fs::create_dir_all(to).expect("a new folder");
    for entry in fs::read_dir(from).expect("a folder") {
        let (path, to) = entry.map(|entry| (entry.path(), to.join(entry.file_name()))).expect("it");
        match path.is_dir() {
            true => copy(&path, &to),
            false => drop(fs::copy(&path, &to).expect("copied")),
        }
    }
}

/// An unfinished command line can be resumed for a quarter of an hour.
fn begin_now(slot: &Path) {
    let bytes = fs::read(slot).expect("the slot lies where this jam looks for it");
    let mut saved: Value = serde_json::from_slice(&bytes).expect("JSON");
    let now = SystemTime::now().duration_since(UNIX_EPOCH).expect("after 1970").as_secs();
    saved["unfinished"]["started_unix_secs"] = now.into();
    fs::write(slot, saved.to_string()).expect("written");
}
