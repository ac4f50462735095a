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

const NAP: Duration = Duration::from_millis(5);
const PAUSE_NS: i64 = 20_000_000;

/// One thread for each processor.
pub(super) struct PauseDetector(Vec<JoinHandle<Vec<(i64, i64)>>>);

impl PauseDetector {
    /// Watches until `over` is set.
    pub(super) fn start(over: &Arc<AtomicBool>) -> Self {
        let allowed = sched_getaffinity(None).unwrap_or_default();
        let processors = (0..CpuSet::MAX_CPU).filter(|processor| allowed.is_set(*processor));
        let spawn = |processor| {
            let over = over.clone();
            std::thread::spawn(move || watch(processor, &over))
        };
        Self(processors.map(spawn).collect())
    }

    /// The pauses in order: CLOCK_MONOTONIC nanoseconds, from and to.
    pub(super) fn join(self) -> Vec<(i64, i64)> {
        let threads = self.0.into_iter();
        let mut pauses: Vec<_> = threads.flat_map(|it| it.join().unwrap_or_default()).collect();
        pauses.sort_unstable();
        pauses
    }
}

fn watch(processor: usize, over: &AtomicBool) -> Vec<(i64, i64)> {
    let mut pauses = Vec::new();
    let mut only = CpuSet::new();
    only.set(processor);
    // A thread of normal priority would take the players' own work for pauses.
    let is_raised = jam_world::system::raise_thread_priority().is_ok();
    if !is_raised || sched_setaffinity(None, &only).is_err() {
        return pauses;
    }
    let mut before_ns = monotonic_ns();
    while !over.load(Ordering::Relaxed) {
        sleep(NAP);
        let now_ns = monotonic_ns();
        if now_ns - before_ns > PAUSE_NS {
            pauses.push((before_ns, now_ns));
        }
        before_ns = now_ns;
    }
    pauses
}
