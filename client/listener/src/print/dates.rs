//! Dates and times for people. They are local unless a zone is given.

use std::fmt;

use jiff::tz::TimeZone;
use jiff::{Timestamp, ZonedDateTime};

/// The time that a report covers, and the zone of its dates. 0 leaves an end open.
pub struct Period {
    pub from_unix: i64,
    /// The first second after it.
    pub to_unix: i64,
    pub zone: TimeZone,
}

/// `From 2026-12-01 00:00 CET to 2026-12-31 23:59 CET (Europe/Berlin)`
impl fmt::Display for Period {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let first = minute_in(self.from_unix, &self.zone);
        let last = minute_in(self.to_unix - 1, &self.zone);
        let name = self.zone.iana_name();

        match (self.from_unix, self.to_unix) {
            (0, 0) => {
                let now = Timestamp::now().to_zoned_datetime(self.zone.clone());
                let name = name.map_or_else(|| now.strftime("%Z").to_string(), str::to_owned);
                return write!(out, "All time ({name})");
            }
            (_, 0) => write!(out, "Since {first}")?,
            (0, _) => write!(out, "Until {last}")?,
            _ => write!(out, "From {first} to {last}")?,
        }

        match name {
            Some(name) if !matches!(name, "UTC" | "Etc/UTC") => write!(out, " ({name})"),
            _ => Ok(()),
        }
    }
}

/// The zone of `TZ`, or else of the system.
pub fn local() -> TimeZone {
    TimeZone::try_system().unwrap_or(TimeZone::UTC)
}

/// `2026-12-25`
pub fn day(unix: i64) -> String {
    zoned(unix, &local()).date().to_string()
}

/// `2026-12-25 18:30 CET`
pub fn minute(unix: i64) -> String {
    minute_in(unix, &local())
}

pub fn minute_in(unix: i64, zone: &TimeZone) -> String {
    zoned(unix, zone).strftime("%Y-%m-%d %H:%M %Z").to_string()
}

/// RFC 3339: `2026-12-25T17:30:00Z`, or with a zone `2026-12-25T18:30:00+01:00`.
pub fn timestamp(unix: i64, zone: Option<&TimeZone>) -> String {
    match zone {
        Some(zone) => zoned(unix, zone).strftime("%Y-%m-%dT%H:%M:%S%:z").to_string(),
        None => zoned(unix, &TimeZone::UTC).timestamp().to_string(),
    }
}

/// Clamped to the years 1970 to 9999.
pub fn zoned(unix: i64, zone: &TimeZone) -> ZonedDateTime {
    Timestamp::from_second(unix.max(0)).unwrap_or(Timestamp::MAX).to_zoned_datetime(zone.clone())
}
