//! Songs that this node lacks, and what the other nodes answered when they were asked for them.
//!
//! A song is lost when every other node, and the song store if there is one, answers that it does
//! not have it, and does so again a minute later. There is no such answer from a node that is
//! unreachable, that is still starting (it scans its folder before it serves songs), or that could
//! not read its copy. Only a node that has been replaced need not answer.

use std::time::Duration;

use jam_proto::ids::ContentHash;
use tokio::time::Instant;

use super::Blobs;

/// The time between the two answers. A copy that was misread once is read again meanwhile, and may
/// turn out to be intact.
const AGAIN_AFTER: Duration = Duration::from_secs(60);

/// A song that is to be fetched.
#[derive(Clone, Copy, Debug)]
pub(super) struct Want {
    /// The length of the file.
    pub bytes: u64,
    /// This node had a copy, which was damaged.
    pub damaged: bool,
    /// What the other nodes answered.
    pub gone: Gone,
    /// An attempt to fetch it has failed, and a warning was logged.
    pub has_failed: bool,
}

impl Want {
    pub fn new(bytes: u64) -> Self {
        Self { bytes, damaged: false, gone: Gone::No, has_failed: false }
    }

    /// Records a failed fetch, and returns whether it is the first one.
    pub fn note_failure(&mut self) -> bool {
        !std::mem::replace(&mut self.has_failed, true)
    }
}

/// Whether a song that this node lacks is missing everywhere else too.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Gone {
    /// Another node may have it.
    No,
    /// Every source has lacked it at this instant, and in each attempt since.
    Since(Instant),
    /// Every source still lacked it a minute later.
    Surely,
}

impl Gone {
    /// The state after one more attempt. `all_lack_it` says whether every source answered that it
    /// does not have the song.
    pub fn after(self, all_lack_it: bool, now: Instant) -> Self {
        match self {
            _ if !all_lack_it => Self::No,
            Self::No => Self::Since(now),
            Self::Since(first) if now.duration_since(first) < AGAIN_AFTER => self,
            Self::Since(_) | Self::Surely => Self::Surely,
        }
    }
}

impl Blobs {
    /// The files that this node lacks, and that every other node has said it lacks too.
    pub fn lost(&self) -> Vec<ContentHash> {
        self.missing_where(|gone| gone != Gone::No)
    }

    /// The files that this node lacks, and that no reachable node has provided. A node that is off
    /// may still have them.
    pub fn unobtainable(&self) -> Vec<ContentHash> {
        let wanted = self.wanted();
        let failed = wanted.iter().filter(|(_, want)| want.has_failed).map(|(id, _)| *id);
        failed.filter(|id| self.store.held(id).is_none()).collect()
    }

    /// As [`Blobs::lost`], but only the files for which all nodes said so twice, a minute apart.
    pub(crate) fn surely_lost(&self) -> Vec<ContentHash> {
        self.missing_where(|gone| gone == Gone::Surely)
    }

    /// Whether this file is one of [`Blobs::lost`].
    pub(super) fn is_gone(&self, id: &ContentHash) -> bool {
        self.wanted().get(id).is_some_and(|want| want.gone != Gone::No)
    }

    fn missing_where(&self, is_match: impl Fn(Gone) -> bool) -> Vec<ContentHash> {
        let wanted = self.wanted();
        let lost = wanted.iter().filter(|(_, want)| is_match(want.gone)).map(|(id, _)| *id);
        // A file that was generated again stays wanted until the next attempt to fetch it.
        lost.filter(|id| self.store.held(id).is_none()).collect()
    }

    /// Forgets the answers so far, so that all nodes are asked twice more before this song counts
    /// as lost again.
    pub(crate) fn ask_again(&self, id: &ContentHash) {
        if let Some(want) = self.wanted().get_mut(id) {
            want.gone = Gone::No;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_first_failed_fetch_is_logged() {
        let mut want = Want::new(7);
        let is_first: Vec<_> = (0..3).map(|_| want.note_failure()).collect();
        assert_eq!(is_first, [true, false, false]);
    }

    #[test]
    fn a_song_is_lost_when_all_say_so_twice_a_minute_apart() {
        let begun = Instant::now();
        let at = |secs| begun + Duration::from_secs(secs);
        let once = Gone::No.after(true, at(0));
        assert_eq!(once, Gone::Since(at(0)));
        assert_eq!(once.after(true, at(59)), once);
        assert_eq!(once.after(true, at(60)), Gone::Surely);
        assert_eq!(Gone::Surely.after(true, at(90)), Gone::Surely);

        // If a node does not answer in between, or has the song, the minute starts over.
        let silent = once.after(false, at(30));
        assert_eq!(silent, Gone::No);
        assert_eq!(silent.after(true, at(60)), Gone::Since(at(60)));
        assert_eq!(Gone::Surely.after(false, at(90)), Gone::No);
    }
}
