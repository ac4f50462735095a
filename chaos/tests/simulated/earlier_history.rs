//! A history that an earlier `jam-chaos` saved (`tests/fixtures`) is read and judged as it was
//! then.

use std::path::Path;
use std::process::Command;

use expect_test::expect_file;
use jam_chaos::history::History;
use jam_chaos::promises::all::{Bounds, judge};

/// A judge that sees more than before may say more. Then this changes with it, and the commit says
/// why.
#[test]
fn an_earlier_history_is_judged_as_it_was() {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/fixtures/history.jsonl.gz");
    let unpacked = Command::new("gzip").arg("-dc").arg(path).output().expect("gzip runs");
    assert!(unpacked.status.success());
    let history = History::read(unpacked.stdout.as_slice()).expect("a history");
    // As `jam-chaos sim` judges its runs.
    let mut bounds = Bounds::default();
    (bounds.shared_time.slack_ns, bounds.hearing.slack_ns) = (1_000_000, 1_000_000);
    let judged = judge(&history, &bounds);
    let judged = serde_json::to_string_pretty(&judged.promises).expect("plain data");
    expect_file!["../fixtures/judged.json"].assert_eq(&format!("{judged}\n"));
}
