//! The machine's clocks.

use std::fmt::Debug;
use std::time::SystemTime;

use crate::system;

/// The clocks of one machine.
pub trait Clock: Debug + Send + Sync {
    /// CLOCK_MONOTONIC_RAW, ns. It runs at the crystal's own rate, untouched by NTP, so a fitted
    /// drift stays valid. It stops during a suspend.
    fn raw_ns(&self) -> i64;

    /// CLOCK_MONOTONIC, ns: the clock of the sound devices' timestamps.
    fn mono_ns(&self) -> i64;

    /// CLOCK_BOOTTIME, ns. It keeps running during a suspend.
    fn boottime_ns(&self) -> i64;

    /// The CPU time of the calling thread, ns. Where that is not known, this is the raw clock.
    fn processor_ns(&self) -> i64 {
        self.raw_ns()
    }

    /// The time of day. It can be set to any value, so only the ages of files, tokens and
    /// certificates depend on it.
    fn wall(&self) -> SystemTime;

    /// The time of day in seconds since 1970.
    fn unix_secs(&self) -> i64 {
        self.wall().duration_since(SystemTime::UNIX_EPOCH).map_or(0, |since| since.as_secs() as i64)
    }

    /// Identifies this boot of this machine, because the raw clocks of two boots are unrelated. It
    /// is empty if unknown, and then no clock is continued across a restart.
    fn boot_id(&self) -> String;
}

/// The operating system's clocks.
#[derive(Debug)]
pub(crate) struct SystemClock;

impl Clock for SystemClock {
    fn raw_ns(&self) -> i64 {
        system::now_ns(system::RAW_CLOCK)
    }

    fn mono_ns(&self) -> i64 {
        system::now_ns(system::AUDIO_CLOCK)
    }

    fn boottime_ns(&self) -> i64 {
        system::now_ns(system::BOOT_CLOCK)
    }

    fn processor_ns(&self) -> i64 {
        system::now_ns(system::THREAD_CLOCK)
    }

    fn wall(&self) -> SystemTime {
        SystemTime::now()
    }

    fn boot_id(&self) -> String {
        system::boot_id().unwrap_or_default()
    }
}
