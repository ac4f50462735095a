//! The clocks of one machine.
//!
//! All are computed from the simulation's true time. A machine's crystal has a constant rate error
//! of up to ±100 ppm, which its raw clock shares. On half of the machines, NTP keeps the monotonic
//! clock and the wall clock within 1 ppm. On the others, they follow the crystal. A suspend stops
//! the raw and the monotonic clock. A boot resets both, and changes the boot id.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, SystemTime};

use super::time::Time;
use crate::history::seed::Stream;
use crate::workload::TrueClock;

pub(super) const MILLISECOND_NS: i64 = 1_000_000;
pub(super) const SECOND_NS: i64 = 1_000_000_000;
const DAY_NS: i64 = 86_400 * SECOND_NS;

/// The largest rate error of a crystal that Jam must tolerate, in parts per billion.
const CRYSTAL_PPB_MAX: i64 = 100_000;
/// The largest rate error of a clock that NTP steers, in parts per billion.
const STEERED_PPB_MAX: i64 = 1_000;
/// The largest error of a wall clock that has been set.
const WALL_ERROR_NS_MAX: i64 = 50 * MILLISECOND_NS;
/// The largest error of a wall clock that has never been set.
const UNSET_WALL_ERROR_NS_MAX: i64 = 40 * DAY_NS;
/// A node refuses the guests of another whose date is a day behind its own. Where guests must get
/// in, two clocks differ by less, even after some jumps.
const GUESTS_WALL_ERROR_NS_MAX: i64 = 4 * 3600 * SECOND_NS;
/// 2030-01-01, which a correct wall clock shows when a simulation begins.
const EPOCH: Duration = Duration::from_secs(1_893_456_000);
/// How far into a step a reading may be. It is less than a step at any clock rate, so that clocks
/// never go back.
const PHASE_NS_MAX: i64 = 900_000;

/// A machine's clocks. Each reading takes a few microseconds, drawn from the seed, so that no two
/// readings are equal and measured durations are not whole milliseconds.
#[derive(Debug)]
pub struct Clocks {
    time: Arc<Time>,
    state: Mutex<ClockState>,
}

#[derive(Debug)]
struct ClockState {
    draws: Stream,
    /// The rate error of the raw clock, in parts per billion.
    raw_ppb: i64,
    /// The rate error of the other clocks, in parts per billion.
    mono_ppb: i64,
    boot_id: String,
    /// What all clocks except the wall clock showed at `booted_at_ns`.
    initial_uptime_ns: i64,
    /// The true time of the last boot, or of the machine's creation.
    booted_at_ns: i64,
    /// The true time spent suspended since the boot, without the current suspend.
    slept_ns: i64,
    asleep_since_ns: Option<i64>,
    wall_offset_ns: i64,
    /// The start of the step of the last reading.
    step_ns: i64,
    /// How far into that step the last reading was.
    phase_ns: i64,
}

impl Clocks {
    /// Creates the clocks of a machine that has been running for some time.
    pub fn new(seed: u64, machine: &str, time: Arc<Time>) -> Self {
        let mut draws = Stream::new(seed, &format!("clocks of {machine}"));
        let raw_ppb = draws.within(-CRYSTAL_PPB_MAX..=CRYSTAL_PPB_MAX);
        let steered_ppb = draws.within(-STEERED_PPB_MAX..=STEERED_PPB_MAX);
        let mono_ppb = if draws.one_in(2) { steered_ppb } else { raw_ppb };

        let initial_uptime_ns = draws.within(SECOND_NS..=30 * DAY_NS);
        let is_wall_unset = draws.one_in(8);
        let wall_error_ns_max =
            if is_wall_unset { UNSET_WALL_ERROR_NS_MAX } else { WALL_ERROR_NS_MAX };
        let wall_offset_ns = draws.within(-wall_error_ns_max..=wall_error_ns_max);

        let booted_at_ns = time.now_ns();
        let state = ClockState {
            boot_id: boot_id(&mut draws),
            draws,
            raw_ppb,
            mono_ppb,
            initial_uptime_ns,
            booted_at_ns,
            slept_ns: 0,
            asleep_since_ns: None,
            wall_offset_ns,
            step_ns: booted_at_ns,
            phase_ns: 0,
        };
        Self { time, state: Mutex::new(state) }
    }

    /// Draws a new boot id, and resets all clocks except the wall clock.
    pub(super) fn boot(&self) {
        let now_ns = self.time.now_ns();
        let mut state = self.state();
        state.boot_id = boot_id(&mut state.draws);
        state.initial_uptime_ns = state.draws.within(3 * SECOND_NS..=30 * SECOND_NS);
        state.booted_at_ns = now_ns;
        state.slept_ns = 0;
        state.asleep_since_ns = None;
    }

    /// Stops the raw and the monotonic clock until [`Clocks::wake`].
    pub(super) fn suspend(&self) {
        let now_ns = self.time.now_ns();
        let mut state = self.state();
        // A reading in this step may be later than the step's start, and clocks must not go back.
        let last_ns = state.step_ns + state.phase_ns;
        state.asleep_since_ns.get_or_insert(now_ns.max(last_ns));
    }

    /// Ends a suspend.
    pub(super) fn wake(&self) {
        let now_ns = self.time.now_ns();
        let mut state = self.state();
        if let Some(since_ns) = state.asleep_since_ns.take() {
            state.slept_ns += (now_ns - since_ns).max(0);
        }
    }

    /// Moves the wall clock forward, or backward if `by_ns` is negative.
    pub(super) fn jump_wall(&self, by_ns: i64) {
        self.state().wall_offset_ns += by_ns;
    }

    /// Sets the wall clock well enough for a node that serves guests.
    pub(super) fn set_date_for_guests(&self) {
        let mut state = self.state();
        state.wall_offset_ns =
            state.wall_offset_ns.clamp(-GUESTS_WALL_ERROR_NS_MAX, GUESTS_WALL_ERROR_NS_MAX);
    }

    /// Whether the machine is suspended.
    pub fn is_asleep(&self) -> bool {
        self.state().asleep_since_ns.is_some()
    }

    /// The rate error of the raw clock against true time, in parts per billion.
    pub fn raw_ppb(&self) -> i64 {
        self.state().raw_ppb
    }

    /// What the raw clock shows at a true time, which must be after the last boot and the last
    /// suspend. This is for checkers.
    pub fn raw_at(&self, true_ns: i64) -> i64 {
        self.state().raw_at(true_ns)
    }

    /// What the monotonic clock shows at a true time, which must be after the last boot and the
    /// last suspend. This is for checkers.
    pub fn mono_at(&self, true_ns: i64) -> i64 {
        self.state().mono_at(true_ns)
    }

    /// Takes a reading. `clock_at` computes a clock's value from the true time of the reading.
    fn read<T>(&self, clock_at: impl FnOnce(&ClockState, i64) -> T) -> T {
        let mut state = self.state();
        let true_ns = state.next_reading_ns(self.time.now_ns());
        clock_at(&state, true_ns)
    }

    fn state(&self) -> MutexGuard<'_, ClockState> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// The conversions are valid only for readings after the last boot and the last suspend.
impl TrueClock for Clocks {
    fn true_at_raw(&self, raw_ns: i64) -> f64 {
        let state = self.state();
        state.true_at(raw_ns, state.raw_ppb)
    }

    fn true_at_mono(&self, mono_ns: i64) -> f64 {
        let state = self.state();
        state.true_at(mono_ns, state.mono_ppb)
    }

    fn mono_rate(&self) -> f64 {
        1.0 + self.state().mono_ppb as f64 * 1e-9
    }
}

impl jam_world::Clock for Clocks {
    fn raw_ns(&self) -> i64 {
        self.read(ClockState::raw_at)
    }

    fn mono_ns(&self) -> i64 {
        self.read(ClockState::mono_at)
    }

    fn boottime_ns(&self) -> i64 {
        self.read(ClockState::boottime_at)
    }

    fn wall(&self) -> SystemTime {
        self.read(ClockState::wall_at)
    }

    fn boot_id(&self) -> String {
        self.state().boot_id.clone()
    }
}

impl ClockState {
    /// Draws the true time of a reading in the step that began at `step_ns`. It is later than that
    /// of all earlier readings.
    fn next_reading_ns(&mut self, step_ns: i64) -> i64 {
        if step_ns > self.step_ns {
            self.step_ns = step_ns;
            self.phase_ns = self.draws.within(0..=PHASE_NS_MAX / 3);
        } else {
            // Each reading uses a small part of the remaining time, so any number fit into a step.
            let left_ns = PHASE_NS_MAX - self.phase_ns;
            self.phase_ns += self.draws.within(0..=left_ns / 32).max(1).min(left_ns);
        }
        self.step_ns + self.phase_ns
    }

    /// The true time between the boot and `true_ns` in which the machine was not suspended.
    fn awake_ns(&self, true_ns: i64) -> i64 {
        let awake_until_ns = true_ns.min(self.asleep_since_ns.unwrap_or(true_ns));
        awake_until_ns - self.booted_at_ns - self.slept_ns
    }

    /// The true time between the boot and `true_ns` in which the machine was suspended.
    fn asleep_ns(&self, true_ns: i64) -> i64 {
        self.slept_ns + self.asleep_since_ns.map_or(0, |since_ns| (true_ns - since_ns).max(0))
    }

    fn raw_at(&self, true_ns: i64) -> i64 {
        self.initial_uptime_ns + at_rate(self.awake_ns(true_ns), self.raw_ppb)
    }

    fn mono_at(&self, true_ns: i64) -> i64 {
        self.initial_uptime_ns + at_rate(self.awake_ns(true_ns), self.mono_ppb)
    }

    /// The true time at which a clock with the rate error `ppb` shows `shown_ns`.
    fn true_at(&self, shown_ns: i64, ppb: i64) -> f64 {
        let awake_ns = (shown_ns - self.initial_uptime_ns) as f64 / (1.0 + ppb as f64 * 1e-9);
        awake_ns + (self.booted_at_ns + self.slept_ns) as f64
    }

    fn boottime_at(&self, true_ns: i64) -> i64 {
        self.mono_at(true_ns) + self.asleep_ns(true_ns)
    }

    fn wall_at(&self, true_ns: i64) -> SystemTime {
        let since_epoch_ns = at_rate(true_ns, self.mono_ppb) + self.wall_offset_ns;
        let distance = Duration::from_nanos(since_epoch_ns.unsigned_abs());
        let epoch = SystemTime::UNIX_EPOCH + EPOCH;
        if since_epoch_ns < 0 { epoch - distance } else { epoch + distance }
    }
}

/// How far a clock with the rate error `ppb` advances in `true_ns` of true time.
fn at_rate(true_ns: i64, ppb: i64) -> i64 {
    true_ns + (i128::from(true_ns) * i128::from(ppb) / 1_000_000_000) as i64
}

fn boot_id(draws: &mut Stream) -> String {
    format!("{:016x}{:016x}", draws.draw(), draws.draw())
}

#[cfg(test)]
mod tests {
    use jam_world::Clock;

    use super::*;

    /// One reading of each clock.
    struct Readings {
        raw_ns: i64,
        mono_ns: i64,
        boottime_ns: i64,
        wall: SystemTime,
    }

    fn read_all(clocks: &Clocks) -> Readings {
        Readings {
            raw_ns: clocks.raw_ns(),
            mono_ns: clocks.mono_ns(),
            boottime_ns: clocks.boottime_ns(),
            wall: clocks.wall(),
        }
    }

    fn clocks(seed: u64) -> (Clocks, Arc<Time>) {
        let time = Time::new();
        (Clocks::new(seed, "n1", time.clone()), time)
    }

    #[test]
    fn rates_are_constant_and_within_100_ppm() {
        for seed in 0..50 {
            let (clocks, time) = clocks(seed);
            let start_ns = clocks.raw_at(0);
            for secs in [1, 60, 3600] {
                time.set(Duration::from_secs(secs));
                let true_ns = secs as i64 * SECOND_NS;
                let off_ns = clocks.raw_at(true_ns) - start_ns - true_ns;
                assert!(off_ns.abs() <= secs as i64 * 100_000);
                assert!((off_ns - secs as i64 * clocks.raw_ppb()).abs() <= 1);
                assert!(
                    (clocks.true_at_mono(clocks.mono_at(true_ns)) - true_ns as f64).abs() < 2.0
                );
                // A reading lies within its step.
                assert!(
                    (0..SECOND_NS / 1000).contains(&(clocks.raw_ns() - clocks.raw_at(true_ns)))
                );
            }
        }
    }

    #[test]
    fn no_clock_goes_back_within_a_step_or_between_two() {
        for seed in 0..20 {
            let (clocks, time) = clocks(seed);
            let mut last = [0; 3];
            for step in 0..50 {
                time.set(Duration::from_millis(step));
                for _ in 0..100 {
                    let now = [clocks.raw_ns(), clocks.mono_ns(), clocks.boottime_ns()];
                    assert!(now.iter().zip(&last).all(|(now, last)| now > last));
                    last = now;
                }
            }
        }
    }

    #[test]
    fn a_suspend_stops_all_clocks_except_boottime_and_the_wall_clock() {
        let (clocks, time) = clocks(3);
        time.set(Duration::from_secs(5));
        let before = read_all(&clocks);
        let boot = clocks.boot_id();

        clocks.suspend();
        time.set(Duration::from_secs(65));
        assert!(clocks.is_asleep());
        assert!(clocks.raw_ns() - before.raw_ns < SECOND_NS / 1000);

        clocks.wake();
        let after = read_all(&clocks);
        assert!((0..SECOND_NS / 1000).contains(&(after.raw_ns - before.raw_ns)));
        assert!((0..SECOND_NS / 1000).contains(&(after.mono_ns - before.mono_ns)));
        let slept_ns = (after.boottime_ns - before.boottime_ns) - (after.mono_ns - before.mono_ns);
        assert!((slept_ns - 60 * SECOND_NS).abs() < SECOND_NS / 1000);
        let wall = after.wall.duration_since(before.wall).expect("goes on");
        assert!(wall.abs_diff(Duration::from_secs(60)) < Duration::from_millis(10));
        assert_eq!(clocks.boot_id(), boot);
    }

    #[test]
    fn a_boot_resets_the_clocks_and_a_jump_moves_only_the_wall_clock() {
        let (clocks, time) = clocks(4);
        let boot = clocks.boot_id();
        time.set(Duration::from_secs(9));
        clocks.boot();
        assert_ne!(clocks.boot_id(), boot);
        assert!((3..31).contains(&(clocks.raw_ns() / SECOND_NS)));

        let raw_ns = clocks.raw_ns();
        let wall = clocks.wall();
        clocks.jump_wall(-3600 * SECOND_NS);
        let back = wall.duration_since(clocks.wall()).expect("it went back");
        assert!(back > Duration::from_secs(3599));
        assert!((0..SECOND_NS / 1000).contains(&(clocks.raw_ns() - raw_ns)));
    }
}
