//! Failed fetches, and when each is retried. The pause grows with each failure.

use std::collections::BTreeMap;
use std::time::Duration;

use jam_link::Backoff;
use tokio::time::Instant;

use super::plan::FetchJob;

const PAUSE_MAX: Duration = Duration::from_secs(3);

/// The jobs that wait for a retry.
#[derive(Debug, Default)]
pub(super) struct RetryQueue(BTreeMap<FetchJob, Waiting>);

#[derive(Debug)]
struct Waiting {
    until: Instant,
    backoff: Backoff,
    /// Whether the song itself was refused, as opposed to a failure of the connection.
    is_refused: bool,
}

impl RetryQueue {
    /// Records a failure. Returns true if it is a refusal, and the job's previous failure was not.
    pub(super) fn failed(&mut self, job: FetchJob, now: Instant, is_refused: bool) -> bool {
        let waiting = self.0.entry(job).or_insert_with(|| Waiting {
            until: now,
            backoff: Backoff::default(),
            is_refused: false,
        });
        let is_new = is_refused && !waiting.is_refused;
        waiting.until = now + waiting.backoff.next_pause(PAUSE_MAX);
        waiting.is_refused = is_refused;
        is_new
    }

    /// Forgets a job that has succeeded, or has nothing left to do.
    pub(super) fn done(&mut self, job: FetchJob) {
        self.0.remove(&job);
    }

    /// Whether a job must still wait for its retry.
    pub(super) fn waits(&self, job: FetchJob, now: Instant) -> bool {
        self.0.get(&job).is_some_and(|waiting| waiting.until > now)
    }

    /// The refused jobs that are waiting. They may never succeed, so no other job waits for them.
    pub(super) fn refused(&self, now: Instant) -> impl Iterator<Item = FetchJob> {
        let refused =
            self.0.iter().filter(move |(_, waiting)| waiting.is_refused && waiting.until > now);
        refused.map(|(job, _)| *job)
    }

    /// When the next job may be retried.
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
    fn each_job_backs_off_separately_and_a_refusal_is_reported_once() {
        let gone = FetchJob::Manifest(TrackId([1; 32]), Quality::Original);
        let late = FetchJob::Segment(TrackId([2; 32]), Quality::Original, 3);
        let mut retries = RetryQueue::default();
        let now = Instant::now();
        assert!(retries.failed(gone, now, true));
        assert!(!retries.failed(gone, now, true));
        assert!(!retries.failed(late, now, false));
        assert!(retries.waits(gone, now) && retries.waits(late, now));
        assert!(!retries.waits(late, now + PAUSE_MAX));
        assert_eq!(retries.refused(now).collect::<Vec<_>>(), [gone]);
        assert!(retries.next(now).is_some_and(|until| until <= now + PAUSE_MAX));
        assert_eq!(retries.next(now + PAUSE_MAX), None);

        for _ in 0..10 {
            retries.failed(late, now, false);
        }
        assert!(retries.waits(late, now + PAUSE_MAX / 3));
        retries.done(late);
        assert!(!retries.waits(late, now));
        retries.retain(|job| job.track() != gone.track());
        assert!(!retries.waits(gone, now));
    }
}
