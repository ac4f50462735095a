//! The secrets in a node's data folder. Only its owner may read them. All of this blocks.

use std::io;
use std::path::Path;

use jam_world::{Disk, replace_secret};

/// The seed of the key that the node signs tokens with.
pub const SIGNING_KEY: &str = "signing-key";
/// The token that grants every right at this node, to clients on its own machine.
pub const ADMIN_TOKEN: &str = "admin-token";

/// Returns the trimmed text of a file, or `None` if it does not exist.
pub fn read(disk: &dyn Disk, path: &Path) -> io::Result<Option<String>> {
    match disk.read(path) {
        Ok(bytes) => Ok(Some(String::from_utf8_lossy(&bytes).trim().to_owned())),
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
        Err(error) => Err(error),
    }
}

/// Returns the secret that a file holds in hex after `prefix`. A file that is missing or damaged is
/// created anew, with random bytes.
pub fn secret(disk: &dyn Disk, path: &Path, prefix: &str) -> io::Result<[u8; 32]> {
    let parse = |text: String| hex::decode(text.strip_prefix(prefix)?).ok()?.try_into().ok();
    if let Some(secret) = read(disk, path)?.and_then(parse) {
        return Ok(secret);
    }

    let secret: [u8; 32] = rand::random();
    replace_secret(disk, path, format!("{prefix}{}\n", hex::encode(secret)).as_bytes())?;
    Ok(secret)
}
