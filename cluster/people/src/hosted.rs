//! The files through which `jam host` informs its node of its room, its account and its backups.

use std::io;
use std::path::Path;
use std::time::UNIX_EPOCH;

use jam_world::Disk;
use serde::{Deserialize, Serialize};

use super::files::read;

const FILE: &str = "party";
/// This file is in the data folder of `jam host`, not in that of its node.
const SECOND_FOLDER_FILE: &str = "second-folder.json";

/// The room and the account of the person who runs `jam host`.
#[derive(Deserialize)]
pub struct Hosted {
    pub room: String,
    /// Empty until the host has registered.
    #[serde(with = "hex")]
    pub person: Vec<u8>,
}

impl Hosted {
    /// Returns `None` if `jam host` does not run this node. Blocks.
    pub fn read(disk: &dyn Disk, data: &Path) -> io::Result<Option<Self>> {
        let Some(text) = read(disk, &data.join(FILE))? else { return Ok(None) };
        Ok(Some(serde_json::from_str(&text)?))
    }
}

/// The data folder of `jam host`, which contains that of its node.
#[derive(Serialize)]
pub struct HostFolder {
    data: String,
    /// When the newest backup of this cluster in it was written.
    backup_unix: Option<u64>,
    second_folder: Option<SecondFolder>,
}

/// Where `jam host` copies its backups, and the result of the last copy.
#[derive(Serialize, Deserialize)]
struct SecondFolder {
    folder: String,
    /// A public key.
    encrypt_to: Option<String>,
    copied_unix: Option<i64>,
    problem: Option<String>,
}

impl HostFolder {
    /// Returns `None` if `jam host` does not run this node. Blocks.
    pub fn read(disk: &dyn Disk, data: &Path, cluster_id: &[u8]) -> io::Result<Option<Self>> {
        if Hosted::read(disk, data)?.is_none() {
            return Ok(None);
        }
        let data = std::path::absolute(data)?;
        let Some(folder) = data.parent() else { return Ok(None) };

        let files = match disk.list(&folder.join("backups")) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Vec::new(),
            listed => listed?,
        };
        let suffix = format!("-{:.8}.jam", hex::encode(cluster_id));
        let own = files.iter().filter(|(name, _)| name.ends_with(&suffix));
        let newest =
            own.filter_map(|(_, file)| file.modified.duration_since(UNIX_EPOCH).ok()).max();
        let backup_unix = newest.map(|since| since.as_secs());

        // Once copying is turned off, the file names no folder, and so does not parse.
        let second_folder = read(disk, &folder.join(SECOND_FOLDER_FILE))?
            .and_then(|text| serde_json::from_str(&text).ok());
        Ok(Some(Self { data: folder.display().to_string(), backup_unix, second_folder }))
    }
}
