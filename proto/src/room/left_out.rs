//! The parts of songs that fades leave out, which count as heard.
//!
//! Devices report only the time in which a song is current. A fade shortens that by its tail and by
//! the silence at both ends. A report may come minutes later, when the timeline has forgotten the
//! fade, so the room keeps a record of these parts.

use super::Room;
use crate::ids::EntryId;
use crate::limits;
use crate::time::Flicks;
use crate::wire::v1 as wire;

/// How far from the handover a listener must have heard a song. Devices round their times.
const MARGIN_MS: i64 = 50;

/// The start or the end of a song, for which it was not current because of a fade.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct LeftOut {
    pub entry: EntryId,
    /// The part counts for whoever hears the entry at this instant of shared time.
    pub at_ms: i64,
    pub length_ms: u32,
}

impl Room {
    /// What the latest fades have left out, and what the planned one will.
    pub(crate) fn left_out(&self) -> impl Iterator<Item = LeftOut> {
        self.left_out.iter().copied().chain(self.left_out_by_plan())
    }

    /// Records what the plan leaves out. The room must be about to carry it out.
    pub(super) fn record_left_out(&mut self) {
        let parts = self.left_out_by_plan();
        self.left_out.extend(parts);

        let excess = self.left_out.len().saturating_sub(limits::LEFT_OUT_MAX);
        self.left_out.drain(..excess);
    }

    fn left_out_by_plan(&self) -> Vec<LeftOut> {
        let Some(fade) = self.timeline.planned else { return Vec::new() };
        let Some(handover) = self.timeline.end() else { return Vec::new() };

        let rest = self.current().map_or(fade.handover, |entry| entry.length()) - fade.handover;
        let mut parts = vec![
            LeftOut::new(fade.outgoing, handover.as_millis() - MARGIN_MS, rest),
            LeftOut::new(fade.incoming, handover.as_millis() + MARGIN_MS, fade.start),
        ];
        parts.retain(|part| part.length_ms > 0);
        parts
    }
}

impl LeftOut {
    fn new(entry: EntryId, at_ms: i64, length: Flicks) -> Self {
        let length_ms = (length.0 / Flicks::from_millis(1).0).clamp(0, u32::MAX.into()) as u32;
        Self { entry, at_ms, length_ms }
    }

    pub(super) fn from_wire(part: &wire::LeftOut) -> Self {
        Self { entry: EntryId(part.entry), at_ms: part.at_ms, length_ms: part.length_ms }
    }

    pub(super) fn to_wire(self) -> wire::LeftOut {
        wire::LeftOut { entry: self.entry.0, at_ms: self.at_ms, length_ms: self.length_ms }
    }
}
