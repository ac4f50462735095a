//! Dates and times for people. They are local unless a zone is given.

use jiff::tz::TimeZone;
use jiff::{Timestamp, Zoned};

/// The zone of `TZ`, or else of the system.
pub(crate) fn local() -> TimeZone {
    TimeZone::try_system().unwrap_or(TimeZone::UTC)
}

/// `2026-12-25`
pub(crate) fn day(unix: i64) -> String {
    zoned(unix, &local()).date().to_string()
}

/// `2026-12-25 18:30 CET`
pub(crate) fn minute(unix: i64) -> String {
    minute_in(unix, &local())
}

pub(crate) fn minute_in(unix: i64, zone: &TimeZone) -> String {
    zoned(unix, zone).strftime("%Y-%m-%d %H:%M %Z").to_string()
}

/// RFC 3339: `2026-12-25T17:30:00Z`, or with a zone `2026-12-25T18:30:00+01:00`.
pub(crate) fn timestamp(unix: i64, zone: Option<&TimeZone>) -> String {
    match zone {
        Some(zone) => zoned(unix, zone).strftime("%Y-%m-%dT%H:%M:%S%:z").to_string(),
        None => zoned(unix, &TimeZone::UTC).timestamp().to_string(),
    }
}

/// Clamped to the years 1970 to 9999.
pub(crate) fn zoned(unix: i64, zone: &TimeZone) -> Zoned {
    Timestamp::from_second(unix.max(0)).unwrap_or(Timestamp::MAX).to_zoned(zone.clone())
}
