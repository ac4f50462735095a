//! Dates as publishers write them. RFC 2822 and RFC 3339 are only two of the forms, so the parts
//! are recognized in any order.

use chrono::{DateTime, NaiveDate, TimeDelta, Utc};

const BYTES_MAX: usize = 128;
const MONTHS: [&str; 12] =
    ["jan", "feb", "mar", "apr", "may", "jun", "jul", "aug", "sep", "oct", "nov", "dec"];
/// The zones of RFC 2822, with their hours west of UTC. Other names are ambiguous, and count as
/// UTC.
const ZONES: [(&str, i64); 8] = [
    ("est", 5),
    ("edt", 4),
    ("cst", 6),
    ("cdt", 5),
    ("mst", 7),
    ("mdt", 6),
    ("pst", 8),
    ("pdt", 7),
];

/// Parses a date. A missing time is midnight. Returns `None` if the text is not a date, or an
/// ambiguous one such as 03/05/2024.
pub(crate) fn parse(text: &str) -> Option<DateTime<Utc>> {
    let text = crate::text::cut(text.trim(), BYTES_MAX).to_lowercase();
    let text = text.split('(').next()?;
    if let Ok(unix @ 1_000_000_000..4_000_000_000) = text.parse() {
        return DateTime::from_timestamp(unix, 0);
    }
    let Some(colon) = text.find(':') else {
        return Some(day(text)?.and_hms_opt(0, 0, 0)?.and_utc());
    };

    let before = text[..colon].trim_end_matches(|c: char| c.is_ascii_digit());
    let rest = &text[before.len()..];
    let after = rest.trim_start_matches(|c: char| c.is_ascii_digit() || c == ':' || c == '.');
    let mut clock = numbers(&rest[..rest.len() - after.len()]);
    let mut part = || i64::from(clock.next().unwrap_or(0));
    let mut hour = part();
    let minute = part();
    let second = part();
    // The hour 24 and a leap second are accepted.
    if hour > 24 || minute > 59 || second > 60 {
        return None;
    }

    match words(&after.replace('.', "")).next() {
        Some("am") if hour == 12 => hour = 0,
        Some("pm") if hour < 12 => hour += 12,
        _ => {}
    }

    // The output of `date` has the year last.
    let day = day(before).or_else(|| day(&format!("{before} {}", numbers(after).last()?)))?;
    let since_midnight = TimeDelta::seconds(hour * 3600 + minute * 60 + second - east_secs(after));
    Some(day.and_hms_opt(0, 0, 0)?.and_utc() + since_midnight)
}

/// Parses a date whose month is a name or a number. A date such as 03/04/2020, in which day and
/// month could be swapped, is refused. With dots, the day comes first.
fn day(text: &str) -> Option<NaiveDate> {
    let month_of = |word: &str| MONTHS.iter().zip(1..).find(|(name, _)| word.starts_with(**name));
    // The month is the last word, since a weekday comes first, and `mar` is Tuesday in several
    // languages.
    let named = words(text).filter(|word| word.len() > 2 && !is_zone(word)).last();
    let parts: Vec<u32> = numbers(text).collect();
    let (year, month, day) = match (named.and_then(month_of), &parts[..]) {
        (Some((_, month)), &[year @ 1000..3000, day, ..] | &[day, year, ..]) => (year, month, day),
        (None, &[year @ 1000..3000, month, day]) => (year, month, day),
        (None, &[day, month, year @ 1000..3000])
            if day > 12 || day == month || text.contains('.') =>
        {
            (year, month, day)
        }
        (None, &[month, day @ 13..32, year @ 1000..3000]) => (year, month, day),
        _ => return None,
    };

    // A year of two digits is between 1950 and 2049.
    let century = match year {
        0..50 => 2000,
        50..100 => 1900,
        1000..3000 => 0,
        _ => return None,
    };
    NaiveDate::from_ymd_opt(century + year as i32, month, day)
}

fn is_zone(word: &str) -> bool {
    ["gmt", "utc"].contains(&word) || ZONES.iter().any(|zone| zone.0 == word)
}

/// A time zone's offset east of UTC, from its name or its signed digits.
fn east_secs(zone: &str) -> i64 {
    let Some(sign) = zone.find(['+', '-']) else {
        let named = ZONES.iter().find(|(name, _)| words(zone).any(|word| word == *name));
        return named.map_or(0, |(_, west)| -west * 3600);
    };

    let digits = zone[sign + 1..].chars().filter(|c| *c != ':');
    let digits: String = digits.take_while(char::is_ascii_digit).take(4).collect();
    let value = digits.parse::<i64>().unwrap_or(0);
    let minutes = if digits.len() > 2 { value / 100 * 60 + value % 100 } else { value * 60 };
    if zone[sign..].starts_with('-') { -minutes * 60 } else { minutes * 60 }
}

fn numbers(text: &str) -> impl Iterator<Item = u32> {
    text.split(|c: char| !c.is_ascii_digit()).filter_map(|digits| digits.parse().ok())
}

fn words(text: &str) -> impl Iterator<Item = &str> {
    text.split(|c: char| !c.is_alphabetic()).filter(|word| !word.is_empty())
}
