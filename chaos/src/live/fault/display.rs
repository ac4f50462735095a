//! Describes faults in words, for schedules and histories.

use std::fmt;

use super::{Direction, FaultKind, Others};
use crate::live::links::{Gate, LinkCondition};

impl fmt::Display for FaultKind {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Kill { who } => write!(out, "kill {who}"),
            Self::Stop { who } => write!(out, "stop {who}"),
            Self::Power { who } => write!(out, "no power for {who}"),

            Self::Cut { who, direction, from } => {
                let from = match from {
                    Others::Nodes => "the other nodes",
                    Others::Clients => "the clients",
                    Others::All => "everybody",
                };
                match direction {
                    Direction::Both => write!(out, "cut {who} off from {from}"),
                    Direction::In => write!(out, "{who} hears nothing of {from}"),
                    Direction::Out => write!(out, "{from} hear nothing of {who}"),
                }
            }
            Self::Bridge => out.write_str("two nodes don't reach each other"),
            Self::Ring => out.write_str("nodes reach their neighbours in a ring only"),
            Self::Links { who, way } => write!(out, "links of {who}: {}", describe(way)),
            Self::Reset { who } => write!(out, "reset the connections of {who}"),
            Self::HalfOpen { who } => write!(out, "half-open connections of {who}"),

            Self::DiskFull { who } => write!(out, "disk of {who} full"),
            Self::DiskError { who } => write!(out, "syncs of {who} fail"),
            Self::SlowDisk { who, by_ms } => write!(out, "syncs of {who} take {by_ms} ms longer"),
            Self::Rot { who, what, how } => {
                write!(out, "damage of {who}: {what:?} {how:?}")
            }
            Self::ClockFile { who, harm } => write!(out, "clock file of {who}: {harm:?}"),

            Self::Certificate { who, flaw, restarts } => {
                let started = if *restarts { ", and started with it" } else { "" };
                write!(out, "wrong certificate of {who}: {flaw:?}{started}")
            }
            Self::WallClock { who, by_s, strobes } => {
                write!(out, "wall clock of {who} set by {by_s} s")?;
                if *strobes > 0 {
                    write!(out, ", {strobes} times to and fro")?;
                }
                Ok(())
            }

            Self::RollingRestart => out.write_str("rolling restart"),
            Self::Wipe { who } => write!(out, "disk of {who} lost"),
            Self::CopiedFolder { who, hidden: false } => write!(out, "data folder of {who} copied"),
            Self::CopiedFolder { who, hidden: true } => {
                write!(out, "data folder of {who} copied to where it is not reached")
            }
            Self::Zombie { who } => write!(out, "{who} replaced, and started on its old disk"),
            Self::Leave { who } => write!(out, "remove {who}"),
            Self::Drain { who } => write!(out, "drain {who}"),
            Self::Upgrade { who } => write!(out, "upgrade {who}"),

            Self::ListenerCrash => out.write_str("a listener is killed"),
            Self::CacheRot { how } => write!(out, "damage of a listener's cache: {how:?}"),
            Self::StuckWatcher => out.write_str("a watcher takes nothing"),
            Self::Attack { attack } => write!(out, "attack: {attack:?}"),
        }
    }
}

/// Lists how a link's condition differs from a healthy one.
fn describe(condition: &LinkCondition) -> String {
    let LinkCondition {
        gate,
        delay_ms,
        jitter_ms,
        stall_every_ms,
        stall_ms,
        bytes_per_sec,
        slice_bytes,
    } = *condition;

    let mut parts = Vec::new();
    if gate != Gate::Open {
        parts.push(format!("{gate:?}").to_lowercase());
    }
    if delay_ms > 0 || jitter_ms > 0 {
        parts.push(format!("{delay_ms} to {} ms late", delay_ms + jitter_ms));
    }
    if stall_ms > 0 {
        parts.push(format!("{stall_ms} ms of every {stall_every_ms} ms nothing"));
    }
    if bytes_per_sec > 0 {
        parts.push(format!("{} kB/s", bytes_per_sec / 1000));
    }
    if slice_bytes > 0 {
        parts.push(format!("in pieces of {slice_bytes} bytes"));
    }

    if parts.is_empty() { "healthy".to_owned() } else { parts.join(", ") }
}
