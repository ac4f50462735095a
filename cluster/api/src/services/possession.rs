//! Proof that somebody has a song, and not only its hash.
//!
//! A node takes no bytes that it has already, from whomever. So it keeps for each person the hash
//! of what that person has sent. Only who has sent all of a song counts as having uploaded it.

use std::num::NonZeroUsize;
use std::sync::{Mutex, MutexGuard, PoisonError};

use blake3::Hasher;
use jam_proto::ids::{PersonId, TrackId};
use lru::LruCache;

/// So many uploads can go on where they broke off. Each takes 2 KiB.
const KEPT: NonZeroUsize = NonZeroUsize::new(512).expect("it is not 0");

/// Who sends which song.
pub type Upload = (PersonId, TrackId);

/// What people have sent to this process.
pub struct Proofs(Mutex<LruCache<Upload, Hasher>>);

impl Default for Proofs {
    fn default() -> Self {
        Self(Mutex::new(LruCache::new(KEPT)))
    }
}

impl Proofs {
    /// How many bytes were sent, from the start on.
    pub fn sent(&self, upload: Upload) -> u64 {
        self.lock().peek(&upload).map_or(0, Hasher::count)
    }

    /// Goes on with what was sent before.
    pub fn resume(&self, upload: Upload) -> Proof<'_> {
        let hasher = self.lock().peek(&upload).cloned().unwrap_or_default();
        Proof { proofs: self, upload, hasher }
    }

    fn lock(&self) -> MutexGuard<'_, LruCache<Upload, Hasher>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// That of an upload that runs: no other upload can push it out. It is kept for the next try when
/// it is dropped.
pub struct Proof<'a> {
    proofs: &'a Proofs,
    upload: Upload,
    hasher: Hasher,
}

impl Proof<'_> {
    /// How many bytes were sent, from the start on.
    pub fn sent(&self) -> u64 {
        self.hasher.count()
    }

    /// Bytes came that lie at `offset`, which moves on behind them. What came before, or lies
    /// behind a hole, does not count.
    pub fn add(&mut self, offset: &mut u64, bytes: &[u8]) {
        let known = self.sent().checked_sub(*offset).and_then(|known| usize::try_from(known).ok());
        self.hasher.update(known.and_then(|known| bytes.get(known..)).unwrap_or_default());
        *offset += bytes.len() as u64;
    }

    /// Whether what was sent is the song. If not, the next upload begins anew.
    pub fn check(mut self) -> bool {
        let is_it = self.hasher.finalize() == self.upload.1.0;
        if !is_it {
            self.hasher.reset();
        }
        is_it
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
        let (proofs, track) = (Proofs::default(), TrackId(blake3::hash(b"a song").into()));
        let [ann, eve] = [1, 2].map(|id| (PersonId([id; 16]), track));
        proofs.resume(ann).add(&mut 0, b"a so");
        proofs.resume(eve).add(&mut 4, b"ng");
        assert_eq!((proofs.sent(ann), proofs.sent(eve)), (4, 0));
        proofs.resume(ann).add(&mut 2, b"song");
        proofs.resume(eve).add(&mut 0, b"a sing");
        assert_eq!([ann, eve].map(|upload| proofs.resume(upload).check()), [true, false]);
        assert_eq!(proofs.sent(eve), 0);
    }
}
