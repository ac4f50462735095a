//! Checks that listeners play what their room plays, without a gap, an overlap or a repeat, and at
//! exactly the position that the committed events and shared time define. It also checks that the
//! error bounds that listeners report for their clocks are correct.
//!
//! A listener is measured against what it knows: the room at its revision, and its own estimate of
//! shared time. It is not blamed for what it cannot know yet. After anything that forces its
//! playback to move, it has a moment to recover (see [`listener::Listener::disruptions`]). Once all
//! faults are healed, it must get what it needs to play (see [`waits`]).

mod clocks;
mod due;
mod listener;
mod waits;

use std::ops::RangeInclusive;

use crate::history::{History, Phase, Sound};

use super::replay::Replay;
use super::sound::millis;
use super::verdict::{Findings, Verdict};
use due::Rooms;
use listener::{Listener, Piece, Sample};

/// The limits on what listeners play.
#[derive(Clone, Copy, Debug)]
pub struct Bounds {
    /// How far playback may be from its expected position by the listener's own clock, in ns.
    pub phase_ns: i64,
    /// How much time may be lost or added at the boundary between two songs, in ns.
    pub seam_ns: i64,
    /// The tolerance for the error of one clock reading, in ns.
    pub slack_ns: i64,
    /// How long a listener may lack its room, the time or its song once all faults are healed, in
    /// ns.
    pub waits_ns: i64,
}

impl Default for Bounds {
    fn default() -> Self {
        Self { phase_ns: 1_000_000, seam_ns: 300_000, slack_ns: 20_000, waits_ns: 10_000_000_000 }
    }
}

/// The longest time for which the resampler mixes two songs at their boundary (the seam).
const SEAM_BLUR_NS: i64 = 12_000_000;
/// Because of fades, a song may begin or end this far from its expected time.
const EDGE_NS: i64 = 25_000_000;
/// A smaller jump within a song is no discontinuity. This is less than half a frame at 48 kHz.
const JUMP_NS_MAX: i64 = 10_000;
/// How many bytes of a track id a finding shows.
const SHORT_ID_BYTES: usize = 4;

/// Checks a history. `replay` must be the replay of the same history.
pub fn check(history: &History, replay: &Replay<'_>, bounds: &Bounds) -> Verdict {
    let mut findings = Findings::default();
    let leaders = clocks::Leaders::of(history, replay);
    let mut rooms = Rooms::new(replay);
    let listeners = Listener::all(history);

    let is_music = |piece: &Piece<'_>| matches!(piece.sound, Sound::Song { .. });
    if !listeners.is_empty()
        && !listeners.iter().any(|listener| listener.pieces.iter().any(is_music))
    {
        findings.inconclusive("no listener heard any music");
    }

    for listener in listeners {
        let disruptions = listener.disruptions(&mut rooms);
        check_gapless(&listener, &disruptions, &mut rooms, bounds, &mut findings);
        check_in_phase(&listener, &disruptions, &mut rooms, bounds, &mut findings);
        clocks::check_no_steps(&listener, &mut findings);
        clocks::check_error_bound(&listener, &leaders, bounds, &mut findings);
        if let Some((_, healed_ns)) = history.phase(Phase::Healed) {
            waits::check(&listener, healed_ns, &mut rooms, bounds, &mut findings);
        }
    }

    if let Some(why) = replay.open() {
        findings.inconclusive(why);
    }
    findings.verdict("nobody listened")
}

/// Counts, over all listeners, the leader changes through which a listener kept playing while
/// nothing else disrupted it.
pub fn played_through(history: &History, replay: &Replay<'_>) -> u64 {
    let leaders = clocks::Leaders::of(history, replay);
    let mut rooms = Rooms::new(replay);

    let mut count = 0;
    for listener in Listener::all(history) {
        let disruptions = listener.disruptions(&mut rooms);
        let is_undisrupted = |at_ns: i64| !disruptions.iter().any(|span| span.contains(&at_ns));
        let plays = |at_ns: i64| {
            matches!(listener.heard_at(at_ns).map(|piece| &piece.sound), Some(Sound::Song { .. }))
        };
        count +=
            leaders.changes().filter(|&at_ns| is_undisrupted(at_ns) && plays(at_ns)).count() as u64;
    }
    count
}

/// Checks that no audio is missing, repeated or foreign: each piece of a song is followed by its
/// continuation, by the next song, or by an expected silence.
fn check_gapless(
    listener: &Listener<'_>,
    disruptions: &[RangeInclusive<i64>],
    rooms: &mut Rooms<'_>,
    bounds: &Bounds,
    findings: &mut Findings,
) {
    let is_disrupted = |from_ns: i64, until_ns: i64| {
        disruptions.iter().any(|span| from_ns <= *span.end() && *span.start() <= until_ns)
    };

    let pieces = &listener.pieces;
    let mut at = 0;
    while let Some(before) = pieces.get(at) {
        at += 1;
        let Sound::Song { track, until_ns: ended_at_ns, .. } = &before.sound else { continue };
        findings.count_check();

        // Finds the next piece that is a song or silence.
        let mut following = at;
        while pieces.get(following).is_some_and(|piece| matches!(piece.sound, Sound::Other)) {
            following += 1;
        }
        let Some(after) = pieces.get(following) else { continue };
        if following == at && is_continuation(before, after) {
            continue;
        }

        let ends_ns = before.until_ns;
        let begins_ns = after.from_ns;
        if is_disrupted(ends_ns, begins_ns) {
            continue;
        }

        let due = listener.due_at(ends_ns - EDGE_NS, rooms);
        let next = listener.due_at(begins_ns + EDGE_NS, rooms);
        let (Some(due), Some(next)) = (due, next) else { continue };
        let left_ns = due.length_ns - ended_at_ns;
        let is_over = next.origin_ns != due.origin_ns || next.entry != due.entry;
        let is_expected = match &after.sound {
            Sound::Song { from_ns: begun_at_ns, .. } => {
                let blur_ns = begins_ns - ends_ns;
                is_over
                    && left_ns.max(*begun_at_ns) <= SEAM_BLUR_NS
                    && (blur_ns - left_ns - begun_at_ns).abs() <= bounds.seam_ns
            }
            // Silence is expected if the queue has run out, or if the room pauses here.
            Sound::Silence | Sound::Other => !next.playing && (left_ns <= EDGE_NS || is_over),
        };

        if !is_expected {
            let what = match &after.sound {
                Sound::Song { track: other, from_ns, .. } => format!(
                    "{}: from {} of song {} to {} of song {}, {} later",
                    listener.name(),
                    millis(*ended_at_ns),
                    short_id(&track.0),
                    millis(*from_ns),
                    short_id(&other.0),
                    millis(begins_ns - ends_ns)
                ),
                _ => format!(
                    "{}: a gap of {} at {} of song {}, and {} were left to play",
                    listener.name(),
                    millis(after.until_ns - ends_ns),
                    millis(*ended_at_ns),
                    short_id(&track.0),
                    millis(left_ns)
                ),
            };
            findings.violated(what, [before.record, after.record]);
        }
    }
}

/// Whether `after` continues the song of `before` without a jump.
fn is_continuation(before: &Piece<'_>, after: &Piece<'_>) -> bool {
    match (before.sound, after.sound) {
        (Sound::Song { track: one, until_ns, .. }, Sound::Song { track: other, from_ns, .. }) => {
            one == other
                && (from_ns - until_ns).abs() < JUMP_NS_MAX
                && before.until_ns == after.from_ns
        }
        _ => false,
    }
}

/// Checks at each sample that the listener plays the expected song at the expected position.
fn check_in_phase(
    listener: &Listener<'_>,
    disruptions: &[RangeInclusive<i64>],
    rooms: &mut Rooms<'_>,
    bounds: &Bounds,
    findings: &mut Findings,
) {
    for &Sample { record, at_ns, .. } in &listener.samples {
        if disruptions.iter().any(|span| span.contains(&at_ns)) {
            continue;
        }

        let Some(due) = listener.due_at(at_ns, rooms).filter(|due| due.playing) else { continue };
        let near_edge = due.position_ns < EDGE_NS || due.length_ns - due.position_ns < EDGE_NS;
        if near_edge {
            continue;
        }
        let Some(piece) = listener.heard_at(at_ns) else { continue };

        findings.count_check();
        let heard = match &piece.sound {
            Sound::Song { track, from_ns, .. } if track.0 == due.track => {
                let off_ns = from_ns + (at_ns - piece.from_ns) - due.position_ns;
                if off_ns.abs() <= bounds.phase_ns {
                    continue;
                }
                format!("{} off", millis(off_ns))
            }
            Sound::Song { track, .. } => format!("song {}", short_id(&track.0)),
            Sound::Silence => "silence".to_owned(),
            Sound::Other => "something else".to_owned(),
        };

        findings.violated(
            format!(
                "{}: due is {} of song {}, and heard is {heard}",
                listener.name(),
                millis(due.position_ns),
                short_id(&due.track)
            ),
            [record, piece.record],
        );
    }
}

fn short_id(track: &[u8]) -> String {
    hex::encode(&track[..track.len().min(SHORT_ID_BYTES)])
}

#[cfg(test)]
mod tests;
