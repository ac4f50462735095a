//! Looks after the copies here: each is read now and then and checked against its hash. One that is
//! damaged, cut off or gone is not served or counted from the moment it is found, and fetched anew
//! from a peer.
//!
//! Whoever got wrong bytes from here says so ([`Blobs::doubt`]), and that copy is read next.
//! Doubted copies are read at the same pace as all others, one at a time, so that doubting costs a
//! node no more than that.

use std::io;
use std::time::Duration;

use jam_proto::ids::ContentHash;
use jam_world::Open;
use tokio::time::{Instant, sleep};

use super::lifecycle::{Damage, Found};
use super::store::{Copied, lock};
use super::{Blobs, SongError, Want};

/// How gently songs are read.
#[derive(Clone, Copy, Debug)]
pub struct Pace {
    /// Bytes a second.
    pub bytes_per_s: u64,
    /// Between two passes over all of them: a library of a few songs need not be read without end.
    pub pause: Duration,
}

impl Pace {
    /// So many megabytes a second.
    pub fn mb_per_s(megabytes: u64) -> Self {
        Self { bytes_per_s: megabytes * 1_000_000, pause: Duration::from_secs(600) }
    }
}

/// Bytes read at once.
const CHUNK_BYTES: u64 = 256 << 10;
/// A restart repeats about this much of a pass.
const SAVE_EVERY_BYTES: u64 = 1 << 20;
/// A file that is gone, or is longer or shorter, is noticed without reading it: so many files are
/// looked at, so often.
const LOOKED_AT_ONCE: usize = 512;
const POLL_INTERVAL: Duration = Duration::from_secs(5);
/// A sole voter reads songs only for this long after a log entry, so that its disk can sleep. There
/// is an entry every ten seconds while a room plays, and otherwise every hour.
const AWAKE_AFTER_ENTRY: Duration = Duration::from_secs(60);
/// Songs that may be doubted and not read yet.
const DOUBTED_MAX: usize = 1024;

impl Blobs {
    /// Somebody got wrong bytes from here. Whether there is a copy to read again.
    pub fn doubt(&self, id: &ContentHash) -> bool {
        let mut doubted = self.doubted();
        let taken = self.store.held(id).is_some() && doubted.len() < DOUBTED_MAX;
        if taken && doubted.insert(*id) {
            tracing::warn!(song = %id, "this node's copy of a song was reported as corrupt; checking it again");
            self.wake_doubt.notify_one();
        }
        taken
    }

    pub(super) async fn keep_doubts_checked(&self) {
        loop {
            let next = self.doubted().first().copied();
            let Some(id) = next else {
                self.wake_doubt.notified().await;
                continue;
            };
            if let Some(copy) = self.store.copy(&id) {
                self.examine(id, copy).await;
            }
            // Only now: who doubts it while it is read needs no other look.
            self.doubted().remove(&id);
        }
    }

    pub(super) async fn keep_scrubbed(&self) {
        // Any position is valid, so the file needs neither a checksum nor a sync.
        let saved = self.world.disk.read(&self.scrub_position).ok();
        let saved = saved.and_then(|bytes| ContentHash::from_wire(&bytes).ok());
        if saved.is_some() {
            self.scrub_after(saved).await;
        }
        loop {
            self.scrub_after(None).await;
            sleep(self.pace.pause).await;
        }
    }

    async fn scrub_after(&self, mut last: Option<ContentHash>) {
        let mut unsaved_bytes = 0;
        loop {
            while self.lets_disk_sleep() {
                sleep(POLL_INTERVAL).await;
            }
            let Some((id, copy)) = self.store.held_after(last, 1).pop() else { return };
            self.examine(id, copy).await;
            last = Some(id);
            unsaved_bytes += copy.bytes;
            if unsaved_bytes >= SAVE_EVERY_BYTES {
                unsaved_bytes = 0;
                let (disk, path) = (self.world.disk.clone(), self.scrub_position.clone());
                let save = move || disk.open(&path, Open::Make)?.write_at(&id.0, 0);
                if let Err(error) = self.world.try_blocking(save).await {
                    tracing::debug!(%error, "could not save the position of the scrub");
                }
            }
        }
    }

    pub(super) fn note_entry(&self) {
        *lock(&self.last_entry) = Instant::now();
    }

    fn lets_disk_sleep(&self) -> bool {
        if lock(&self.last_entry).elapsed() < AWAKE_AFTER_ENTRY {
            return false;
        }
        let voters = self.cluster.members().into_iter().filter(|member| member.voter);
        voters.map(|voter| voter.id).eq([self.cluster.own_id()])
    }

    /// Looks at all copies in turn, without reading them.
    pub(super) async fn keep_looked_at(&self) {
        let mut last = None;
        loop {
            let songs = self.store.held_after(last, LOOKED_AT_ONCE);
            last = songs.last().map(|(id, _)| *id).filter(|_| songs.len() == LOOKED_AT_ONCE);
            let store = self.store.clone();
            let look = move || {
                let looked =
                    songs.into_iter().map(|(id, copy)| (id, copy, store.look_at(&id, copy)));
                looked.collect::<Vec<_>>()
            };
            for (id, copy, found) in self.world.blocking(look).await.unwrap_or_default() {
                self.judge(id, copy, found).await;
            }
            sleep(POLL_INTERVAL).await;
        }
    }

    /// Reads a copy, and sees to it that it is repaired if that has to be.
    async fn examine(&self, id: ContentHash, copy: Copied) {
        let found = self.read_through(id, copy).await;
        self.judge(id, copy, found).await;
    }

    async fn judge(&self, id: ContentHash, copy: Copied, found: io::Result<Found<()>>) {
        match found {
            Ok(Ok(())) => {}
            Ok(Err(damage)) => self.lose(id, copy, damage).await,
            // No proof that the bytes are gone, and they may be the only ones.
            Err(error) => {
                self.metrics.unreadable();
                tracing::error!(song = %id, %error, "could not read a song to check it; keeping it");
            }
        }
    }

    async fn read_through(&self, id: ContentHash, copy: Copied) -> io::Result<Found<()>> {
        let store = self.store.clone();
        let file = match self.world.try_blocking(move || store.open_copy(&id, copy)).await? {
            Ok(file) => file,
            Err(damage) => return Ok(Err(damage)),
        };
        let (mut hasher, mut at) = (blake3::Hasher::new(), 0);
        while at < copy.bytes {
            let count = CHUNK_BYTES.min(copy.bytes - at);
            let file = file.clone();
            let read = move || {
                let mut chunk = vec![0; usize::try_from(count).unwrap_or(usize::MAX)];
                file.read_exact_at(&mut chunk, at)?;
                hasher.update(&chunk);
                Ok(hasher)
            };
            hasher = match self.world.try_blocking(read).await {
                Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => {
                    return Ok(Err(Damage::Length));
                }
                read => read?,
            };
            at += count;
            self.metrics.scrubbed(count);
            sleep(Duration::from_secs_f64(count as f64 / self.pace.bytes_per_s as f64)).await;
        }
        let is_right = hasher.finalize().as_bytes() == &id.0;
        Ok(if is_right { Ok(()) } else { Err(Damage::Bytes) })
    }

    /// A copy is no good: from here on it is not served and does not count, and a good one is
    /// fetched.
    pub(super) async fn lose(&self, id: ContentHash, copy: Copied, damage: Damage) {
        if !self.store.disown(&id, copy) {
            return;
        }
        self.metrics.damaged();
        tracing::error!(song = %id, %damage, "this node's copy of a song is damaged; fetching a good one");
        // First it is out of the way: what is fetched gets its place.
        if let Err(error) = self.store.quarantine(id).await {
            tracing::error!(song = %id, %error, "could not set a damaged song aside");
        }
        if let Some(bytes) = self.cluster.blob(&id) {
            self.wanted().insert(id, Want::new(bytes, true));
            self.wake.notify_one();
        }
    }

    /// For somebody who is about to count on the copy here: whether there is one, and it is right.
    /// It is read in full.
    pub(super) async fn pin(&self, id: ContentHash) -> Result<Option<u64>, SongError> {
        let Some(before) = self.store.copy(&id) else { return Ok(None) };
        match self.store.pin(id).await? {
            Some(Ok(copy)) => Ok(Some(copy.bytes)),
            Some(Err(damage)) => {
                self.lose(id, before, damage).await;
                Ok(None)
            }
            None => Ok(None),
        }
    }
}
