//! Conversions between wire messages and the types of this crate.
//!
//! External input is parsed here, once, into types that are always valid. Each type has a
//! `from_wire` and a `to_wire`, and `from_wire(to_wire(x))` is `x`.

mod command;
mod event;
mod fade;
mod rules;

use crate::author::Author;
use crate::ids::{InvalidName, PersonId, check_user_name};
use crate::limits;
use crate::rules::InvalidSetting;
use crate::time::{Flicks, SharedTime};
use crate::wire;

/// The reason why a message is invalid.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Malformed {
    /// A required field is missing.
    #[error("{0} is missing")]
    Missing(&'static str),
    /// A name or an id is invalid.
    #[error(transparent)]
    Name(#[from] InvalidName),
    /// A setting is invalid.
    #[error(transparent)]
    Setting(#[from] InvalidSetting),
    /// A number is out of range.
    #[error("{what} must be {range}, not {got}")]
    OutOfRange {
        /// The name of the number.
        what: &'static str,
        /// The allowed range, in words.
        range: String,
        /// The actual value.
        got: i128,
    },
    /// Two parts of the message contradict each other.
    #[error("the message contradicts itself: {0}")]
    Contradiction(&'static str),
    /// The bytes are not a valid message.
    #[error("{what} can't be decoded")]
    Undecodable {
        /// The name of the message.
        what: &'static str,
        /// The decoder's error.
        source: prost::DecodeError,
    },
}

/// The greatest distance of an instant from the clock's origin: 103 years. It keeps sums of
/// instants and spans far from overflow.
pub(crate) const INSTANT_MAX: i64 = i64::MAX / 4;

/// Proposed instants stay within half of [`INSTANT_MAX`]. Later stamps and the ends of songs are
/// computed by adding to them, and the results must still be valid instants.
const PROPOSED_MAX: i64 = INSTANT_MAX / 2;

/// Clamps an instant to the range that may be proposed.
pub(crate) fn within_range(flicks: i64) -> SharedTime {
    SharedTime(flicks.clamp(-PROPOSED_MAX, PROPOSED_MAX))
}

/// Parses an instant. `what` names it in the error.
pub fn instant(what: &'static str, flicks: i64) -> Result<SharedTime, Malformed> {
    if flicks.unsigned_abs() > INSTANT_MAX.unsigned_abs() {
        let range = format!("within ±{INSTANT_MAX} flicks");
        return Err(Malformed::OutOfRange { what, range, got: flicks.into() });
    }
    Ok(SharedTime(flicks))
}

/// Parses a position in a song.
pub(crate) fn position(flicks: i64) -> Result<Flicks, Malformed> {
    if flicks < 0 {
        return Err(Malformed::OutOfRange {
            what: "a position",
            range: "0 or more".into(),
            got: flicks.into(),
        });
    }
    Ok(Flicks(flicks))
}

/// Parses the owner of a session: a person by id, or an unverified person by name.
pub fn session_user(person: &[u8], name: &str) -> Result<Author, Malformed> {
    if let Some(person) = PersonId::optional(person)? {
        return Ok(Author::new(Some(person), ""));
    }

    check_user_name(name)?;
    Ok(name.into())
}

/// Checks that a song is playable: its exact length must be above zero and within the limit.
pub fn check_length(frames: u64, sample_rate: u32) -> Result<(), Malformed> {
    if sample_rate == 0 {
        return Err(Malformed::OutOfRange {
            what: "a sample rate",
            range: "1 or more".into(),
            got: 0,
        });
    }

    let limit = u64::from(sample_rate).saturating_mul(limits::SONG_SECS_MAX);
    if frames == 0 || frames > limit || Flicks::from_frames(frames, sample_rate) <= Flicks::ZERO {
        let range = format!("1 to {limit} frames ({} hours)", limits::SONG_SECS_MAX / 3600);
        return Err(Malformed::OutOfRange { what: "a song's length", range, got: frames.into() });
    }
    Ok(())
}

/// Checks the length, the derived files and the id of a track that is being registered. Returns the
/// id.
pub fn check_track(track: &wire::v1::Track) -> Result<crate::ids::TrackId, Malformed> {
    check_length(track.frames, track.sample_rate)?;
    check_derived(&track.derived)?;
    Ok(crate::ids::TrackId::from_wire(&track.id)?)
}

/// Checks the text lengths of a track that is being registered. The node that received the song has
/// already truncated its tags.
pub fn check_tags(track: &wire::v1::Track) -> Result<(), Malformed> {
    for tag in [&track.title, &track.artist, &track.album, &track.album_artist] {
        check_count("the length of a tag", tag.len(), limits::TAG_BYTES_MAX)?;
    }
    check_count("the length of a codec's name", track.codec.len(), limits::CODEC_BYTES_MAX)
}

/// Truncates a tag to the limit, at a character boundary.
pub fn cut_tag(mut text: String) -> String {
    let mut ends = (0..=limits::TAG_BYTES_MAX.min(text.len())).rev();
    let end = ends.find(|end| text.is_char_boundary(*end)).unwrap_or(0);
    text.truncate(end);
    text
}

/// Checks that `got` is at most `max`. `what` names the count in the error.
pub(crate) fn check_count(what: &'static str, got: usize, max: usize) -> Result<(), Malformed> {
    if got <= max {
        return Ok(());
    }
    Err(Malformed::OutOfRange { what, range: format!("at most {max}"), got: got as i128 })
}

/// Checks a list of files that were derived from a track, before it is committed.
pub fn check_derived(derived: &[wire::v1::Derived]) -> Result<(), Malformed> {
    check_count("the number of things made of a track", derived.len(), limits::DERIVED_MAX)?;

    for file in derived {
        crate::ids::ContentHash::from_wire(&file.id)?;
        check_count("the length of its name", file.name.len(), limits::DERIVED_NAME_BYTES_MAX)?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_tags_are_cut_at_a_character() {
        assert_eq!(cut_tag("ä".repeat(400)).len(), limits::TAG_BYTES_MAX);
        assert_eq!(cut_tag("日".repeat(101)).len(), 300);
        assert_eq!(cut_tag("short".to_owned()), "short");
    }
}
