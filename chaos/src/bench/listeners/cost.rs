//! The CPU time and memory that one listener uses.

use std::time::Duration;

use super::SETTLED_SECS;
use crate::bench::{proc_field, resident_kib, row};
use crate::harness::cluster::{LocalCluster, monotonic_ns};
use crate::history::output::Output;

const MEASURED_SECS: f64 = 30.0;
/// The time is split into this many samples.
const SAMPLES: usize = 3;
/// The length of a clock tick in `/proc`.
const TICK_MS: f64 = 10.0;

/// Measures a listener that writes neither a recording nor a trace, which would cost a quarter
/// more.
pub(super) fn measure(cluster: &LocalCluster, room: &str, output: Output) -> anyhow::Result<()> {
    let listener = cluster.listen_unrecorded("alone", room)?;
    std::thread::sleep(Duration::from_secs_f64(SETTLED_SECS));

    let mut spent_ms = Vec::new();
    let mut resident_mb = Vec::new();
    for _ in 0..SAMPLES {
        let ticks = cpu_ticks(listener.pid())?;
        let from_ns = monotonic_ns();
        std::thread::sleep(Duration::from_secs_f64(MEASURED_SECS / SAMPLES as f64));
        let secs = (monotonic_ns() - from_ns) as f64 / 1e9;
        spent_ms.push((cpu_ticks(listener.pid())? - ticks) * TICK_MS / secs);
        resident_mb.push(resident_kib(listener.pid())? / 1024.0);
    }
    listener.leave()?;

    row(output, "one listener's CPU, ms in a second", &spent_ms);
    row(output, "one listener's memory, MB", &resident_mb);
    Ok(())
}

/// CPU time of a process in clock ticks of 10 ms.
fn cpu_ticks(pid: u32) -> anyhow::Result<f64> {
    proc_field(pid, "stat", |line| {
        // User and system time are the 14th and 15th fields, counting the pid and the name
        // (proc(5)).
        let fields: Vec<&str> = line.rsplit_once(") ")?.1.split(' ').collect();
        Some(fields.get(11)?.parse::<f64>().ok()? + fields.get(12)?.parse::<f64>().ok()?)
    })
}
