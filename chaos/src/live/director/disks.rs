//! Faults of disks, and of what lies on them.

use std::num::NonZeroU16;
use std::sync::Arc;
use std::time::Duration;

use anyhow::Context;

use super::Director;
use crate::history::seed::Stream;
use crate::history::{Stop, What};
use crate::live::fault::FaultKind;
use crate::live::machine::clock_file::harm_clock;
use crate::live::machine::journal::Journal;
use crate::live::machine::rot::{Damage, rot};
use crate::live::machine::tracer::{Injection, SYNCS, Tampering, Tracer};
use crate::live::managed_node::ManagedNode;

impl Director {
    /// Breaks a node's disk, or what lies on it. Other faults are none of it.
    pub(super) fn break_disk(
        &mut self,
        number: usize,
        kind: &FaultKind,
        place: u64,
        pick: u64,
    ) -> anyhow::Result<()> {
        let managed = self.managed_nodes.get_mut(&place).context("there is no such node")?;
        match kind {
            FaultKind::DiskFull { .. } => {
                if let Some(volume) = managed.volume.as_ref().filter(|_| !managed.is_dark) {
                    volume.fill()?;
                }
            }
            FaultKind::DiskError { .. } => match &managed.volume {
                Some(volume) if !managed.is_dark => {
                    volume.fail()?;
                    managed.is_dark = true;
                }
                Some(_) => {}
                None => trace(managed, number, Tampering::Error("EIO"), &self.journal)?,
            },
            FaultKind::SlowDisk { by_ms, .. } => {
                let by = Duration::from_millis(*by_ms);
                trace(managed, number, Tampering::Delay(by), &self.journal)?;
            }
            FaultKind::Rot { what, how, .. } => {
                managed.down.insert(number);
                managed.kill(Stop::Crash)?;
                let mut draws = Stream::new(self.seed, &format!("rot {pick}"));
                let damage: Option<Damage> = rot(&managed.data(), *what, *how, &mut draws)?;
                if let Some(damage) = damage {
                    self.recorder.note(What::Damaged { place, what: damage.to_string() });
                }
            }
            FaultKind::ClockFile { harm, .. } => {
                managed.down.insert(number);
                managed.kill(Stop::Crash)?;
                let mut draws = Stream::new(self.seed, &format!("clock file {place} {pick}"));
                harm_clock(&managed.data(), *harm, &mut draws)?;
            }
            _ => {}
        }
        Ok(())
    }
}

/// Has syncs tampered with, unless they are already, or nothing runs.
fn trace(
    managed: &mut ManagedNode,
    number: usize,
    tampering: Tampering,
    journal: &Arc<Journal>,
) -> anyhow::Result<()> {
    let Some(process) =
        managed.process().filter(|_| managed.tracer.is_none() && managed.frozen.is_none())
    else {
        return Ok(());
    };
    let injection =
        Injection { calls: SYNCS, tampering, one_in: NonZeroU16::MIN, paths: Vec::new() };
    let log = managed.log().with_file_name(format!("strace{number}.log"));
    match tokio::task::block_in_place(|| Tracer::attach(&process, &injection, &log, journal)) {
        Ok(tracer) => managed.tracer = Some((tracer, number)),
        // It ended by itself: whoever looks next finds that.
        Err(_) if !process.is_there() => {}
        Err(error) => return Err(error),
    }
    Ok(())
}
