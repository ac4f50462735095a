//! The folder of packs, with a limit on their total size.
//!
//! Nothing here is synced. A pack that a power cut has damaged is incomplete or fails its hashes,
//! and is rebuilt.

use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};

use jam_engine::disk::space::DiskRoom;
use jam_engine::disk::temp_file::{TempFile, TempFiles};
use jam_engine::task::lock;
use jam_proto::ids::TrackId;
use jam_proto::quality::Quality;
use jam_world::{File, Open, World};
use lru::LruCache;

use super::Rendition;

/// The extension of a pack that is being written.
const DRAFT: &str = "draft";
/// A node cuts a song up to this size when it is asked for, which takes some milliseconds and
/// spares the disk a second copy.
pub const LOOSE_BYTES_MAX: u64 = 64 << 20;

/// Packs on a disk.
pub struct PackStore {
    world: World,
    folder: PathBuf,
    bytes_max: u64,
    /// Songs up to this size start without a pack.
    pub(crate) loose_bytes_max: u64,
    packs: Mutex<Packs>,
    pub(super) temp_files: TempFiles,
    /// Accounts for the free space on this disk. The songs share it.
    pub(crate) room: DiskRoom,
}

/// The sizes of the packs by file name, in the order of their last use.
struct Packs {
    sizes: LruCache<String, u64>,
    bytes: u64,
}

impl PackStore {
    /// Opens the folder of packs in a node's data folder, and deletes unfinished ones. The others
    /// enter the cache in the order of their modification times. Songs of up to `loose_bytes_max`
    /// start without a pack. Blocks.
    ///
    /// # Errors
    /// If the disk fails.
    pub fn open(
        world: &World,
        data: &Path,
        bytes_max: u64,
        loose_bytes_max: u64,
        room: DiskRoom,
    ) -> io::Result<Arc<Self>> {
        let folder = data.join("packs");
        world.disk.make_folder(&folder)?;
        let mut files = world.disk.list(&folder)?;
        files.sort_by(|(a_name, a), (b_name, b)| (a.modified, a_name).cmp(&(b.modified, b_name)));

        let mut packs = Packs { sizes: LruCache::unbounded(), bytes: 0 };
        for (name, meta) in files {
            if Path::new(&name).extension().is_some_and(|extension| extension == DRAFT) {
                world.disk.remove(&folder.join(name))?;
            } else {
                packs.put(name, meta.len);
            }
        }

        Ok(Arc::new(Self {
            world: world.clone(),
            temp_files: TempFiles::new(world.disk.clone(), folder.clone(), DRAFT),
            room,
            folder,
            bytes_max,
            loose_bytes_max,
            packs: Mutex::new(packs),
        }))
    }

    /// Opens the file of a pack, if there is one, and marks it as used. Blocks.
    pub(crate) fn find(&self, rendition: Rendition) -> io::Result<Option<Arc<dyn File>>> {
        let name = name(rendition);
        if lock(&self.packs).sizes.get(&name).is_none() {
            return Ok(None);
        }

        let path = self.folder.join(&name);
        match self.world.disk.open(&path, Open::Read) {
            Ok(file) => {
                // The modification time preserves the order of use across a restart.
                self.world.disk.touch(&path, self.world.clock.wall())?;
                Ok(Some(file))
            }
            Err(error) if error.kind() == io::ErrorKind::NotFound => {
                lock(&self.packs).take(&name);
                Ok(None)
            }
            Err(error) => Err(error),
        }
    }

    /// Adds a finished pack, and evicts the least recently used others while the folder exceeds its
    /// limit. Blocks.
    pub(crate) fn install(&self, rendition: Rendition, temp_file: TempFile) -> io::Result<()> {
        let name = name(rendition);
        self.world.disk.rename(temp_file.path(), &self.folder.join(&name))?;
        lock(&self.packs).put(name.clone(), temp_file.bytes());

        loop {
            let mut packs = lock(&self.packs);
            if packs.bytes <= self.bytes_max {
                return Ok(());
            }
            let oldest = packs.sizes.peek_lru().map(|(oldest, _)| oldest.clone());
            let Some(oldest) = oldest.filter(|oldest| *oldest != name) else { return Ok(()) };
            packs.take(&oldest);
            drop(packs);

            self.unlink(&oldest)?;
        }
    }

    /// Removes a pack, if it is here. Blocks.
    pub(crate) fn remove(&self, rendition: Rendition) -> io::Result<()> {
        let name = name(rendition);
        lock(&self.packs).take(&name);
        self.unlink(&name)
    }

    /// Removes all packs of a song. Blocks.
    pub(crate) fn remove_all(&self, track: &TrackId) -> io::Result<()> {
        let song = track.to_string();
        let of_song: Vec<String> = {
            let packs = lock(&self.packs);
            let names = packs.sizes.iter().map(|(name, _)| name);
            names.filter(|name| name.starts_with(&song)).cloned().collect()
        };

        for name in of_song {
            lock(&self.packs).take(&name);
            self.unlink(&name)?;
        }
        Ok(())
    }

    /// Removes the least recently used packs until this many bytes are freed. Removes none if all
    /// packs together are smaller. Blocks.
    pub(crate) fn free(&self, bytes: u64) -> io::Result<()> {
        let Some(goal) = lock(&self.packs).bytes.checked_sub(bytes) else { return Ok(()) };
        while lock(&self.packs).bytes > goal {
            let oldest = lock(&self.packs).sizes.peek_lru().map(|(name, _)| name.clone());
            let Some(oldest) = oldest else { break };
            lock(&self.packs).take(&oldest);
            self.unlink(&oldest)?;
        }
        Ok(())
    }

    /// How many packs there are, and their total size in bytes.
    pub(crate) fn total(&self) -> (usize, u64) {
        let packs = lock(&self.packs);
        (packs.sizes.len(), packs.bytes)
    }

    fn unlink(&self, name: &str) -> io::Result<()> {
        match self.world.disk.remove(&self.folder.join(name)) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error),
            _ => Ok(()),
        }
    }
}

impl Packs {
    fn put(&mut self, name: String, bytes: u64) {
        self.bytes += bytes;
        self.bytes -= self.sizes.put(name, bytes).unwrap_or(0);
    }

    fn take(&mut self, name: &str) {
        self.bytes -= self.sizes.pop(name).unwrap_or(0);
    }
}

/// The file name of a pack.
fn name(rendition: Rendition) -> String {
    match rendition.quality {
        Quality::Original => rendition.track.to_string(),
        Quality::Opus(kbps) => format!("{}.{kbps}", rendition.track),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const PACK_BYTES: usize = 1000;
    const PACKS_MAX: usize = 50;

    #[test]
    fn a_year_of_songs_and_restarts_leaves_no_more_packs_than_the_bound() -> io::Result<()> {
        let world = World::real();
        let data = tempfile::tempdir()?;
        let bytes_max = (PACKS_MAX * PACK_BYTES) as u64;
        let song = |week, number| {
            let mut id = [week; 32];
            id[0] = number;
            Rendition { track: TrackId(id), quality: Quality::Original }
        };

        for week in 0..52 {
            let room = DiskRoom::new(&world, data.path());
            let store = PackStore::open(&world, data.path(), bytes_max, LOOSE_BYTES_MAX, room)?;
            for number in 0..100 {
                let mut draft = store.temp_files.begin()?;
                draft.write(&[7; PACK_BYTES])?;
                store.install(song(week, number), draft)?;
            }

            store.remove_all(&song(week, 99).track)?;
            assert_eq!(world.disk.list(&store.folder)?.len(), PACKS_MAX - 1, "in week {week}");
            assert_eq!(store.total(), (PACKS_MAX - 1, bytes_max - PACK_BYTES as u64));

            // The process dies while it writes one.
            std::mem::forget(store.temp_files.begin()?);
        }
        Ok(())
    }
}
