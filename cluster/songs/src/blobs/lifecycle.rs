//! The lifecycle of complete songs in the store: they are installed, pinned, quarantined and
//! removed.
//!
//! All of this happens under the song's lock ([`LockKind::Song`]), so that no task relies on a copy
//! that another task is about to remove.

use std::io;
use std::path::Path;
use std::sync::Arc;
use std::time::SystemTime;

use jam_proto::ids::ContentHash;
use jam_world::{File, Open};

use super::lock::LockKind;
use super::store::{Copied, Store, has_expired, has_hash};

/// How long a copy that is not committed stays: a day, or only while its commit is pending.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Grace {
    Day,
    WhilePending,
}

/// What is wrong with a copy.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Damage {
    /// There is no file.
    #[error("its file is gone")]
    Deleted,
    /// The file is longer or shorter than the song.
    #[error("its file has the wrong length")]
    Length,
    /// The file does not match the song's hash.
    #[error("its bytes do not match its hash")]
    Bytes,
}

/// The result of checking a copy.
pub(super) type Checked<T> = Result<T, Damage>;

impl Store {
    /// Opens a copy, if it has the right length. Blocks. An error of the disk is no proof of
    /// damage.
    pub(super) fn open_copy(
        &self,
        id: &ContentHash,
        copy: Copied,
    ) -> io::Result<Checked<Arc<dyn File>>> {
        let file = match self.disk().open(&self.path_of(id), Open::Read) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => {
                return Ok(Err(Damage::Deleted));
            }
            opened => opened?,
        };
        Ok(if file.len()? == copy.bytes { Ok(file) } else { Err(Damage::Length) })
    }

    /// As [`Store::open_copy`], without opening the file.
    pub(super) fn check_size(&self, id: &ContentHash, copy: Copied) -> io::Result<Checked<()>> {
        match self.disk().look(&self.path_of(id)) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(Err(Damage::Deleted)),
            meta => Ok(if meta?.len == copy.bytes { Ok(()) } else { Err(Damage::Length) }),
        }
    }

    /// Durably renames a verified file to the song's name. Blocks.
    pub(super) fn install(&self, id: &ContentHash, from: &Path) -> io::Result<()> {
        let disk = self.disk();
        disk.touch(from, self.world.clock.wall())?;
        let file = disk.open(from, Open::Change)?;
        let length = file.len()?;
        file.sync_all()?;

        let path = self.path_of(id);
        let folder = path.parent().unwrap_or(&self.songs);
        disk.make_folder(folder)?;
        // This is needed even if the folder existed, because its creator may have failed to sync
        // its name.
        disk.sync_folder(&self.songs)?;
        disk.rename(from, &path)?;
        disk.sync_folder(folder)?;

        self.note_relied_on(*id);
        self.add(*id, length);
        Ok(())
    }

    /// Verifies a copy that the caller is about to rely on, and protects it from being collected as
    /// abandoned, even after a power cut. `None` means that there is no copy.
    pub async fn pin(self: &Arc<Self>, id: ContentHash) -> io::Result<Option<Checked<Copied>>> {
        let lock = self.lock_blob(id, LockKind::Song).await;
        let Some(copy) = self.copy(&id) else { return Ok(None) };

        let read = move || {
            let store = &lock.store;
            if let Err(damage) = store.open_copy(&id, copy)? {
                return Ok(Some(Err(damage)));
            }
            let path = store.path_of(&id);
            if !has_hash(&store.disk().open(&path, Open::Read)?, &id)? {
                return Ok(Some(Err(Damage::Bytes)));
            }

            store.disk().touch(&path, store.world.clock.wall())?;
            store.disk().open(&path, Open::Change)?.sync_all()?;
            store.note_relied_on(id);
            Ok(Some(Ok(copy)))
        };
        self.world.try_blocking(read).await
    }

    /// Moves a disowned copy to quarantine. Each song has at most one quarantined copy, which is
    /// removed a day after the last attempt to repair the song.
    pub async fn quarantine(self: &Arc<Self>, id: ContentHash) -> io::Result<()> {
        let lock = self.lock_blob(id, LockKind::Song).await;
        let work = move || {
            let store = &lock.store;
            if store.copy(&id).is_some() {
                // A good copy has already replaced it.
                return Ok(());
            }

            let disk = store.disk();
            let path = store.path_of(&id);
            match disk.rename(&path, &store.unfinished_path(&id, LockKind::Quarantine)) {
                Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(()),
                renamed => renamed?,
            }
            store.renew_quarantine(&id)?;

            // Without these syncs, the copy could be taken for a good one after a power cut.
            disk.sync_folder(&store.uploads)?;
            disk.sync_folder(path.parent().unwrap_or(&store.songs))
        };
        self.world.try_blocking(work).await
    }

    /// Verifies a quarantined copy again, because it may only have been misread. If it is intact,
    /// this installs it again and returns `true`.
    pub async fn unquarantine(self: &Arc<Self>, id: ContentHash) -> io::Result<bool> {
        let lock = self.lock_blob(id, LockKind::Song).await;
        let work = move || {
            let store = &lock.store;
            let quarantined = store.unfinished_path(&id, LockKind::Quarantine);
            let read = store.disk().open(&quarantined, Open::Read);
            match read.and_then(|file| has_hash(&file, &id)) {
                Ok(true) => store.install(&id, &quarantined).map(|()| true),
                Ok(false) => store.renew_quarantine(&id).map(|()| false),
                Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(false),
                Err(error) => Err(error),
            }
        };
        self.world.try_blocking(work).await
    }

    /// Restarts the day for which a quarantined copy is kept.
    fn renew_quarantine(&self, id: &ContentHash) -> io::Result<()> {
        self.disk().touch(&self.unfinished_path(id, LockKind::Quarantine), self.world.clock.wall())
    }

    /// Whether this song has a quarantined copy.
    pub(super) fn has_quarantined(&self, id: &ContentHash) -> bool {
        self.disk().look(&self.unfinished_path(id, LockKind::Quarantine)).is_ok()
    }

    /// Removes a quarantined copy, and returns whether there was one.
    pub async fn drop_quarantined(self: &Arc<Self>, id: ContentHash) -> io::Result<bool> {
        let lock = self.lock_blob(id, LockKind::Song).await;
        let work = move || {
            let store = &lock.store;
            match store.disk().remove(&store.unfinished_path(&id, LockKind::Quarantine)) {
                Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(false),
                removed => removed.map(|()| true),
            }
        };
        self.world.try_blocking(work).await
    }

    /// Removes a song that is not committed, and that nothing has relied on for as long as `grace`
    /// says. Returns whether it did.
    pub(super) async fn remove_uncommitted(
        self: &Arc<Self>,
        id: ContentHash,
        now: SystemTime,
        grace: Grace,
        is_committed: impl Fn() -> bool + Send + 'static,
    ) -> io::Result<bool> {
        let lock = self.lock_blob(id, LockKind::Song).await;
        let work = move || {
            let store = &lock.store;
            let path = store.path_of(&id);
            let Some(copy) = store.copy(&id) else { return Ok(false) };

            let is_old = store.is_abandoned(&id) && has_expired(&store.disk().look(&path)?, now);
            let may_remove = is_old || (grace == Grace::WhilePending && !store.is_pending(&id));
            if !may_remove || is_committed() {
                return Ok(false);
            }

            store.remove(&id);
            // This second check sees a commit that came before it. A commit that comes after it
            // finds no copy.
            let removed =
                if is_committed() { Ok(false) } else { store.disk().remove(&path).map(|()| true) };
            if !matches!(removed, Ok(true)) {
                store.add(id, copy.bytes);
            }
            removed
        };
        self.world.try_blocking(work).await
    }
}
