//! `jamd claim`. The test acts as the node, so that it controls the order of events.

use std::fs;
use std::process::Stdio;

use crate::cluster::wait;
use crate::releases::Release;

#[tokio::test]
async fn a_code_that_a_new_node_has_replaced_is_made_again() {
    let release = Release::unpack("dfd377b9");
    let proposed = release.path("data/claim.new");
    let mut claim = release.program("jamd");
    claim.args(["claim", "--data=data"]).stdout(Stdio::piped());
    let claim = claim.spawn().expect("jamd starts");
    let code_other_than = async |old: &str| {
        wait("a code", async || fs::read_to_string(&proposed).ok().filter(|code| code != old)).await
    };

    code_other_than("").await;
    let nodes_own = "ab".repeat(16);
    fs::write(release.path("own"), &nodes_own).expect("a file");
    fs::rename(release.path("own"), &proposed).expect("the node's code replaces it");
    let code = code_other_than(&nodes_own).await;
    fs::rename(&proposed, release.path("data/claim")).expect("the node commits it");

    let output = claim.wait_with_output().expect("jamd ends");
    assert!(output.status.success(), "{output:?}");
    assert!(String::from_utf8_lossy(&output.stdout).contains(code.trim()), "{output:?}");
}
