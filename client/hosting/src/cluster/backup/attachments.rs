//! The files that `jam host` stores beside a backup file, because they cannot be recreated.
//!
//! ```text
//! NAME.jam          the state
//! NAME.podcasts     the machine's subscriptions, and the keys to those in the cluster
//! NAME.uploads/     the songs, as hard links
//! shared.uploads/   the songs of all backups in a second folder, whose disk may have no hard links
//! ```
//!
//! In an encrypted second folder, the name of each file also ends in `.age`.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io::{self, ErrorKind, Read};
use std::path::{Path, PathBuf};

use jam_backup::{Contents, State, files_of, irreplaceable, irreplaceable_tracks};
use jam_listener::error::Failure;
use jam_proto::ids::ContentHash;
use jam_world::system;

use super::encryption::{SecretKeys, encrypted_name, file_error};
use super::listing;

pub(crate) const SHARED_SONGS: &str = "shared.uploads";

/// What the names of backups have of a cluster's id.
pub(crate) fn cluster_name(id: &[u8]) -> String {
    format!("{:.8}", hex::encode(id))
}

pub(crate) fn songs_of(backup: &Path) -> PathBuf {
    plain_name(backup).with_extension("uploads")
}

pub(crate) fn subscriptions_of(backup: &Path) -> PathBuf {
    plain_name(backup).with_extension("podcasts")
}

fn plain_name(backup: &Path) -> PathBuf {
    if backup.extension().is_some_and(|extension| extension == "age") {
        backup.with_extension("")
    } else {
        backup.to_owned()
    }
}

/// Reads an attachment, or else its encrypted copy.
pub(crate) fn read(file: &Path, keys: &SecretKeys) -> io::Result<Vec<u8>> {
    if file.try_exists()? {
        return fs::read(file);
    }
    let mut bytes = Vec::new();
    keys.decrypt(&encrypted_name(file))?.read_to_end(&mut bytes)?;
    Ok(bytes)
}

/// How many of the `lacking` files are required to finish a backup. It does not need files that its
/// node can recreate, nor the deferred copies of a machine that is off, which were never
/// acknowledged.
pub(super) fn count_required(state: &State, lacking: &[(ContentHash, u64)]) -> usize {
    let deferred = state
        .shard
        .tracks()
        .filter(|(id, _)| !state.shard.deferred_tracks().is_essential(state.shard.core(), **id));
    let optional: BTreeSet<_> = deferred.flat_map(|(id, track)| files_of(*id, track)).collect();
    let kept: BTreeSet<_> = irreplaceable(state).into_iter().collect();
    lacking.iter().filter(|(id, _)| kept.contains(id) && !optional.contains(id)).count()
}

/// How many irreplaceable songs the restored data folder `data` lacks.
pub(crate) fn count_missing(state: &State, data: &Path) -> usize {
    let needed = state.songs();
    let files = irreplaceable_tracks(state).map(|(id, _)| ContentHash::from(*id));
    files.filter(|id| needed.contains_key(id) && !song_path(data, id).exists()).count()
}

/// Adds the songs that are stored beside `backup` to a restored data folder that lacks them, and
/// updates the counts in `contents`.
pub(super) fn restore_songs(
    backup: &Path,
    data: &Path,
    keys: &SecretKeys,
    contents: &mut Contents,
) -> Result<(), Failure> {
    let songs = contents.state.songs();
    for folder in &song_folders(backup) {
        jam_backup::link_songs(folder, data, songs.keys().copied())?;
        for id in songs.keys() {
            let source = encrypted_name(&song_path(folder, id));
            decrypt_song(&source, &song_path(data, id), keys)
                .map_err(|error| file_error(&source, error))?;
        }

        let present = songs.iter().filter(|(id, _)| song_path(data, id).exists());
        let lengths: Vec<u64> = present.map(|(_, bytes)| *bytes).collect();
        contents.files = lengths.len();
        contents.bytes = lengths.iter().sum();
        contents.lacking = songs.len() - lengths.len();
    }
    Ok(())
}

/// The folders of songs beside a backup, its own first. Those of the other backups count too, since
/// an earlier release left out the uploads that it had indexed in a backup.
fn song_folders(backup: &Path) -> Vec<PathBuf> {
    let mut folders = vec![songs_of(backup), backup.with_file_name(SHARED_SONGS)];
    let mut others = listing::entries(&backup.with_file_name("."));
    others.retain(|path| {
        let is_of_songs = path.extension().is_some_and(|extension| extension == "uploads");
        let is_listed = folders.iter().any(|folder| folder.file_name() == path.file_name());
        // A folder of another user must not fail the restore.
        is_of_songs && !is_listed && fs::read_dir(path).is_ok()
    });

    folders.append(&mut others);
    folders.retain(|folder| folder.is_dir());
    folders
}

/// Skips a song that is missing or damaged, since that must not fail the whole restore.
fn decrypt_song(source: &Path, target: &Path, keys: &SecretKeys) -> io::Result<()> {
    if target.exists() || !source.try_exists()? {
        return Ok(());
    }

    let folder = target.parent().expect("a song is in a folder");
    system::create_private_folder(folder)?;
    let part = target.with_extension("part");
    let mut file =
        system::open_private(File::options().write(true).create(true).truncate(true), &part)?;
    let copied = keys.decrypt(source).and_then(|mut song| io::copy(&mut song, &mut file));
    file.sync_all()?;
    drop(file);

    if let Err(error) = copied {
        fs::remove_file(&part)?;
        return if error.kind() == ErrorKind::InvalidData { Ok(()) } else { Err(error) };
    }

    fs::rename(&part, target)?;
    // The song's folder, `songs` and the data folder may each have a new entry.
    for changed in folder.ancestors().take(3) {
        system::sync_path(changed)?;
    }
    Ok(())
}

/// The path of a song in a data folder, or in a backup's folder of songs.
fn song_path(folder: &Path, id: &ContentHash) -> PathBuf {
    let name = id.to_string();
    folder.join("songs").join(&name[..2]).join(&name)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_restore_looks_for_songs_beside_the_other_backups_too() {
        let home = tempfile::tempdir().expect("a folder");
        for name in ["000001.uploads", "latest.uploads", "Album"] {
            fs::create_dir(home.path().join(name)).expect("a folder");
        }

        let expected = ["latest.uploads", "000001.uploads"].map(|name| home.path().join(name));
        assert_eq!(song_folders(&home.path().join("latest.jam")), expected);
    }
}
