//! Repairs the folders that an earlier release left readable for other users. New files need no
//! repair, because `jam` restricts its umask.

use std::fs;
use std::path::{Path, PathBuf};

use jam_world::system;

use super::Options;

/// What earlier releases created in the state folder with the user's umask.
const STATE_ENTRIES: [&str; 10] = [
    "devices",
    "hosts",
    "logins",
    "met-by-tls",
    "outputs",
    "players",
    "requests",
    "rooms",
    "sessions",
    "trims.json",
];
const CACHE_FOLDERS: [&str; 2] = ["covers", "songs"];
/// The name of each cached file begins with at least this many hex digits.
const CACHED_NAME_DIGITS: usize = 16;

impl Options {
    /// Makes Jam's state, cache and configuration private. A folder that the user has chosen may
    /// hold other things, so it keeps its mode, and only Jam's own entries in it change.
    pub fn make_folders_private(&self) {
        let mut own: Vec<PathBuf> = Vec::new();
        own.extend(system::jam_folder("XDG_CONFIG_HOME", ".config"));

        if let Ok(state) = self.state_dir() {
            if self.state_dir.is_none() {
                own.push(state.clone());
            }
            own.extend(STATE_ENTRIES.map(|name| state.join(name)));
        }
        if let Ok(cache) = self.cache_dir() {
            if self.cache_dir.is_none() {
                own.push(cache.clone());
            }
            let folders = CACHE_FOLDERS.into_iter().map(|name| cache.join(name));
            own.extend(folders.filter(|folder| system::is_exposed(folder) && is_cache(folder)));
        }

        for path in own {
            if let Err(error) = system::restrict_tree(&path) {
                tracing::warn!(%error, path = %path.display(), "could not make this private");
            }
        }
    }
}

/// Whether a folder holds only cached files. One that is called `songs` may also be a collection.
fn is_cache(folder: &Path) -> bool {
    let Ok(entries) = fs::read_dir(folder) else { return false };
    entries.flatten().all(|entry| {
        let name = entry.file_name();
        let start = name.as_encoded_bytes().get(..CACHED_NAME_DIGITS);
        start.is_some_and(|start| start.iter().all(u8::is_ascii_hexdigit))
    })
}
