//! A guest's time in one room, and when it ends.

use crate::wire::log::v1 as log;

pub(super) const DAY_SECS: i64 = 24 * 3600;
/// A page that is left open never goes away, and some rooms never call a last song. This is as long
/// as the link of `jam host` lasts.
const STAY_SECS_MAX: i64 = 30 * DAY_SECS;

/// A guest's time in one room. All dates are in seconds since 1970.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Stay {
    /// When the guest last followed a valid link into the room.
    pub came_unix: i64,
    pub seen_unix: i64,
    /// When the first last song since `came_unix` was called.
    pub(super) last_song_unix: Option<i64>,
    /// The stay does not end before this.
    pub(super) kept_until_unix: i64,
    /// The stay had ended when the guest was seen in another room. Unlike the dates, this also
    /// binds the rules that have no clock.
    pub is_closed: bool,
}

impl Stay {
    pub(super) fn beginning(now_unix: i64) -> Self {
        Self { came_unix: now_unix, seen_unix: now_unix, ..Self::default() }
    }

    pub(super) fn has_ended(self, now_unix: i64) -> bool {
        let last_moment = self.last_song_unix.unwrap_or(i64::MAX).min(self.seen_unix);
        let latest_end = self.came_unix.saturating_add(STAY_SECS_MAX);
        let end = last_moment.saturating_add(DAY_SECS).min(latest_end);
        self.is_closed || now_unix >= end.max(self.kept_until_unix)
    }

    pub(super) fn to_wire(self) -> log::Stay {
        let Self { came_unix, seen_unix, last_song_unix, kept_until_unix, is_closed } = self;
        log::Stay { came_unix, seen_unix, last_song_unix, kept_until_unix, is_closed }
    }

    pub(super) fn from_wire(wire: log::Stay) -> Self {
        let log::Stay { came_unix, seen_unix, last_song_unix, kept_until_unix, is_closed } = wire;
        Self { came_unix, seen_unix, last_song_unix, kept_until_unix, is_closed }
    }
}
