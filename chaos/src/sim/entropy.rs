//! Makes randomness and time deterministic, by replacing libc's `getrandom` and `clock_gettime`.
//!
//! `getrandom` feeds std's `RandomState` (and through it the seeds of tokio's scheduler and of
//! `select!`) and all `rand` crates. `clock_gettime` feeds std's `Instant` and `SystemTime`, which
//! hyper puts into headers. Both behave like libc's until [`begin`] is called. rustix and C code
//! that make system calls directly are not intercepted, so code must read clocks through the
//! [`jam_world::World`].
//!
//! A simulation needs a fresh process, because tokio and other libraries keep counters in statics.
//! It must use only one thread, because two would draw in an order that depends on the machine.
//!
//! This works only on Linux with a dynamically linked libc.
#![allow(unsafe_code)]

use std::cell::Cell;
use std::ffi::{CStr, c_int, c_uint, c_void};
use std::sync::atomic::{AtomicBool, AtomicI64, AtomicPtr, AtomicU64, Ordering::Relaxed};

use crate::history::seed;

/// Whether [`begin`] has been called.
static SEEDED: AtomicBool = AtomicBool::new(false);
static SEED: AtomicU64 = AtomicU64::new(0);
/// How many 64-bit numbers of the seed's sequence have been used.
static NUMBERS_USED: AtomicU64 = AtomicU64::new(0);
/// The calls of `getrandom` before [`begin`].
static EARLY_DRAWS: AtomicU64 = AtomicU64::new(0);
/// The calls of `getrandom` since [`begin`].
static DRAWS: AtomicU64 = AtomicU64::new(0);
/// The simulation's calls of `clock_gettime`.
static READINGS: AtomicU64 = AtomicU64::new(0);
/// The time since the simulation began.
static NOW_NS: AtomicI64 = AtomicI64::new(0);
/// libc's own `clock_gettime`, once it has been looked up.
static REAL_CLOCK: AtomicPtr<c_void> = AtomicPtr::new(std::ptr::null_mut());

thread_local! {
    static IN_SIMULATION: Cell<bool> = const { Cell::new(false) };
}

const SECOND_NS: i64 = 1_000_000_000;
/// 2030-01-01, which `SystemTime` shows when a simulation begins.
const EPOCH_NS: i64 = 1_893_456_000_000_000_000;
/// What the other clocks show when a simulation begins. It is not 0, because code may subtract a
/// short duration from an `Instant`.
const INITIAL_UPTIME_NS: i64 = 1_000 * SECOND_NS;

/// The number of intercepted calls since [`begin`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Asked {
    /// Calls of `getrandom`.
    pub draws: u64,
    /// Calls of `clock_gettime`.
    pub readings: u64,
}

/// Begins a simulation on this thread. From now on, randomness comes from the seed, and the time is
/// the simulation's.
///
/// The process aborts if another thread draws randomness later. It also aborts if anything has
/// drawn randomness earlier, because the keys of a thread's hash maps are drawn only once, and
/// tokio's seeds come from them. So call this first in a process, even before setting up logging.
pub fn begin(seed: u64) {
    if EARLY_DRAWS.load(Relaxed) > 0 {
        abort_with(b"jam-chaos: something drew randomness before the simulation began, which would not be repeatable. \
            entropy::begin must come first.\n");
    }

    IN_SIMULATION.set(true);
    SEED.store(seed, Relaxed);
    SEEDED.store(true, Relaxed);
}

/// The environment variable that gives a child process the seed of its simulation.
pub const SEED_VARIABLE: &str = "JAM_SIM_SEED";

/// Begins a simulation if [`SEED_VARIABLE`] holds a seed. `main` must call this first, because
/// whatever is drawn once per process must be drawn afterwards.
pub fn begin_from_env() {
    if let Some(seed) = std::env::var(SEED_VARIABLE).ok().and_then(|seed| seed.parse().ok()) {
        begin(seed);
    }
}

/// The number of intercepted calls so far.
pub fn asked() -> Asked {
    Asked { draws: DRAWS.load(Relaxed), readings: READINGS.load(Relaxed) }
}

/// Sets the time that std reads, in ns since the simulation began.
pub(super) fn set_now(now_ns: i64) {
    NOW_NS.store(now_ns, Relaxed);
}

/// Replaces libc's `getrandom`. During a simulation, the bytes come from the seed.
///
/// # Safety
/// As for libc's function, `buffer` must have room for `length` bytes.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn getrandom(buffer: *mut c_void, length: usize, flags: c_uint) -> isize {
    if !SEEDED.load(Relaxed) {
        EARLY_DRAWS.fetch_add(1, Relaxed);
        // SAFETY: the system call has the same requirement as this function. It sets errno as
        // libc's function does.
        return unsafe { libc::syscall(libc::SYS_getrandom, buffer, length, flags) as isize };
    }

    if !in_simulation() {
        abort_with(b"jam-chaos: another thread drew randomness during a simulation, which would not be repeatable. \
            Whatever started a thread must ask the World for it.\n");
    }

    DRAWS.fetch_add(1, Relaxed);
    let mut written = 0;
    while written < length {
        let number = NUMBERS_USED.fetch_add(1, Relaxed) + 1;
        let bytes = seed::nth(SEED.load(Relaxed), number).to_le_bytes();
        let count = bytes.len().min(length - written);
        // SAFETY: `written + count` is at most `length`, for which the caller has room.
        unsafe {
            std::ptr::copy_nonoverlapping(bytes.as_ptr(), buffer.cast::<u8>().add(written), count);
        }
        written += count;
    }
    length as isize
}

/// Replaces libc's `clock_gettime`. On the simulation's thread, it returns simulated time.
///
/// # Safety
/// As for libc's function, `time` must be valid for writes.
#[unsafe(no_mangle)]
pub unsafe extern "C" fn clock_gettime(clock: libc::clockid_t, time: *mut libc::timespec) -> c_int {
    if !(SEEDED.load(Relaxed) && in_simulation()) {
        // SAFETY: `real_clock` has the same requirement as this function.
        return unsafe { real_clock(clock, time) };
    }

    READINGS.fetch_add(1, Relaxed);
    let base_ns = if clock == libc::CLOCK_REALTIME { EPOCH_NS } else { INITIAL_UPTIME_NS };
    let now_ns = base_ns + NOW_NS.load(Relaxed);
    let now = libc::timespec { tv_sec: now_ns / SECOND_NS, tv_nsec: now_ns % SECOND_NS };
    // SAFETY: the caller guarantees that `time` is valid for writes.
    unsafe { time.write(now) };
    0
}

type ClockGettime = unsafe extern "C" fn(libc::clockid_t, *mut libc::timespec) -> c_int;

/// Calls libc's own `clock_gettime`. That needs no system call, which matters because the other
/// commands of this program measure time.
///
/// # Safety
/// As for libc's function, `time` must be valid for writes.
unsafe fn real_clock(clock: libc::clockid_t, time: *mut libc::timespec) -> c_int {
    const NAME: &CStr = c"clock_gettime";
    let mut function = REAL_CLOCK.load(Relaxed);
    if function.is_null() {
        // SAFETY: the name is a NUL-terminated string.
        function = unsafe { libc::dlsym(libc::RTLD_NEXT, NAME.as_ptr()) };
        REAL_CLOCK.store(function, Relaxed);
    }

    if function.is_null() {
        // SAFETY: the system call has the same requirement as this function.
        return unsafe { libc::syscall(libc::SYS_clock_gettime, clock, time) as c_int };
    }
    // SAFETY: libc's function of that name has this type, and the same requirement as this
    // function.
    unsafe { std::mem::transmute::<*mut c_void, ClockGettime>(function)(clock, time) }
}

fn in_simulation() -> bool {
    // A thread whose thread-locals are being destroyed is no longer part of the simulation.
    IN_SIMULATION.try_with(Cell::get).unwrap_or(false)
}

/// Prints a message and aborts the process. A panic would itself draw randomness.
fn abort_with(message: &[u8]) -> ! {
    // SAFETY: the pointer and the length come from a valid slice.
    unsafe {
        libc::write(libc::STDERR_FILENO, message.as_ptr().cast(), message.len());
        libc::abort()
    }
}
