//! Shares songs between folders by hard links. A song's file is never changed in place.

use std::collections::BTreeSet;
use std::fs;
use std::io;
use std::path::Path;

use jam_proto::ids::ContentHash;
use jam_world::system;

use crate::error::{At, BackupError};
use crate::songs;

/// Gives the data or backup folder `to` those of these songs that `from` has. It copies what it
/// can't link, and verifies nothing: a node does that before it serves a song.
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
        let (source, target) = (songs::path(from, &id), songs::path(to, &id));
        if source.try_exists().at(&source)? && !target.exists() {
            link(&source, &target).at(&target)?;
            let folders = target.ancestors().skip(1).take_while(|it| it.starts_with(to));
            changed.extend(folders.map(Path::to_owned));
        }
    }
    changed.iter().try_for_each(|it| system::sync_path(it).at(it))
}

/// Removes all other songs from a folder that [`link_songs`] has filled.
///
/// # Errors
/// If one can't be removed.
pub fn retain_songs(folder: &Path, ids: &[ContentHash]) -> Result<(), BackupError> {
    let wanted: BTreeSet<_> = ids.iter().map(|id| songs::path(folder, id)).collect();
    let list = |path| fs::read_dir(path).into_iter().flatten().flatten().map(|it| it.path());
    let files = list(folder.join(songs::FOLDER)).flat_map(list);
    files.filter(|it| !wanted.contains(it)).try_for_each(|it| fs::remove_file(&it).at(&it))
}

fn link(source: &Path, target: &Path) -> io::Result<()> {
    if let Some(folder) = target.parent() {
        system::create_private_folder(folder)?;
    }
    fs::hard_link(source, target).or_else(|_| {
        let part = target.with_extension("part");
        fs::copy(source, &part)?;
        system::sync_path(&part)?;
        fs::rename(part, target)
    })
}
