//! Reads a column of dates. A spreadsheet saves them in the order of its region, so one date such
//! as 01/02/2024 is ambiguous, but others of its column may show which number is the month.

use jam_files::table::unix_secs;

const MONTHS: u8 = 12;
const YEAR_DIGITS: usize = 4;

/// What the dates of a column show about their order.
pub(crate) struct DateColumn {
    has_day_first: bool,
    has_month_first: bool,
}

/// A date that ends with its year.
struct RegionalDate<'a> {
    first: u8,
    second: u8,
    year: &'a str,
    time: &'a str,
}

impl DateColumn {
    pub(crate) fn of<'a>(cells: impl Iterator<Item = &'a str>) -> Self {
        let mut column = Self { has_day_first: false, has_month_first: false };
        for date in cells.filter_map(RegionalDate::parse) {
            column.has_day_first |= date.first > MONTHS;
            column.has_month_first |= date.second > MONTHS;
        }
        column
    }

    /// Returns `None` if the cell is no date, or if the column leaves it ambiguous.
    pub(crate) fn unix_secs(&self, cell: &str) -> Option<i64> {
        let Some(RegionalDate { first, second, year, time }) = RegionalDate::parse(cell) else {
            return unix_secs(cell);
        };

        let (day, month) = match (self.has_day_first, self.has_month_first) {
            (true, false) => (first, second),
            (false, true) => (second, first),
            _ if first == second => (first, second),
            _ => return None,
        };
        unix_secs(&format!("{year}-{month}-{day} {time}"))
    }
}

impl<'a> RegionalDate<'a> {
    fn parse(cell: &'a str) -> Option<Self> {
        let (date, time) = cell.split_once(' ').unwrap_or((cell, ""));
        let mut parts = date.trim_end_matches(',').splitn(3, ['/', '-']);

        let first = parts.next()?.parse().ok()?;
        let second = parts.next()?.parse().ok()?;
        let year = parts.next().filter(|year| year.len() == YEAR_DIGITS)?;
        Some(Self { first, second, year, time })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn other_dates_of_a_column_show_which_number_is_the_month() {
        for (cells, expected) in [
            (["04/03/2020 05:06", "25/12/2021"], Some("2020-03-04T05:06:00Z")),
            (["3/4/2020, 5:06 PM", "12/25/2021"], Some("2020-03-04T17:06:00Z")),
            (["04-03-2020", "25-12-2021"], Some("2020-03-04T00:00:00Z")),
            (["03/03/2020", ""], Some("2020-03-03T00:00:00Z")),
            (["2020/03/04", "25/12/2021"], Some("2020-03-04T00:00:00Z")),
            (["04/03/2020", "01/02/2021"], None),
            (["04/03/20", "25/12/21"], None),
            (["25/12/2021", "12/25/2021"], None),
        ] {
            let column = DateColumn::of(cells.into_iter());
            assert_eq!(column.unix_secs(cells[0]), expected.and_then(unix_secs), "{cells:?}");
        }
    }
}
