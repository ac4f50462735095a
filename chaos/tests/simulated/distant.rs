//! Round trips of 80 to 150 ms with the default timings, while each node in turn is cut off or
//! killed.

use std::path::Path;
use std::process::Command;

use jam_chaos::promises::sometimes::{EPOCH_BUMPED, PLAYED_ON};

#[test]
#[ignore = "simulates 70 s"]
fn distant_nodes_keep_every_promise_in_one_clock_epoch() {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let ran = Command::new(env!("CARGO_BIN_EXE_jam-chaos"))
        .args(["sim", "--keep"])
        .arg(folder.path())
        .arg("--plan")
        .arg(Path::new(env!("CARGO_MANIFEST_DIR")).join("plans/distant.json"))
        .output()
        .expect("jam-chaos starts");
    assert!(ran.status.success(), "{ran:?}");
    let said = String::from_utf8_lossy(&ran.stdout);
    assert!(said.contains(PLAYED_ON) && !said.contains(EPOCH_BUMPED), "{said}");
}
