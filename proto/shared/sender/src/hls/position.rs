//! Follows a live playlist from one version to the next.
//!
//! A playlist that does not continue the position may be outdated, or may count differently: its
//! encoder has restarted, or it is a backup. Neither its numbers nor its links tell these apart.
//! But only one with new sound advances, so it is watched, and followed once it does.

use std::collections::VecDeque;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::time::Duration;

use super::playlist::{Media, Segment};

/// Playback starts this many segments before the end (RFC 8216, 6.3.3).
const BACKLOG_SEGMENTS: u32 = 3;
/// With short segments, this still fills the sender's lead.
const BACKLOG_MIN: Duration = Duration::from_secs(8);
/// Outages may add this much to twice the first backlog, before playback returns to the present.
const LAG_ALLOWANCE: Duration = Duration::from_secs(10);
/// A cache may serve a playlist that is this many segments out of date.
const CACHE_LAG_SEGMENTS: u64 = 16;
/// A server must add a segment within 1.5 target durations (RFC 8216, 6.2.1). Caches may add this.
const STALL_ALLOWANCE: Duration = Duration::from_secs(3);
const STALL_MIN: Duration = Duration::from_secs(8);
/// This covers an outdated playlist, and the backlog before its end.
const FINGERPRINTS_MAX: usize = 64;

/// How far a station has been fetched. It outlasts connections, so that a station that has stopped
/// does not repeat its last segments.
#[derive(Clone, Debug, Default)]
pub struct Position {
    next_sequence: Option<u64>,
    numbering: Numbering,
    watched: Option<Watched>,
    /// Hashes of the latest segments' numbers and sound.
    fingerprints: VecDeque<u64>,
}

/// Whether a playlist's sequence numbers mean the same as those of the last segment's playlist.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Numbering {
    /// It may be played at once from where the position is.
    #[default]
    Same,
    /// Higher numbers may be sound that has been played, so it must advance first.
    Unknown,
}

/// A playlist that is not followed yet.
#[derive(Clone, Copy, Debug)]
struct Watched {
    /// The highest sequence number that it has had.
    newest: u64,
    /// How often that has risen.
    advances: u32,
}

impl Position {
    /// Prepares for the playlist of a new connection.
    pub fn reconnect(&mut self, numbering: Numbering) {
        self.numbering = numbering;
        self.watched = None;
    }

    /// Returns the next segment and moves past it, or `None` if the playlist has nothing new. The
    /// first segment, and one after a jump or a gap, is marked as a discontinuity.
    pub fn advance(&mut self, media: &Media) -> Option<Segment> {
        let unplayed = &media.segments[self.index_in(media)?..];
        let mut segment = unplayed.iter().find(|segment| !segment.is_gap)?.clone();
        if self.next_sequence != Some(segment.sequence) {
            segment.is_discontinuity = true;
        }

        self.next_sequence = Some(segment.sequence + 1);
        self.numbering = Numbering::Same;
        self.watched = None;
        Some(segment)
    }

    /// How long [`Self::advance`] may have returned nothing before the playlist counts as stopped.
    pub fn patience(&self, media: &Media) -> Duration {
        let stall = (media.longest_segment() * 3 / 2 + STALL_ALLOWANCE).max(STALL_MIN);
        match self.watched {
            Some(watched) if watched.advances > 0 => stall * 2,
            _ => stall,
        }
    }

    /// Records a segment's sound, and returns whether it is new. A cache that lags behind advances
    /// like a restarted encoder, and only its sound shows that it has been played.
    pub fn record(&mut self, sequence: u64, frames: &[u8]) -> bool {
        let mut hasher = DefaultHasher::new();
        (sequence, frames).hash(&mut hasher);
        let fingerprint = hasher.finish();
        if self.fingerprints.contains(&fingerprint) {
            return false;
        }

        if self.fingerprints.len() == FINGERPRINTS_MAX {
            self.fingerprints.pop_front();
        }
        self.fingerprints.push_back(fingerprint);
        true
    }

    fn index_in(&mut self, media: &Media) -> Option<usize> {
        let first = media.segments.first()?;
        let last = media.segments.last()?;
        let backlog = (media.longest_segment() * BACKLOG_SEGMENTS).max(BACKLOG_MIN);
        let start = index_before_end(media, backlog);
        let Some(next) = self.next_sequence else { return Some(start) };

        let behind = next.saturating_sub(last.sequence + 1);
        if behind > 0 {
            // What may be a cache gets more time to catch up.
            let needed = if behind <= CACHE_LAG_SEGMENTS { 2 } else { 1 };
            return (self.watch(last.sequence) >= needed).then_some(start);
        }
        if self.numbering == Numbering::Unknown && self.watch(last.sequence) == 0 {
            return None;
        }

        let oldest_allowed = index_before_end(media, backlog * 2 + LAG_ALLOWANCE);
        match next.checked_sub(first.sequence) {
            Some(index) if index as usize >= oldest_allowed => Some(index as usize),
            _ => Some(start),
        }
    }

    /// Notes where a playlist ends, and returns how often it has advanced.
    fn watch(&mut self, newest: u64) -> u32 {
        let watched = match self.watched {
            Some(known) if known.newest.abs_diff(newest) > CACHE_LAG_SEGMENTS => {
                Watched { newest, advances: 0 }
            }
            Some(known) if newest > known.newest => {
                Watched { newest, advances: known.advances + 1 }
            }
            Some(known) => known,
            None => Watched { newest, advances: 0 },
        };
        self.watched = Some(watched);
        watched.advances
    }
}

/// The index of the last segment that starts at least `span` before the end, or else 0.
fn index_before_end(media: &Media, span: Duration) -> usize {
    let mut covered = Duration::ZERO;
    for (index, segment) in media.segments.iter().enumerate().rev() {
        covered += segment.duration;
        if covered >= span {
            return index;
        }
    }
    0
}

#[cfg(test)]
pub(crate) mod tests {
    use std::ops::Range;

    use super::*;
    use crate::hls::playlist::{Playlist, parse};

    pub(crate) fn window(sequences: Range<u64>, segment_secs: f64) -> Media {
        let mut text = format!("#EXTM3U\n#EXT-X-MEDIA-SEQUENCE:{}\n", sequences.start);
        let token = sequences.end;
        for sequence in sequences {
            text += &format!("#EXTINF:{segment_secs},\n{sequence}.ts?token={token}\n");
        }
        match parse(text.as_bytes()) {
            Ok(Playlist::Media(media)) => media,
            other => panic!("{other:?}"),
        }
    }

    /// The numbers of all new segments, with `|` before a discontinuity.
    fn fetched(position: &mut Position, sequences: Range<u64>) -> String {
        let media = window(sequences, 6.0);
        let mut numbers = Vec::new();
        while let Some(segment) = position.advance(&media) {
            let mark = if segment.is_discontinuity { "|" } else { "" };
            numbers.push(format!("{mark}{}", segment.sequence));
        }
        numbers.join(" ")
    }

    #[test]
    fn each_segment_is_fetched_once_from_three_before_the_end() {
        let mut position = Position::default();
        assert_eq!(fetched(&mut position, 0..0), "");
        assert_eq!(fetched(&mut position, 10..20), "|17 18 19");
        assert_eq!(fetched(&mut position, 10..20), "");
        assert_eq!(fetched(&mut position, 12..22), "20 21");
        assert_eq!(fetched(&mut position, 10..20), "", "a cache serves an outdated playlist");
        assert_eq!(fetched(&mut position, 13..23), "22");
    }

    #[test]
    fn it_returns_to_the_present_after_an_outage_or_a_restart() {
        let mut position = Position::default();
        assert_eq!(fetched(&mut position, 10..12), "|10 11");
        assert_eq!(fetched(&mut position, 20..25), "|22 23 24");
        assert_eq!(fetched(&mut position, 0..100), "|97 98 99", "a long window adds no delay");
        assert_eq!(fetched(&mut position, 0..1), "", "it may be outdated");
        assert_eq!(fetched(&mut position, 0..2), "|0 1");
    }

    #[test]
    fn a_restart_that_looks_like_a_cache_is_followed_when_it_keeps_advancing() {
        let mut position = Position::default();
        assert_eq!(fetched(&mut position, 0..9), "|6 7 8");
        let patience = position.patience(&window(0..9, 6.0));

        assert_eq!(fetched(&mut position, 0..1), "");
        assert_eq!(fetched(&mut position, 0..2), "");
        assert!(position.patience(&window(0..2, 6.0)) > patience);
        assert_eq!(fetched(&mut position, 0..3), "|0 1 2");
    }

    #[test]
    fn outdated_versions_of_a_stopped_playlist_are_never_played() {
        let mut position = Position::default();
        assert_eq!(fetched(&mut position, 90..100), "|97 98 99");
        for end in [98, 100, 99, 98, 99, 50, 100, 50, 99, 100] {
            assert_eq!(fetched(&mut position, end - 10..end), "", "{end}");
        }
    }

    #[test]
    fn another_playlist_is_played_only_if_it_advances() {
        for (end, expected) in [(50, "|48 49 50"), (102, "100 101 102"), (500, "|498 499 500")] {
            let mut position = Position::default();
            assert_eq!(fetched(&mut position, 90..100), "|97 98 99");

            position.reconnect(Numbering::Unknown);
            assert_eq!(fetched(&mut position, end - 10..end), "");
            assert_eq!(fetched(&mut position, end - 10..end), "");
            assert_eq!(fetched(&mut position, end - 9..end + 1), expected);
        }
    }

    #[test]
    fn only_the_same_sound_under_the_same_number_is_a_repeat() {
        let mut position = Position::default();
        assert!(position.record(7, b"tide"));
        assert!(position.record(8, b"tide"));
        assert!(position.record(7, b"blue"));
        assert!(!position.record(7, b"tide"));
    }
}
