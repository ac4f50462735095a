//! Shares songs between folders by hard links. A song's file is never changed in place.

use std::collections::BTreeSet;
use std::fs;
use std::io;
use std::path::Path;

use jam_proto::ids::ContentHash;
use jam_world::system;

use crate::error::{At, BackupError};
use crate::songs;

/// Links the listed songs that `from` has into the data or backup folder `to`. It copies those that
/// it can't link. It verifies nothing, because a node does that before it serves a song.
///
/// # Errors
/// If a song can be neither linked nor copied.
pub fn link_songs(
    from: &Path,
    to: &Path,
    ids: impl IntoIterator<Item = ContentHash>,
) -> Result<(), BackupError> {
    let mut changed = BTreeSet::new();
    for id in ids {
        let source = songs::path(from, &id);
        let target = songs::path(to, &id);
        if source.try_exists().at(&source)? && !target.exists() {
            link(&source, &target).at(&target)?;
            let folders = target.ancestors().skip(1).take_while(|folder| folder.starts_with(to));
            changed.extend(folders.map(Path::to_owned));
        }
    }

    for folder in &changed {
        system::sync_path(folder).at(folder)?;
    }
    Ok(())
}

/// Removes all other songs from a folder that [`link_songs`] has filled.
///
/// # Errors
/// If one can't be removed.
pub fn retain_songs(folder: &Path, ids: &[ContentHash]) -> Result<(), BackupError> {
    let wanted: BTreeSet<_> = ids.iter().map(|id| songs::path(folder, id)).collect();

    // The folder of songs may not exist. Whatever else can't be listed is left in place.
    let list = |path| fs::read_dir(path).into_iter().flatten().flatten().map(|entry| entry.path());
    for file in list(folder.join(songs::FOLDER)).flat_map(list) {
        if !wanted.contains(&file) {
            fs::remove_file(&file).at(&file)?;
        }
    }
    Ok(())
}

fn link(source: &Path, target: &Path) -> io::Result<()> {
    if let Some(folder) = target.parent() {
        system::create_private_folder(folder)?;
    }
    if fs::hard_link(source, target).is_ok() {
        return Ok(());
    }

    // Hard links don't work across file systems, and some file systems have none.
    let part = target.with_extension("part");
    fs::copy(source, &part)?;
    system::sync_path(&part)?;
    fs::rename(part, target)
}
