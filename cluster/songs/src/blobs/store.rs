//! Songs as files, named by their hash.
//!
//! `songs/ab/<hash>` is a whole song: its bytes were hashed, synced, and only then given that name,
//! so whatever has such a name is right and survives a power cut. `uploads/<hash>.part` and `.pull`
//! are on their way from a client and from another node; nobody sees them, they can be gone on
//! with, and they go a day after the last write. So does `.aside`, a damaged song that could not be
//! repaired.
//!
//! No file can be renamed to another file system. So where `songs` is on another disk than the data
//! folder, `uploads` lies within it.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::ops::Bound;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, SystemTime};

use jam_engine::disk::space::DiskRoom;
use jam_engine::disk::temp_file::TempFiles;
use jam_proto::ids::ContentHash;
use jam_world::{Cursor, Disk, File, Meta, World};
use tokio::sync::Notify;
use tokio::time::Instant;

use super::lock::{BlobLock, LockKind};
use super::slots::Origin;

/// The folder of whole songs, within the data folder.
pub const SONGS: &str = "songs";
const UPLOADS: &str = "uploads";

/// How long an unfinished file is kept after the last write to it.
pub const UNFINISHED_KEPT: Duration = Duration::from_secs(24 * 3600);

/// On a full disk, an upload may count on a forgotten song for this long.
const PENDING_MAX: Duration = Duration::from_secs(3600);

/// The folder of songs.
#[derive(Debug)]
pub struct Store {
    pub(super) world: World,
    pub(super) songs: PathBuf,
    pub(super) uploads: PathBuf,
    /// What is made here.
    pub(super) temp_files: TempFiles,
    /// Never locked while the disk works: those who apply the log look here too.
    held: Mutex<Holdings>,
    /// Songs that somebody counted on, and when.
    counted: Mutex<BTreeMap<ContentHash, Instant>>,
    /// Those of them whose commit has not been seen since.
    pending: Mutex<BTreeMap<ContentHash, Instant>>,
    pub(super) writing: Mutex<BTreeSet<(ContentHash, LockKind)>>,
    /// Where the uploads came from that have not ended; not known of those that an earlier process
    /// took.
    pub(super) origins: Mutex<BTreeMap<ContentHash, Origin>>,
    pub(super) room: DiskRoom,
    freed: Notify,
}

/// One copy of a whole song, told from those that had its place before.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Copied {
    /// Its length.
    pub bytes: u64,
    number: u64,
}

/// Song songs.
#[derive(Debug, Default)]
struct Holdings {
    songs: BTreeMap<ContentHash, Copied>,
    bytes: u64,
    copies: u64,
}

impl Holdings {
    fn insert(&mut self, id: ContentHash, bytes: u64) {
        self.copies += 1;
        let copy = Copied { bytes, number: self.copies };
        let before = self.songs.insert(id, copy);
        self.bytes += bytes;
        self.bytes -= before.map_or(0, |before| before.bytes);
    }

    fn remove(&mut self, id: &ContentHash) -> bool {
        let removed = self.songs.remove(id);
        self.bytes -= removed.map_or(0, |removed| removed.bytes);
        removed.is_some()
    }
}

impl Store {
    /// Opens the folder within a node's data folder, and makes it if it is not there. `room`: on
    /// its disk.
    pub fn open(world: &World, data: &Path, room: DiskRoom) -> io::Result<Self> {
        let disk = world.disk.as_ref();
        let songs = data.join(SONGS);
        make_songs_folder(disk, &songs)?;
        let (uploads, room) = match is_on_another_disk(disk, data, &songs) {
            true => (songs.join(UPLOADS), DiskRoom::new(world, &songs)),
            false => (data.join(UPLOADS), room),
        };
        disk.make_folder(&uploads)?;
        disk.sync_folder(data)?;
        let held = scan(disk, &songs)?;
        Ok(Self {
            world: world.clone(),
            songs,
            temp_files: TempFiles::new(world.disk.clone(), uploads.clone(), "made"),
            uploads,
            held: Mutex::new(held),
            counted: Mutex::default(),
            pending: Mutex::default(),
            writing: Mutex::default(),
            origins: Mutex::default(),
            room,
            freed: Notify::new(),
        })
    }

    /// The length of a song that is here, whole and durable.
    pub fn held(&self, id: &ContentHash) -> Option<u64> {
        self.copy(id).map(|copy| copy.bytes)
    }

    /// The copy that is here.
    pub fn copy(&self, id: &ContentHash) -> Option<Copied> {
        lock(&self.held).songs.get(id).copied()
    }

    /// All songs that are here.
    pub fn all_held(&self) -> Vec<ContentHash> {
        lock(&self.held).songs.keys().copied().collect()
    }

    /// The songs that follow this one, by id, at most so many.
    pub fn held_after(
        &self,
        last: Option<ContentHash>,
        count: usize,
    ) -> Vec<(ContentHash, Copied)> {
        let from = last.map_or(Bound::Unbounded, Bound::Excluded);
        let held = lock(&self.held);
        let following = held.songs.range((from, Bound::Unbounded));
        following.take(count).map(|(id, copy)| (*id, *copy)).collect()
    }

    /// How many songs are here, and their bytes.
    pub fn total(&self) -> (usize, u64) {
        let held = lock(&self.held);
        (held.songs.len(), held.bytes)
    }

    /// Bytes of an unfinished file.
    pub fn unfinished(&self, id: &ContentHash, kind: LockKind) -> u64 {
        self.disk().look(&self.unfinished_path(id, kind)).map_or(0, |meta| meta.len)
    }

    /// Waits for the lock on a file of a song.
    pub async fn lock_blob(self: &Arc<Self>, id: ContentHash, kind: LockKind) -> BlobLock {
        loop {
            let freed = self.freed.notified();
            tokio::pin!(freed);
            // Before the look, or a release between both would be missed.
            freed.as_mut().enable();
            if lock(&self.writing).insert((id, kind)) {
                return BlobLock { store: self.clone(), id, kind };
            }
            freed.await;
        }
    }

    /// Removes unfinished files that nobody has written to for a day.
    pub fn expire(&self, now: SystemTime) -> io::Result<usize> {
        lock(&self.counted).retain(|_, at| at.elapsed() <= UNFINISHED_KEPT);
        lock(&self.pending).retain(|_, at| at.elapsed() <= PENDING_MAX);
        let mut gone = 0;
        for (name, meta) in self.disk().list(&self.uploads)? {
            let path = self.uploads.join(name);
            let writing = lock(&self.writing);
            let open = writing.iter().any(|(id, kind)| self.unfinished_path(id, *kind) == path);
            if !open && has_expired(&meta, now) {
                self.disk().remove(&path)?;
                gone += 1;
            }
        }
        Ok(gone)
    }

    pub(super) fn free(&self, id: &ContentHash, kind: LockKind) {
        lock(&self.writing).remove(&(*id, kind));
        self.freed.notify_waiters();
    }

    /// A song is here from now on. Its caller holds the song's lock, as for all that follow.
    pub(super) fn add(&self, id: ContentHash, bytes: u64) {
        lock(&self.held).insert(id, bytes);
    }

    /// It is not here any more. Whether it was.
    pub(super) fn remove(&self, id: &ContentHash) -> bool {
        lock(&self.held).remove(id)
    }

    /// A copy is no good: it is not served or counted from here on. False: it had gone already.
    pub fn disown(&self, id: &ContentHash, copy: Copied) -> bool {
        let mut held = lock(&self.held);
        held.songs.get(id) == Some(&copy) && held.remove(id)
    }

    /// Somebody counts on a copy from now on.
    pub(super) fn count(&self, id: ContentHash) {
        lock(&self.counted).insert(id, Instant::now());
        lock(&self.pending).insert(id, Instant::now());
    }

    /// The commit that a copy was counted for has been applied.
    pub(super) fn note_committed(&self, id: &ContentHash) {
        lock(&self.pending).remove(id);
    }

    /// Whether a commit that counts on a copy may still come.
    pub(super) fn is_pending(&self, id: &ContentHash) -> bool {
        lock(&self.pending).get(id).is_some_and(|at| at.elapsed() <= PENDING_MAX)
    }

    /// The copies that came after the one with this number, in their order and with their numbers.
    pub(super) fn added_after(&self, number: u64) -> Vec<(u64, ContentHash)> {
        let held = lock(&self.held);
        if held.copies == number {
            return Vec::new();
        }
        let all = held.songs.iter().map(|(id, copy)| (copy.number, *id));
        let mut added: Vec<_> = all.filter(|(own, _)| *own > number).collect();
        drop(held);
        added.sort_unstable();
        added
    }

    /// Whether nobody has counted on a song for a day.
    pub(super) fn is_left(&self, id: &ContentHash) -> bool {
        lock(&self.counted).get(id).is_none_or(|at| at.elapsed() > UNFINISHED_KEPT)
    }

    pub(super) fn disk(&self) -> &dyn Disk {
        self.world.disk.as_ref()
    }

    pub(super) fn place(&self, id: &ContentHash) -> PathBuf {
        let name = id.to_string();
        self.songs.join(&name[..2]).join(name)
    }

    pub(super) fn unfinished_path(&self, id: &ContentHash, kind: LockKind) -> PathBuf {
        self.uploads.join(format!("{id}.{}", kind.extension()))
    }
}

/// Whether a file holds the bytes of this hash. Blocks.
pub(crate) fn has_hash(file: &Arc<dyn File>, id: &ContentHash) -> io::Result<bool> {
    let mut hasher = blake3::Hasher::new();
    hasher.update_reader(Cursor::new(file.clone()))?;
    Ok(hasher.finalize().as_bytes() == &id.0)
}

pub(super) fn has_expired(meta: &Meta, now: SystemTime) -> bool {
    now.duration_since(meta.modified).is_ok_and(|age| age > UNFINISHED_KEPT)
}

fn make_songs_folder(disk: &dyn Disk, songs: &Path) -> io::Result<()> {
    disk.make_folder(songs).map_err(|error| match error.kind() {
        io::ErrorKind::AlreadyExists => io::Error::other(format!(
            "{} is not a folder, or is a broken link; mount the disk with the songs",
            songs.display()
        )),
        _ => error,
    })
}

/// Linux compares the mounts of a rename before it looks for the file. So this needs no file, and
/// no room for one.
fn is_on_another_disk(disk: &dyn Disk, data: &Path, songs: &Path) -> bool {
    let renamed = disk.rename(&data.join("no-such-file"), &songs.join("no-such-file"));
    renamed.is_err_and(|error| error.kind() == io::ErrorKind::CrossesDevices)
}

fn scan(disk: &dyn Disk, songs: &Path) -> io::Result<Holdings> {
    let mut held = Holdings::default();
    disk.sync_folder(songs)?;
    for (folder, _) in disk.list(songs)?.iter().filter(|(_, meta)| meta.is_folder) {
        // What has a name here counts as durable, and an earlier process may have failed to make
        // the name so.
        disk.sync_folder(&songs.join(folder))?;
        for (name, meta) in disk.list(&songs.join(folder))? {
            if let Some(id) = parse_name(&name) {
                held.insert(id, meta.len);
            }
        }
    }
    Ok(held)
}

pub(super) fn parse_name(name: &str) -> Option<ContentHash> {
    let hash = blake3::Hash::from_hex(name).ok()?;
    Some(ContentHash(*hash.as_bytes()))
}

/// Nothing that holds these locks can leave them half changed.
pub(super) fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

#[cfg(test)]
mod tests {
    use std::fs;

    use super::super::SongError;
    use super::*;

    fn id_of(bytes: &[u8]) -> ContentHash {
        ContentHash(*blake3::hash(bytes).as_bytes())
    }

    fn opened(data: &Path) -> io::Result<Store> {
        let world = World::real();
        Store::open(&world, data, DiskRoom::new(&world, data))
    }

    #[tokio::test]
    async fn a_whole_song_is_found_again_and_a_wrong_one_is_not_kept() {
        let data = tempfile::tempdir().expect("a folder");
        let store = Arc::new(opened(data.path()).expect("opens"));
        let id = id_of(b"song");

        let lock = store.lock_blob(id, LockKind::Upload).await;
        fs::write(lock.path(), b"sang").expect("writes");
        assert!(matches!(lock.verify(), Err(SongError::HashMismatch)));
        assert_eq!(lock.length(), 0);

        fs::write(lock.path(), b"song").expect("writes");
        assert_eq!(store.held(&id), None);
        lock.verify().expect("its hash");
        lock.finish().await.expect("finishes");
        assert_eq!(store.held(&id), Some(4));

        let again = opened(data.path()).expect("opens");
        assert_eq!(again.held(&id), Some(4));
        assert_eq!(fs::read(again.place(&id)).expect("reads"), b"song");
    }

    #[tokio::test]
    async fn unfinished_files_expire_unless_somebody_writes() {
        let data = tempfile::tempdir().expect("a folder");
        let store = Arc::new(opened(data.path()).expect("opens"));
        let (left, open) = (id_of(b"left"), id_of(b"open"));
        fs::write(store.lock_blob(left, LockKind::Upload).await.path(), b"le").expect("writes");
        let lock = store.lock_blob(open, LockKind::Pull).await;
        fs::write(lock.path(), b"op").expect("writes");

        let now = SystemTime::now();
        assert_eq!(store.expire(now).expect("looks"), 0);
        assert_eq!(store.expire(now + UNFINISHED_KEPT * 2).expect("looks"), 1);
        assert_eq!((store.unfinished(&left, LockKind::Upload), lock.length()), (0, 2));
    }

    #[tokio::test]
    async fn one_writer_at_a_time() {
        let data = tempfile::tempdir().expect("a folder");
        let store = Arc::new(opened(data.path()).expect("opens"));
        let id = id_of(b"song");
        let first = store.lock_blob(id, LockKind::Upload).await;
        let waiting = tokio::spawn({
            let store = store.clone();
            async move { drop(store.lock_blob(id, LockKind::Upload).await) }
        });
        // Another source has a file of its own.
        drop(store.lock_blob(id, LockKind::Pull).await);
        assert!(!waiting.is_finished());
        drop(first);
        waiting.await.expect("its turn came");
    }
}
