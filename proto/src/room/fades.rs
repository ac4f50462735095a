//! Fades on the timeline.
//!
//! A room holds at most one planned [`Fade`], from its current entry to the next. At the handover,
//! the next entry becomes current, and the rest of the outgoing song sounds on as a [`Tail`]. Spans
//! therefore never overlap. An event after which the plan no longer fits drops it, and the change
//! is gapless unless the leader plans again in time ([`crate::crossfade`]).

#[cfg(test)]
mod tests;

use std::f64::consts::FRAC_PI_2;

use super::{Room, Span};
use crate::event::Entry;
use crate::fade::Fade;
use crate::loudness::Gain;
use crate::time::{Flicks, SharedTime};

/// The end of a song that sounds under the start of the next one.
#[derive(Clone, Debug, PartialEq)]
pub struct Tail {
    /// The song that fades out. It is no longer current.
    pub entry: Entry,
    /// When the fade begins, which is when its span does.
    pub from: SharedTime,
    /// The position in `entry` at `from`.
    pub position: Flicks,
    /// The length of the curves. The tail ends earlier if its span does.
    pub length: Flicks,
    /// The highest amplitude of the outgoing song at its gain, where 1 is full scale.
    pub outgoing_peak: f64,
    /// The same for the incoming song.
    pub incoming_peak: f64,
}

/// The factors for the two songs of a fade, in addition to their own gains.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct FadeGains {
    /// For the song of the tail.
    pub outgoing: f64,
    /// For the current song.
    pub incoming: f64,
}

impl Tail {
    /// The gains at `time`: quarter sine waves, which keep the power constant. Both are lowered
    /// only while the sum of the two peaks would exceed full scale.
    pub fn gains_at(&self, time: SharedTime) -> FadeGains {
        let progress = (time.since(self.from).0 as f64 / self.length.0 as f64).clamp(0.0, 1.0);
        let incoming = (progress * FRAC_PI_2).sin();
        let outgoing = (progress * FRAC_PI_2).cos();

        let peak = outgoing * self.outgoing_peak + incoming * self.incoming_peak;
        let dip = peak.max(1.0);
        FadeGains { outgoing: outgoing / dip, incoming: incoming / dip }
    }
}

impl Room {
    /// The fade that was planned as of the last event. Its handover may have passed since.
    pub fn planned_fade(&self) -> Option<Fade> {
        self.timeline.planned
    }

    /// The position at which `entry` stops being current, as far as that is planned.
    pub fn end_of(&self, entry: &Entry) -> Flicks {
        self.planned_after(entry).map_or(entry.length(), |fade| fade.handover)
    }

    /// The position at which the song after `entry` starts, as far as that is planned.
    pub fn start_after(&self, entry: &Entry) -> Flicks {
        self.planned_after(entry).map_or(Flicks::ZERO, |fade| fade.start)
    }

    fn planned_after(&self, entry: &Entry) -> Option<Fade> {
        self.timeline.planned.filter(|fade| fade.outgoing == entry.id)
    }

    /// The tail that sounds at the start of one of this room's spans.
    pub fn tail_of(&self, span: &Span) -> Option<Tail> {
        let incoming = span.entry.as_ref()?;
        let (fade, outgoing) = self.timeline.fade_from(span.from)?;

        Some(Tail {
            entry: outgoing.clone(),
            from: span.from,
            position: fade.handover,
            length: fade.length,
            outgoing_peak: amplitude(fade.outgoing_peak, outgoing.gain),
            incoming_peak: amplitude(fade.incoming_peak, incoming.gain),
        })
    }

    /// The tail that sounds at `time`.
    pub fn tail_at(&self, time: SharedTime) -> Option<Tail> {
        let tail = self.tail_of(&self.spans(time).next()?)?;
        (time < tail.from + tail.length).then_some(tail)
    }

    /// When the first fade that began after `time` ends or was cut, as of the last event.
    pub(crate) fn end_of_fade_after(&self, time: SharedTime) -> Option<SharedTime> {
        let piece =
            self.timeline.pieces().find(|piece| piece.from > time && piece.fade.is_some())?;
        let end = piece.from + piece.fade?.length;
        let span = self.spans(piece.from).next()?;
        Some(span.until.map_or(end, |until| until.min(end)))
    }

    /// The current entry and the next one at `time`, if the room's settings let them fade.
    pub(crate) fn neighbours_at(&self, time: SharedTime) -> Option<[Entry; 2]> {
        self.settings().crossfade()?;

        let view = self.view(time);
        let incoming = view.successor()?;
        Some([view.current?, incoming])
    }

    /// Whether `fade` can be the plan at `time`, which must not precede the last event.
    pub(crate) fn fits(&self, fade: Fade, time: SharedTime) -> bool {
        let Some([outgoing, incoming]) = self.neighbours_at(time) else { return false };
        let is_of_neighbours = fade.outgoing == outgoing.id && fade.incoming == incoming.id;
        let is_ahead = self.at(time).position < fade.handover;

        let is_within_songs = if fade.length == Flicks::ZERO {
            fade.handover == outgoing.length() && fade.start == Flicks::ZERO
        } else {
            fade.handover <= outgoing.length() - fade.length
                && fade.start <= incoming.length() - fade.length
        };
        is_of_neighbours && is_ahead && is_within_songs
    }

    /// Drops the plan if it does not fit the room at `at`, to which the room has advanced.
    pub(super) fn settle_fade(&mut self, at: SharedTime) {
        // The plan is taken out first, since the timeline would follow one that does not fit.
        if let Some(fade) = self.timeline.planned.take()
            && self.fits(fade, at)
        {
            self.timeline.planned = Some(fade);
        }
    }
}

/// Converts a true peak to an amplitude at `gain`. A song that clips by itself counts as full
/// scale, so that a fade begins and ends without a step in volume.
fn amplitude(peak: i32, gain: Gain) -> f64 {
    f64::from(Gain(peak.saturating_add(gain.0)).factor()).min(1.0)
}
