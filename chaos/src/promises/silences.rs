//! Checks that each second in which a listener was silent has a reason.
//!
//! Reasons come only from the nodes' state and from the link. The listener's own report can only
//! count against it: nothing excuses silence while it holds a song that is due.

#[cfg(test)]
mod tests;

use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

use anyhow::{Result, ensure};
use jam_media::SEGMENT_SECS_MAX;

/// Silence without a reason must be shorter than this.
const SILENCE_MAX: Duration = Duration::from_secs(1);
/// The time that a player gets to notice a change. It has to measure the link, repeat a question or
/// end a backoff, and each of these takes up to 3 s.
const REACTION: Duration = Duration::from_secs(6);
/// After that, the link must have had the time for so many segments. One may be under way in vain,
/// and the next may end just as it arrives.
const SEGMENTS: f64 = 3.0;
/// A link carries a song if it has this many times the bitrate, since two songs play in a fade.
const HEADROOM: f64 = 2.0;

/// What was observed since the previous moment.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Moment {
    /// The time since the listener was started.
    pub at: Duration,
    /// Whether its device has played any sound.
    pub has_sounded: bool,
    /// Whether it has the next second of a song that it knows to be due.
    pub holds_due_sound: bool,
    pub due: Due,
    /// The speed of its link, which is 0 while that is down.
    pub link_bytes_per_s: f64,
    /// An event after which a player has to start anew.
    pub disturbance: Option<Reason>,
}

/// What the room plays, according to the nodes.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Due {
    Paused,
    Nothing,
    Song { original_bytes_per_s: f64, rendition: Option<Rendition> },
}

/// The smallest rendition of a song.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Rendition {
    pub bytes_per_s: f64,
    /// Since when it exists.
    pub since: Duration,
}

/// Why a listener may be silent. All but the first two also hold for a while after their end.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Reason {
    Paused,
    EmptyQueue,
    Joined,
    /// A command has changed what is due.
    Command,
    NoRendition,
    /// The link can't carry even the smallest rendition.
    LinkTooSlow,
    LinkSlowed,
    LinkFailed,
}

/// For how long a listener was silent, by reason. `None` stands for gaps below a second.
#[derive(Debug, Default)]
pub(crate) struct Silences(BTreeMap<Option<Reason>, Duration>);

impl fmt::Display for Silences {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let total: Duration = self.0.values().sum();
        write!(out, "silent for {:.1} s", total.as_secs_f64())?;
        for (reason, length) in &self.0 {
            let secs = length.as_secs_f64();
            match reason {
                Some(reason) => write!(out, ", {reason:?} {secs:.1}")?,
                None => write!(out, ", short gaps {secs:.1}")?,
            }
        }
        Ok(())
    }
}

/// Checks the moments of one listener, which must be in order and much less than a second apart.
pub(crate) fn check(moments: &[Moment]) -> Result<Silences> {
    let mut silences = Silences::default();
    let mut withheld = Duration::ZERO;
    let mut unexplained = Duration::ZERO;

    for (index, moment) in moments.iter().enumerate().skip(1) {
        if moment.has_sounded {
            withheld = Duration::ZERO;
            unexplained = Duration::ZERO;
            continue;
        }

        let length = moment.at - moments[index - 1].at;
        withheld = if moment.holds_due_sound { withheld + length } else { Duration::ZERO };
        ensure!(withheld < SILENCE_MAX, "a silent second with the song at hand: {moment:?}");

        let reason = reason_for(moment, &moments[..index]);
        unexplained = if reason.is_none() { unexplained + length } else { Duration::ZERO };
        ensure!(unexplained < SILENCE_MAX, "a silent second without a reason: {moment:?}");
        *silences.0.entry(reason).or_default() += length;
    }
    Ok(silences)
}

/// Searches backwards for the last obstacle to the song that is due at `silent`. There is no reason
/// if the time since then was enough to react, and to fetch the song at its smallest.
fn reason_for(silent: &Moment, before: &[Moment]) -> Option<Reason> {
    let (original_bytes_per_s, rendition) = match silent.due {
        Due::Paused => return Some(Reason::Paused),
        Due::Nothing => return Some(Reason::EmptyQueue),
        Due::Song { original_bytes_per_s, rendition } => (original_bytes_per_s, rendition),
    };
    let bytes_per_s = rendition.map_or(original_bytes_per_s, |rendition| rendition.bytes_per_s);

    let mut bytes_left = SEGMENTS * f64::from(SEGMENT_SECS_MAX) * bytes_per_s;
    let mut reaction_left = REACTION;
    let mut later = silent;
    for earlier in before.iter().rev() {
        if let Some(reason) = obstacle(earlier, later, bytes_per_s, rendition) {
            return Some(reason);
        }

        let length = later.at - earlier.at;
        if bytes_left > 0.0 {
            bytes_left -= later.link_bytes_per_s * length.as_secs_f64();
        } else if reaction_left > length {
            reaction_left -= length;
        } else {
            return None;
        }
        later = earlier;
    }
    Some(Reason::Joined)
}

/// What has kept a song of at least `bytes_per_s` from a player between two moments.
fn obstacle(
    earlier: &Moment,
    later: &Moment,
    bytes_per_s: f64,
    rendition: Option<Rendition>,
) -> Option<Reason> {
    let link = later.link_bytes_per_s;
    if later.disturbance.is_some() {
        later.disturbance
    } else if link <= 0.0 {
        Some(Reason::LinkFailed)
    } else if link < HEADROOM * bytes_per_s {
        Some(if rendition.is_some() { Reason::LinkTooSlow } else { Reason::NoRendition })
    } else if link < earlier.link_bytes_per_s {
        Some(Reason::LinkSlowed)
    } else if rendition.is_some_and(|rendition| rendition.since > earlier.at) {
        Some(Reason::NoRendition)
    } else {
        None
    }
}
