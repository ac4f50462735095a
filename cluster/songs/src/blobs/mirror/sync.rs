//! Keeps the mirror in step with the log: puts committed songs there, and removes forgotten ones.
//!
//! Only the leader does this. Its tasks come from the log as it is applied. When a node becomes the
//! leader, and a few times a day, it also compares the stored songs with the committed ones. So no
//! task has to be persisted, and a crash leaves nothing undone for good.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::time::{Duration, SystemTime};

use futures_util::{StreamExt, stream};
use jam_proto::ids::ContentHash;
use tokio::time::{Instant, sleep};

use super::metrics::increment;
use super::{Data, Listing, Mirror, MirrorError, error_chain, failed};
use crate::blobs::Blobs;
use crate::blobs::serve::{ByteStream, Song};

/// A stored song that is not committed stays for this long after it was put, unless the log was
/// seen to forget it. If the cluster runs from an older copy of the log, a newer copy must still
/// find its songs.
const UNKNOWN_KEPT: Duration = Duration::from_secs(30 * 24 * 3600);
/// That age is measured by the wall clock, which may be wrong, so this node must also have run for
/// this long.
const UPTIME_MIN: Duration = Duration::from_secs(7 * 24 * 3600);
/// A listing gets this multiple of the usual timeout, because it takes a request for each 1,000
/// songs.
pub(super) const LIST_TIMEOUT_FACTOR: u32 = 10;
/// After this many failed puts in a row, the fault is with the store and not with those songs.
const FAILURES_IN_A_ROW: u32 = 3;

/// What the sync loop remembers from one round to the next.
#[derive(Debug, Default)]
struct SyncProgress {
    /// When this process first compared the mirror with the log.
    first_compared: Option<Instant>,
    last_comparison: Option<Comparison>,
    /// The last song that was tried before too many failures ended a round. The next round starts
    /// after it.
    resume_after: Option<ContentHash>,
}

/// When the mirror was compared with the log.
#[derive(Debug)]
struct Comparison {
    term: u64,
    at: Instant,
}

impl Blobs {
    /// Syncs the mirror for as long as it is polled, with backoff after failures.
    pub(in crate::blobs) async fn keep_mirror_synced(self: &Arc<Self>) {
        let Some(mirror) = &self.mirror else { return };
        let timing = mirror.timing;
        let mut progress = SyncProgress::default();
        let mut pause = timing.pause_min;

        loop {
            match self.sync_once(mirror, &mut progress).await {
                Ok(()) => {
                    pause = timing.pause_min;
                    tokio::select! {
                        () = mirror.wake.notified() => {}
                        () = sleep(timing.look_every) => {}
                    }
                }
                Err(error) => {
                    increment(&mirror.metrics.failed);
                    let error = error_chain(&error);
                    let owed = mirror.owed();
                    tracing::warn!(error, owed, again_in = ?pause, "the song store is not complete");

                    sleep(pause).await;
                    pause = (pause * 2).min(timing.pause_max);
                }
            }
        }
    }

    /// Runs one round: puts the songs that this node owes to the store. The leader also compares
    /// the store with the log when that is due, and removes forgotten songs.
    async fn sync_once(
        self: &Arc<Self>,
        mirror: &Mirror,
        progress: &mut SyncProgress,
    ) -> Result<(), MirrorError> {
        if self.store_outage().is_some() {
            // The store may come back with fewer objects.
            progress.last_comparison = None;
            return Ok(());
        }

        mirror.claim().await?;
        let Some(term) = self.cluster.leads_in() else {
            mirror.leave_to_leader();
            return self.put_owed(mirror, None, progress).await;
        };

        let is_outdated = |last: &Comparison| {
            last.term != term || last.at.elapsed() >= mirror.timing.compare_every
        };
        if progress.last_comparison.as_ref().is_none_or(is_outdated) {
            if self.cluster.catch_up().await.is_err() {
                // Until it has caught up, this node does not know what is committed.
                return Ok(());
            }
            let uptime = progress.first_compared.get_or_insert_with(Instant::now).elapsed();
            self.compare(mirror, uptime).await?;
            progress.last_comparison = Some(Comparison { term, at: Instant::now() });
        }

        let put = self.put_owed(mirror, Some(term), progress).await;
        let removed = self.remove_forgotten(mirror, term).await;
        removed.and(put)
    }

    /// Compares the stored songs with the committed ones, and schedules the puts and removals that
    /// are due.
    async fn compare(&self, mirror: &Mirror, uptime: Duration) -> Result<(), MirrorError> {
        // The log is read before the store, because a song that is committed afterwards is owed
        // anyway.
        let committed: BTreeMap<_, _> = self.cluster.blobs().into_iter().collect();
        let time_limit = mirror.timing.stalled_after * LIST_TIMEOUT_FACTOR;
        let listed = mirror.with_timeout(time_limit, mirror.store.list()).await?;

        let (owed, unknown) = difference(&committed, &listed, self.world.clock.wall());
        mirror.metrics.set_listed(listed.len());
        tracing::info!(
            listed = listed.len(),
            owed = owed.len(),
            unknown = unknown.len(),
            "compared the song store with the log"
        );

        let is_stored = |id: &ContentHash| {
            listed.get(id).is_some_and(|stored| committed.get(id) == Some(&stored.bytes))
        };
        mirror.apply_comparison(owed, is_stored);

        // If songs depend on the store, unknown objects stay. After a restore from an older backup,
        // such an object is the only copy of a newer song.
        if self.home().store_id.is_none() && uptime >= UPTIME_MIN {
            mirror.schedule_removals(unknown);
        }
        Ok(())
    }

    /// Puts the owed songs into the store, one at a time, because a leader has more urgent work.
    /// `term` is the term in which this node leads, if it does.
    async fn put_owed(
        self: &Arc<Self>,
        mirror: &Mirror,
        term: Option<u64>,
        progress: &mut SyncProgress,
    ) -> Result<(), MirrorError> {
        let mut last = progress.resume_after.take();
        let mut failures_in_a_row = 0;
        let mut failure = None;

        while let Some(id) = mirror.owed_after(last) {
            last = Some(id);
            if self.cluster.leads_in() != term {
                break;
            }
            let Some(bytes) = self.cluster.blob(&id) else {
                mirror.mark_done(&id);
                continue;
            };

            match self.put_if_held(mirror, id, bytes).await {
                Ok(true) => failures_in_a_row = 0,
                Ok(false) => {}
                Err(error) => {
                    tracing::debug!(song = %id, error = error_chain(&error), "could not put a song into the song store");
                    failures_in_a_row += 1;
                    failure = Some(error);
                }
            }
            if failures_in_a_row == FAILURES_IN_A_ROW {
                progress.resume_after = last;
                break;
            }
        }

        failure.map_or(Ok(()), Err)
    }

    /// Returns whether the song is in the store now. A song that this node lacks is fetched first,
    /// and put in a later round.
    async fn put_if_held(
        self: &Arc<Self>,
        mirror: &Mirror,
        id: ContentHash,
        bytes: u64,
    ) -> Result<bool, MirrorError> {
        let is_wanted = self.wanted().contains_key(&id);
        if self.home().is_store && !is_wanted {
            if mirror.is_intact(id, bytes).await? {
                mirror.mark_done(&id);
                return Ok(true);
            }
            self.prefetch(id);
        }

        let Some(song) = self.held_song(&id).await else { return Ok(false) };
        self.put(mirror, id, song).await.map(|()| true)
    }

    /// Uploads a song. If songs depend on the store, it also reads the object back to verify it.
    pub(super) async fn put(
        &self,
        mirror: &Mirror,
        id: ContentHash,
        song: Song,
    ) -> Result<(), MirrorError> {
        let bytes = song.length();
        let time_limit = Duration::from_secs(bytes / mirror.timing.slowest_bytes_per_s);
        let put = mirror.store.put(&id, verifying(id, song.bytes(0, bytes)));
        let put = mirror.with_timeout(mirror.timing.stalled_after + time_limit, put).await;
        if matches!(put, Err(MirrorError::Unread(_))) {
            // The local copy is verifying at once, and repaired if necessary.
            self.report_corrupt(&id);
        }
        put?;

        if self.home().store_id.is_some() && !mirror.is_intact(id, bytes).await? {
            return Err(failed(io::Error::other("it does not return the bytes that it was given")));
        }

        mirror.mark_done(&id);
        increment(&mirror.metrics.put);
        mirror.metrics.put_bytes.fetch_add(bytes, Relaxed);
        tracing::debug!(song = %id, bytes, "a song is in the song store");
        Ok(())
    }

    /// Removes the songs that the log has forgotten. Nothing is put meanwhile, and no other node
    /// removes or puts songs while this one leads.
    async fn remove_forgotten(&self, mirror: &Mirror, term: u64) -> Result<(), MirrorError> {
        let mut removals = mirror.take_removals();
        while let Some(id) = removals.first().copied() {
            let may_remove =
                self.cluster.leads_in() == Some(term) && self.cluster.blob(&id).is_none();
            if may_remove {
                let remove = mirror.store.remove(&id);
                if let Err(error) = mirror.with_timeout(mirror.timing.stalled_after, remove).await {
                    mirror.schedule_removals(removals);
                    return Err(error);
                }
                increment(&mirror.metrics.removed);
                tracing::info!(song = %id, "removed a song from the song store: the cluster deleted it");
            }
            removals.remove(&id);
        }
        Ok(())
    }
}

/// Returns the committed songs that the mirror lacks, and the stored songs that are old and not
/// committed.
fn difference(
    committed: &BTreeMap<ContentHash, u64>,
    listed: &Listing,
    now: SystemTime,
) -> (BTreeSet<ContentHash>, BTreeSet<ContentHash>) {
    let is_stored =
        |id: &ContentHash, bytes| listed.get(id).is_some_and(|stored| stored.bytes == bytes);
    let owed = committed.iter().filter(|(id, bytes)| !is_stored(id, **bytes));

    let unknown = listed.iter().filter(|(id, stored)| {
        let is_old = now.duration_since(stored.since).is_ok_and(|age| age > UNKNOWN_KEPT);
        is_old && !committed.contains_key(id)
    });
    (owed.map(|(id, _)| *id).collect(), unknown.map(|(id, _)| *id).collect())
}

/// Passes a song's bytes through, and ends in an error if they do not match its hash.
fn verifying(id: ContentHash, bytes: ByteStream) -> Data {
    let read = (bytes, Some(blake3::Hasher::new()));
    stream::try_unfold(read, move |(mut bytes, hasher)| async move {
        let Some(mut hasher) = hasher else { return Ok(None) };
        match bytes.next().await {
            Some(chunk) => {
                let chunk = chunk?;
                hasher.update(&chunk);
                Ok(Some((chunk, (bytes, Some(hasher)))))
            }
            None if hasher.finalize().as_bytes() == &id.0 => Ok(None),
            None => Err(io::Error::other("its bytes do not match its hash")),
        }
    })
    .boxed()
}

#[cfg(test)]
mod tests {
    use super::super::Stored;
    use super::*;

    #[test]
    fn missing_and_truncated_songs_are_owed_and_old_unknown_ones_are_removed() {
        let now = SystemTime::UNIX_EPOCH + UNKNOWN_KEPT * 3;
        let [whole, lacking, cut, old, new] = [1, 2, 3, 4, 5].map(|n| ContentHash([n; 32]));
        let committed = BTreeMap::from([(whole, 10), (lacking, 10), (cut, 10)]);
        let stored = |bytes, age| Stored { bytes, since: now - age };
        let listed = Listing::from([
            (whole, stored(10, UNKNOWN_KEPT * 2)),
            (cut, stored(9, Duration::ZERO)),
            (old, stored(10, UNKNOWN_KEPT * 2)),
            (new, stored(10, UNKNOWN_KEPT / 2)),
        ]);

        let (owed, unknown) = difference(&committed, &listed, now);
        assert_eq!(owed, BTreeSet::from([lacking, cut]));
        assert_eq!(unknown, BTreeSet::from([old]));
    }
}
