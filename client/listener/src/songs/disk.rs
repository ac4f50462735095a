//! The disk cache: segments in files that are named by their hash, with a limit on their total
//! size.
//!
//! Several processes may share the folder, because a file appears atomically and is never written
//! again. Its contents are checked against its name on every read, so a damaged file counts as
//! missing.

use std::collections::BTreeSet;
use std::io;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use jam_proto::ids::TrackId;
use jam_proto::quality::Quality;
use jam_world::{Meta, Open, World};

/// The suffix of a file while it is written.
const PART: &str = ".part";
/// A partial file that is older than this was abandoned, and is removed.
const PART_KEPT: Duration = Duration::from_secs(24 * 3600);
/// How many bytes are written between two listings of the folder.
const LIST_EVERY_BYTES: u64 = 16 << 20;
/// The default of `--cache-mb`.
pub(crate) const CACHE_MB_DEFAULT: u64 = 1024;
/// What a player holds in place of a cache: 25 minutes at 256 kbit/s, or 7 of FLAC.
const MEMORY_BYTES_BESIDE_NODE: u64 = 48 << 20;

/// How much a player may cache.
#[derive(Clone, Copy)]
pub struct CacheLimit {
    /// `--cache-mb`, if it was given.
    pub mb: Option<u64>,
    /// Whether the player belongs to `jam host`.
    pub is_beside_node: bool,
}

/// The cache's folder.
#[derive(Clone, Debug)]
pub struct DiskCache {
    world: World,
    folder: PathBuf,
    bytes_max: u64,
    /// Nothing is written or evicted, and segments stay in memory.
    is_read_only: bool,
    /// The folder's size in bytes at the last listing.
    listed: Arc<AtomicU64>,
    /// The bytes that this process has written since then.
    written: Arc<AtomicU64>,
}

impl DiskCache {
    /// Opens the folder, or makes it. Blocks.
    ///
    /// # Errors
    /// If the folder can't be created, listed or cleaned up.
    pub fn open(world: &World, folder: PathBuf, bytes_max: u64) -> io::Result<Self> {
        world.disk.make_folder(&folder)?;
        let cache = Self {
            world: world.clone(),
            folder,
            bytes_max,
            is_read_only: false,
            listed: Arc::default(),
            written: Arc::default(),
        };

        cache.drop_old_parts()?;
        cache.evict(&BTreeSet::new(), bytes_max)?;
        Ok(cache)
    }

    /// Opens the cache of a player. By default, it takes at most a twentieth of the free space, and
    /// none beside a node, which has the same songs on the same disk. Blocks.
    pub fn for_player(world: &World, folder: PathBuf, limit: CacheLimit) -> io::Result<Self> {
        let bytes_max = limit.mb.unwrap_or(CACHE_MB_DEFAULT).saturating_mul(1 << 20);
        if limit.mb.is_some() {
            return Self::open(world, folder, bytes_max);
        }
        if limit.is_beside_node {
            return Ok(Self { is_read_only: true, ..Self::open(world, folder, u64::MAX)? });
        }

        world.disk.make_folder(&folder)?;
        let share = world.disk.free_bytes(&folder).map_or(u64::MAX, |free| free / 20);
        Self::open(world, folder, share.clamp(MEMORY_BYTES_BESIDE_NODE, bytes_max))
    }

    /// How many bytes the segments may take.
    pub fn bytes_max(&self) -> u64 {
        self.bytes_max
    }

    /// A segment's bytes, if they are cached and match the hash. Blocks.
    ///
    /// # Errors
    /// If the disk fails.
    pub fn load(&self, hash: &[u8; 32]) -> io::Result<Option<Vec<u8>>> {
        let Some(bytes) = self.verify(hash)? else { return Ok(None) };
        // The time of its last use decides what is evicted first.
        match self.world.disk.touch(&self.folder.join(name(hash)), self.world.clock.wall()) {
            // Another process may have evicted it just now, but the bytes were read already.
            Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error),
            _ => Ok(Some(bytes)),
        }
    }

    /// As [`Self::load`], but it does not count as a use, and so writes nothing.
    pub(crate) fn verify(&self, hash: &[u8; 32]) -> io::Result<Option<Vec<u8>>> {
        let name = name(hash);
        let Some(bytes) = self.read(&name)? else { return Ok(None) };
        if blake3::hash(&bytes) != *hash {
            self.remove(&name)?;
            return Ok(None);
        }
        Ok(Some(bytes))
    }

    /// Stores a segment that was verified. Blocks.
    ///
    /// # Errors
    /// If the disk fails.
    pub fn store(&self, hash: &[u8; 32], bytes: &[u8]) -> io::Result<()> {
        self.write(&name(hash), bytes)
    }

    /// A song's stored manifest at one quality. Blocks.
    ///
    /// # Errors
    /// If the disk fails.
    pub fn load_manifest(&self, track: &TrackId, quality: Quality) -> io::Result<Option<Vec<u8>>> {
        let name = manifest_name(track, quality);
        let Some(stored) = self.read(&name)? else { return Ok(None) };

        // The file starts with the hash of the manifest.
        let verified = stored
            .split_at_checked(blake3::OUT_LEN)
            .filter(|(hash, wire)| blake3::hash(wire).as_bytes() == hash);
        match verified {
            Some((_, wire)) => Ok(Some(wire.to_vec())),
            None => self.remove(&name).map(|()| None),
        }
    }

    /// Stores a manifest. Blocks.
    ///
    /// # Errors
    /// If the disk fails.
    pub fn store_manifest(&self, track: &TrackId, quality: Quality, wire: &[u8]) -> io::Result<()> {
        let hash = blake3::hash(wire);
        self.write(&manifest_name(track, quality), &[hash.as_bytes(), wire].concat())
    }

    /// Evicts down to the limit if much was written since the last listing. The least recently used
    /// files go first, except for those in `keep`. Blocks.
    ///
    /// # Errors
    /// If the disk fails.
    pub fn tidy(&self, keep: &BTreeSet<[u8; 32]>) -> io::Result<()> {
        if self.written.load(Ordering::Relaxed) < self.slack_bytes() {
            return Ok(());
        }
        self.evict(keep, self.bytes_max)
    }

    /// How many bytes may be protected from eviction. The rest of the limit fills up between two
    /// evictions.
    pub(super) fn kept_bytes_max(&self) -> u64 {
        if self.is_read_only {
            return MEMORY_BYTES_BESIDE_NODE;
        }
        self.bytes_max - self.slack_bytes()
    }

    fn slack_bytes(&self) -> u64 {
        LIST_EVERY_BYTES.min(self.bytes_max / 8)
    }

    /// Evicts enough for a file of `bytes` bytes, and returns whether it fits then. `keep` is
    /// called only before an eviction. The caller must write one file at a time. Blocks.
    pub(super) fn make_room(
        &self,
        bytes: u64,
        keep: impl FnOnce() -> BTreeSet<[u8; 32]>,
    ) -> io::Result<bool> {
        if self.is_read_only {
            return Ok(false);
        }

        let written = || self.written.load(Ordering::Relaxed);
        let fits = || self.listed.load(Ordering::Relaxed) + written() + bytes <= self.bytes_max;
        // Other processes may write to the folder too.
        if written() >= self.slack_bytes() {
            self.list()?;
        }
        if !fits() {
            self.evict(&keep(), self.kept_bytes_max().saturating_sub(bytes))?;
        }
        Ok(fits())
    }

    /// Lists the folder's files, and records their total size.
    fn list(&self) -> io::Result<Vec<(String, Meta)>> {
        let files = self.files()?;
        self.listed.store(files.iter().map(|(_, meta)| meta.len).sum(), Ordering::Relaxed);
        self.written.store(0, Ordering::Relaxed);
        Ok(files)
    }

    /// Deletes the oldest files until at most `bytes_max` remain. It spares the segments in `keep`,
    /// and partial files.
    fn evict(&self, keep: &BTreeSet<[u8; 32]>, bytes_max: u64) -> io::Result<()> {
        let kept: BTreeSet<String> = keep.iter().map(name).collect();
        let mut files = self.list()?;
        files.sort_by_key(|(_, meta)| (meta.modified, meta.len));
        let mut bytes: u64 = files.iter().map(|(_, meta)| meta.len).sum();

        for (name, meta) in files {
            if bytes <= bytes_max {
                break;
            }
            if !name.ends_with(PART) && !kept.contains(&name) {
                self.remove(&name)?;
                bytes -= meta.len;
            }
        }
        self.listed.store(bytes, Ordering::Relaxed);
        Ok(())
    }

    fn drop_old_parts(&self) -> io::Result<()> {
        let now = self.world.clock.wall();
        for (name, meta) in self.files()? {
            let is_old = now.duration_since(meta.modified).is_ok_and(|age| age > PART_KEPT);
            if name.ends_with(PART) && is_old {
                self.remove(&name)?;
            }
        }
        Ok(())
    }

    fn read(&self, name: &str) -> io::Result<Option<Vec<u8>>> {
        match self.world.disk.read(&self.folder.join(name)) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(None),
            read => read.map(Some),
        }
    }

    /// Writes a file atomically. It is not synced, which takes seconds on a busy disk while the
    /// player waits. What a power cut leaves of it is verified before it is used.
    fn write(&self, name: &str, bytes: &[u8]) -> io::Result<()> {
        let part = self.folder.join(format!("{name}.{:08x}{PART}", rand::random::<u32>()));
        let disk = &self.world.disk;
        let written = disk
            .open(&part, Open::Anew)
            .and_then(|file| file.write_at(bytes, 0))
            .and_then(|()| disk.rename(&part, &self.folder.join(name)));

        if let Err(error) = written {
            // The write's error is the one to report, and a leftover is removed after a day.
            let _ = disk.remove(&part);
            return Err(error);
        }
        self.written.fetch_add(bytes.len() as u64, Ordering::Relaxed);
        Ok(())
    }

    /// The folder's files, with their names.
    fn files(&self) -> io::Result<Vec<(String, Meta)>> {
        let mut found = self.world.disk.list(&self.folder)?;
        found.retain(|(_, meta)| !meta.is_folder);
        Ok(found)
    }

    /// Removes a file, unless another process has done so.
    fn remove(&self, name: &str) -> io::Result<()> {
        match self.world.disk.remove(&self.folder.join(name)) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error),
            _ => Ok(()),
        }
    }
}

fn name(hash: &[u8; 32]) -> String {
    blake3::Hash::from(*hash).to_string()
}

fn manifest_name(track: &TrackId, quality: Quality) -> String {
    format!("{track}.{}.manifest", quality.to_wire())
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::time::SystemTime;

    use super::*;

    fn cache(bytes_max: u64) -> (tempfile::TempDir, DiskCache) {
        let folder = tempfile::tempdir().expect("a temporary folder");
        let path = folder.path().join("songs");
        let cache = DiskCache::open(&World::real(), path, bytes_max).expect("opens");
        (folder, cache)
    }

    fn store(cache: &DiskCache, bytes: &[u8]) -> [u8; 32] {
        let hash = blake3::hash(bytes).into();
        cache.store(&hash, bytes).expect("written");
        hash
    }

    #[test]
    fn wrong_bytes_are_never_used() {
        let (_folder, cache) = cache(1000);
        let hash = store(&cache, b"right");
        assert_eq!(cache.load(&hash).expect("readable").as_deref(), Some(&b"right"[..]));
        let path = cache.folder.join(name(&hash));
        fs::write(&path, b"rotten").expect("written");
        assert_eq!(cache.load(&hash).expect("readable"), None);
        assert!(!path.exists());

        let track = TrackId([7; 32]);
        let small = Quality::from_wire(24);
        cache.store_manifest(&track, small, b"list").expect("written");
        assert_eq!(
            cache.load_manifest(&track, small).expect("readable").as_deref(),
            Some(&b"list"[..])
        );
        assert_eq!(cache.load_manifest(&track, Quality::Original).expect("readable"), None);
        fs::write(cache.folder.join(manifest_name(&track, small)), b"cut").expect("written");
        assert_eq!(cache.load_manifest(&track, small).expect("readable"), None);
    }

    #[test]
    fn the_least_recently_used_goes_first_and_what_is_needed_stays() {
        let (_folder, cache) = cache(25);
        let segments: [&[u8]; 3] = [b"0123456789", b"abcdefghij", b"ABCDEFGHIJ"];
        let hashes: Vec<_> = segments.iter().map(|bytes| store(&cache, bytes)).collect();
        for (index, hash) in hashes.iter().enumerate() {
            let used = SystemTime::UNIX_EPOCH + Duration::from_secs(1000 + index as u64);
            cache.world.disk.touch(&cache.folder.join(name(hash)), used).expect("set");
        }

        cache.tidy(&BTreeSet::from([hashes[0]])).expect("evicts");
        let left: Vec<bool> =
            hashes.iter().map(|hash| cache.load(hash).expect("readable").is_some()).collect();
        assert_eq!(left, [true, false, true]);
    }

    #[test]
    fn a_player_beside_a_node_reads_the_cache_of_others_and_leaves_it_alone() {
        let (_folder, other) = cache(100);
        let hash = store(&other, b"of another player");
        let open = |mb| {
            let limit = CacheLimit { mb, is_beside_node: true };
            DiskCache::for_player(&other.world, other.folder.clone(), limit).expect("opens")
        };

        let cache = open(None);
        assert!(!cache.make_room(1, BTreeSet::new).expect("nothing to do"));
        assert!(cache.load(&hash).expect("readable").is_some());
        assert!(
            open(Some(CACHE_MB_DEFAULT)).make_room(1, BTreeSet::new).expect("nothing to evict")
        );
    }

    #[test]
    fn room_is_made_before_a_write_and_a_smaller_limit_holds_from_the_start() {
        let (_folder, cache) = cache(100);
        let held = || cache.files().expect("listed").iter().map(|(_, meta)| meta.len).sum::<u64>();
        let kept = store(&cache, &[0; 30]);
        for byte in 1..20 {
            assert!(cache.make_room(30, || BTreeSet::from([kept])).expect("evicts"));
            store(&cache, &[byte; 30]);
            assert!(held() <= 100, "{}", held());
        }

        assert!(!cache.make_room(71, || BTreeSet::from([kept])).expect("evicts"));
        assert!(cache.load(&kept).expect("readable").is_some());
        DiskCache::open(&cache.world, cache.folder.clone(), 29).expect("opens");
        assert_eq!(held(), 0);
    }
}
