//! The flags that choose a period, and how their dates are read.

use std::ops::Range;
use std::time::{SystemTime, UNIX_EPOCH};

use clap::Args;
use jam_listener::print::dates::{self, local, zoned};
use jam_proto::plays::Month;
use jiff::tz::TimeZone;

const DAY_SECS: i64 = 24 * 3600;
/// The parts that a date leaves out are taken from this.
const FIRST_SECOND: &str = "0000-01-01T00:00:00";

const YEAR_LEN: usize = "2026".len();
const MONTH_LEN: usize = "2026-12".len();
const DAY_LEN: usize = "2026-12-24".len();
const MINUTE_LEN: usize = "2026-12-24T20:00".len();
const SECOND_LEN: usize = FIRST_SECOND.len();

#[derive(Args, Debug)]
pub(crate) struct PeriodArgs {
    /// The start: 2026, 2026-12, 2026-12-24, 2026-12-24T20:00, today, or a time ago such as 7d
    #[arg(long, value_name = "WHEN", value_parser = when)]
    from: Option<String>,
    /// The end, in the same forms; that day, month or year is included
    #[arg(long, value_name = "WHEN", value_parser = when)]
    to: Option<String>,
    /// Read and print dates in this zone: a name such as Europe/Berlin, or `local` [default: local,
    /// but UTC for --json, --csv, --pool and --daily-cap]
    #[arg(long, aliases = ["timezone", "tz"], value_name = "ZONE", value_parser = time_zone)]
    pub time_zone: Option<TimeZone>,
}

impl PeriodArgs {
    /// Resolves the flags to a period. Without `--time-zone`, dates are local if `is_local`, and
    /// otherwise in UTC, which gives the same result on every machine.
    pub fn read(&self, is_local: bool) -> dates::Period {
        let default = || if is_local { dates::local() } else { TimeZone::UTC };
        let zone = self.time_zone.clone().unwrap_or_else(default);

        let range = |text: &Option<String>| range(text.as_deref()?, &zone);
        let from_unix = range(&self.from).map_or(0, |from| from.start);
        let to_unix = range(&self.to).map_or(0, |to| to.end);
        dates::Period { from_unix, to_unix, zone }
    }
}

fn time_zone(text: &str) -> Result<TimeZone, String> {
    match text {
        "local" => Ok(local()),
        name => TimeZone::get(name).map_err(|_| {
            "must be `local`, or a name from this system's tzdata, such as Europe/Berlin".into()
        }),
    }
}

/// Validates a date. Its meaning depends on another flag, so [`range`] reads it later.
fn when(text: &str) -> Result<String, String> {
    range(text, &TimeZone::UTC).map(|_| text.to_owned()).ok_or_else(|| {
        "must be a date from 1970 on, such as 2026-12-24, 2026-12 or 2026-12-24T20:00, or a time ago, such as 7d".into()
    })
}

/// The seconds of Unix time that a date stands for.
fn range(text: &str, zone: &TimeZone) -> Option<Range<i64>> {
    range_in_zone(text, unix(SystemTime::now()), zone)
}

/// The range of Unix time that a date stands for in `zone`.
fn range_in_zone(text: &str, now: i64, zone: &TimeZone) -> Option<Range<i64>> {
    let is_relative = text == "now" || humantime::parse_duration(text).is_ok();
    if is_relative || text.ends_with('Z') || text.ends_with("+00:00") {
        return range_in_utc(text, now);
    }

    // The date is first read as if the local clock showed UTC. Each end is then converted with its
    // own offset, since the clocks may change in between.
    let local_now = now + i64::from(zoned(now, zone).offset().seconds());
    let civil = range_in_utc(text, local_now)?;
    let to_unix = |secs: i64| {
        let instant = zone.to_timestamp(zoned(secs, &TimeZone::UTC).datetime());
        instant.map_or(secs, |instant| instant.as_second().max(0))
    };

    let start = to_unix(civil.start);
    let end = to_unix(civil.end);
    Some(start..end.max(start + 1))
}

fn range_in_utc(text: &str, now: i64) -> Option<Range<i64>> {
    let midnight = now / DAY_SECS * DAY_SECS;
    match (text, humantime::parse_duration(text)) {
        ("now", _) => Some(now..now + 1),
        ("today", _) => Some(midnight..midnight + DAY_SECS),
        ("yesterday", _) => Some(midnight - DAY_SECS..midnight),
        (_, Ok(ago)) => {
            let then = now.saturating_sub_unsigned(ago.as_secs()).max(0);
            Some(then..then + 1)
        }
        _ => date(text.trim_end_matches("+00:00").trim_end_matches('Z')),
    }
}

/// The range that a date in UTC stands for: a whole year, month or day, or one second if it has a
/// time.
fn date(text: &str) -> Option<Range<i64>> {
    let whole = format!("{text}{}", FIRST_SECOND.get(text.len()..).unwrap_or_default());
    let start = unix(humantime::parse_rfc3339_weak(&whole).ok()?);
    let months_later = |months: u32| Month(Month::of(start).0 + months).start_unix().max(start + 1);

    // The length shows how precise the date is.
    let end = match text.len() {
        YEAR_LEN => months_later(12),
        MONTH_LEN => months_later(1),
        DAY_LEN => start + DAY_SECS,
        MINUTE_LEN | SECOND_LEN.. => start + 1,
        _ => return None,
    };
    Some(start..end)
}

fn unix(time: SystemTime) -> i64 {
    time.duration_since(UNIX_EPOCH).map_or(0, |since| since.as_secs() as i64)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_date_covers_its_whole_year_month_or_day() {
        let new_year = 1_798_761_600;
        for (text, days) in [("2026", 365), ("2026-12", 31), ("2026-12-31", 1), ("yesterday", 1)] {
            assert_eq!(
                range_in_utc(text, new_year + 5),
                Some(new_year - days * DAY_SECS..new_year)
            );
        }
        for text in ["2026-12-31 23:00", "2026-12-31T23:00:00Z", "1h"] {
            assert_eq!(range_in_utc(text, new_year).map(|it| it.start), Some(new_year - 3600));
        }
        for text in
            ["", "2026-02-30", "2026-1", "24.12.2026", "2026-12-31T23:00:00+02:00", "２０２６"]
        {
            assert_eq!(range_in_utc(text, new_year), None, "{text}");
        }
    }

    #[test]
    fn a_date_in_a_zone_follows_daylight_saving_time() {
        let zone = TimeZone::posix("PST8PDT,M3.2.0,M11.1.0").expect("a zone");
        let utc = |text| date(text).expect("a date").start;
        for (text, from, secs) in [
            ("today", "2026-12-31T08:00", DAY_SECS),
            ("2026-03-08", "2026-03-08T08:00", 23 * 3600),
            ("2026-11-01", "2026-11-01T07:00", 25 * 3600),
            ("2026-07-01T20:00", "2026-07-02T03:00", 1),
            ("2026-07-01T20:00Z", "2026-07-01T20:00", 1),
            ("1h", "2026-12-31T23:00", 1),
        ] {
            assert_eq!(
                range_in_zone(text, utc("2027"), &zone),
                Some(utc(from)..utc(from) + secs),
                "{text}"
            );
        }
    }

    #[test]
    fn a_day_is_whole_where_the_clocks_change_at_midnight() {
        let havana = TimeZone::posix("CST5CDT,M3.2.0/0,M11.1.0/1").expect("a zone");
        let utc = |text| date(text).expect("a date").start;
        for (text, now, from, hours) in [
            ("2026-03-08", "2027", "2026-03-08T05:00", 23),
            ("2026-11-01", "2027", "2026-11-01T04:00", 25),
            ("today", "2026-11-02T04:30", "2026-11-01T04:00", 25),
            ("yesterday", "2026-03-09T04:30", "2026-03-08T05:00", 23),
        ] {
            let day = utc(from)..utc(from) + hours * 3600;
            assert_eq!(range_in_zone(text, utc(now), &havana), Some(day), "{text}");
        }
    }
}
