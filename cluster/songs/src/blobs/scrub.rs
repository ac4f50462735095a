//! The scrub: each copy on this node is read periodically and checked against its hash. A copy that
//! is found damaged, truncated or deleted is no longer served or counted, and is fetched again from
//! a peer.
//!
//! A client or peer that received corrupt bytes reports that ([`Blobs::doubt`]), and the suspected
//! copy is read next. Suspected copies are read one at a time and at the usual pace, which bounds
//! the load that reports can cause.

use std::io;
use std::time::Duration;

use jam_engine::task::lock;
use jam_proto::ids::ContentHash;
use jam_world::Open;
use tokio::time::{Instant, sleep};

use super::lifecycle::{Checked, Damage};
use super::store::Copied;
use super::{Blobs, SongError, Want};

/// How fast the scrub reads songs.
#[derive(Clone, Copy, Debug)]
pub struct Pace {
    /// The read rate in bytes per second.
    pub bytes_per_s: u64,
    /// The pause between two passes over all songs, so that a small library is not read endlessly.
    pub pause: Duration,
}

impl Pace {
    /// A pace of this many megabytes per second.
    pub fn mb_per_s(megabytes: u64) -> Self {
        Self { bytes_per_s: megabytes * 1_000_000, pause: Duration::from_secs(600) }
    }
}

/// The size of one read.
const CHUNK_BYTES: u64 = 256 << 10;
/// A restart repeats about this much of a pass.
const SAVE_EVERY_BYTES: u64 = 1 << 20;
/// How many files have their size checked in each [`POLL_INTERVAL`]. That finds deleted and
/// truncated files without reading them.
const SIZE_CHECKS_AT_ONCE: usize = 512;
const POLL_INTERVAL: Duration = Duration::from_secs(5);
/// A sole voter reads songs only for this long after a log entry, so that its disk can sleep. There
/// is an entry every ten seconds while a room plays, and otherwise every hour.
const AWAKE_AFTER_ENTRY: Duration = Duration::from_secs(60);
/// How many suspected copies may wait for their check.
const SUSPECTED_MAX: usize = 1024;

/// The result of checking the size of one copy.
struct SizeCheck {
    id: ContentHash,
    copy: Copied,
    result: io::Result<Checked<()>>,
}

impl Blobs {
    /// Reports that this node has served corrupt bytes of a song. Returns whether its copy will be
    /// checked again.
    pub fn report_corrupt(&self, id: &ContentHash) -> bool {
        let mut suspected = self.suspected();
        let is_accepted = self.store.held(id).is_some() && suspected.len() < SUSPECTED_MAX;
        if is_accepted && suspected.insert(*id) {
            tracing::warn!(song = %id, "this node's copy of a song was reported as corrupt; checking it again");
            self.wake_recheck.notify_one();
        }
        is_accepted
    }

    pub(super) async fn recheck_suspected(&self) {
        loop {
            let next = self.suspected().first().copied();
            let Some(id) = next else {
                self.wake_recheck.notified().await;
                continue;
            };

            if let Some(copy) = self.store.copy(&id) {
                self.examine(id, copy).await;
            }
            // It is removed only now, so that a report during the check causes no second one.
            self.suspected().remove(&id);
        }
    }

    /// Finishes the pass that a restart interrupted, and then scrubs all songs again and again.
    pub(super) async fn keep_scrubbed(&self) {
        // Any position is valid, so the file needs neither a checksum nor a sync. If it is
        // unreadable, the scrub starts from the beginning.
        let saved = self.world.disk.read(&self.scrub_position).ok();
        let saved = saved.and_then(|bytes| ContentHash::from_wire(&bytes).ok());
        if saved.is_some() {
            self.scrub_after(saved).await;
        }

        loop {
            self.scrub_after(None).await;
            sleep(self.scrub_pace.pause).await;
        }
    }

    /// Scrubs the songs that follow `last` in the order of ids, and saves its position as it goes.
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
                let disk = self.world.disk.clone();
                let path = self.scrub_position.clone();
                let save = move || disk.open(&path, Open::Make)?.write_at(&id.0, 0);
                if let Err(error) = self.world.try_blocking(save).await {
                    tracing::debug!(%error, "could not save the position of the scrub");
                }
            }
        }
    }

    /// Records that a log entry was applied, which means that the disk is awake.
    pub(super) fn note_entry(&self) {
        *lock(&self.last_entry) = Instant::now();
    }

    /// Whether this node is the only voter and is idle, so that the scrub should pause.
    fn lets_disk_sleep(&self) -> bool {
        if lock(&self.last_entry).elapsed() < AWAKE_AFTER_ENTRY {
            return false;
        }
        let voters = self.cluster.members().into_iter().filter(|member| member.voter);
        voters.map(|voter| voter.id).eq([self.cluster.own_id()])
    }

    /// Checks the sizes of all copies in batches, without reading them.
    pub(super) async fn keep_sizes_checked(&self) {
        let mut last = None;
        loop {
            let songs = self.store.held_after(last, SIZE_CHECKS_AT_ONCE);
            let is_last_batch = songs.len() < SIZE_CHECKS_AT_ONCE;
            last = if is_last_batch { None } else { songs.last().map(|(id, _)| *id) };

            let store = self.store.clone();
            let check_batch = move || {
                let mut checks = Vec::with_capacity(songs.len());
                for (id, copy) in songs {
                    checks.push(SizeCheck { id, copy, result: store.check_size(&id, copy) });
                }
                checks
            };
            // If the check panics, these files are checked again in the next pass.
            let checks = self.world.blocking(check_batch).await.unwrap_or_default();

            for SizeCheck { id, copy, result } in checks {
                self.handle_check(id, copy, result).await;
            }
            sleep(POLL_INTERVAL).await;
        }
    }

    /// Verifies a copy against its hash, and has it repaired if necessary.
    async fn examine(&self, id: ContentHash, copy: Copied) {
        let result = self.verify_at_pace(id, copy).await;
        self.handle_check(id, copy, result).await;
    }

    async fn handle_check(&self, id: ContentHash, copy: Copied, result: io::Result<Checked<()>>) {
        match result {
            Ok(Ok(())) => {}
            Ok(Err(damage)) => self.handle_damage(id, copy, damage).await,
            // A read error does not prove that the bytes are gone, and this may be the only copy.
            Err(error) => {
                self.metrics.unreadable();
                tracing::error!(song = %id, %error, "could not read a song to check it; keeping it");
            }
        }
    }

    /// Reads and hashes a whole copy, no faster than the scrub's pace.
    async fn verify_at_pace(&self, id: ContentHash, copy: Copied) -> io::Result<Checked<()>> {
        let store = self.store.clone();
        let file = match self.world.try_blocking(move || store.open_copy(&id, copy)).await? {
            Ok(file) => file,
            Err(damage) => return Ok(Err(damage)),
        };

        let mut hasher = blake3::Hasher::new();
        let mut offset = 0;
        while offset < copy.bytes {
            let count = CHUNK_BYTES.min(copy.bytes - offset);
            let file = file.clone();
            let read = move || {
                let mut chunk = vec![0; usize::try_from(count).unwrap_or(usize::MAX)];
                file.read_exact_at(&mut chunk, offset)?;
                hasher.update(&chunk);
                Ok(hasher)
            };
            hasher = match self.world.try_blocking(read).await {
                Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => {
                    return Ok(Err(Damage::Length));
                }
                read => read?,
            };

            offset += count;
            self.metrics.scrubbed(count);
            let pause_secs = count as f64 / self.scrub_pace.bytes_per_s as f64;
            sleep(Duration::from_secs_f64(pause_secs)).await;
        }

        let is_intact = hasher.finalize().as_bytes() == &id.0;
        Ok(if is_intact { Ok(()) } else { Err(Damage::Bytes) })
    }

    /// Stops serving and counting a damaged copy, and has a good one fetched.
    pub(super) async fn handle_damage(&self, id: ContentHash, copy: Copied, damage: Damage) {
        if !self.store.disown(&id, copy) {
            return;
        }

        self.metrics.damaged();
        tracing::error!(song = %id, %damage, "this node's copy of a song is damaged; fetching a good one");

        // The damaged file is moved first, because the fetched one takes its name.
        if let Err(error) = self.store.quarantine(id).await {
            tracing::error!(song = %id, %error, "could not set a damaged song aside");
        }

        if let Some(bytes) = self.cluster.blob(&id) {
            self.wanted().insert(id, Want { damaged: true, ..Want::new(bytes) });
            self.wake.notify_one();
        }
    }

    /// Reads and verifies the whole copy that the caller is about to rely on. Returns its length,
    /// or `None` if there is no intact copy.
    pub(super) async fn pin(&self, id: ContentHash) -> Result<Option<u64>, SongError> {
        let Some(before) = self.store.copy(&id) else { return Ok(None) };
        match self.store.pin(id).await? {
            Some(Ok(copy)) => Ok(Some(copy.bytes)),
            Some(Err(damage)) => {
                self.handle_damage(id, before, damage).await;
                Ok(None)
            }
            None => Ok(None),
        }
    }
}
