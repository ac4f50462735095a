//! Fetches that failed, and when each is tried again: later each time.

use std::collections::BTreeMap;
use std::time::Duration;

use jam_link::Backoff;
use tokio::time::Instant;

use super::plan::FetchJob;

const PAUSE_MAX: Duration = Duration::from_secs(3);

/// What waits for another try.
#[derive(Debug, Default)]
pub(super) struct RetryQueue(BTreeMap<FetchJob, Waiting>);

#[derive(Debug)]
struct Waiting {
    until: Instant,
    backoff: Backoff,
    /// The song's own trouble, not that of the line.
    is_lasting: bool,
}

impl RetryQueue {
    /// A fetch failed. Whether this is the first that is heard of a lasting trouble.
    pub(super) fn failed(&mut self, job: FetchJob, now: Instant, is_lasting: bool) -> bool {
        let waiting = self.0.entry(job).or_insert_with(|| Waiting {
            until: now,
            backoff: Backoff::default(),
            is_lasting: false,
        });
        let is_new = is_lasting && !waiting.is_lasting;
        waiting.until = now + waiting.backoff.next_pause(PAUSE_MAX);
        waiting.is_lasting = is_lasting;
        is_new
    }

    /// It was done, or there is nothing left to do.
    pub(super) fn done(&mut self, job: FetchJob) {
        self.0.remove(&job);
    }

    /// Whether it is to be left alone for now.
    pub(super) fn waits(&self, job: FetchJob, now: Instant) -> bool {
        self.0.get(&job).is_some_and(|waiting| waiting.until > now)
    }

    /// Fetches that wait for what may never come: nothing else has to wait for them.
    pub(super) fn lasting(&self, now: Instant) -> impl Iterator<Item = FetchJob> {
        let lasting =
            self.0.iter().filter(move |(_, waiting)| waiting.is_lasting && waiting.until > now);
        lasting.map(|(job, _)| *job)
    }

    /// When the next one may be tried again.
    pub(super) fn next(&self, now: Instant) -> Option<Instant> {
        self.0.values().map(|waiting| waiting.until).filter(|until| *until > now).min()
    }

    /// Forgets fetches of songs that nobody wants any more.
    pub(super) fn retain(&mut self, wanted: impl Fn(FetchJob) -> bool) {
        self.0.retain(|job, _| wanted(*job));
    }
}

#[cfg(test)]
mod tests {
    use jam_proto::ids::TrackId;
    use jam_proto::quality::Quality;

    use super::*;

    #[test]
    fn each_waits_for_itself_longer_each_time_and_a_trouble_is_told_once() {
        let (gone, late) = (
            FetchJob::Manifest(TrackId([1; 32]), Quality::Original),
            FetchJob::Segment(TrackId([2; 32]), Quality::Original, 3),
        );
        let mut later = RetryQueue::default();
        let now = Instant::now();
        assert!(later.failed(gone, now, true));
        assert!(!later.failed(gone, now, true));
        assert!(!later.failed(late, now, false));
        assert!(later.waits(gone, now) && later.waits(late, now));
        assert!(!later.waits(late, now + PAUSE_MAX));
        assert_eq!(later.lasting(now).collect::<Vec<_>>(), [gone]);
        assert!(later.next(now).is_some_and(|until| until <= now + PAUSE_MAX));
        assert_eq!(later.next(now + PAUSE_MAX), None);

        for _ in 0..10 {
            later.failed(late, now, false);
        }
        assert!(later.waits(late, now + PAUSE_MAX / 3));
        later.done(late);
        assert!(!later.waits(late, now));
        later.retain(|job| job.track() != gone.track());
        assert!(!later.waits(gone, now));
    }
}
