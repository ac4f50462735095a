//! Keeps a folder equal to one cluster's local backups. It reads no copy, and needs neither hard
//! links nor the times of files.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io::{self, ErrorKind, Read, Write};
use std::path::{Path, PathBuf};

use indicatif::ProgressBar;
use jam_proto::wire::v1::BackupHead;
use jam_world::system;

use crate::cluster::backup::attachments::{SHARED_SONGS, songs_of, subscriptions_of};
use crate::cluster::backup::encryption::{PublicKey, encrypted_name};
use crate::cluster::backup::unfinished;
use crate::host::folder::{BACKUPS_KEPT, SONGS};
use crate::host::swap::{rename, unless_missing};

/// A large file is synced in steps, so that the progress is that of the disk and not of its cache.
const STEP_BYTES: u64 = 4 << 20;

pub(super) struct Mirror {
    /// The local backups.
    pub from: PathBuf,
    /// A subfolder of the second folder.
    pub to: PathBuf,
    /// How the names of this cluster's backups end.
    pub suffix: String,
    pub key: Option<PublicKey>,
    /// Counts the bytes of an update.
    pub progress: ProgressBar,
}

impl Mirror {
    /// Copies the backups that are due, and deletes old copies. This blocks.
    pub fn update(&self) -> io::Result<()> {
        self.make_folder(&self.to.join(SHARED_SONGS))?;
        let local = backups_in(&self.from, &self.suffix)?;
        if let Some(newest) = self.newest(&local) {
            unfinished::mark(&self.to, &newest)?;
        }
        self.progress.set_position(0);
        self.progress.set_length(self.due_bytes(&local)?);

        let mut songs = BTreeSet::new();
        // The newest first, in case the disk fills up.
        for name in local.iter().rev() {
            self.copy_backup(name, &mut songs)?;
        }
        unfinished::unmark(&self.to)?;

        self.prune(&local, &songs)
    }

    /// The local backups that an update would copy. Errors are left for that update to report. This
    /// blocks.
    pub fn due_backups(&self) -> Vec<PathBuf> {
        let local = backups_in(&self.from, &self.suffix).unwrap_or_default();
        let due = local.iter().filter(|name| self.is_due(name));
        due.map(|name| self.from.join(name)).collect()
    }

    fn is_due(&self, name: &str) -> bool {
        is_latest(name) || !self.stored(self.to.join(name)).exists()
    }

    /// The total size of the states and the songs that an update would copy.
    fn due_bytes(&self, local: &BTreeSet<String>) -> io::Result<u64> {
        let size = |file: PathBuf| file.metadata().map_or(0, |metadata| metadata.len());
        let mut seen = BTreeSet::new();
        let mut bytes = 0;
        for name in local {
            if self.is_due(name) {
                bytes += size(self.from.join(name));
            }
            let links = songs_of(&self.from.join(name));
            for song in songs_in(&links)? {
                if seen.insert(song.clone()) && !self.stored_song(&song).exists() {
                    bytes += size(links.join(song));
                }
            }
        }
        Ok(bytes)
    }

    /// The header of the newest local backup that can be read.
    fn newest(&self, local: &BTreeSet<String>) -> Option<BackupHead> {
        let heads = local.iter().filter_map(|name| {
            let path = self.from.join(name);
            jam_backup::read_head(File::open(&path).ok()?, &path).ok()
        });
        heads.max_by_key(|head| (head.index, head.taken_unix))
    }

    /// Copies a backup with its attachments, and adds the paths of its songs' copies to `songs`.
    /// The state is copied last, so a backup whose file exists is complete.
    fn copy_backup(&self, name: &str, songs: &mut BTreeSet<PathBuf>) -> io::Result<()> {
        let source = self.from.join(name);
        let state = File::open(&source)?;
        let links = songs_of(&source);
        // A file with an extension is unfinished.
        for song in songs_in(&links)?.iter().filter(|song| song.extension().is_none()) {
            let target = self.stored_song(song);
            if !target.try_exists()? {
                self.copy(File::open(links.join(song))?, &target)?;
            }
            songs.insert(target);
        }

        if !self.is_due(name) {
            return Ok(());
        }
        let target = self.stored(self.to.join(name));
        let subscriptions = self.stored(subscriptions_of(&target));
        match File::open(subscriptions_of(&source)) {
            Err(error) if error.kind() == ErrorKind::NotFound => {
                unless_missing(fs::remove_file(&subscriptions))?;
            }
            opened => self.copy(opened?, &subscriptions)?,
        }
        self.copy(state, &target)
    }

    /// The name that a copy has.
    fn stored(&self, path: PathBuf) -> PathBuf {
        if self.key.is_some() { encrypted_name(&path) } else { path }
    }

    fn stored_song(&self, song: &Path) -> PathBuf {
        self.stored(self.to.join(SHARED_SONGS).join(song))
    }

    /// Copies `source`, encrypted if there is a key. The copy gets the name `target` only once it
    /// is complete and durable.
    fn copy(&self, source: File, target: &Path) -> io::Result<()> {
        self.make_folder(target.parent().unwrap_or(&self.to))?;
        let part = self.to.join(unfinished::PART);
        let file =
            system::open_private(File::options().write(true).create(true).truncate(true), &part)?;

        if let Some(key) = &self.key {
            let mut cipher = key.encrypt(&file)?;
            self.transfer(source, &mut cipher, &file)?;
            cipher.finish()?;
        } else {
            self.transfer(source, &mut &file, &file)?;
        }

        file.sync_all()?;
        drop(file);
        rename(&part, target)
    }

    /// Copies `source` to `output`, which must write to `file`, and syncs after each step.
    fn transfer(&self, mut source: File, output: &mut impl Write, file: &File) -> io::Result<()> {
        loop {
            let bytes = io::copy(&mut Read::by_ref(&mut source).take(STEP_BYTES), output)?;
            self.progress.inc(bytes);
            if bytes < STEP_BYTES {
                return Ok(());
            }
            file.sync_data()?;
        }
    }

    /// Deletes what the local folder has rotated out. If that folder was lost, the copies stay
    /// until it is full again.
    fn prune(&self, local: &BTreeSet<String>, songs: &BTreeSet<PathBuf>) -> io::Result<()> {
        let copies = backups_in(&self.to, &self.suffix)?;
        let is_full = local.iter().filter(|name| !is_latest(name)).count() >= BACKUPS_KEPT;
        if !is_full && !copies.is_subset(local) {
            return Ok(());
        }

        for name in copies.difference(local) {
            let backup = self.stored(self.to.join(name));
            fs::remove_file(&backup)?;
            unless_missing(fs::remove_file(self.stored(subscriptions_of(&backup))))?;
        }

        let shared = self.to.join(SHARED_SONGS);
        let all = songs_in(&shared)?.into_iter().map(|song| shared.join(song));
        for song in all {
            if !songs.contains(&song) {
                fs::remove_file(song)?;
            }
        }
        Ok(())
    }

    /// Creates a folder within `to`. It never creates the second folder itself, which without its
    /// disk would end up on the local one.
    fn make_folder(&self, folder: &Path) -> io::Result<()> {
        if folder.is_dir() {
            return Ok(());
        }
        let parent = match folder.parent() {
            Some(parent) if folder.starts_with(&self.to) => parent,
            _ => {
                let why = "there is no such folder; connect its disk, or create it";
                return Err(io::Error::new(ErrorKind::NotFound, why));
            }
        };

        self.make_folder(parent)?;
        system::create_private_folder(folder)?;
        system::sync_path(parent)
    }
}

fn is_latest(name: &str) -> bool {
    name.starts_with("latest-")
}

/// The names of the backups in `folder` that end in `suffix`, without `.age`.
fn backups_in(folder: &Path, suffix: &str) -> io::Result<BTreeSet<String>> {
    let names = names_in(folder)?;
    let plain = names.iter().map(|name| name.trim_end_matches(".age"));
    Ok(plain.filter(|name| name.ends_with(suffix)).map(str::to_owned).collect())
}

/// The relative paths of the songs in `folder`, such as `songs/ab/HASH`.
fn songs_in(folder: &Path) -> io::Result<Vec<PathBuf>> {
    let mut songs = Vec::new();
    for prefix in names_in(&folder.join(SONGS))? {
        let group = Path::new(SONGS).join(prefix);
        songs.extend(names_in(&folder.join(&group))?.into_iter().map(|name| group.join(name)));
    }
    Ok(songs)
}

/// The names in `folder`, without the hidden files that file managers leave. The list is empty if
/// `folder` is missing, or is a file.
fn names_in(folder: &Path) -> io::Result<Vec<String>> {
    let entries = match fs::read_dir(folder) {
        Err(error) if matches!(error.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory) => {
            return Ok(Vec::new());
        }
        listed => listed?,
    };

    let mut names = Vec::new();
    for entry in entries {
        if let Ok(name) = entry?.file_name().into_string()
            && !name.starts_with('.')
        {
            names.push(name);
        }
    }
    Ok(names)
}

#[cfg(test)]
mod tests {
    use jam_backup::{State, Writer};
    use jam_proto::shard::Shard;

    use super::*;
    use crate::cluster::backup::args::BackupPlace;
    use crate::cluster::backup::choice::choose;
    use crate::cluster::backup::encryption::SecretKeys;
    use crate::cluster::backup::encryption::test_keys::PUBLIC;

    fn mirror(home: &Path) -> Mirror {
        Mirror {
            from: home.join("backups"),
            to: home.join("disk/own"),
            suffix: "-c.jam".to_owned(),
            key: None,
            progress: ProgressBar::hidden(),
        }
    }

    /// A backup with subscriptions, and a song of its own.
    fn back_up(mirror: &Mirror, stem: &str, text: &str) {
        let file = mirror.from.join(format!("{stem}-c.jam"));
        let songs = songs_of(&file).join("songs/ab");
        fs::create_dir_all(&songs).expect("a folder");
        for path in [songs.join(stem), subscriptions_of(&file), file] {
            fs::write(path, text).expect("a file");
        }
    }

    #[test]
    fn a_missing_disk_is_an_error_and_catches_up_later() {
        let home = tempfile::tempdir().expect("a folder");
        let mirror = mirror(home.path());
        back_up(&mirror, "1", "daily");
        assert!(mirror.update().expect_err("no disk").to_string().contains("connect its disk"));
        assert!(!home.path().join("disk").exists());

        fs::create_dir(home.path().join("disk")).expect("a folder");
        let read = |name: &str| fs::read_to_string(mirror.to.join(name)).expect(name);
        for text in ["morning", "evening"] {
            back_up(&mirror, "latest", text);
            mirror.update().expect("copied");
            assert_eq!([read("latest-c.jam"), read("latest-c.podcasts")], [text, text]);
        }
        assert_eq!([read("1-c.jam"), read("shared.uploads/songs/ab/1")], ["daily", "daily"]);
    }

    #[test]
    fn a_copy_that_breaks_off_makes_a_restore_warn_until_it_is_finished() {
        let home = tempfile::tempdir().expect("a folder");
        let mirror = mirror(home.path());
        let disk = home.path().join("disk");
        let latest = mirror.from.join("latest-c.jam");
        let songs = songs_of(&latest).join("songs/ab");
        for folder in [&disk, &songs] {
            fs::create_dir_all(folder).expect("a folder");
        }
        let write = |index| {
            let head = BackupHead { cluster_id: vec![1; 16], index, ..BackupHead::default() };
            let writer = Writer::open(&latest).expect("a writer");
            writer.finish(State::of(head, Shard::default())).expect("a backup");
        };

        let warnings = || {
            let choice = choose(&BackupPlace::Path(disk.clone()), &SecretKeys::default());
            choice.expect("a backup").warnings.join("\n")
        };

        write(1);
        mirror.update().expect("copied");
        assert_eq!(warnings(), "");

        write(2);
        let song = vec![7; STEP_BYTES as usize + 1];
        fs::write(songs.join("long"), &song).expect("a file");
        let obstacle = mirror.to.join(unfinished::PART);
        fs::create_dir(&obstacle).expect("a folder");
        mirror.update().expect_err("nothing can be written");
        fs::remove_dir(obstacle).expect("removed");
        assert!(warnings().contains("a newer backup"), "{}", warnings());

        mirror.update().expect("copied");
        assert_eq!(warnings(), "");
        assert!(fs::read(mirror.stored_song(Path::new("songs/ab/long"))).expect("a song") == song);
        assert_eq!(mirror.progress.length(), Some(mirror.progress.position()));
    }

    #[test]
    fn encrypted_copies_rotate_too_and_hold_no_plain_text() {
        let home = tempfile::tempdir().expect("a folder");
        let key = PublicKey::parse(Some(PUBLIC)).expect("a key");
        let mirror = Mirror { key, ..mirror(home.path()) };
        fs::create_dir(home.path().join("disk")).expect("a folder");
        for number in 0..=BACKUPS_KEPT {
            back_up(&mirror, &number.to_string(), "a paid feed");
        }
        mirror.update().expect("copied");

        let names = ["0-c.jam.age", "0-c.podcasts.age", "shared.uploads/songs/ab/0.age"];
        for name in names {
            let bytes = fs::read(mirror.to.join(name)).expect(name);
            assert!(!String::from_utf8_lossy(&bytes).contains("a paid feed"), "{name}");
        }

        fs::remove_file(mirror.from.join("0-c.jam")).expect("removed");
        mirror.update().expect("copied");
        assert!(names.iter().all(|name| !mirror.to.join(name).exists()));
        assert_eq!(songs_in(&mirror.to.join(SHARED_SONGS)).expect("songs").len(), BACKUPS_KEPT);
    }

    #[test]
    fn copies_outlast_the_local_folder_until_it_is_full_again() {
        let home = tempfile::tempdir().expect("a folder");
        let mirror = mirror(home.path());
        fs::create_dir(home.path().join("disk")).expect("a folder");
        back_up(&mirror, "old", "");
        mirror.update().expect("copied");
        fs::remove_dir_all(&mirror.from).expect("removed");

        for number in 1..=BACKUPS_KEPT {
            back_up(&mirror, &number.to_string(), "");
            mirror.update().expect("copied");
            for name in ["old-c.jam", "old-c.podcasts", "shared.uploads/songs/ab/old"] {
                assert_eq!(
                    mirror.to.join(name).exists(),
                    number < BACKUPS_KEPT,
                    "{name} on day {number}"
                );
            }
        }
        assert_eq!(songs_in(&mirror.to.join(SHARED_SONGS)).expect("songs").len(), BACKUPS_KEPT);
    }
}
