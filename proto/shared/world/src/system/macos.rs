//! macOS. `scripts/cross macos` checks that this compiles; no test runs it.
#![allow(unsafe_code, reason = "rustix has none of these calls for macOS")]

use std::ffi::CStr;
use std::path::Path;
use std::ptr::{null, null_mut};

use libc::{clockid_t, qos_class_t};
use rustix::io::Errno;

/// cpal's name for the default audio backend.
pub const AUDIO_HOST: &str = "coreaudio";
/// The highest soft limit of open files that the system accepts, whatever the hard limit is:
/// `OPEN_MAX`.
pub const OPEN_FILES_MAX: Option<u64> = Some(10_240);

const NETWORK_FILE_SYSTEMS: [(&CStr, &str); 4] =
    [(c"nfs", "NFS"), (c"smbfs", "SMB"), (c"afpfs", "AFP"), (c"webdav", "WebDAV")];

/// `mach_absolute_time`, which is not slewed and stops during sleep.
pub(crate) const RAW_CLOCK: clockid_t = libc::CLOCK_UPTIME_RAW;
pub(crate) const AUDIO_CLOCK: clockid_t = libc::CLOCK_UPTIME_RAW;
/// Unlike Linux's clock of this name, it runs during sleep.
pub(crate) const BOOT_CLOCK: clockid_t = libc::CLOCK_MONOTONIC_RAW;
pub(crate) const THREAD_CLOCK: clockid_t = libc::CLOCK_THREAD_CPUTIME_ID;

pub(crate) fn now_ns(clock: clockid_t) -> i64 {
    let mut time = libc::timespec { tv_sec: 0, tv_nsec: 0 };
    // SAFETY: `time` is valid for writing.
    let result = unsafe { libc::clock_gettime(clock, &raw mut time) };
    assert_eq!(result, 0, "macOS has had clock {clock} since 10.12");
    time.tv_sec * 1_000_000_000 + time.tv_nsec
}

/// Identifies this boot of this machine.
pub fn boot_id() -> Option<String> {
    sysctl(c"kern.bootsessionuuid")
}

/// The machine's name.
pub fn host_name() -> Option<String> {
    sysctl(c"kern.hostname")
}

fn sysctl(name: &CStr) -> Option<String> {
    let mut value = [0_u8; 257];
    let buffer = value.as_mut_ptr().cast();
    let mut length = value.len();
    // SAFETY: `name` ends with a NUL, and `buffer` has room for `length` bytes.
    let result =
        unsafe { libc::sysctlbyname(name.as_ptr(), buffer, &raw mut length, null_mut(), 0) };

    let text = CStr::from_bytes_until_nul(&value).ok()?.to_str().ok()?;
    (result == 0 && !text.is_empty()).then(|| text.to_owned())
}

/// Lowers the calling thread's priority for the rest of its life, if the system allows it.
pub fn lower_thread_priority() {
    // `setpriority` would lower the whole process. If this fails, the thread keeps its priority.
    let _ = set_thread_class(qos_class_t::QOS_CLASS_UTILITY);
}

/// Gives the calling thread the highest quality of service. Setting a scheduling policy would
/// replace that of Core Audio's thread.
///
/// # Errors
/// The system refuses.
pub fn raise_thread_priority() -> rustix::io::Result<()> {
    set_thread_class(qos_class_t::QOS_CLASS_USER_INTERACTIVE)
}

fn set_thread_class(class: qos_class_t) -> rustix::io::Result<()> {
    // SAFETY: the call takes no pointers.
    match unsafe { libc::pthread_set_qos_class_self_np(class, 0) } {
        0 => Ok(()),
        error => Err(Errno::from_raw_os_error(error)),
    }
}

/// Whether this process ignores the signal with this number, as after `nohup`.
pub fn is_signal_ignored(signal: i32) -> bool {
    let mut action = libc::sigaction { sa_sigaction: libc::SIG_DFL, sa_mask: 0, sa_flags: 0 };
    // SAFETY: without a new action the call only writes to `action`.
    let result = unsafe { libc::sigaction(signal, null(), &raw mut action) };
    result == 0 && action.sa_sigaction == libc::SIG_IGN
}

/// The name of the network file system that holds `path`, or its nearest existing ancestor.
pub fn network_file_system(path: &Path) -> Option<&'static str> {
    let found = path.ancestors().find_map(|path| rustix::fs::statfs(path).ok())?;
    let kind = found.f_fstypename.map(i8::cast_unsigned);
    let kind = CStr::from_bytes_until_nul(&kind).ok()?;
    NETWORK_FILE_SYSTEMS.iter().find(|(known, _)| *known == kind).map(|(_, name)| *name)
}
