//! Values of flags: volumes, sums of money and dates.

use std::ops::Range;
use std::time::{SystemTime, UNIX_EPOCH};

use jam_proto::ids::check_text;
use jam_proto::limits::USER_NAME_BYTES_MAX;
use jam_proto::plays::Month;
use jiff::tz::TimeZone;

use crate::print::dates::{local, zoned};

const DAY_SECS: i64 = 24 * 3600;
/// What a date leaves out is taken from this.
const FIRST_SECOND: &str = "0000-01-01T00:00:00";
/// Every sum of so many digits is exact in JSON.
const AMOUNT_DIGITS_MAX: usize = 13;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum VolumeChange {
    To(u32),
    By(i32),
    Muted(bool),
}

pub(super) fn volume(text: &str) -> Result<VolumeChange, String> {
    match (text, text.trim_end_matches('%').parse::<i32>()) {
        ("mute" | "unmute", _) => Ok(VolumeChange::Muted(text == "mute")),
        (_, Ok(step @ -100..=100)) if text.starts_with(['+', '-']) => Ok(VolumeChange::By(step)),
        (_, Ok(percent @ 0..=100)) => Ok(VolumeChange::To(percent.unsigned_abs())),
        _ => Err("must be from 0 to 100, a step such as +5 or -5, mute or unmute".into()),
    }
}

pub(super) fn device_name(text: &str) -> Result<String, String> {
    check_text("a device's name", USER_NAME_BYTES_MAX, text).map_err(|why| why.to_string())?;
    Ok(text.to_owned())
}

pub(super) fn cents(text: &str) -> Result<u64, String> {
    let (whole, decimals) = text.split_once(['.', ',']).unwrap_or((text, ""));
    let fits =
        (1..=AMOUNT_DIGITS_MAX).contains(&whole.len()) && whole != "+" && decimals.len() <= 2;
    format!("{whole}{decimals:0<2}").parse().ok().filter(|_| fits).ok_or_else(|| {
        format!("must be a sum such as 250 or 99.95, with at most {AMOUNT_DIGITS_MAX} digits and 2 decimals")
    })
}

pub(super) fn time_zone(text: &str) -> Result<TimeZone, String> {
    match text {
        "local" => Ok(local()),
        name => TimeZone::get(name).map_err(|_| {
            "must be `local`, or a name from this system's tzdata, such as Europe/Berlin".into()
        }),
    }
}

/// Validates a date. Its meaning depends on another flag, so [`range`] reads it later.
pub(super) fn when(text: &str) -> Result<String, String> {
    range(text, &TimeZone::UTC).map(|_| text.to_owned()).ok_or_else(|| {
        "must be a date from 1970 on, such as 2026-12-24, 2026-12 or 2026-12-24T20:00, or a time ago, such as 7d".into()
    })
}

/// The seconds of Unix time that a date stands for.
pub(super) fn range(text: &str, zone: &TimeZone) -> Option<Range<i64>> {
    when_in(text, unix(SystemTime::now()), zone)
}

fn when_in(text: &str, now: i64, zone: &TimeZone) -> Option<Range<i64>> {
    let is_relative = text == "now" || humantime::parse_duration(text).is_ok();
    if is_relative || text.ends_with('Z') || text.ends_with("+00:00") {
        return when_at(text, now);
    }
    // Each end has its own offset, since the clocks may change in between.
    let civil = when_at(text, now + i64::from(zoned(now, zone).offset().seconds()))?;
    let [start, end] = [civil.start, civil.end].map(|secs| {
        let instant = zone.to_timestamp(zoned(secs, &TimeZone::UTC).datetime());
        instant.map_or(secs, |it| it.as_second().max(0))
    });
    Some(start..end.max(start + 1))
}

fn when_at(text: &str, now: i64) -> Option<Range<i64>> {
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

fn date(text: &str) -> Option<Range<i64>> {
    let whole = format!("{text}{}", FIRST_SECOND.get(text.len()..).unwrap_or_default());
    let start = unix(humantime::parse_rfc3339_weak(&whole).ok()?);
    let after = |months: u32| Month(Month::of(start).0 + months).start_unix().max(start + 1);
    match text.len() {
        4 => Some(start..after(12)),
        7 => Some(start..after(1)),
        10 => Some(start..start + DAY_SECS),
        16 | 19.. => Some(start..start + 1),
        _ => None,
    }
}

fn unix(time: SystemTime) -> i64 {
    time.duration_since(UNIX_EPOCH).map_or(0, |since| since.as_secs() as i64)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_date_stands_for_all_of_its_time() {
        let new_year = 1_798_761_600;
        for (text, days) in [("2026", 365), ("2026-12", 31), ("2026-12-31", 1), ("yesterday", 1)] {
            assert_eq!(when_at(text, new_year + 5), Some(new_year - days * DAY_SECS..new_year));
        }
        for text in ["2026-12-31 23:00", "2026-12-31T23:00:00Z", "1h"] {
            assert_eq!(when_at(text, new_year).map(|it| it.start), Some(new_year - 3600));
        }
        for text in
            ["", "2026-02-30", "2026-1", "24.12.2026", "2026-12-31T23:00:00+02:00", "２０２６"]
        {
            assert_eq!(when_at(text, new_year), None, "{text}");
        }
    }

    #[test]
    fn a_date_in_a_zone_follows_its_clocks() {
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
                when_in(text, utc("2027"), &zone),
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
            assert_eq!(when_in(text, utc(now), &havana), Some(day), "{text}");
        }
    }

    #[test]
    fn sums_are_exact_or_refused() {
        for sum in (0..10_000).chain([999_999_999_999_999]) {
            assert_eq!(cents(&format!("{}.{:02}", sum / 100, sum % 100)), Ok(sum));
        }
        assert_eq!(["7", "7.5", "7,50"].map(cents), [Ok(700), Ok(750), Ok(750)]);
        for text in ["", "+", "-1", "1.005", "1,000", "1e3", "NaN", "1.2.", "€5", "10000000000000"]
        {
            assert!(cents(text).is_err(), "{text}");
        }
    }
}
