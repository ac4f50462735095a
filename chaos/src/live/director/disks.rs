//! Faults of disks and of the files on them.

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
    /// Breaks a node's disk or a file on it. Ignores other kinds of fault.
    pub(super) fn break_disk(
        &mut self,
        number: usize,
        kind: &FaultKind,
        node_id: u64,
        pick: u64,
    ) -> anyhow::Result<()> {
        let managed = self.managed_nodes.get_mut(&node_id).context("there is no such node")?;
        match kind {
            FaultKind::DiskFull { .. } => {
                if let Some(volume) = &managed.volume
                    && !managed.is_powered_off
                {
                    volume.fill()?;
                }
            }

            FaultKind::DiskError { .. } => match &managed.volume {
                Some(volume) if !managed.is_powered_off => {
                    volume.fail()?;
                    managed.is_powered_off = true;
                }
                Some(_) => {}
                None => tamper_with_syncs(managed, number, Tampering::Error("EIO"), &self.journal)?,
            },
            FaultKind::SlowDisk { by_ms, .. } => {
                let delay = Duration::from_millis(*by_ms);
                tamper_with_syncs(managed, number, Tampering::Delay(delay), &self.journal)?;
            }

            FaultKind::Rot { what, how, .. } => {
                managed.down.insert(number);
                managed.kill(Stop::Crash)?;
                let mut draws = Stream::new(self.seed, &format!("rot {pick}"));
                let damage: Option<Damage> = rot(&managed.data(), *what, *how, &mut draws)?;
                if let Some(damage) = damage {
                    self.recorder.note(What::Damaged { node_id, what: damage.to_string() });
                }
            }
            FaultKind::ClockFile { harm, .. } => {
                managed.down.insert(number);
                managed.kill(Stop::Crash)?;
                let mut draws = Stream::new(self.seed, &format!("clock file {node_id} {pick}"));
                harm_clock(&managed.data(), *harm, &mut draws)?;
            }
            _ => {}
        }
        Ok(())
    }
}

/// Attaches strace to tamper with a node's syncs, unless the node is down, already traced or
/// paused.
fn tamper_with_syncs(
    managed: &mut ManagedNode,
    number: usize,
    tampering: Tampering,
    journal: &Arc<Journal>,
) -> anyhow::Result<()> {
    let Some(process) = managed.process() else { return Ok(()) };
    if managed.tracer.is_some() || managed.frozen.is_some() {
        return Ok(());
    }

    let injection =
        Injection { calls: SYNCS, tampering, one_in: NonZeroU16::MIN, paths: Vec::new() };
    let log = managed.log().with_file_name(format!("strace{number}.log"));
    match tokio::task::block_in_place(|| Tracer::attach(&process, &injection, &log, journal)) {
        Ok(tracer) => managed.tracer = Some((tracer, number)),
        // The process has exited. The next call of `Director::look` handles that.
        Err(_) if !process.is_there() => {}
        Err(error) => return Err(error),
    }
    Ok(())
}
