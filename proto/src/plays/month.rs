//! Calendar months in UTC, in integer arithmetic that every node does alike.

use std::fmt;

const DAY_SECS: i64 = 24 * 3600;
/// A month of the Gregorian calendar lasts so long on average.
const MONTH_SECS: i64 = 2_629_746;
const DAYS_BEFORE: [i64; 12] = [0, 31, 59, 90, 120, 151, 181, 212, 243, 273, 304, 334];

/// Counted from January 1970. It reads as `YYYY-MM`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Month(pub u32);

impl Month {
    /// The month that holds an instant from 1970 to 2105.
    pub fn of(unix: i64) -> Self {
        let unix = unix.clamp(0, u32::MAX.into());
        let mut month = Self((unix / MONTH_SECS) as u32 + 1);
        while month.start_unix() > unix {
            month.0 -= 1;
        }
        month
    }

    /// Its first second.
    pub fn start_unix(self) -> i64 {
        let (years, month) = (i64::from(self.0 / 12), (self.0 % 12) as usize);
        let leap_days = |year: i64| year / 4 - year / 100 + year / 400;
        let last_february = 1969 + years + i64::from(month >= 2);
        (years * 365 + DAYS_BEFORE[month] + leap_days(last_february) - leap_days(1969)) * DAY_SECS
    }
}

impl fmt::Display for Month {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(out, "{}-{:02}", 1970 + self.0 / 12, self.0 % 12 + 1)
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
