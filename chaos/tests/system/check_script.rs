//! `scripts/check --titles`, in repositories with one commit or two.
#![allow(missing_docs)]

use std::path::Path;
use std::process::Command;

/// Unix times before and after the check of titles was introduced.
const BEFORE: u64 = 1_700_000_000;
const SINCE: u64 = 1_800_000_000;

/// Runs the check in a repository with the scripts and these commits, each a date and a title.
/// Returns its message if it fails.
fn complaint(commits: &[(u64, &str)]) -> Option<String> {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let top = Path::new(env!("CARGO_MANIFEST_DIR")).parent().expect("it is in the workspace");
    std::fs::create_dir(folder.path().join("scripts")).expect("a folder");
    for script in ["scripts/check", "scripts/lib.sh"] {
        std::fs::copy(top.join(script), folder.path().join(script)).expect("copied");
    }
    let git = |date: u64, args: &[&str]| {
        let date = format!("{date} +0000");
        let mut command = Command::new("git");
        command.args(["-c", "user.name=ann", "-c", "user.email=ann@example.org"]).args(args);
        command.env("GIT_AUTHOR_DATE", &date).env("GIT_COMMITTER_DATE", &date);
        command.env("GIT_CONFIG_GLOBAL", "/dev/null").env("GIT_CONFIG_SYSTEM", "/dev/null");
        let output = command.current_dir(folder.path()).output().expect("git is there");
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    };
    git(0, &["init", "--quiet"]);
    for (date, title) in commits {
        git(*date, &["commit", "--quiet", "--allow-empty", "--message", title]);
    }
    let mut check = Command::new(folder.path().join("scripts/check"));
    let output = check.arg("--titles").output().expect("it runs");
    let said = String::from_utf8(output.stderr).expect("UTF-8");
    (!output.status.success()).then_some(said)
}

#[test]
fn titles_have_an_area_and_fit_a_line() {
    assert_eq!(complaint(&[(SINCE, "client: play on")]), None);
    assert_eq!(complaint(&[(SINCE, "proto/media, client: play on")]), None);
    let long = format!("client: play {}", "on ".repeat(21));
    for wrong in ["play on", "Client: play on", "client:play on", "wip", long.trim_end()] {
        let said = complaint(&[(SINCE, "client: play on"), (SINCE, wrong)]).expect("it is wrong");
        assert!(said.contains(wrong) && !said.contains("client: play on\n"), "{said}");
    }
}

#[test]
fn commits_from_before_the_check_are_ignored() {
    assert_eq!(complaint(&[(BEFORE, "wip"), (SINCE, "client: play on")]), None);
}

#[test]
fn without_a_commit_there_is_nothing_to_check() {
    assert_eq!(complaint(&[]), None);
}
