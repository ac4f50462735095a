//! The machine's clocks.

use std::fmt::Debug;
use std::time::SystemTime;

use crate::system;

/// The clocks of one machine.
pub trait Clock: Debug + Send + Sync {
    /// CLOCK_MONOTONIC_RAW, ns: runs at the crystal's own rate, untouched by NTP, so a fitted drift
    /// stays true. It stands still in a suspend.
    fn raw_ns(&self) -> i64;
    /// CLOCK_MONOTONIC, ns: what sound devices stamp with.
    fn mono_ns(&self) -> i64;
    /// CLOCK_BOOTTIME, ns: runs on in a suspend.
    fn boottime_ns(&self) -> i64;
    /// How long the calling thread has had the processor, ns. Where that is not known, the raw
    /// clock stands in for it.
    fn processor_ns(&self) -> i64 {
        self.raw_ns()
    }
    /// The time of day. Anybody may set it to anything: only the ages of files, tokens and
    /// certificates depend on it.
    fn wall(&self) -> SystemTime;
    /// The time of day in seconds since 1970.
    fn unix_secs(&self) -> i64 {
        self.wall().duration_since(SystemTime::UNIX_EPOCH).map_or(0, |since| since.as_secs() as i64)
    }
    /// What names this boot of this machine: raw clocks of two boots have nothing in common. Empty
    /// if the machine doesn't say; then no clock is continued over a restart.
    fn boot_id(&self) -> String;
}

/// The operating system's.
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
