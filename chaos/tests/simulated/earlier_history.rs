//! A history that an earlier `jam-chaos` saved (`tests/fixtures`) is still read, and gets the same
//! verdict.

use std::path::Path;
use std::process::Command;

use expect_test::expect_file;
use jam_chaos::history::History;
use jam_chaos::promises::all::{Bounds, check};

/// An improved checker may report more. Then update this test, and say why in the commit.
#[test]
fn an_earlier_history_gets_the_same_verdict() {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/fixtures/history.jsonl.gz");
    let unpacked = Command::new("gzip").arg("-dc").arg(path).output().expect("gzip runs");
    assert!(unpacked.status.success());
    let history = History::read(unpacked.stdout.as_slice()).expect("a history");
    // These are the checks of `jam-chaos sim`.
    let mut bounds = Bounds::default();
    (bounds.shared_time.slack_ns, bounds.hearing.slack_ns) = (1_000_000, 1_000_000);
    let checked = check(&history, &bounds);
    let checked = serde_json::to_string_pretty(&checked.promises).expect("plain data");
    expect_file!["../fixtures/judged.json"].assert_eq(&format!("{checked}\n"));
}
