//! Replaces the node's data and the host's state together, and keeps the old ones.
//!
//! The new data is prepared in `next`. Writing `next/host.json` commits the swap: before that a
//! crash changes nothing, and after it the next start finishes the renames. The old data ends up in
//! `old-N`, which is itself a data folder of `jam host`.

use std::fs;
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use jam_listener::error::Failure;
use jam_world::system::{create_private_folder, sync_path};

use super::folder::{Folder, NODE, PASSWORD, STATE, SUBSONIC_PASSWORD, State, unusable};
use super::node;

pub(super) const NEXT: &str = "next";

/// Opens a data folder that no node uses any more, and finishes an interrupted swap.
pub(super) async fn open(path: &Path) -> Result<Folder, Failure> {
    let folder = Folder::open(path)?;
    node::stopped(path).await.map_err(|error| unusable(path, error))?;
    finish(&folder)?;
    Ok(folder)
}

/// Returns an empty folder for the new node.
pub(super) fn begin(folder: &Folder) -> Result<PathBuf, Failure> {
    let node = folder.path.join(NEXT).join(NODE);
    create_private_folder(&node).map_err(|error| unusable(&folder.path, error))?;
    Ok(node)
}

/// Puts the new node in place. Returns where the old data is, if there was any. No node may be
/// running.
pub(super) fn commit(folder: &Folder, state: &State) -> Result<Option<PathBuf>, Failure> {
    let old = folder.path.join(NEXT).join("old");
    let prepare = || {
        create_private_folder(&old)?;
        for name in [STATE, PASSWORD, SUBSONIC_PASSWORD] {
            let copied = fs::copy(folder.path.join(name), old.join(name));
            unless_missing(copied.and_then(|_| sync_path(&old.join(name))))?;
        }
        sync_path(&old)?;
        sync_path(&folder.path)?;
        Ok::<_, io::Error>(serde_json::to_string(state)?)
    };
    let text = prepare().map_err(|error| unusable(&folder.path, error))?;

    folder.write(&format!("{NEXT}/{STATE}"), &text)?;
    finish(folder)
}

/// Completes a committed swap, or discards an uncommitted one.
pub(super) fn finish(folder: &Folder) -> Result<Option<PathBuf>, Failure> {
    let kept = move_into_place(folder).map_err(|error| unusable(&folder.path, error))?;
    folder.reload()?;
    Ok(kept)
}

/// Moves the staged node and state into place if the swap was committed, and deletes the staging
/// folder. Returns the folder that keeps the previous node. It can be run again after an
/// interruption, because the state file moves last.
fn move_into_place(folder: &Folder) -> io::Result<Option<PathBuf>> {
    let next = folder.path.join(NEXT);
    let old = next.join("old");
    let mut kept = None;

    if next.join(STATE).try_exists()? {
        if next.join(NODE).try_exists()? {
            unless_missing(rename(&folder.node(), &old.join(NODE)))?;
            rename(&next.join(NODE), &folder.node())?;
        }
        if old.join(NODE).try_exists()? {
            let mut names = (1..u32::MAX).map(|number| folder.path.join(format!("old-{number}")));
            let name = names.find(|name| !name.exists()).ok_or(ErrorKind::AlreadyExists)?;
            rename(&old, &name)?;
            kept = Some(name);
        }

        unless_missing(fs::remove_file(folder.login()))?;
        rename(&next.join(STATE), &folder.path.join(STATE))?;
    }

    unless_missing(fs::remove_dir_all(next))?;
    Ok(kept)
}

/// A sentence for the end of a notice that says where the old data is kept, if there is any.
pub(super) fn describe(kept: Option<&Path>) -> String {
    kept.map(|path| format!(" The old data is kept in {}.", path.display())).unwrap_or_default()
}

/// Renames durably.
pub(super) fn rename(from: &Path, to: &Path) -> io::Result<()> {
    fs::rename(from, to)?;
    for folder in [to, from].into_iter().filter_map(Path::parent) {
        sync_path(folder)?;
    }
    Ok(())
}

/// Treats a file that is not found as success.
pub(super) fn unless_missing(result: io::Result<()>) -> io::Result<()> {
    result.or_else(|error| if error.kind() == ErrorKind::NotFound { Ok(()) } else { Err(error) })
}
