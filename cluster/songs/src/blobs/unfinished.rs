//! Limits the unfinished uploads on the disk, and removes the oldest ones to make space.

use std::io;
use std::time::SystemTime;

use jam_engine::disk::space::{Promise, RoomError};
use jam_engine::task::lock;
use jam_proto::ids::ContentHash;

use super::SongError;
use super::lock::LockKind;
use super::slots::Origin;
use super::store::{Store, parse_name};

/// A limit on unfinished uploads.
#[derive(Clone, Copy, Debug)]
struct Bounds {
    files: usize,
    bytes: u64,
}

/// The limit for all origins together.
const ALL: Bounds = Bounds { files: 128, bytes: 8 << 30 };
/// The limit for one origin: two of the largest songs, or an album that was interrupted.
const PER_ORIGIN: Bounds = Bounds { files: 32, bytes: 4 << 30 };

/// An unfinished upload that nobody is writing to.
struct IdleUpload {
    id: ContentHash,
    /// `None` for an upload from before a restart.
    origin: Option<Origin>,
    bytes: u64,
    modified: SystemTime,
}

impl Store {
    /// Reserves disk space for `needed` more bytes of an upload from `origin`. It removes idle
    /// uploads, oldest first, while a limit is exceeded or the disk lacks the space. Blocks.
    pub(super) fn reserve_for_upload(
        &self,
        id: ContentHash,
        origin: Origin,
        needed: u64,
    ) -> Result<Promise, SongError> {
        let mut idle = self.idle_uploads()?;
        lock(&self.origins).insert(id, origin);

        let is_own = |upload: &IdleUpload| upload.origin == Some(origin);
        while let Some(index) = oldest_beyond(&idle, PER_ORIGIN, needed, is_own)
            .or_else(|| oldest_beyond(&idle, ALL, needed, |_| true))
        {
            self.remove_idle(&idle.remove(index))?;
        }

        loop {
            match self.room.promise(needed) {
                Err(RoomError::Full { .. }) if !idle.is_empty() => {
                    self.remove_idle(&idle.remove(0))?;
                }
                promised => return Ok(promised?),
            }
        }
    }

    /// Lists the idle uploads, oldest first. Also forgets the origins of uploads that are gone.
    fn idle_uploads(&self) -> io::Result<Vec<IdleUpload>> {
        let listed = self.disk().list(&self.uploads)?;
        let mut origins = lock(&self.origins);
        let writing = lock(&self.writing);

        let mut idle = Vec::new();
        let mut on_disk = Vec::new();
        for (name, meta) in listed {
            let Some(id) = name.strip_suffix(".part").and_then(parse_name) else { continue };
            on_disk.push(id);
            if !writing.contains(&(id, LockKind::Upload)) {
                let origin = origins.get(&id).copied();
                idle.push(IdleUpload { id, origin, bytes: meta.len, modified: meta.modified });
            }
        }

        origins.retain(|id, _| on_disk.contains(id) || writing.contains(&(*id, LockKind::Upload)));
        idle.sort_by_key(|upload| (upload.modified, upload.id));
        Ok(idle)
    }

    fn remove_idle(&self, upload: &IdleUpload) -> io::Result<()> {
        // Holding this lock keeps a client from resuming the upload meanwhile.
        let writing = lock(&self.writing);
        if writing.contains(&(upload.id, LockKind::Upload)) {
            return Ok(());
        }

        match self.disk().remove(&self.unfinished_path(&upload.id, LockKind::Upload)) {
            Err(error) if error.kind() != io::ErrorKind::NotFound => Err(error),
            _ => {
                tracing::info!(song = %upload.id, bytes = upload.bytes, "removed an unfinished upload to free space");
                Ok(())
            }
        }
    }
}

/// The index of the oldest matching upload, if one more upload of `needed` bytes would take the
/// matching ones beyond `bounds`.
fn oldest_beyond(
    idle: &[IdleUpload],
    bounds: Bounds,
    needed: u64,
    is_match: impl Fn(&IdleUpload) -> bool,
) -> Option<usize> {
    let matching = || idle.iter().filter(|upload| is_match(upload));
    let bytes: u64 = matching().map(|upload| upload.bytes).sum();
    let is_beyond =
        matching().count() >= bounds.files || bytes.saturating_add(needed) > bounds.bytes;
    if !is_beyond {
        return None;
    }
    idle.iter().position(is_match)
}

#[cfg(test)]
mod tests {
    use std::fs;
    use std::net::IpAddr;
    use std::sync::Arc;

    use jam_world::World;

    use super::*;
    use jam_engine::disk::space::DiskRoom;

    fn id(n: u8) -> ContentHash {
        ContentHash([n; 32])
    }

    async fn begin(store: &Arc<Store>, n: u8, origin: Origin) {
        let lock = store.lock_blob(id(n), LockKind::Upload).await;
        drop(store.reserve_for_upload(id(n), origin, 4).expect("there is room"));
        fs::write(lock.path(), b"part").expect("writes");
        let age = std::time::Duration::from_secs(1000 - u64::from(n));
        store.disk().touch(&lock.path(), SystemTime::now() - age).expect("touches");
    }

    #[tokio::test]
    async fn the_oldest_uploads_of_an_origin_are_removed_first_unless_they_are_being_written() {
        let data = tempfile::tempdir().expect("a folder");
        let room = DiskRoom::new(&World::real(), data.path());
        let store = Arc::new(Store::open(&World::real(), data.path(), room).expect("opens"));
        let many = Some(IpAddr::from([192, 0, 2, 1]));
        let other = Some(IpAddr::from([192, 0, 2, 2]));
        begin(&store, 0, other).await;
        for n in 1..=PER_ORIGIN.files as u8 {
            begin(&store, n, many).await;
        }

        let written = store.lock_blob(id(1), LockKind::Upload).await;
        begin(&store, 100, many).await;
        let has = |n| store.unfinished(&id(n), LockKind::Upload).expect("a length") > 0;
        assert!(
            has(0) && has(1) && has(2) && has(100),
            "one of them is written on, and does not count"
        );

        drop(written);
        begin(&store, 101, many).await;
        assert!(has(0) && !has(1) && !has(2) && has(3) && has(101));
    }
}
