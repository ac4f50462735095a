//! Clocks, from the performance counter. WASAPI stamps with it, and time synchronization does not
//! slew it.

use std::sync::atomic::{AtomicI64, Ordering};

use windows_sys::Win32::Foundation::FILETIME;
use windows_sys::Win32::System::Performance::{QueryPerformanceCounter, QueryPerformanceFrequency};
use windows_sys::Win32::System::SystemInformation::GetTickCount64;
use windows_sys::Win32::System::Threading::{GetCurrentThread, GetThreadTimes};
use windows_sys::Win32::System::WindowsProgramming::QueryUnbiasedInterruptTime;

type Clock = fn() -> i64;

/// Unlike Linux's raw clock, it runs during sleep.
pub(crate) const RAW_CLOCK: Clock = counter_ns;
/// Sleep is detected by the difference between this and the boot clock.
pub(crate) const AUDIO_CLOCK: Clock = || counter_ns() - slept_ns();
pub(crate) const BOOT_CLOCK: Clock = counter_ns;
pub(crate) const THREAD_CLOCK: Clock = thread_ns;

/// Well above the tick count's resolution of 16 ms, and below any sleep.
const SLEEP_NS_MIN: i64 = 250_000_000;
/// The unit of `FILETIME` and of the interrupt time.
const NS_PER_TICK: i64 = 100;

pub(crate) fn now_ns(clock: Clock) -> i64 {
    clock()
}

/// Windows documents no id of a boot, so a restarted node starts a new epoch of its clock.
pub fn boot_id() -> Option<String> {
    None
}

fn counter_ns() -> i64 {
    let mut count = 0;
    let mut per_second = 0;
    // SAFETY: both are valid for writing. Neither call fails since Windows XP.
    unsafe {
        QueryPerformanceFrequency(&raw mut per_second);
        QueryPerformanceCounter(&raw mut count);
    }
    (i128::from(count) * 1_000_000_000 / i128::from(per_second)) as i64
}

/// The time asleep since the boot. It is constant between two sleeps, although its sources jitter.
fn slept_ns() -> i64 {
    static SLEPT_NS: AtomicI64 = AtomicI64::new(0);
    let mut awake = 0;

    // In this order, a preemption between the two readings can't look like sleep.
    // SAFETY: the call takes no pointers.
    let total_ms = unsafe { GetTickCount64() };
    // SAFETY: `awake` is valid for writing.
    unsafe { QueryUnbiasedInterruptTime(&raw mut awake) };

    let measured_ns = total_ms as i64 * 1_000_000 - awake as i64 * NS_PER_TICK;
    if measured_ns - SLEPT_NS.load(Ordering::Relaxed) > SLEEP_NS_MIN {
        SLEPT_NS.fetch_max(measured_ns, Ordering::Relaxed);
    }
    SLEPT_NS.load(Ordering::Relaxed)
}

fn thread_ns() -> i64 {
    let [created, ended, kernel, user] = &mut [FILETIME::default(); 4];
    // SAFETY: all four are valid for writing, and a thread may always query itself.
    unsafe { GetThreadTimes(GetCurrentThread(), created, ended, kernel, user) };
    let ticks =
        |time: &FILETIME| i64::from(time.dwHighDateTime) << 32 | i64::from(time.dwLowDateTime);
    (ticks(kernel) + ticks(user)) * NS_PER_TICK
}
