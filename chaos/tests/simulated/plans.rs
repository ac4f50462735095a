//! Regression tests for the plans in `chaos/plans`, which cover rare faults.

use std::path::PathBuf;
use std::process::Command;

/// Runs a plan, asserts that every promise held, and returns the output.
fn run_plan(name: &str) -> String {
    let plan = PathBuf::from(env!("CARGO_MANIFEST_DIR")).join("plans").join(name);
    let keep = tempfile::tempdir().expect("a temporary folder");
    let ran = Command::new(env!("CARGO_BIN_EXE_jam-chaos"))
        .args(["sim", "--plan"])
        .arg(plan)
        .arg("--keep")
        .arg(keep.path())
        .output()
        .expect("it runs");
    let said = String::from_utf8_lossy(&ran.stdout);
    assert!(ran.status.success(), "{said}\n{}", String::from_utf8_lossy(&ran.stderr));
    said.into_owned()
}

/// A node loses its disk, and its successor loses its own before it votes.
#[test]
fn lost_replacement() {
    run_plan("lost-replacement.json");
}

/// Three people edit one playlist while each node fails in turn.
#[test]
fn playlist_editors() {
    let said = run_plan("playlist-editors.json");
    assert!(said.contains("playlist edited") && said.contains("leader changed"), "{said}");
    // The same run has a music folder that rooms shuffle.
    assert!(said.contains("music folder offline"), "{said}");
}

/// Each disk fills up, each fails, and then all are full at once. No node is killed, and none
/// exits.
#[test]
fn disks_come_back() {
    let said = run_plan("disks-come-back.json");
    assert!(said.contains("a stalled log went on without a restart"), "{said}");
    assert!(!said.contains("a node stopped by itself"), "{said}");
}

/// Voters evict every song that they may, while the store loses responses, refuses and hangs.
#[test]
fn object_store() {
    let said = run_plan("object-store.json");
    assert!(said.contains("evicted song queued"), "{said}");
}

#[test]
fn new_machines_vote_before_they_hold_the_library() {
    let mut sim = Command::new(env!("CARGO_BIN_EXE_jam-chaos"));
    let ran = sim.args(["sim", "--growth", "--seeds", "1"]).output().expect("it runs");
    let said = String::from_utf8_lossy(&ran.stdout);
    assert!(ran.status.success(), "{said}\n{}", String::from_utf8_lossy(&ran.stderr));
    assert!(said.contains("songs deferred"), "{said}");
}

#[test]
fn a_closed_pipe_is_no_failure() -> std::io::Result<()> {
    let (reader, writer) = std::io::pipe()?;
    drop(reader);

    let ran = Command::new(env!("CARGO_BIN_EXE_jam-chaos")).arg("list").stdout(writer).output()?;
    assert!(ran.status.success(), "{}", String::from_utf8_lossy(&ran.stderr));
    Ok(())
}
