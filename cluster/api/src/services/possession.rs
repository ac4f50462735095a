//! Proof that somebody has a song, and not only its hash.
//!
//! A node does not store bytes that it already has, whoever sent them first. So it keeps a separate
//! hash of what each person has sent. Only a person who has sent all of a song counts as having
//! uploaded it.

use std::num::NonZeroUsize;
use std::sync::{Mutex, MutexGuard, PoisonError};

use blake3::Hasher;
use jam_proto::ids::{PersonId, TrackId};
use lru::LruCache;

/// The number of interrupted uploads that can be resumed. Each takes 2 KiB.
const KEPT: NonZeroUsize = NonZeroUsize::new(512).expect("it is not 0");

/// One person's upload of one song.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub struct Upload {
    pub person: PersonId,
    pub track: TrackId,
}

/// The hashes of what people have sent to this process.
pub struct Proofs(Mutex<LruCache<Upload, Hasher>>);

impl Default for Proofs {
    fn default() -> Self {
        Self(Mutex::new(LruCache::new(KEPT)))
    }
}

impl Proofs {
    /// How many bytes of an upload were sent, counted from the song's start.
    pub fn sent(&self, upload: Upload) -> u64 {
        self.lock().peek(&upload).map_or(0, Hasher::count)
    }

    /// Continues the proof of an upload from what was sent before.
    pub fn resume(&self, upload: Upload) -> Proof<'_> {
        let hasher = self.lock().peek(&upload).cloned().unwrap_or_default();
        Proof { proofs: self, upload, hasher }
    }

    fn lock(&self) -> MutexGuard<'_, LruCache<Upload, Hasher>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// The proof of a running upload. It is a copy outside the cache, so that no other upload can evict
/// it. When it is dropped, it is stored for the next attempt.
pub struct Proof<'a> {
    proofs: &'a Proofs,
    upload: Upload,
    hasher: Hasher,
}

impl Proof<'_> {
    /// How many bytes were sent, counted from the song's start.
    pub fn sent(&self) -> u64 {
        self.hasher.count()
    }

    /// Adds the bytes at `offset` of the song, and advances `offset` past them. Bytes that were
    /// sent before, or that follow a gap, do not count.
    pub fn add(&mut self, offset: &mut u64, bytes: &[u8]) {
        if let Some(overlap) = self.sent().checked_sub(*offset)
            && let Ok(overlap) = usize::try_from(overlap)
            && let Some(new_bytes) = bytes.get(overlap..)
        {
            self.hasher.update(new_bytes);
        }
        *offset += bytes.len() as u64;
    }

    /// Whether the bytes that were sent are the song. If not, the next upload starts from the
    /// beginning.
    pub fn check(mut self) -> bool {
        let is_match = self.hasher.finalize() == self.upload.track.0;
        if !is_match {
            self.hasher.reset();
        }
        is_match
    }
}

impl Drop for Proof<'_> {
    fn drop(&mut self) {
        self.proofs.lock().put(self.upload, self.hasher.clone());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_all_bytes_from_one_person_are_proof() {
        let proofs = Proofs::default();
        let track = TrackId(blake3::hash(b"a song").into());
        let [ann, eve] = [1, 2].map(|id| Upload { person: PersonId([id; 16]), track });

        proofs.resume(ann).add(&mut 0, b"a so");
        proofs.resume(eve).add(&mut 4, b"ng");
        assert_eq!((proofs.sent(ann), proofs.sent(eve)), (4, 0));

        proofs.resume(ann).add(&mut 2, b"song");
        proofs.resume(eve).add(&mut 0, b"a sing");
        assert_eq!([ann, eve].map(|upload| proofs.resume(upload).check()), [true, false]);
        assert_eq!(proofs.sent(eve), 0);
    }
}
