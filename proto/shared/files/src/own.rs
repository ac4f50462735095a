//! Recognizes the files that Jam itself writes, of any node and any release. They hold private
//! uploads, so neither a scan nor `jam add` may take them for songs.
//!
//! No folder is left out for its name, since an album may be called `songs` or `backups`, and music
//! may lie beside Jam's files. A file with the extension of an audio format is never Jam's.
//!
//! | Written to | Files | Recognized by |
//! | --- | --- | --- |
//! | A data folder, a backup's songs, a store | `songs/ab/HASH` | [`is_own_name`] |
//! | A data folder | `packs/HASH.24`, `uploads/HASH.pull`, `uploads/1.made` | [`is_own_name`] |
//! | A client's cache and downloads | `songs/HASH`, `songs/ID.audio` | [`is_own_name`] |
//! | Backups of `jam host` | `latest-CLUSTER.jam`, `latest-CLUSTER.podcasts` | [`is_own_name`] |
//! | A temporary folder | `jam-convert-XXXXXX`, `jam-episode-XXXXXX/Episode` | [`is_own_name`] |
//! | A data folder | The log, the secrets and the settings | [`is_data_folder`], [`is_state`] |
//! | Any other place | A backup, or a song that is named by its hash | [`has_own_contents`] |

use std::ffi::OsStr;
use std::io::{self, Read};
use std::path::Path;

use crate::names;

/// A backup file begins with this.
const BACKUP_MAGIC: &[u8] = b"jam backup\n";
const HASH_DIGITS: usize = 64;
const DOWNLOAD_DIGITS: usize = 32;
const CLUSTER_DIGITS: usize = 8;

const TEMPORARY_PREFIXES: [&str; 4] = ["jam-convert-", "jam-episode-", "jam-part-", "jam-track-"];
const TEMPORARY_RANDOM_CHARS: usize = 6;

/// The pairs of entries that mark the folder of a node, of `jam host`, and of a login's downloads.
const MARKERS: [[&str; 2]; 3] =
    [["identity.json", "raft"], ["host.json", "node"], ["download.lock", "key"]];
/// The subfolders of a node's folder that hold no audio.
const STATE_FOLDERS: [&str; 4] = ["acme", "cluster", "incoming-snapshots", "raft"];

/// Whether a file has a name that Jam gives to the files in such a folder.
pub fn is_own_name(folder: &Path, name: &OsStr) -> bool {
    if has_audio_extension(name) {
        return false;
    }

    let Some(name) = name.to_str() else { return false };
    let (stem, extensions) = name.split_once('.').unwrap_or((name, ""));
    // A store appends `#1` while it writes.
    let stem = stem.split('#').next().unwrap_or(stem);

    let mut above = folder.iter().rev().map(|name| name.to_str().unwrap_or_default());
    let parent = above.next().unwrap_or_default();
    let grandparent = above.next().unwrap_or_default();

    if is_hex(stem, HASH_DIGITS) {
        let is_stored_song = grandparent == "songs" && parent == &stem[..2];
        return is_stored_song || matches!(parent, "songs" | "packs" | "uploads");
    }
    match extensions {
        "" => is_temporary(name) || matches!(name, "Episode" | "Part") && is_temporary(parent),
        "audio" | "info" => parent == "songs" && is_hex(stem, DOWNLOAD_DIGITS),
        "made" | "draft" => matches!(parent, "uploads" | "packs") && stem.parse::<u64>().is_ok(),
        "jam" | "jam.age" | "podcasts" | "podcasts.age" => {
            stem.rsplit_once('-').is_some_and(|(_, cluster)| is_hex(cluster, CLUSTER_DIGITS))
        }
        _ => false,
    }
}

/// As [`is_own_name`], for a whole path.
pub fn is_own_path(path: &Path) -> bool {
    path.parent().zip(path.file_name()).is_some_and(|(folder, name)| is_own_name(folder, name))
}

/// Whether Jam keeps its state in the folder that has these entries.
pub fn is_data_folder<'a>(entries: impl Iterator<Item = &'a OsStr> + Clone) -> bool {
    let has = |marker: &&str| entries.clone().any(|name| name == *marker);
    MARKERS.iter().any(|markers| markers.iter().all(has))
}

/// Whether an entry of a data folder is Jam's. Covers and cue sheets belong to the music there.
pub fn is_state(name: &OsStr, is_folder: bool) -> bool {
    if is_folder {
        return STATE_FOLDERS.iter().any(|folder| name == *folder);
    }
    !has_audio_extension(name) && !names::is_companion(name)
}

/// Whether [`has_own_contents`] has to look into a file of this name.
pub fn may_have_own_contents(name: &OsStr) -> bool {
    !has_audio_extension(name)
}

/// Whether a file is a backup, or is named by the hash of its bytes as Jam's songs are. Only a file
/// that is named by a hash is read beyond its first bytes.
///
/// # Errors
/// If the file can't be read.
pub fn has_own_contents(name: &OsStr, mut file: impl Read) -> io::Result<bool> {
    if let Some(hash) = hash_in(name) {
        return Ok(blake3::Hasher::new().update_reader(file)?.finalize() == hash);
    }

    let mut start = Vec::new();
    file.by_ref().take(BACKUP_MAGIC.len() as u64).read_to_end(&mut start)?;
    Ok(start == BACKUP_MAGIC)
}

/// The hash that a file is named by.
pub fn hash_in(name: &OsStr) -> Option<[u8; 32]> {
    if has_audio_extension(name) {
        return None;
    }

    let stem = name.to_str()?.split('.').next()?;
    blake3::Hash::from_hex(stem).ok().map(Into::into)
}

fn has_audio_extension(name: &OsStr) -> bool {
    Path::new(name).extension().is_some_and(names::is_audio_extension)
}

fn is_hex(text: &str, digits: usize) -> bool {
    text.len() == digits && text.bytes().all(|byte| matches!(byte, b'0'..=b'9' | b'a'..=b'f'))
}

fn is_temporary(name: &str) -> bool {
    let mut endings = TEMPORARY_PREFIXES.iter().filter_map(|prefix| name.strip_prefix(prefix));
    endings.any(|random| random.len() == TEMPORARY_RANDOM_CHARS)
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;

    use super::*;

    const OWN: [&str; 16] = [
        "node/songs/ab/HASH",
        "jam/party/shared.uploads/songs/ab/HASH.age",
        "old-1/backups/latest-5b915550.uploads/songs/ab/HASH",
        "store/songs/ab/HASH#1",
        "data/packs/HASH",
        "data/packs/HASH.24",
        "data/packs/7.draft",
        "data/uploads/HASH.aside",
        "data/uploads/2.made",
        "data/uploads/jam-convert-x7Kq2a",
        "cache/songs/HASH.0.manifest",
        "downloads/ID/songs/ID.audio",
        "backups/000001-2026-12-25-5b915550.jam",
        "backups/latest-5b915550.podcasts.age",
        "tmp/jam-episode-x7Kq2a/Episode",
        "tmp/jam-track-x7Kq2a",
    ];

    fn path(pattern: &str) -> String {
        pattern.replace("HASH", &"ab".repeat(32)).replace("ID", &"cd".repeat(16))
    }

    #[test]
    fn jams_files_are_recognized_unless_they_are_named_like_songs() {
        for own in OWN.map(path) {
            assert!(is_own_path(own.as_ref()), "{own}");
            assert!(!is_own_path(format!("{own}.mp3").as_ref()), "{own}");
        }
    }

    #[test]
    fn music_in_folders_with_jams_names_is_not_taken_for_jams() {
        let music = [
            "shared.uploads/songs/ab/Abbey Road",
            "songs/01",
            "songs/cd/HASH",
            "objects/ab/HASH",
            "uploads/Hand.made",
            "backups/Pearl.jam",
            "Season 1/Episode",
        ];
        for song in music.map(path) {
            assert!(!is_own_path(song.as_ref()), "{song}");
        }
    }

    #[test]
    fn a_data_folder_needs_both_of_its_markers() {
        let is_data = |entries: &[&str]| is_data_folder(entries.iter().map(OsStr::new));
        assert!(is_data(&["identity.json", "lock", "raft", "songs"]));
        assert!(!is_data(&["node", "raft", "songs"]));
    }

    #[test]
    fn contents_reveal_a_backup_and_a_song_that_is_named_by_its_hash() {
        let is_own =
            |name: &str, bytes: &[u8]| has_own_contents(name.as_ref(), bytes).expect("readable");
        assert!(is_own("monday", b"jam backup\n\x01fLaC"));
        assert!(!is_own("Pearl.jam", b"fLaC"));

        let hash = blake3::hash(b"fLaC").to_hex();
        assert!(is_own(&hash, b"fLaC"));
        assert!(!is_own(&hash, b"OggS"));
    }

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

        #[test]
        fn no_name_with_an_audio_extension_is_jams(
            folder in "(songs|packs|uploads|songs/ab|jam-part-abcdef|\\PC{0,8})",
            stem in "(ab[0-9a-f]{62}|[0-9a-f]{32}|\\PC{1,70})",
        ) {
            let name = format!("{stem}.flac");
            prop_assert!(!is_own_name(folder.as_ref(), name.as_ref()));
            prop_assert_eq!(hash_in(name.as_ref()), None);
        }
    }
}
