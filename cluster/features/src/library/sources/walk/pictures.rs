//! The covers of the songs in one folder.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use jam_files::{covers, names};
use jam_world::{FileKind, Stat};

use crate::library::sources::root::Root;

pub(super) type File = (PathBuf, Stat);

pub(super) struct Pictures {
    /// Of the songs that have no picture of their own.
    pub cover: Option<File>,
    /// The other pictures, by [`names::stem_key`].
    by_stem: BTreeMap<String, File>,
}

impl Pictures {
    /// Lists further folders only for songs without a cover beside them. Blocks.
    pub fn find(root: &Root, folder: &Path, files: &[File], folders: &[PathBuf]) -> Self {
        let name = |path: &PathBuf| path.file_name().unwrap_or_default().to_owned();
        let (mut pictures, has_songs) =
            (BTreeMap::new(), files.iter().any(|it| !names::is_companion(it.0.as_os_str())));
        let mut list = |path: &Path| -> covers::Listing {
            let other = (path != folder).then(|| entries(root, path));
            let (files, folders) =
                other.as_ref().map_or((files, folders), |it| (&it.0[..], &it.1[..]));
            let mut usable = Vec::new();
            for file in files {
                let name = name(&file.0);
                if !names::is_picture(&name) {
                    usable.push(name);
                } else if (1..=names::PICTURE_BYTES_MAX).contains(&file.1.len) {
                    pictures.insert(file.0.clone(), file.clone());
                    usable.push(name);
                }
            }
            (usable, folders.iter().map(name).collect())
        };
        let is_disc = folder.file_name().and_then(names::disc_number).is_some();
        let found = match has_songs {
            true => covers::of_folder(folder, is_disc, &mut list),
            false => covers::among(folder, &list(folder).0),
        };
        let cover = found.first().and_then(|path| pictures.remove(path));
        let own = pictures.into_values().rev().filter(|file| file.0.parent() == Some(folder));
        Self {
            cover,
            by_stem: own.map(|file| (names::stem_key(file.0.as_os_str()), file)).collect(),
        }
    }

    /// The picture that has a song's name.
    pub fn of_song(&self, song: &Path) -> Option<&File> {
        self.by_stem
            .first_key_value()
            .and_then(|_| self.by_stem.get(&names::stem_key(song.as_os_str())))
    }
}

/// The walk reports a folder that can't be read when it gets there.
fn entries(root: &Root, folder: &Path) -> (Vec<File>, Vec<PathBuf>) {
    let mut listed = root
        .guarded(folder, || root.world.disk.entries(&root.path.join(folder)))
        .unwrap_or_default();
    listed.retain(|(name, _)| !names::is_litter(name));
    listed.sort_by(|one, other| names::natural_order(&one.0, &other.0));
    let (mut files, mut folders) = (Vec::new(), Vec::new());
    for (name, stat) in listed {
        match stat.map(|stat| (stat.kind, stat)) {
            Ok((FileKind::File, stat)) => files.push((super::child(folder, &name), stat)),
            Ok((FileKind::Folder, _)) => folders.push(super::child(folder, &name)),
            _ => {}
        }
    }
    (files, folders)
}
