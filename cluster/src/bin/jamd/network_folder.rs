//! Refuses a data folder on a network file system.
//!
//! The folder's lock must keep a second process out, and `fsync` must mean that the bytes are
//! durable. Over a network both depend on options of the mount and of the server, which a node
//! can't see.

use std::path::Path;

use jam_engine::disk::identity::RAFT;

/// Fails with a message for the operator if `data` is on a network file system.
pub fn refuse(data: &Path) -> Result<(), String> {
    // A folder that does not exist yet is checked by its nearest existing ancestor.
    let Ok(raft) = std::path::absolute(data.join(RAFT)) else { return Ok(()) };

    match jam_world::system::network_file_system(&raft) {
        None => Ok(()),
        Some(name) => Err(format!(
            "the data folder {} is on {name}, where a node can't rely on locks and on fsync; put --data on a disk of this machine. \
             For a copy of the songs there, use --songs-store",
            data.display()
        )),
    }
}
