//! Machine faults, injected into real processes and real disks.
//!
//! | Fault | Method | Needs |
//! | --- | --- | --- |
//! | Power cut, disk error, full disk | [`volume`]: ext4 on a loop device | root |
//! | Slow disk | [`volume`]: a limit on writes per second | root, a cgroup I/O controller |
//! | Slow disk, failed or slow system calls | [`tracer`]: strace, attached at run time | strace |
//! | Paused process | [`freeze`]: SIGSTOP | |
//! | Jumping wall clock | [`wall_clock`]: libfaketime | libfaketime |
//! | Flipped bits, truncated files | [`rot`] | |
//! | Lost, damaged or wrong saved clock | [`clock_file`] | |
//!
//! Each fault is set up, injected, healed and cleaned up. All calls block, and injecting and
//! healing return only once they have taken effect. Anything that could remain on the machine is
//! first written to a [`journal`], so that [`tidy`] can undo it however the runner ends. [`doctor`]
//! tests which faults a machine supports.

pub mod clock_file;
pub mod doctor;
pub mod freeze;
pub mod journal;
pub mod process;
pub mod rot;
mod throttle;
pub mod tidy;
pub mod tool;
pub mod tracer;
mod undo;
pub mod volume;
pub mod wall_clock;
