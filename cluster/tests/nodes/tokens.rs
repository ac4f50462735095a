//! Peer tokens that are missing.

use std::path::Path;
use std::process::{Command as Process, Stdio};

use crate::cluster::{Cluster, wait};

const OLD: &str = "the-old-token-of-these-nodes";
fn file(folder: &Path, name: &str, tokens: &[&str]) -> String {
    let path = folder.join(name);
    std::fs::write(&path, tokens.join("\n")).expect("a file");
    path.display().to_string()
}

#[tokio::test]
async fn a_node_without_the_peer_token_reports_it() {
    let folder = tempfile::tempdir().expect("a folder");
    let mut cluster = Cluster::start(3, &[]).await;
    let file = file(folder.path(), "token", &[OLD]);
    for node in [1, 2] {
        cluster.set_flags(node, &["--peer-token-file", &file]);
        cluster.stop(node);
    }
    for node in [1, 2] {
        cluster.run(node);
    }
    wait("a sentence in the log", async || {
        let log = cluster.log(3);
        let said = log.contains("another node refuses this node's calls")
            && log.contains("start the calling node with the --peer-token-file");
        said.then_some(())
    })
    .await;
    wait("a sentence in a log of the others", async || {
        let said = |node| {
            cluster.log(node).contains("refused a call that claimed to be from another node")
        };
        (said(1) || said(2)).then_some(())
    })
    .await;
}

#[test]
fn a_network_without_a_peer_token_is_refused() {
    let folder = tempfile::tempdir().expect("a folder");
    let token = file(folder.path(), "token", &["for clients"]);
    let output = Process::new(env!("CARGO_BIN_EXE_jamd"))
        .args(["--id", "1", "--listen", "0.0.0.0:0", "--peers", "1=10.0.0.1:7701"])
        .args(["--token-file", &token])
        .arg("--data")
        .arg(folder.path().join("data"))
        .stdin(Stdio::null())
        .output()
        .expect("jamd starts");
    assert_eq!(output.status.code(), Some(2));
    let said = String::from_utf8_lossy(&output.stderr);
    assert!(said.contains("without a --peer-token-file"), "{said}");
}
