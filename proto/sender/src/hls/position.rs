//! Follows a live playlist from one version to the next.

use std::collections::VecDeque;
use std::time::Duration;

use super::playlist::{Media, Segment};

/// Playback starts this many segments before the end (RFC 8216, 6.3.3).
const BACKLOG_SEGMENTS: u32 = 3;
/// With short segments, this still fills the sender's lead.
const BACKLOG_MIN: Duration = Duration::from_secs(8);
/// Outages may add this much to twice the first backlog, before playback returns to the present.
const LAG_ALLOWANCE: Duration = Duration::from_secs(10);
/// A cache may serve a playlist that is this many segments out of date.
const RECENT_SEGMENTS: usize = 16;

/// How far a station has been fetched. It outlasts connections, so that a station that has stopped
/// does not repeat its last segments.
#[derive(Clone, Debug, Default)]
pub struct Position {
    next_sequence: Option<u64>,
    /// The paths of the latest segments, which tell an outdated playlist from a restarted one.
    recent: VecDeque<String>,
}

impl Position {
    /// Returns the next segment and moves past it, or `None` if the playlist has nothing new. The
    /// first segment, and one after a jump or a gap, is marked as a discontinuity.
    pub fn advance(&mut self, media: &Media) -> Option<Segment> {
        let unplayed = &media.segments[self.index_in(media)?..];
        let mut segment = unplayed.iter().find(|segment| !segment.is_gap)?.clone();
        if self.next_sequence != Some(segment.sequence) {
            segment.is_discontinuity = true;
        }

        self.next_sequence = Some(segment.sequence + 1);
        if self.recent.len() == RECENT_SEGMENTS {
            self.recent.pop_front();
        }
        self.recent.push_back(path(&segment).to_owned());
        Some(segment)
    }

    fn index_in(&self, media: &Media) -> Option<usize> {
        let first = media.segments.first()?;
        let last = media.segments.last()?;
        let backlog = (media.longest_segment() * BACKLOG_SEGMENTS).max(BACKLOG_MIN);
        let start = index_before_end(media, backlog);
        let Some(next) = self.next_sequence else { return Some(start) };

        if next > last.sequence {
            let is_known = self.recent.iter().any(|recent| recent == path(last));
            let has_restarted = next > last.sequence + 1 && !is_known;
            return has_restarted.then_some(start);
        }

        let oldest_allowed = index_before_end(media, backlog * 2 + LAG_ALLOWANCE);
        match next.checked_sub(first.sequence) {
            Some(index) if index as usize >= oldest_allowed => Some(index as usize),
            _ => Some(start),
        }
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

/// A segment's link without its query, which may hold a token that changes with each reload.
fn path(segment: &Segment) -> &str {
    segment.resource.link.split('?').next().unwrap_or_default()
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
        assert_eq!(fetched(&mut position, 0..2), "|0 1");
    }
}
