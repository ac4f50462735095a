//! Notes when a virtual machine stops a processor for less than a stall, but for longer than a
//! sound card's buffer.
//!
//! Each processor has a real-time thread, which ordinary work can't delay.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::{JoinHandle, sleep};
use std::time::Duration;

use rustix::thread::{CpuSet, sched_getaffinity, sched_setaffinity};

use crate::harness::cluster::monotonic_ns;

/// How long each thread sleeps between two readings of the clock.
const NAP: Duration = Duration::from_millis(5);
/// A longer gap between two readings is a pause.
const PAUSE_NS: i64 = 20_000_000;

/// One thread for each processor.
pub(super) struct PauseDetector(Vec<JoinHandle<Vec<(i64, i64)>>>);

impl PauseDetector {
    /// Watches until `is_stopped` is set.
    pub(super) fn start(is_stopped: &Arc<AtomicBool>) -> Self {
        // If the processors can't be listed, none is watched, and no pause excuses anything.
        let allowed = sched_getaffinity(None).unwrap_or_default();
        let processors = (0..CpuSet::MAX_CPU).filter(|processor| allowed.is_set(*processor));
        let spawn = |processor| {
            let is_stopped = is_stopped.clone();
            std::thread::spawn(move || watch(processor, &is_stopped))
        };
        Self(processors.map(spawn).collect())
    }

    /// Waits for the threads, and returns the start and end of each pause, sorted, in
    /// CLOCK_MONOTONIC nanoseconds.
    pub(super) fn join(self) -> Vec<(i64, i64)> {
        let mut pauses = Vec::new();
        for thread in self.0 {
            // A thread that panicked has printed that, and its pauses excuse nothing.
            pauses.extend(thread.join().unwrap_or_default());
        }
        pauses.sort_unstable();
        pauses
    }
}

/// Records the pauses of one processor. It records none if this thread can't get real-time priority
/// on that processor.
fn watch(processor: usize, is_stopped: &AtomicBool) -> Vec<(i64, i64)> {
    let mut pauses = Vec::new();
    let mut only = CpuSet::new();
    only.set(processor);

    // A thread of normal priority would mistake the players' own work for pauses.
    let is_raised = jam_world::system::raise_thread_priority().is_ok();
    if !is_raised || sched_setaffinity(None, &only).is_err() {
        return pauses;
    }

    let mut before_ns = monotonic_ns();
    while !is_stopped.load(Ordering::Relaxed) {
        sleep(NAP);
        let now_ns = monotonic_ns();
        if now_ns - before_ns > PAUSE_NS {
            pauses.push((before_ns, now_ns));
        }
        before_ns = now_ns;
    }
    pauses
}
