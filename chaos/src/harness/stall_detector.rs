//! Detects when the machine itself was too busy to play music. A thread needs a little CPU time at
//! short intervals, as a player does, and records when it did not get it.
//!
//! A recording made on a machine that runs other work may have gaps that no player could have
//! prevented. The detector distinguishes these from the player's own.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::{JoinHandle, sleep};
use std::time::Duration;

use crate::harness::cluster::monotonic_ns;
use crate::harness::pause_detector::PauseDetector;

/// The CPU time that the thread uses in each round.
const WORK_NS: i64 = 1_000_000;
/// How long it sleeps in each round.
const NAP: Duration = Duration::from_millis(20);
/// A round that takes longer is a stall. Players buffer 160 ms of sound, and a thread that waits
/// this long for a twentieth of a processor is competing with other work.
const STALL_NS: i64 = 80_000_000;
/// A stall may be audible for this long after it: when the buffered sound runs out, and until the
/// player has caught up.
const AFTERMATH_NS: i64 = 500_000_000;
/// How long a player needs to get back in step after its sound card ran dry in a short pause.
const PAUSE_AFTERMATH_NS: i64 = 300_000_000;
/// Stalls may excuse half of a run, or this much of a short one.
const EXCUSED_FLOOR_NS: i64 = 3_000_000_000;

/// A running detector.
pub struct StallDetector {
    begun_ns: i64,
    is_stopped: Arc<AtomicBool>,
    thread: JoinHandle<Vec<(i64, i64)>>,
    pauses: PauseDetector,
}

/// The stalls of the machine during a run.
#[derive(Debug, Default)]
pub struct Stalls {
    /// The start and end of each stall, in CLOCK_MONOTONIC nanoseconds.
    spans: Vec<(i64, i64)>,
    /// The short pauses of single processors, in order.
    pauses: Vec<(i64, i64)>,
    watched_ns: i64,
}

impl StallDetector {
    /// Starts the detector's threads.
    pub fn start() -> Self {
        let is_stopped = Arc::new(AtomicBool::new(false));
        let thread_is_stopped = is_stopped.clone();
        let thread = std::thread::spawn(move || watch(&thread_is_stopped));

        let begun_ns = monotonic_ns();
        let pauses = PauseDetector::start(&is_stopped);
        Self { begun_ns, is_stopped, thread, pauses }
    }

    /// Stops the detector, and returns what it found. It warns if stalls cover too much of the run.
    pub fn stop(self) -> Stalls {
        self.is_stopped.store(true, Ordering::Relaxed);
        // A thread that panicked has printed that, and its stalls excuse nothing.
        let spans = self.thread.join().unwrap_or_default();
        let mut stalls = Stalls::new(spans, monotonic_ns() - self.begun_ns);
        stalls.pauses = self.pauses.join();

        if stalls.are_too_many() || stalls.cover_too_much(&stalls.pauses, PAUSE_AFTERMATH_NS) {
            report_too_busy("stalls of the machine cover over half of the run");
        }
        stalls
    }
}

/// Prints a warning, and also writes it for `scripts/test`, which then reports a failure of this
/// run as "too busy to tell".
fn report_too_busy(reason: &str) {
    eprintln!("{reason}; repeat it on an idle one");
    if let Some(path) = std::env::var_os("TOO_BUSY_LOG")
        && let Err(error) = std::fs::write(&path, format!("{reason}\n"))
    {
        eprintln!("can't write {}: {error}", path.display());
    }
}

impl Stalls {
    /// `spans` are in order, and were seen in a run of `watched_ns`.
    pub(crate) fn new(spans: Vec<(i64, i64)>, watched_ns: i64) -> Self {
        Self { spans, pauses: Vec::new(), watched_ns }
    }

    /// Whether what happened at this instant may be the machine's doing. Stalls that cover most of
    /// a run excuse nothing, because any player would pass.
    pub fn explain(&self, at_ns: i64) -> bool {
        (self.overlap(at_ns, at_ns) && !self.are_too_many()) || self.pauses_explain(at_ns)
    }

    fn pauses_explain(&self, at_ns: i64) -> bool {
        let is_near = |(from, to): &(i64, i64)| (*from..=to + PAUSE_AFTERMATH_NS).contains(&at_ns);
        self.pauses.iter().any(is_near) && !self.cover_too_much(&self.pauses, PAUSE_AFTERMATH_NS)
    }

    /// Whether a stall or its aftermath overlaps this span.
    pub(crate) fn overlap(&self, from_ns: i64, until_ns: i64) -> bool {
        self.spans().any(|(from, to)| from <= until_ns && from_ns <= to + AFTERMATH_NS)
    }

    /// Whether too little of the run is left to check.
    pub(crate) fn are_too_many(&self) -> bool {
        self.cover_too_much(&self.spans, AFTERMATH_NS)
    }

    /// Whether the spans and their aftermaths cover more of the run than may be excused. Overlaps
    /// count once.
    fn cover_too_much(&self, spans: &[(i64, i64)], aftermath_ns: i64) -> bool {
        let mut excused_ns = 0;
        let mut counted_until = i64::MIN;
        for &(from, to) in spans {
            let until = (to + aftermath_ns).max(counted_until);
            excused_ns += until - from.max(counted_until);
            counted_until = until;
        }
        excused_ns > EXCUSED_FLOOR_NS.max(self.watched_ns / 2)
    }

    /// The start and end of each stall, in CLOCK_MONOTONIC nanoseconds.
    pub fn spans(&self) -> impl Iterator<Item = (i64, i64)> {
        self.spans.iter().copied()
    }

    /// The number of stalls.
    pub fn count(&self) -> usize {
        self.spans.len()
    }
}

/// Alternates between sleeping and working, and returns the rounds that took too long.
fn watch(is_stopped: &AtomicBool) -> Vec<(i64, i64)> {
    let mut stalls = Vec::new();
    while !is_stopped.load(Ordering::Relaxed) {
        let begun = monotonic_ns();
        sleep(NAP);
        let until = thread_cpu_ns() + WORK_NS;
        while thread_cpu_ns() < until {
            std::hint::spin_loop();
        }

        let now = monotonic_ns();
        if now - begun > STALL_NS {
            stalls.push((begun, now));
        }
    }
    stalls
}

fn thread_cpu_ns() -> i64 {
    let used = rustix::time::clock_gettime(rustix::time::ClockId::ThreadCPUTime);
    used.tv_sec * 1_000_000_000 + used.tv_nsec
}

#[cfg(test)]
mod tests {
    use super::*;

    const MS: i64 = 1_000_000;

    /// Stalls of 100 ms in a run of 20 s.
    fn stalls(count: i64, every_ms: i64) -> Stalls {
        let spans = (0..count).map(|n| (n * every_ms * MS, (n * every_ms + 100) * MS));
        Stalls::new(spans.collect(), 20_000 * MS)
    }

    #[test]
    fn a_stall_excuses_only_itself_and_its_aftermath() {
        let excused = [-1, 0, 600, 601].map(|ms| stalls(1, 0).explain(ms * MS));
        assert_eq!(excused, [false, true, true, false]);
    }

    #[test]
    fn short_pauses_excuse_less_and_have_the_same_cap() {
        let pauses = |count: i64| {
            let pauses = (0..count).map(|n| (n * 500 * MS, (n * 500 + 30) * MS)).collect();
            Stalls { pauses, ..stalls(0, 0) }
        };
        let excused = [-1, 0, 330, 331].map(|ms| pauses(1).explain(ms * MS));
        assert_eq!(excused, [false, true, true, false]);
        assert!(pauses(30).explain(0));
        assert!(!pauses(31).explain(0));
    }

    #[test]
    fn stalls_that_cover_most_of_a_run_excuse_nothing() {
        assert!(stalls(16, 1000).explain(0));
        assert!(!stalls(17, 1000).explain(0));
        assert!(stalls(90, 100).explain(0), "overlapping aftermaths count once");
    }
}
