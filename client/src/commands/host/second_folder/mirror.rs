//! Keeps a folder equal to one cluster's local backups. It reads no copy, and needs neither hard links nor the times of files.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io::{self, ErrorKind};
use std::path::{Path, PathBuf};

use jam_world::system;

use crate::commands::cluster::backup::attachments::{SHARED_SONGS, songs_of, subscriptions_of};
use crate::commands::cluster::backup::encryption::{PublicKey, encrypted_name};
use crate::commands::host::folder::{BACKUPS_KEPT, SONGS};
use crate::commands::host::swap::{rename, unless_missing};

/// The file that is being copied.
const UNFINISHED: &str = "copy.part";

pub(super) struct Mirror {
    /// The local backups.
    pub from: PathBuf,
    /// A subfolder of the second folder.
    pub to: PathBuf,
    /// How the names of this cluster's backups end.
    pub suffix: String,
    pub key: Option<PublicKey>,
}

impl Mirror {
    /// Blocks.
    pub fn update(&self) -> io::Result<()> {
        self.make_folder(&self.to.join(SHARED_SONGS))?;
        let local = backups_in(&self.from, &self.suffix)?;
        let mut songs = BTreeSet::new();
        // The newest first, in case the disk fills up.
        for name in local.iter().rev() {
            self.copy_backup(name, &mut songs)?;
        }
        self.prune(&local, &songs)
    }

    /// The state comes last, so a backup that has its name is whole. Adds the paths of its songs' copies to `songs`.
    fn copy_backup(&self, name: &str, songs: &mut BTreeSet<PathBuf>) -> io::Result<()> {
        let source = self.from.join(name);
        let state = File::open(&source)?;
        let links = songs_of(&source);
        // A file with an extension is unfinished.
        for song in songs_in(&links)?.iter().filter(|it| it.extension().is_none()) {
            let target = self.stored(self.to.join(SHARED_SONGS).join(song));
            if !target.try_exists()? {
                self.copy(File::open(links.join(song))?, &target)?;
            }
            songs.insert(target);
        }
        let target = self.stored(self.to.join(name));
        if !is_latest(name) && target.try_exists()? {
            return Ok(());
        }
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

    fn copy(&self, mut source: File, target: &Path) -> io::Result<()> {
        self.make_folder(target.parent().unwrap_or(&self.to))?;
        let part = self.to.join(UNFINISHED);
        let mut file =
            system::open_private(File::options().write(true).create(true).truncate(true), &part)?;
        if let Some(key) = &self.key {
            let mut cipher = key.encrypt(&mut file)?;
            io::copy(&mut source, &mut cipher)?;
            cipher.finish()?;
        } else {
            io::copy(&mut source, &mut file)?;
        }
        file.sync_all()?;
        drop(file);
        rename(&part, target)
    }

    /// Deletes what the local folder has rotated out. If that folder was lost, the copies stay until it is full again.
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
        all.filter(|song| !songs.contains(song)).try_for_each(fs::remove_file)
    }

    /// Never makes the second folder itself: without its disk, that would end up on the local one.
    fn make_folder(&self, folder: &Path) -> io::Result<()> {
        if folder.is_dir() {
            return Ok(());
        }
        let Some(parent) = folder.parent().filter(|_| folder.starts_with(&self.to)) else {
            let why = "there is no such folder; connect its disk, or create it";
            return Err(io::Error::new(ErrorKind::NotFound, why));
        };
        self.make_folder(parent)?;
        system::create_private_folder(folder)?;
        system::sync_path(parent)
    }
}

fn is_latest(name: &str) -> bool {
    name.starts_with("latest-")
}

/// Their names, without `.age`.
fn backups_in(folder: &Path, suffix: &str) -> io::Result<BTreeSet<String>> {
    let names = names_in(folder)?;
    let plain = names.iter().map(|name| name.trim_end_matches(".age"));
    Ok(plain.filter(|name| name.ends_with(suffix)).map(str::to_owned).collect())
}

/// Relative paths, such as `songs/ab/HASH`.
fn songs_in(folder: &Path) -> io::Result<Vec<PathBuf>> {
    let mut songs = Vec::new();
    for prefix in names_in(&folder.join(SONGS))? {
        let group = Path::new(SONGS).join(prefix);
        songs.extend(names_in(&folder.join(&group))?.into_iter().map(|name| group.join(name)));
    }
    Ok(songs)
}

/// Without the hidden files that file managers leave. Empty if `folder` is missing, or is a file.
fn names_in(folder: &Path) -> io::Result<Vec<String>> {
    let entries = match fs::read_dir(folder) {
        Err(error) if matches!(error.kind(), ErrorKind::NotFound | ErrorKind::NotADirectory) => {
            return Ok(Vec::new());
        }
        listed => listed?,
    };
    let mut names = Vec::new();
    for entry in entries {
        names.extend(entry?.file_name().into_string().ok().filter(|it| !it.starts_with('.')));
    }
    Ok(names)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn mirror(home: &Path) -> Mirror {
        let suffix = "-c.jam".to_owned();
        Mirror { from: home.join("backups"), to: home.join("disk/own"), suffix, key: None }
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
    fn encrypted_copies_rotate_too_and_hold_no_plain_text() {
        const KEY: &str = "age10tavsl90ct52sq2w0tp4mq7agtvawvgzje739g97y3y8c766cdvq2thzfz";
        let home = tempfile::tempdir().expect("a folder");
        let key = PublicKey::parse(Some(KEY)).expect("a key");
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
