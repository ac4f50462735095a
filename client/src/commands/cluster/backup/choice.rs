//! Finds the newest backup in a folder.
//!
//! It goes by the backups' headers, because copying changes the times of files. The log orders the backups of one cluster. Only
//! their dates can order clusters, so the user is told of the runner-up.

use std::collections::BTreeMap;
use std::fs;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use jam_backup::{BackupError, Flaw};
use jam_proto::error_code::ErrorCode;
use jam_proto::wire::v1::BackupHead;

use super::attachments::SHARED_SONGS;
use super::encryption::{SecretKeys, is_encrypted};
use crate::cli::BackupPlace;
use crate::error::Failure;
use crate::print::{dates, text};

/// The backup to restore.
pub(in crate::commands) struct Choice {
    pub place: BackupPlace,
    /// Reasons why the user may want another one.
    pub warnings: Vec<String>,
}

struct Candidate {
    file: PathBuf,
    head: BackupHead,
}

/// A folder of backup files stands for the newest one. Anything else stands for itself. Fails if `keys` do not open it.
pub(in crate::commands) fn choose(
    given: &BackupPlace,
    keys: &SecretKeys,
) -> Result<Choice, Failure> {
    let warnings = match given {
        BackupPlace::Path(folder) if folder.is_dir() && !folder.join("state.jam").exists() => {
            return newest_in(folder, keys);
        }
        BackupPlace::Path(file) if file.is_file() => {
            if is_encrypted(file) {
                keys.open(file)?;
            }
            Vec::from_iter(warn_if_older(file, keys))
        }
        _ => Vec::new(),
    };
    Ok(Choice { place: given.clone(), warnings })
}

fn newest_in(folder: &Path, keys: &SecretKeys) -> Result<Choice, Failure> {
    let mut candidates = Vec::new();
    let mut warnings = Vec::new();
    for file in backups_in(folder) {
        match Candidate::read(&file, keys) {
            Ok(candidate) => candidates.push(candidate),
            Err(error) if is_damage(&error) => {
                warnings.push(format!("Skipped {}.", text::clean(&error.to_string())));
            }
            // It may be intact, and the newest.
            Err(error) => return Err(error.into()),
        }
    }
    let mut clusters = newest_per_cluster(candidates);
    let Some(newest) = clusters.pop() else {
        let why = format!(
            "{} holds no backup that can be restored; name a backup file, or the folder that holds it. {}",
            text::path(folder),
            warnings.join(" ")
        );
        return Err(Failure::refused(ErrorCode::Local, why.trim_end_matches([' ', '.'])));
    };
    if let Some(other) = clusters.pop() {
        warnings.push(format!(
            "The newest backup is {}. Each restore, recovery or new start makes a new cluster; for the one before, name {}.",
            newest.describe(),
            other.describe()
        ));
    }
    Ok(Choice { place: BackupPlace::Path(newest.file), warnings })
}

/// Whatever is wrong with `file` itself shows when it is restored.
fn warn_if_older(file: &Path, keys: &SecretKeys) -> Option<String> {
    let absolute = std::path::absolute(file).ok()?;
    let mut folder = absolute.parent()?;
    if folder.join(SHARED_SONGS).is_dir() {
        folder = folder.parent()?;
    }
    warn_of_newer_in(folder, file, keys)
}

/// A warning if `folder` has a backup that is newer than `file`.
pub(in crate::commands) fn warn_of_newer_in(
    folder: &Path,
    file: &Path,
    keys: &SecretKeys,
) -> Option<String> {
    let given = Candidate::read(file, keys).ok()?;
    let others = backups_in(folder).into_iter().filter_map(|it| Candidate::read(&it, keys).ok());
    let newest = newest_per_cluster(others.collect()).pop()?;
    let (is_newer, whose) = match newest.head.cluster_id == given.head.cluster_id {
        true => (newest.head.index > given.head.index, ""),
        false => (newest.head.taken_unix > given.head.taken_unix, " of another cluster"),
    };
    is_newer.then(|| {
        format!(
            "{} is not the newest backup. There is a newer one{whose}: {}.",
            given.describe(),
            newest.describe()
        )
    })
}

/// Oldest cluster first.
fn newest_per_cluster(mut candidates: Vec<Candidate>) -> Vec<Candidate> {
    candidates.sort_by_key(|it| (it.head.index, it.head.taken_unix));
    let mut clusters = BTreeMap::new();
    for candidate in candidates {
        clusters.insert(candidate.head.cluster_id.clone(), candidate);
    }
    let mut newest: Vec<Candidate> = clusters.into_values().collect();
    newest.sort_by_key(|it| it.head.taken_unix);
    newest
}

/// The backup files in a folder, and in those of its subfolders that `jam host` writes to.
fn backups_in(folder: &Path) -> Vec<PathBuf> {
    let list = |path: &Path| -> Vec<PathBuf> {
        fs::read_dir(path).into_iter().flatten().flatten().map(|it| it.path()).collect()
    };
    let mut files = Vec::new();
    for entry in list(folder) {
        if entry.ends_with("backups") || entry.join(SHARED_SONGS).is_dir() {
            files.extend(list(&entry));
        } else {
            files.push(entry);
        }
    }
    files.retain(|file| {
        let name = file.file_name().unwrap_or_default().to_string_lossy();
        let is_backup = name.ends_with(".jam") || name.ends_with(".jam.age");
        // macOS leaves a `._NAME` beside each file on a foreign disk.
        is_backup && !name.starts_with('.') && file.is_file()
    });
    files.sort();
    files
}

fn is_damage(error: &BackupError) -> bool {
    let BackupError::File { flaw, .. } = error else { return false };
    match flaw {
        Flaw::Io(cause) => cause.kind() == ErrorKind::InvalidData,
        other => matches!(other, Flaw::Foreign | Flaw::Torn(_) | Flaw::Damaged(_)),
    }
}

impl Candidate {
    fn read(file: &Path, keys: &SecretKeys) -> Result<Self, BackupError> {
        let head = jam_backup::read_head(keys.open(file)?, file)?;
        Ok(Self { file: file.to_owned(), head })
    }

    fn describe(&self) -> String {
        format!("{} ({})", text::path(&self.file), dates::minute(self.head.taken_unix))
    }
}

#[cfg(test)]
mod tests {
    use jam_backup::{State, Writer};
    use jam_proto::shard::Shard;

    use super::*;

    fn write(file: &Path, cluster: u8, index: u64, taken_unix: i64) {
        fs::create_dir_all(file.parent().expect("a folder")).expect("a folder");
        let cluster_id = vec![cluster; 16];
        let head = BackupHead { cluster_id, index, taken_unix, ..BackupHead::default() };
        let writer = Writer::open(file).expect("a writer");
        writer.finish(State::of(head, Shard::default())).expect("a backup");
    }

    fn chosen(given: &Path) -> (PathBuf, String) {
        let choice =
            choose(&BackupPlace::Path(given.to_owned()), &SecretKeys::default()).expect("a backup");
        let BackupPlace::Path(file) = choice.place else { panic!("it is a store") };
        (file, choice.warnings.join("\n"))
    }

    #[test]
    fn the_log_orders_one_cluster_and_dates_order_several() {
        let home = tempfile::tempdir().expect("a folder");
        let path = |name: &str| home.path().join("backups").join(name);
        write(&path("000001-wrong-date.jam"), 1, 10, 4_000_000_000);
        write(&path("latest-old.jam"), 1, 90, 2000);
        assert_eq!(chosen(home.path()), (path("latest-old.jam"), String::new()));
        assert_eq!(chosen(&path("latest-old.jam")).1, "");
        assert!(chosen(&path("000001-wrong-date.jam")).1.contains("latest-old.jam"));

        write(&path("latest-new.jam"), 2, 4, 3000);
        write(&path("000002-new.jam"), 2, 5, 3001);
        fs::write(path("torn.jam"), "jam backup\n").expect("a file");
        let (file, warnings) = chosen(home.path());
        assert_eq!(file, path("000002-new.jam"));
        assert!(warnings.contains("torn.jam") && warnings.contains("latest-old.jam"), "{warnings}");
        let (file, warning) = chosen(&path("latest-old.jam"));
        assert_eq!(file, path("latest-old.jam"));
        assert!(warning.contains("000002-new.jam"), "{warning}");
    }

    #[test]
    fn a_second_folder_is_searched_as_a_whole() {
        let home = tempfile::tempdir().expect("a folder");
        assert!(
            choose(&BackupPlace::Path(home.path().to_owned()), &SecretKeys::default()).is_err()
        );
        let files = ["a", "b"].map(|name| home.path().join(name).join("latest.jam"));
        for (cluster, file) in (1_u8..).zip(&files) {
            write(file, cluster, 1, i64::from(cluster));
            fs::create_dir(file.with_file_name(SHARED_SONGS)).expect("a folder");
        }
        assert_eq!(chosen(home.path()).0, files[1]);
        assert!(chosen(&files[0]).1.contains("not the newest"));

        let own = tempfile::tempdir().expect("a folder");
        let warning = || warn_of_newer_in(own.path(), &files[1], &SecretKeys::default());
        write(&own.path().join("000001.jam"), 2, 1, 2);
        assert_eq!(warning(), None);
        write(&own.path().join("latest.jam"), 2, 7, 3);
        assert!(warning().is_some_and(|it| it.contains("not the newest")));
    }
}
