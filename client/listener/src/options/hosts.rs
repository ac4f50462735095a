//! How other commands find a running `jam host`.
//!
//! Each host keeps a locked file in the state folder, with the path of its login. A file without a
//! lock does not count: another cluster may use that port by now, and must not get the token.

use std::fs::{self, File};
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::time::UNIX_EPOCH;

use jam_world::system::{self, is_locked};

const FOLDER: &str = "hosts";
/// The default data folder of a party that was founded on this machine.
pub const FOUNDED: &str = "host";
/// The file, in the data folder of a host that has no quorum, that holds the address of its node.
pub const WAITING: &str = "waiting";
/// The file, in the data folder of a host, that holds its node's admin token.
pub const ADMIN_TOKEN: &str = "node/admin-token";

/// Offers a login to other commands until the returned file is closed.
pub fn register(state_dir: &Path, login: &Path) -> io::Result<File> {
    let folder = state_dir.join(FOLDER);
    fs::create_dir_all(&folder)?;
    // Keeps two hosts that start at once from removing each other's new file.
    let guard = system::open_to_lock(&folder)?;
    system::lock(&guard)?;

    for path in entries(state_dir) {
        if !is_locked(&path) {
            fs::remove_file(path)?;
        }
    }

    let started_ns = UNIX_EPOCH.elapsed().unwrap_or_default().as_nanos();
    let mut file = File::create(folder.join(format!("{started_ns:020}")))?;
    file.write_all(login.as_os_str().as_encoded_bytes())?;
    system::lock(&file)?;
    Ok(file)
}

/// The login files of the running hosts, in the order in which these started.
pub fn logins(state_dir: &Path) -> Vec<PathBuf> {
    let running = entries(state_dir).into_iter().filter(|path| is_locked(path));
    running.filter_map(|path| Some(system::os_str(&fs::read(path).ok()?).into())).collect()
}

/// The login file of the host that started last, unless a host is running or its data folder is
/// gone.
pub(super) fn stopped(state_dir: &Path) -> Option<PathBuf> {
    let entries = entries(state_dir);
    let last = entries.last()?;
    if entries.iter().any(|path| is_locked(path)) {
        return None;
    }

    let login: PathBuf = system::os_str(&fs::read(last).ok()?).into();
    login.parent()?.is_dir().then_some(login)
}

/// The files of all hosts, oldest first. A folder that can't be read counts as empty.
fn entries(state_dir: &Path) -> Vec<PathBuf> {
    let entries = fs::read_dir(state_dir.join(FOLDER)).into_iter().flatten().flatten();
    let mut paths: Vec<PathBuf> = entries.map(|entry| entry.path()).collect();
    paths.retain(|path| !path.ends_with(system::FOLDER_LOCK));
    paths.sort();
    paths
}
