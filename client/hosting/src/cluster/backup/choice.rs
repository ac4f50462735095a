//! Finds the newest backup in a folder.
//!
//! It compares the backups' headers, because copying changes the times of files. The log index
//! orders the backups of one cluster. Different clusters can only be ordered by date, so the user
//! is also told about the second newest.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::io::ErrorKind;
use std::path::{Path, PathBuf};

use jam_backup::{BackupError, Flaw};
use jam_listener::error::Failure;
use jam_listener::print::{dates, text};
use jam_proto::error_code::ErrorCode;
use jam_proto::wire::v1::BackupHead;

use super::args::BackupPlace;
use super::attachments::SHARED_SONGS;
use super::encryption::{SecretKeys, is_encrypted, needs_key};
use super::listing::{backups_in, folders_in, modified, warn_of_unlisted};
use super::unfinished;

/// The backup to restore.
pub(crate) struct Choice {
    pub place: BackupPlace,
    /// Reasons why the user may want another one.
    pub warnings: Vec<String>,
    /// Whether one of the warnings names a newer backup.
    pub has_newer: bool,
}

/// A backup that another machine has written.
#[derive(Debug, PartialEq)]
pub(crate) struct OtherBackup {
    pub file: PathBuf,
    /// If not, it may be this machine's own, from before a restore or a recovery.
    pub is_of_same_cluster: bool,
}

struct Candidate {
    file: PathBuf,
    head: BackupHead,
}

/// A backup that the given keys do not open.
struct Locked {
    file: PathBuf,
    error: BackupError,
}

/// For a folder of backup files, chooses the newest one that `keys` open. Any other location is
/// chosen as it is, which fails if `keys` do not open it.
pub(crate) fn choose(given: &BackupPlace, keys: &SecretKeys) -> Result<Choice, Failure> {
    match given {
        BackupPlace::Path(folder) if folder.is_dir() && !folder.join("state.jam").exists() => {
            newest_in(folder, keys)
        }
        BackupPlace::Path(file) if file.is_file() => {
            if is_encrypted(file) {
                keys.open(file)?;
            }
            Ok(named_file(file, keys))
        }
        _ => Ok(Choice { place: given.clone(), warnings: Vec::new(), has_newer: false }),
    }
}

/// Chooses the newest readable backup in a folder. It warns of backups that are damaged, locked,
/// unfinished or from another cluster.
fn newest_in(folder: &Path, keys: &SecretKeys) -> Result<Choice, Failure> {
    let mut candidates = Vec::new();
    let mut locked = Vec::new();
    let mut warnings = warn_of_unlisted(folder);
    for file in backups_in(folder) {
        match Candidate::read(&file, keys) {
            Ok(candidate) => candidates.push(candidate),
            Err(error) if needs_key(&error) => locked.push(Locked { file, error }),
            Err(error) if is_damage(&error) => {
                warnings.push(format!("Skipped {}.", text::clean(&error.to_string())));
            }
            // It may be intact, and the newest.
            Err(error) => return Err(error.into()),
        }
    }
    let last_locked = locked.into_iter().max_by_key(|backup| modified(&backup.file));

    let mut clusters = newest_per_cluster(candidates);
    let Some(newest) = clusters.pop() else {
        return Err(no_backup_in(folder, last_locked, warnings));
    };
    if let Some(other) = clusters.pop() {
        warnings.push(format!(
            "The newest backup is {}. Each restore, recovery or new start makes a new cluster; for the one before, name {}.",
            newest.describe(),
            other.describe()
        ));
    }
    if let Some(locked) = last_locked {
        warnings.push(warn_of_locked(&locked, &newest)?);
    }
    warnings.extend(newest.warn_of_unfinished_in(folder));
    Ok(Choice { place: BackupPlace::Path(newest.file), warnings, has_newer: false })
}

/// The error for a folder without a usable backup. It names a missing key if that is the cause, and
/// includes the warnings.
fn no_backup_in(folder: &Path, locked: Option<Locked>, mut warnings: Vec<String>) -> Failure {
    for subfolder in folders_in(folder) {
        if unfinished::evidence_in(&subfolder).is_some() {
            warnings.push(format!("A copy to {} was cut short.", text::path(&subfolder)));
        }
    }

    let problem = match locked {
        Some(locked) => locked.error.to_string(),
        None => format!(
            "{} holds no backup that can be restored; name a backup file, or the folder that \
             holds it",
            text::path(folder)
        ),
    };
    let why = format!("{problem}. {}", warnings.join(" "));
    Failure::refused(ErrorCode::Local, why.trim_end_matches([' ', '.']))
}

/// The warning for restoring `chosen` although `locked` can't be read.
fn warn_of_locked(locked: &Locked, chosen: &Candidate) -> Result<String, Failure> {
    let file = text::path(&locked.file);
    if modified(&locked.file) < modified(&chosen.file) {
        return Ok(format!("Skipped older files that need another key, such as {file}."));
    }

    // A key that is forgotten or wrong must not bring back the time before encryption.
    if !is_encrypted(&chosen.file) {
        let why = format!("{}, or name the unencrypted {}", locked.error, chosen.describe());
        return Err(Failure::refused(ErrorCode::Local, why));
    }

    Ok(format!(
        "The newest backup that this key opens is {}. A newer file, {file}, needs another key; \
         to restore it, give --identity the file with that key.",
        chosen.describe()
    ))
}

/// Chooses `file`, and warns of newer backups beside it. Errors are ignored here, because the
/// restore reports any problem with `file` itself.
fn named_file(file: &Path, keys: &SecretKeys) -> Choice {
    let folder = folder_of(file);
    let newer = folder.as_ref().and_then(|folder| warn_of_newer_in(folder, file, keys));
    let has_newer = newer.is_some();
    let mut warnings = Vec::from_iter(newer);

    if let Some(folder) = &folder
        && let Ok(absolute) = std::path::absolute(file)
        && let Ok(given) = Candidate::read(&absolute, keys)
    {
        warnings.extend(given.warn_of_unfinished_in(folder));
    }
    Choice { place: BackupPlace::Path(file.to_owned()), warnings, has_newer }
}

/// A warning if `folder` has a backup that is newer than `file`.
pub(crate) fn warn_of_newer_in(folder: &Path, file: &Path, keys: &SecretKeys) -> Option<String> {
    let given = Candidate::read(file, keys).ok()?;
    // A backup that can't be read can't be compared, and is left out.
    let others =
        backups_in(folder).into_iter().filter_map(|other| Candidate::read(&other, keys).ok());
    let newest = newest_per_cluster(others.collect()).pop()?;

    let (is_newer, whose) = if newest.head.cluster_id == given.head.cluster_id {
        (newest.head.index > given.head.index, "")
    } else {
        (newest.head.taken_unix > given.head.taken_unix, " of another cluster")
    };
    is_newer.then(|| {
        format!(
            "{} is not the newest backup. There is a newer one{whose}: {}.",
            given.describe(),
            newest.describe()
        )
    })
}

/// The newest backup of each other machine that shares a second folder with `file`, the newest
/// first. Earlier clusters count too, since a machine may have been lost before a recovery.
///
/// Backups that can't be read are left out. [`choose`] warns of them.
pub(crate) fn of_other_machines(file: &Path, keys: &SecretKeys) -> Vec<OtherBackup> {
    let Some(folder) = folder_of(file) else { return Vec::new() };
    let Ok(given) = Candidate::read(file, keys) else { return Vec::new() };
    let files = backups_in(&folder).into_iter();
    let mut others = Vec::from_iter(files.filter_map(|other| Candidate::read(&other, keys).ok()));
    others.sort_by_key(|other| Reverse((other.head.taken_unix, other.head.index)));

    let machine = |backup: &Candidate| (backup.head.cluster_id.clone(), backup.head.place);
    let mut seen = BTreeSet::from([machine(&given)]);
    others.retain(|other| seen.insert(machine(other)));

    let describe = |Candidate { file, head }| OtherBackup {
        file,
        is_of_same_cluster: head.cluster_id == given.head.cluster_id,
    };
    others.into_iter().map(describe).collect()
}

/// The folder that has `file`, or the second folder if `file` is in a machine's part of one.
fn folder_of(file: &Path) -> Option<PathBuf> {
    let absolute = std::path::absolute(file).ok()?;
    let mut folder = absolute.parent()?;
    if folder.join(SHARED_SONGS).is_dir() {
        folder = folder.parent()?;
    }
    Some(folder.to_owned())
}

/// The newest backup of each cluster, ordered from oldest to newest.
fn newest_per_cluster(mut candidates: Vec<Candidate>) -> Vec<Candidate> {
    candidates.sort_by_key(|candidate| (candidate.head.index, candidate.head.taken_unix));
    let mut clusters = BTreeMap::new();
    for candidate in candidates {
        clusters.insert(candidate.head.cluster_id.clone(), candidate);
    }

    let mut newest: Vec<Candidate> = clusters.into_values().collect();
    newest.sort_by_key(|candidate| candidate.head.taken_unix);
    newest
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

    fn warn_of_unfinished_in(&self, folder: &Path) -> Vec<String> {
        let folders = folders_in(folder).into_iter();
        folders.filter_map(|folder| unfinished::warning(&folder, &self.file, &self.head)).collect()
    }

    fn describe(&self) -> String {
        format!("{} ({})", text::path(&self.file), dates::minute(self.head.taken_unix))
    }
}

#[cfg(test)]
mod tests {
    use std::fs::{self, File};
    use std::io::Write;
    use std::time::{Duration, UNIX_EPOCH};

    use jam_backup::{State, Writer};
    use jam_proto::shard::Shard;

    use super::super::encryption::PublicKey;
    use super::super::encryption::test_keys::{
        OTHER_PUBLIC, OTHER_SECRET, PUBLIC, SECRET, identity,
    };
    use super::*;

    fn head(cluster: u8, index: u64, taken_unix: i64) -> BackupHead {
        BackupHead { cluster_id: vec![cluster; 16], index, taken_unix, ..BackupHead::default() }
    }

    fn write(file: &Path, cluster: u8, index: u64, taken_unix: i64) {
        fs::create_dir_all(file.parent().expect("a folder")).expect("a folder");
        let head = head(cluster, index, taken_unix);
        let writer = Writer::open(file).expect("a writer");
        writer.finish(State::of(head, Shard::default())).expect("a backup");
    }

    /// A subfolder of a second folder, with one backup that was taken and copied at `unix`.
    fn copy_to(folder: &Path, key: Option<&str>, unix: u32) -> PathBuf {
        fs::create_dir_all(folder.join(SHARED_SONGS)).expect("a folder");
        let mut file = folder.join("latest.jam");
        write(&file, 1, unix.into(), unix.into());

        if let Some(key) = PublicKey::parse(key).expect("a key") {
            let mut cipher = key.encrypt(Vec::new()).expect("a writer");
            cipher.write_all(&fs::read(&file).expect("a backup")).expect("written");
            fs::remove_file(&file).expect("removed");
            file = folder.join("latest.jam.age");
            fs::write(&file, cipher.finish().expect("finished")).expect("a file");
        }

        let opened = File::options().write(true).open(&file).expect("a file");
        opened.set_modified(UNIX_EPOCH + Duration::from_secs(unix.into())).expect("a time");
        file
    }

    #[test]
    fn each_other_machine_contributes_its_newest_backup() {
        let disk = tempfile::tempdir().expect("a folder");
        let back_up = |name: &str, cluster: u8, place: u64, unix: u32| {
            let file = disk.path().join(name);
            fs::create_dir_all(file.with_file_name(SHARED_SONGS)).expect("a folder");
            let head = BackupHead { place, ..head(cluster, unix.into(), unix.into()) };
            let writer = Writer::open(&file).expect("a writer");
            writer.finish(State::of(head, Shard::default())).expect("a backup");
            file
        };

        let before_recovery = back_up("cat/latest.jam", 1, 2, 10);
        back_up("ann/monday.jam", 2, 1, 20);
        let ann = back_up("ann/latest.jam", 2, 1, 30);
        back_up("bob/monday.jam", 2, 2, 40);
        let bob = back_up("bob/latest.jam", 2, 2, 50);

        let expected = [
            OtherBackup { file: ann, is_of_same_cluster: true },
            OtherBackup { file: before_recovery, is_of_same_cluster: false },
        ];
        assert_eq!(of_other_machines(&bob, &SecretKeys::default()), expected);
    }

    fn chosen(given: &Path) -> (PathBuf, String) {
        chosen_with(given, &SecretKeys::default())
    }

    fn chosen_with(given: &Path, keys: &SecretKeys) -> (PathBuf, String) {
        let choice = choose(&BackupPlace::Path(given.to_owned()), keys).expect("a backup");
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
    fn after_a_change_of_key_each_key_restores_its_newest_backup() {
        let home = tempfile::tempdir().expect("a folder");
        copy_to(&home.path().join("plain"), None, 1000);
        let old = copy_to(&home.path().join("old"), Some(OTHER_PUBLIC), 2000);
        let new = copy_to(&home.path().join("new"), Some(PUBLIC), 3000);

        let (file, warnings) = chosen_with(home.path(), &identity(&[SECRET]));
        assert_eq!(file, new);
        assert!(warnings.contains("Skipped older files"), "{warnings}");

        let (file, warnings) = chosen_with(home.path(), &identity(&[OTHER_SECRET]));
        assert_eq!(file, old);
        assert!(warnings.contains("A newer file"), "{warnings}");

        let keyless = choose(&BackupPlace::Path(home.path().to_owned()), &SecretKeys::default());
        assert!(keyless.is_err_and(|it| it.to_string().contains("it is encrypted; give")));
        let plain = copy_to(&home.path().join("plain"), None, 4000);
        assert_eq!(chosen(home.path()).0, plain);
    }

    #[test]
    fn a_restore_warns_only_of_a_newer_copy_that_was_cut_short() {
        let home = tempfile::tempdir().expect("a folder");
        let own = home.path().join("own");
        let file = copy_to(&own, None, 1000);
        let warns = |given: &Path| chosen(given).1.contains("cut short");
        assert!(!warns(home.path()));

        unfinished::mark(&own, &head(1, 1000, 1000)).expect("marked");
        assert!(!warns(home.path()), "the newest backup did arrive");
        unfinished::mark(&own, &head(1, 1001, 900)).expect("marked");
        assert!(warns(home.path()) && warns(&own) && warns(&file));
        unfinished::unmark(&own).expect("unmarked");

        let other = home.path().join("other");
        fs::create_dir_all(other.join(SHARED_SONGS)).expect("a folder");
        for (taken_unix, is_newer) in [(2000, true), (500, false)] {
            unfinished::mark(&other, &head(2, 1, taken_unix)).expect("marked");
            assert_eq!(warns(home.path()), is_newer, "{taken_unix}");
        }

        fs::write(own.join(unfinished::PART), "").expect("a file");
        assert!(warns(home.path()), "an earlier release leaves no marker");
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
