//! The folder `cluster` in the data folder of a node that was started with `--found` or `--join`.
//! Backups do not include it.

use std::collections::BTreeMap;
use std::io;
use std::path::Path;

use jam_world::{Disk, make_lasting_folder, replace_secret};
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

pub use jam_trust::FOUNDER;

/// The path of the [`NodeFile`] within the data folder.
pub const NODE: &str = "cluster/node.json";
/// The node's certificate chain and key. One file, so that a renewal replaces both at once.
pub const IDENTITY: &str = "cluster/identity.pem";
/// The certificate of this machine's authority, once it has one, and then the others up to the
/// founder's.
pub const CA: &str = "cluster/ca.pem";
/// The private key of this machine's authority. It never leaves the machine.
pub const CA_KEY: &str = "cluster/ca-key.pem";
/// What this machine has learned about the others, for the time before its log is open.
pub const ROSTER: &str = "cluster/roster.json";

/// The saved state of a managed node, which replaces `--id` and `--peers`.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeFile {
    /// `None` until the node is admitted.
    pub id: Option<u64>,
    /// Of the founder's authority. It identifies the cluster, also after the founder's removal.
    pub ca_fingerprint: String,
    /// Identifies this node to the machine that has admitted it.
    #[serde(with = "hex")]
    pub credential: [u8; 32],
    /// The address in the last join token. A token with another address overrides the one in
    /// `peers`.
    pub invited_at: Option<String>,
    /// The hash of the secret of the token that this node joined with.
    pub joined_with: Option<String>,
    pub peer_port: Option<u16>,
    /// The last known peer addresses.
    pub peers: BTreeMap<u64, String>,
}

/// A file that the node can't start without is damaged. It holds the cause.
#[derive(Debug, thiserror::Error)]
#[error(
    "{0}: the disk has lost data. Move the data folder away, and then join with a new token, or restore a backup"
)]
pub struct LostFile(pub String);

/// Reads a JSON file, if it exists. Blocks.
pub fn load<T: DeserializeOwned>(disk: &dyn Disk, path: &Path) -> io::Result<Option<T>> {
    match disk.read(path).and_then(|bytes| Ok(serde_json::from_slice(&bytes)?)) {
        Ok(value) => Ok(Some(value)),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        Err(error) => {
            Err(io::Error::new(error.kind(), format!("can't read {}: {error}", path.display())))
        }
    }
}

/// Like [`load`], for a file that the node can't start without once it exists.
pub(crate) fn load_essential<T: DeserializeOwned>(
    disk: &dyn Disk,
    path: &Path,
) -> io::Result<Option<T>> {
    load(disk, path).map_err(|error| match error.kind() {
        io::ErrorKind::InvalidData | io::ErrorKind::UnexpectedEof => {
            io::Error::new(error.kind(), LostFile(error.to_string()))
        }
        _ => error,
    })
}

/// Reads a text file, if it exists. Blocks.
pub fn load_text(disk: &dyn Disk, path: &Path) -> io::Result<Option<String>> {
    match disk.read(path) {
        Ok(bytes) => Ok(Some(String::from_utf8_lossy(&bytes).into_owned())),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        Err(error) => {
            Err(io::Error::new(error.kind(), format!("can't read {}: {error}", path.display())))
        }
    }
}

/// Replaces a file with mode 0600, atomically and durably. Blocks.
pub fn save(disk: &dyn Disk, path: &Path, bytes: &[u8]) -> io::Result<()> {
    let write = || {
        if let Some(folder) = path.parent() {
            make_lasting_folder(disk, folder)?;
        }
        replace_secret(disk, path, bytes)
    };
    write().map_err(|error| {
        io::Error::new(error.kind(), format!("can't write {}: {error}", path.display()))
    })
}

/// Like [`save`], but writes a value as JSON.
pub fn save_json(disk: &dyn Disk, path: &Path, value: &impl Serialize) -> io::Result<()> {
    save(disk, path, &serde_json::to_vec_pretty(value)?)
}
