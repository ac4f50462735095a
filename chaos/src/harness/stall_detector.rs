//! Was the machine itself too busy to play music? A thread that needs a little time, often, as a
//! player does, and notes when it did not get it.
//!
//! A recording made on a machine that runs other work may have gaps that no player could have
//! prevented. The detector tells these from the player's own.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::{JoinHandle, sleep};
use std::time::Duration;

use crate::harness::cluster::monotonic_ns;
use crate::harness::pause_detector::PauseDetector;

/// It asks for this much time…
const WORK_NS: i64 = 1_000_000;
/// … this often.
const NAP: Duration = Duration::from_millis(20);
/// Players hold 160 ms of sound. Whoever waits this long for a twentieth of a processor is not
/// alone.
const STALL_NS: i64 = 80_000_000;
/// What a stall upsets may be heard this much later, when the sound that was ready has run out, or
/// until it has been caught up with.
const AFTERMATH_NS: i64 = 500_000_000;
/// Until a player whose card ran dry in a short pause is in step again.
const PAUSE_AFTERMATH_NS: i64 = 300_000_000;
/// Stalls may excuse half of a run, or this much of a short one.
const EXCUSED_FLOOR_NS: i64 = 3_000_000_000;

/// A running detector.
pub struct StallDetector {
    begun_ns: i64,
    over: Arc<AtomicBool>,
    thread: JoinHandle<Vec<(i64, i64)>>,
    pauses: PauseDetector,
}

/// When the machine stalled: CLOCK_MONOTONIC nanoseconds, from and to.
#[derive(Debug, Default)]
pub struct Stalls {
    spans: Vec<(i64, i64)>,
    /// The short pauses of single processors, in order.
    pauses: Vec<(i64, i64)>,
    watched_ns: i64,
}

impl StallDetector {
    /// Starts to look.
    pub fn start() -> Self {
        let over = Arc::new(AtomicBool::new(false));
        let seen = over.clone();
        let thread = std::thread::spawn(move || look(&seen));
        Self { begun_ns: monotonic_ns(), pauses: PauseDetector::start(&over), over, thread }
    }

    /// Ends it.
    pub fn stop(self) -> Stalls {
        self.over.store(true, Ordering::Relaxed);
        let spans = self.thread.join().unwrap_or_default();
        let mut stalls = Stalls::new(spans, monotonic_ns() - self.begun_ns);
        stalls.pauses = self.pauses.join();
        if stalls.are_too_many() || stalls.cover_too_much(&stalls.pauses, PAUSE_AFTERMATH_NS) {
            report_too_busy("stalls of the machine cover over half of the run");
        }
        stalls
    }
}

/// Also tells `scripts/test`, which then reports a failure of this run as "too busy to tell".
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

    fn cover_too_much(&self, spans: &[(i64, i64)], aftermath_ns: i64) -> bool {
        let (mut excused_ns, mut counted_until) = (0, i64::MIN);
        for &(from, to) in spans {
            let until = (to + aftermath_ns).max(counted_until);
            excused_ns += until - from.max(counted_until);
            counted_until = until;
        }
        excused_ns > EXCUSED_FLOOR_NS.max(self.watched_ns / 2)
    }

    /// All of them: CLOCK_MONOTONIC nanoseconds, from and to.
    pub fn spans(&self) -> impl Iterator<Item = (i64, i64)> {
        self.spans.iter().copied()
    }

    /// How many there were.
    pub fn count(&self) -> usize {
        self.spans.len()
    }
}

fn look(over: &AtomicBool) -> Vec<(i64, i64)> {
    let mut stalls = Vec::new();
    while !over.load(Ordering::Relaxed) {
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
