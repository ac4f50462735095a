//! What `jam host` reads of its node's `cluster/node.json`.

use std::path::Path;

use serde::Deserialize;

#[derive(Deserialize)]
pub(super) struct NodeFile {
    pub id: Option<u64>,
    /// It identifies the cluster.
    pub ca_fingerprint: String,
}

/// Returns `None` if the file is missing or can't be parsed.
pub(super) fn read(node: &Path) -> Option<NodeFile> {
    serde_json::from_slice(&std::fs::read(node.join("cluster/node.json")).ok()?).ok()
}

/// As [`read`], but only once the node has an id.
pub(super) fn read_enrolled(node: &Path) -> Option<NodeFile> {
    read(node).filter(|file| file.id.is_some())
}
