//! Calendar months in UTC, in integer arithmetic that gives the same result on every node.

use std::fmt;

const EPOCH_YEAR: u32 = 1970;
const DAY_SECS: i64 = 24 * 3600;
/// The average length of a month in the Gregorian calendar.
const MONTH_SECS: i64 = 2_629_746;
/// The days before each month, in a year that is not a leap year.
const DAYS_BEFORE: [i64; 12] = [0, 31, 59, 90, 120, 151, 181, 212, 243, 273, 304, 334];

/// A month, counted from January 1970. It is displayed as `YYYY-MM`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Month(pub u32);

impl Month {
    /// The month that holds an instant from 1970 to 2105.
    pub fn of(unix: i64) -> Self {
        let unix = unix.clamp(0, u32::MAX.into());

        // The estimate from the average length may be too late, but never too early.
        let mut month = Self((unix / MONTH_SECS) as u32 + 1);
        while month.start_unix() > unix {
            month.0 -= 1;
        }
        month
    }

    /// Its first second.
    pub fn start_unix(self) -> i64 {
        let years = i64::from(self.0 / 12);
        let month = (self.0 % 12) as usize;
        let year = i64::from(EPOCH_YEAR) + years;

        // A year's leap day counts only once its February is over.
        let is_after_february = month >= 2;
        let last_february = if is_after_february { year } else { year - 1 };
        let leap_days_until = |year: i64| year / 4 - year / 100 + year / 400;
        let leap_days = leap_days_until(last_february) - leap_days_until(i64::from(EPOCH_YEAR) - 1);

        (years * 365 + DAYS_BEFORE[month] + leap_days) * DAY_SECS
    }
}

impl fmt::Display for Month {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "{}-{:02}", EPOCH_YEAR + self.0 / 12, self.0 % 12 + 1)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn months_begin_at_midnight_utc() {
        for (unix, before, name) in [
            (951_868_800, "2000-02", "2000-03"),
            (1_709_251_200, "2024-02", "2024-03"),
            (1_798_761_600, "2026-12", "2027-01"),
            (4_107_542_400, "2100-02", "2100-03"),
        ] {
            assert_eq!([unix - 1, unix].map(|unix| Month::of(unix).to_string()), [before, name]);
        }
        assert!((0..1_600).map(Month).all(|month| Month::of(month.start_unix()) == month));
    }
}
