//! The marker that stays in a second folder until a copy to it is finished. It lets a restore
//! detect that a newer backup never arrived.

use std::fs::{self, File};
use std::io::{self, ErrorKind, Write};
use std::path::{Path, PathBuf};

use jam_listener::print::{dates, text};
use jam_proto::wire::v1::BackupHead;
use jam_world::system;
use serde::{Deserialize, Serialize};

use super::listing::modified;

/// The file that is being copied.
pub(crate) const PART: &str = "copy.part";
const MARKER: &str = "unfinished.json";

/// Identifies the newest backup that is being copied. The marker is not encrypted, so it holds none
/// of the backup's contents.
#[derive(Serialize, Deserialize)]
struct Marker {
    #[serde(with = "hex")]
    cluster: Vec<u8>,
    index: u64,
    taken_unix: i64,
}

/// Writes the marker. Call this before the first byte of a copy.
pub(crate) fn mark(folder: &Path, newest: &BackupHead) -> io::Result<()> {
    let marker = Marker {
        cluster: newest.cluster_id.clone(),
        index: newest.index,
        taken_unix: newest.taken_unix,
    };

    // The file is written in place, so that on a full disk even an empty marker records the
    // attempt.
    let path = folder.join(MARKER);
    let mut file =
        system::open_private(File::options().write(true).create(true).truncate(true), &path)?;
    file.write_all(&serde_json::to_vec(&marker)?)?;
    file.sync_all()?;
    system::sync_path(folder)
}

/// Removes the marker. Call this once every backup is in place.
pub(crate) fn unmark(folder: &Path) -> io::Result<()> {
    for name in [PART, MARKER] {
        match fs::remove_file(folder.join(name)) {
            Err(error) if error.kind() != ErrorKind::NotFound => return Err(error),
            _ => {}
        }
    }
    system::sync_path(folder)
}

/// A file that shows that a copy to `folder` was cut short.
pub(super) fn evidence_in(folder: &Path) -> Option<PathBuf> {
    [MARKER, PART].into_iter().map(|name| folder.join(name)).find(|file| file.exists())
}

/// A warning if a copy to `folder` was cut short that may be newer than the backup `file`.
pub(super) fn warning(folder: &Path, file: &Path, head: &BackupHead) -> Option<String> {
    let evidence = evidence_in(folder)?;
    let name = text::path(file);
    let advice =
        "If you still have that machine's data folder, restore from its `backups` instead.";

    // Without a readable marker, only the locations and times of the files can be compared.
    let bytes = fs::read(folder.join(MARKER)).unwrap_or_default();
    let Ok(marker) = serde_json::from_slice::<Marker>(&bytes) else {
        let may_be_newer = file.parent() == Some(folder) || modified(&evidence) > modified(file);
        let folder = text::path(folder);
        return may_be_newer.then(|| {
            format!("A copy to {folder} was cut short, so {name} may lack later changes. {advice}")
        });
    };

    let is_newer = if marker.cluster == head.cluster_id {
        (marker.index, marker.taken_unix) > (head.index, head.taken_unix)
    } else {
        marker.taken_unix > head.taken_unix
    };
    is_newer.then(|| {
        format!(
            "The copy of a newer backup ({}) to {} was cut short, so {name} has only the state \
             of {}. {advice}",
            dates::minute(marker.taken_unix),
            text::path(folder),
            dates::minute(head.taken_unix)
        )
    })
}
