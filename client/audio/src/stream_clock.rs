//! Reads a stream's clock, which on ALSA stands still between two steps of the card's pointer.

use std::thread::sleep;
use std::time::Duration;

use cpal::traits::StreamTrait;

const POLL_INTERVAL: Duration = Duration::from_micros(100);
/// At least 50 ms, which is longer than any step.
const POLLS_MAX: usize = 500;
/// A preempted thread sees several steps as one, but hardly this often in a row.
const STEPS_SEEN: usize = 3;

/// Waits until the clock moves, and returns that reading, which is fresh.
pub fn fresh_ns(stream: &cpal::Stream) -> i64 {
    next_ns(stream, read_ns(stream))
}

/// Whether the clock of a running stream moves by more than `limit_ns` at a time.
pub(super) fn steps_exceed(stream: &cpal::Stream, limit_ns: i64) -> bool {
    (0..STEPS_SEEN).all(|_| {
        let before_ns = read_ns(stream);
        next_ns(stream, before_ns) - before_ns > limit_ns
    })
}

fn next_ns(stream: &cpal::Stream, before_ns: i64) -> i64 {
    for _ in 0..POLLS_MAX {
        let now_ns = read_ns(stream);
        if now_ns != before_ns {
            return now_ns;
        }
        sleep(POLL_INTERVAL);
    }
    before_ns
}

fn read_ns(stream: &cpal::Stream) -> i64 {
    stream.now().as_nanos() as i64
}
