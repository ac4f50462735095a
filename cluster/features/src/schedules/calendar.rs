//! When weekly times are due. The zone database is part of the program, so it is the same on every
//! machine.

use jam_engine::error::api_error::ApiError;
use jam_engine::refuse;
use jam_proto::wire::log::v1::{FireTime, StoredSchedule, StoredTime};
use jam_proto::wire::v1::WeeklyTime;
use jiff::civil::{Date, Time};
use jiff::tz::{TimeZone, TimeZoneDatabase};
use jiff::{Span, Timestamp};

/// After a longer outage, the owner is told only of the last week's misses.
const DAYS_BACK: i64 = 7;
const DAYS_AHEAD: i64 = 7;

/// A weekly time on one date.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Occurrence {
    /// The date in the time's zone, as YYYYMMDD, or [`FireTime::SNOOZE_DATE`].
    pub date: i32,
    pub due_unix: i64,
}

/// The usual spelling of a zone's name.
pub(super) fn zone_name(name: &str) -> Result<String, ApiError> {
    let name = if name.eq_ignore_ascii_case("Etc/UTC") { "UTC" } else { name };
    let known = zone(name).and_then(|zone| zone.iana_name().map(str::to_owned));
    let advice = || {
        refuse!(
            Invalid::time_zone,
            "that is not a known time zone; give a name such as Europe/Berlin or UTC"
        )
    };
    known.ok_or_else(advice)
}

/// The occurrences from a week ago to a week ahead that have neither fired nor been missed,
/// earliest first.
pub(super) fn pending(stored: &StoredTime, now_unix: i64) -> Vec<Occurrence> {
    let all = stored.time.as_ref().and_then(|time| around(time, now_unix));
    let mut all = all.unwrap_or_default();
    all.push(Occurrence { date: FireTime::SNOOZE_DATE, due_unix: stored.snoozed_until_unix });

    all.retain(|occurrence| stored.is_pending(occurrence.date, occurrence.due_unix));
    all.sort_by_key(|occurrence| occurrence.due_unix);
    all
}

/// The first of all [`pending`] occurrences of a room.
pub(super) fn earliest(
    schedule: &StoredSchedule,
    now_unix: i64,
) -> Option<(&StoredTime, Occurrence)> {
    let times = schedule.times.iter();
    let firsts = times.filter_map(|stored| Some((stored, *pending(stored, now_unix).first()?)));
    firsts.min_by_key(|(_, due)| due.due_unix)
}

/// All occurrences from a week ago to a week ahead, or `None` if the zone is unknown.
fn around(time: &WeeklyTime, now_unix: i64) -> Option<Vec<Occurrence>> {
    let zone = zone(&time.zone)?;
    let today = zone.to_datetime(Timestamp::from_second(now_unix).ok()?).date();
    let dates =
        (-DAYS_BACK..=DAYS_AHEAD).filter_map(|days| today.checked_add(Span::new().days(days)).ok());
    Some(dates.filter_map(|date| on(date, time, &zone)).collect())
}

/// The occurrence on a date, if that is one of the time's weekdays.
fn on(date: Date, time: &WeeklyTime, zone: &TimeZone) -> Option<Occurrence> {
    let weekday = u32::from(date.weekday().to_monday_one_offset().unsigned_abs());
    if !time.days.contains(&weekday) {
        return None;
    }

    let hour = i8::try_from(time.minute / 60).ok()?;
    let clock = Time::new(hour, (time.minute % 60) as i8, 0, 0).ok()?;
    // As in RFC 5545, a time that a clock change skips moves on by the length of the gap, and a
    // time that occurs twice counts the first time.
    let due = zone.to_timestamp(date.to_datetime(clock)).ok()?;
    // The date as the number YYYYMMDD.
    let date =
        i32::from(date.year()) * 10_000 + i32::from(date.month()) * 100 + i32::from(date.day());
    Some(Occurrence { date, due_unix: due.as_second() })
}

fn zone(name: &str) -> Option<TimeZone> {
    TimeZoneDatabase::bundled().get(name).ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn unix(text: &str) -> i64 {
        text.parse::<Timestamp>().expect("an instant").as_second()
    }

    fn weekly(zone: &str, day: u32, minute: u32, now: &str) -> Vec<i64> {
        let time = WeeklyTime { days: vec![day], minute, zone: zone.into(), ..Default::default() };
        let stored = StoredTime { time: Some(time), ..Default::default() };
        pending(&stored, unix(now)).iter().map(|occurrence| occurrence.due_unix).collect()
    }

    #[test]
    fn a_skipped_time_moves_on_by_the_gap() {
        let due = weekly("Europe/Berlin", 7, 150, "2027-03-28T12:00:00Z");
        let wanted = ["2027-03-21T01:30:00Z", "2027-03-28T01:30:00Z", "2027-04-04T00:30:00Z"];
        assert_eq!(due, wanted.map(unix));
    }

    #[test]
    fn a_repeated_time_is_due_only_the_first_time() {
        let due = weekly("Europe/Berlin", 7, 150, "2027-10-31T12:00:00Z");
        let wanted = ["2027-10-24T00:30:00Z", "2027-10-31T00:30:00Z", "2027-11-07T01:30:00Z"];
        assert_eq!(due, wanted.map(unix));
    }

    #[test]
    fn weekdays_are_those_of_the_time_zone() {
        let due = weekly("Asia/Tokyo", 1, 7 * 60, "2027-06-02T12:00:00Z");
        assert_eq!(due, ["2027-05-30T22:00:00Z", "2027-06-06T22:00:00Z"].map(unix));
    }

    #[test]
    fn zones_are_known_by_name() {
        assert_eq!(zone_name("europe/berlin"), Ok("Europe/Berlin".to_owned()));
        assert_eq!(zone_name("UTC"), Ok("UTC".to_owned()));
        assert_eq!(zone_name("Etc/UTC"), Ok("UTC".to_owned()));
        for wrong in ["", "Berlin", "+01:00", "Etc/Unknown"] {
            assert!(zone_name(wrong).is_err(), "{wrong}");
        }
    }
}
