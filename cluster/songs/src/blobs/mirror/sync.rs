//! Keeps the mirror complete, and no fuller than the log says.
//!
//! One node does it: the leader. What is to be done comes from the log as it is applied, and when a
//! node begins to lead, and a few times a day, from comparing what is there with what is committed;
//! so there is nothing to remember, and nothing that a crash could leave undone for good.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::sync::Arc;
use std::sync::atomic::Ordering::Relaxed;
use std::time::{Duration, SystemTime};

use futures_util::{StreamExt, stream};
use jam_proto::ids::ContentHash;
use tokio::time::{Instant, sleep};

use super::metrics::one_more;
use super::{Data, Listing, Mirror, MirrorError, failed, told};
use crate::blobs::Blobs;
use crate::blobs::serve::{ByteStream, Song};

/// A song that is there and not committed stays for this long after it was put, unless the log was
/// seen to forget it: with an older copy of the log, the newer songs must still be there for a
/// newer copy.
const UNKNOWN_KEPT: Duration = Duration::from_secs(30 * 24 * 3600);
/// That age is by the calendar, which may be wrong, so this node must also have run for this long.
const UPTIME_MIN: Duration = Duration::from_secs(7 * 24 * 3600);
/// A list takes a request for each 1,000 songs.
pub(super) const LIST_PATIENCE: u32 = 10;
/// After so many songs in a row that could not be put there, it is not about those songs.
const FAILURES_IN_A_ROW: u32 = 3;

/// How far this node is.
#[derive(Debug, Default)]
struct Round {
    /// When this process first compared the mirror.
    began: Option<Instant>,
    /// When the mirror was compared last, and in which term.
    compared: Option<(u64, Instant)>,
    /// Songs up to this one were tried before it failed too often: those behind it have their turn
    /// first.
    tried: Option<ContentHash>,
}

impl Blobs {
    pub(in crate::blobs) async fn keep_outside(self: &Arc<Self>) {
        let Some(mirror) = &self.mirror else { return };
        let rhythm = mirror.rhythm;
        let (mut round, mut pause) = (Round::default(), rhythm.pause_min);
        loop {
            match self.keep_once(mirror, &mut round).await {
                Ok(()) => {
                    pause = rhythm.pause_min;
                    tokio::select! {
                        () = mirror.wake.notified() => {}
                        () = sleep(rhythm.look_every) => {}
                    }
                }
                Err(error) => {
                    one_more(&mirror.metrics.failed);
                    let (error, owed) = (told(&error), mirror.owed());
                    tracing::warn!(error, owed, again_in = ?pause, "the song store is not complete");
                    sleep(pause).await;
                    pause = (pause * 2).min(rhythm.pause_max);
                }
            }
        }
    }

    async fn keep_once(
        self: &Arc<Self>,
        mirror: &Mirror,
        round: &mut Round,
    ) -> Result<(), MirrorError> {
        if self.store_outage().is_some() {
            // The store may come back with fewer objects.
            round.compared = None;
            return Ok(());
        }
        mirror.claim().await?;
        let Some(term) = self.cluster.leads_in() else {
            mirror.leave_to_leader();
            return self.put_owed(mirror, None, round).await;
        };
        let is_due = |(in_term, at): &(u64, Instant)| {
            *in_term != term || at.elapsed() >= mirror.rhythm.compare_every
        };
        if round.compared.as_ref().is_none_or(is_due) {
            if self.cluster.catch_up().await.is_err() {
                // Before that, what is committed is not known.
                return Ok(());
            }
            let uptime = round.began.get_or_insert_with(Instant::now).elapsed();
            self.compare(mirror, uptime).await?;
            round.compared = Some((term, Instant::now()));
        }
        let put = self.put_owed(mirror, Some(term), round).await;
        self.remove_gone(mirror, term).await.and(put)
    }

    async fn compare(&self, mirror: &Mirror, uptime: Duration) -> Result<(), MirrorError> {
        // In this order: what is committed behind this is owed anyway.
        let committed: BTreeMap<_, _> = self.cluster.blobs().into_iter().collect();
        let patience = mirror.rhythm.stalled_after * LIST_PATIENCE;
        let listed = mirror.within(patience, mirror.store.list()).await?;
        let (owed, unknown) = difference(&committed, &listed, self.world.clock.wall());
        mirror.metrics.listed(listed.len());
        tracing::info!(
            listed = listed.len(),
            owed = owed.len(),
            unknown = unknown.len(),
            "compared the song store with the log"
        );
        let is_there = |id: &ContentHash| {
            listed.get(id).is_some_and(|stored| committed.get(id) == Some(&stored.bytes))
        };
        mirror.compared(owed, is_there);
        // After a restore from an older backup, such an object is the only copy of a newer song.
        if self.home().store_id.is_none() && uptime >= UPTIME_MIN {
            mirror.give_back(unknown);
        }
        Ok(())
    }

    /// Puts there what is owed, one song after the other: whoever leads has better things to do.
    /// `term`: that in which this node leads.
    async fn put_owed(
        self: &Arc<Self>,
        mirror: &Mirror,
        term: Option<u64>,
        round: &mut Round,
    ) -> Result<(), MirrorError> {
        let (mut last, mut in_a_row, mut failure) = (round.tried.take(), 0, None);
        while let Some(id) = mirror.owed_after(last) {
            last = Some(id);
            if self.cluster.leads_in() != term {
                break;
            }
            let Some(bytes) = self.cluster.blob(&id) else {
                mirror.settled(&id);
                continue;
            };
            match self.put_if_held(mirror, id, bytes).await {
                Ok(true) => in_a_row = 0,
                Ok(false) => {}
                Err(error) => {
                    tracing::debug!(song = %id, error = told(&error), "could not put a song into the song store");
                    in_a_row += 1;
                    failure = Some(error);
                }
            }
            if in_a_row == FAILURES_IN_A_ROW {
                round.tried = last;
                break;
            }
        }
        failure.map_or(Ok(()), Err)
    }

    /// Whether the song is in the store now. What this node lacks it fetches, and then it is its
    /// turn.
    async fn put_if_held(
        self: &Arc<Self>,
        mirror: &Mirror,
        id: ContentHash,
        bytes: u64,
    ) -> Result<bool, MirrorError> {
        let is_wanted = self.wanted().contains_key(&id);
        if self.home().is_store && !is_wanted {
            if mirror.is_intact(id, bytes).await? {
                mirror.settled(&id);
                return Ok(true);
            }
            self.prefetch(id);
        }
        let Some(song) = self.held_song(&id).await else { return Ok(false) };
        self.put(mirror, id, song).await.map(|()| true)
    }

    pub(super) async fn put(
        &self,
        mirror: &Mirror,
        id: ContentHash,
        song: Song,
    ) -> Result<(), MirrorError> {
        let bytes = song.length();
        let patience = Duration::from_secs(bytes / mirror.rhythm.slowest_bytes_per_s);
        let put = mirror.store.put(&id, checked(id, song.bytes(0, bytes)));
        let put = mirror.within(mirror.rhythm.stalled_after + patience, put).await;
        if matches!(put, Err(MirrorError::Unread(_))) {
            // Read again at once, and repaired if it has to be.
            self.doubt(&id);
        }
        put?;
        if self.home().store_id.is_some() && !mirror.is_intact(id, bytes).await? {
            return Err(failed(io::Error::other("it does not return the bytes that it was given")));
        }
        mirror.settled(&id);
        one_more(&mirror.metrics.put);
        mirror.metrics.put_bytes.fetch_add(bytes, Relaxed);
        tracing::debug!(song = %id, bytes, "a song is in the song store");
        Ok(())
    }

    /// Removes what the log forgot. Nothing is put meanwhile, and nobody else removes or puts while
    /// this node leads.
    async fn remove_gone(&self, mirror: &Mirror, term: u64) -> Result<(), MirrorError> {
        let mut gone = mirror.take_gone();
        while let Some(id) = gone.first().copied() {
            let may_go = self.cluster.leads_in() == Some(term) && self.cluster.blob(&id).is_none();
            if may_go {
                let remove = mirror.store.remove(&id);
                if let Err(error) = mirror.within(mirror.rhythm.stalled_after, remove).await {
                    mirror.give_back(gone);
                    return Err(error);
                }
                one_more(&mirror.metrics.removed);
                tracing::info!(song = %id, "removed a song from the song store: the cluster deleted it");
            }
            gone.remove(&id);
        }
        Ok(())
    }
}

/// What is to be put into a mirror, and what is to go from there.
fn difference(
    committed: &BTreeMap<ContentHash, u64>,
    listed: &Listing,
    now: SystemTime,
) -> (BTreeSet<ContentHash>, BTreeSet<ContentHash>) {
    let is_there =
        |id: &ContentHash, bytes| listed.get(id).is_some_and(|stored| stored.bytes == bytes);
    let owed = committed.iter().filter(|(id, bytes)| !is_there(id, **bytes));
    let unknown = listed.iter().filter(|(id, stored)| {
        let is_old = now.duration_since(stored.since).is_ok_and(|age| age > UNKNOWN_KEPT);
        is_old && !committed.contains_key(id)
    });
    (owed.map(|(id, _)| *id).collect(), unknown.map(|(id, _)| *id).collect())
}

/// A song's bytes, ending in an error if they turn out not to be the song's.
fn checked(id: ContentHash, bytes: ByteStream) -> Data {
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
    fn what_is_owed_and_what_goes() {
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
