//! Detects that the machine was suspended.
//!
//! CLOCK_MONOTONIC stops during a suspend and CLOCK_BOOTTIME does not, so a change in their
//! difference reveals a suspend. NTP slews both alike, which leaves the difference unchanged.

use jam_world::Clock;

/// A sample of how far CLOCK_BOOTTIME is ahead of CLOCK_MONOTONIC.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Awake {
    /// The raw clock when the sample was taken, ns.
    pub raw_ns: i64,
    /// CLOCK_BOOTTIME minus CLOCK_MONOTONIC, ns.
    pub ahead_ns: i64,
}

impl Awake {
    /// Older releases saved BOOTTIME minus the raw clock, which NTP usually moves by up to 500 ppm.
    /// This allows for twice that.
    const SLEW_PPM_MAX: u64 = 1000;
    /// The tolerance for reading the two clocks one after the other. No suspend is this short.
    const READING_NS_MAX: u64 = 20_000_000;
    /// A thread may be preempted between two readings, so the quickest of this many attempts is
    /// used.
    const TRIES: usize = 5;
    /// An attempt that is this quick is accepted at once.
    const TIGHT_NS: i64 = 100_000;

    /// Takes a sample now.
    pub fn look(machine: &dyn Clock) -> Self {
        let mut quickest = Self { raw_ns: 0, ahead_ns: 0 };
        let mut quickest_ns = i64::MAX;
        for _ in 0..Self::TRIES {
            let before_ns = machine.raw_ns();
            let ahead_ns = machine.boottime_ns() - machine.mono_ns();
            let took_ns = machine.raw_ns() - before_ns;
            if took_ns < quickest_ns {
                let raw_ns = before_ns + took_ns / 2;
                quickest = Self { raw_ns, ahead_ns };
                quickest_ns = took_ns;
            }
            if took_ns <= Self::TIGHT_NS {
                break;
            }
        }
        quickest
    }

    /// Converts this sample to the form of older releases, relative to the raw clock, for
    /// comparison with one that they saved.
    pub(super) fn against_raw_clock(self, machine: &dyn Clock) -> Self {
        let slewed_ns = machine.mono_ns() - machine.raw_ns();
        Self { ahead_ns: self.ahead_ns.saturating_add(slewed_ns), ..self }
    }

    /// Whether the machine was suspended between `earlier`, which must be from the same boot, and
    /// this sample.
    pub fn slept_since(&self, earlier: &Self) -> bool {
        // `earlier` may have been read from disk, so it can hold any values.
        let slewed_ns = self.raw_ns.abs_diff(earlier.raw_ns) / 1_000_000 * Self::SLEW_PPM_MAX;
        self.ahead_ns.abs_diff(earlier.ahead_ns) > Self::READING_NS_MAX + slewed_ns
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_suspend_is_detected_and_an_ntp_slew_is_not() {
        let evening = Awake { raw_ns: 1_000_000_000, ahead_ns: 7 };
        let slewed = Awake { raw_ns: 3_601_000_000_000, ahead_ns: 1_800_000_000 };
        assert!(!slewed.slept_since(&evening), "500 ppm for an hour");
        let slept = Awake { raw_ns: 2_000_000_000, ahead_ns: 3_000_000_000 };
        assert!(slept.slept_since(&evening), "three seconds of sleep within a second");
    }

    #[test]
    fn extreme_values_from_disk_do_not_overflow() {
        let now = Awake { raw_ns: 1, ahead_ns: 1 };
        assert!(now.slept_since(&Awake { raw_ns: 1, ahead_ns: i64::MIN }));
        now.slept_since(&Awake { raw_ns: i64::MIN, ahead_ns: i64::MAX });
    }

    #[test]
    fn this_machine_has_both_clocks() {
        let machine = jam_world::World::real().clock;
        let first = Awake::look(machine.as_ref());
        assert!(!Awake::look(machine.as_ref()).slept_since(&first));
    }
}
