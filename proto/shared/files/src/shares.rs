//! Who holds which share of a recording, as CSV with the columns ISRC, Holder and Share.
//!
//! Columns are found by their headings, as in [`crate::table`]. Money depends on every row, so one
//! that is unclear is an error.

#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use csv::StringRecord;
use unicode_normalization::UnicodeNormalization;

use crate::table::{DELIMITERS, HEADER_ROWS_MAX, rows, text_of};

/// One percent, in the unit of [`Share::parts`].
const PERCENT: u64 = 1_000_000;
const WHOLE: u64 = 100 * PERCENT;
/// How far rounded shares may be from the whole.
const ROUNDING: u64 = PERCENT / 10;
/// The same for equal shares, such as three of 33 %, whose meaning is clear.
const EQUAL_ROUNDING: u64 = PERCENT;
const ISRC_LENGTH: usize = 12;
/// An error quotes at most this much of a cell.
const QUOTED_CHARS_MAX: usize = 40;

// Headings in lower case and without punctuation, the most specific first.
const ISRC: &[&str] = &["isrc", "isrccode", "trackisrc", "recordingisrc"];
const HOLDER: &[&str] = &[
    "holder",
    "rightsholder",
    "rightholder",
    "holdername",
    "payee",
    "payeename",
    "recipient",
    "owner",
];
const SHARE: &[&str] = &["share", "shares", "sharepercent", "percent", "percentage", "split", "%"];

/// The holders of each recording, by its [`isrc`].
pub type Shares = BTreeMap<String, Vec<Share>>;

/// One holder's part of a recording.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Share {
    /// As written, with single spaces. A recording may name one holder twice.
    pub holder: String,
    /// Above 0. It has a meaning only in relation to the recording's other shares.
    pub parts: u64,
}

/// Why a text is not a table of shares. Rows count from 1, without empty lines.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SharesError {
    /// No row has all three headings.
    #[error(
        "it has no header row with the columns ISRC, Holder and Share; save it as CSV with those"
    )]
    NoHeader,
    /// There is nothing below the header.
    #[error("it has no shares; add rows such as DEA120600001,Blue Records,100")]
    Empty,
    /// A row cannot be read.
    #[error("row {row}: {why}")]
    Row {
        /// Its number.
        row: usize,
        /// What is wrong, and what to do.
        why: String,
    },
    /// The shares of a recording are not the whole.
    #[error("the shares of {isrc} add up to {sum}; correct them so that they add up to {whole}")]
    Sum {
        /// The recording.
        isrc: String,
        /// As a decimal number.
        sum: String,
        /// 100, or 1 in a file of fractions.
        whole: u64,
    },
}

struct Columns {
    isrc: usize,
    holder: usize,
    share: usize,
    /// The number of cells in the header row.
    count: usize,
}

/// The header row of a file.
struct Header {
    columns: Columns,
    delimiter: u8,
    /// Counted from 0, without empty lines.
    row_index: usize,
}

/// Reads a decoded file. Shares are percentages, or fractions of 1 as spreadsheets store them.
///
/// # Errors
/// If it has no header, a row is unclear, or a recording's shares do not add up.
pub fn parse(text: &str) -> Result<Shares, SharesError> {
    let Header { columns, delimiter, row_index } =
        find_header(text).ok_or(SharesError::NoHeader)?;

    let mut shares = Shares::new();
    let mut has_unit = false;
    for (index, row) in rows(text, delimiter).enumerate().skip(row_index + 1) {
        if columns.is_decoration(&row) {
            continue;
        }

        let read = columns.read(&row, char::from(delimiter));
        let (isrc, share) = read.map_err(|why| SharesError::Row { row: index + 1, why })?;
        has_unit |= cell(&row, columns.share).contains(['%', '％', '/']);

        // A recording whose shares are all 0 gets an entry too, so that its sum is checked.
        let holders = shares.entry(isrc).or_default();
        if share.parts > 0 {
            holders.push(share);
        }
    }

    check_sums(&shares, has_unit)?;
    Ok(shares)
}

/// The first row that has all three headings, with the first delimiter that gives one.
fn find_header(text: &str) -> Option<Header> {
    for delimiter in DELIMITERS {
        for (row_index, row) in rows(text, delimiter).take(HEADER_ROWS_MAX).enumerate() {
            if let Some(columns) = Columns::of(&row) {
                return Some(Header { columns, delimiter, row_index });
            }
        }
    }
    None
}

/// An ISRC in capitals and without separators. `None` if the text has another form, as placeholders
/// in tags do.
pub fn isrc(text: &str) -> Option<String> {
    let code: String = text.nfkc().filter(|c| c.is_alphanumeric()).collect();
    let is_valid = code.is_ascii()
        && code.len() == ISRC_LENGTH
        && code.starts_with(char::is_alphabetic)
        && code.ends_with(char::is_numeric);
    is_valid.then(|| code.to_ascii_uppercase())
}

/// Checks that the shares of each recording add up to 100, or to 1 in a file of fractions.
/// `has_unit` says that some share is written with `%` or `/`.
fn check_sums(shares: &Shares, has_unit: bool) -> Result<(), SharesError> {
    if shares.is_empty() {
        return Err(SharesError::Empty);
    }

    let sum = |own: &[Share]| own.iter().map(|share| share.parts).sum::<u64>();
    let are_fractions = !has_unit && shares.values().all(|own| sum(own) < 2 * PERCENT);
    let scale = if are_fractions { 100 } else { 1 };

    for (isrc, own) in shares {
        let are_equal = own.len() > 2 && own.iter().all(|share| share.parts == own[0].parts);
        let allowed = if are_equal { EQUAL_ROUNDING } else { ROUNDING };
        if (sum(own) * scale).abs_diff(WHOLE) > allowed {
            let sum = (sum(own) as f64 / PERCENT as f64).to_string();
            return Err(SharesError::Sum { isrc: isrc.clone(), sum, whole: 100 / scale });
        }
    }
    Ok(())
}

impl Columns {
    /// Finds the columns by their headings, ignoring case and punctuation. Returns `None` if one is
    /// missing.
    fn of(header: &StringRecord) -> Option<Self> {
        let plain = |cell: &str| match cell {
            "%" => cell.to_owned(),
            _ => cell.to_lowercase().chars().filter(|c| c.is_alphanumeric()).collect(),
        };
        let headings: Vec<String> = header.iter().map(plain).collect();
        let find = |names: &[&str]| {
            names.iter().find_map(|name| headings.iter().position(|heading| heading == name))
        };

        Some(Self {
            isrc: find(ISRC)?,
            holder: find(HOLDER)?,
            share: find(SHARE)?,
            count: header.len(),
        })
    }

    /// Whether a row is a repeated header, or has neither a code nor a holder, as an empty row and
    /// a row of units or totals do.
    fn is_decoration(&self, row: &StringRecord) -> bool {
        let has_code = cell(row, self.isrc).contains(char::is_numeric);
        let has_holder = cell(row, self.holder).contains(char::is_alphanumeric);
        // A row with another separator is one cell, which may be in any column.
        let is_unsplit = row.len() == 1 && row[0].contains(char::is_numeric);
        !(has_code || has_holder || is_unsplit) || Self::of(row).is_some()
    }

    /// Returns a row's ISRC and share, or a message that says what is wrong with it.
    fn read(&self, row: &StringRecord, delimiter: char) -> Result<(String, Share), String> {
        let holds_rows = |cell: &str| {
            let mut later_lines = cell.split(['\n', '\r']).skip(1);
            later_lines.any(|line| line.split(delimiter).any(|part| isrc(part).is_some()))
        };
        if row.iter().any(holds_rows) {
            return Err("a quotation mark is not closed; close it".to_owned());
        }
        if row.iter().skip(self.count).any(|extra| !extra.is_empty()) {
            return Err(format!(
                "it has more cells than the header; put a name or number with '{delimiter}' in quotation marks"
            ));
        }

        let code = cell(row, self.isrc);
        let isrc = isrc(&code).ok_or_else(|| {
            format!("'{}' is not an ISRC; give each row one, such as DEA120600001", brief(&code))
        })?;

        let holder: String = cell(row, self.holder).nfc().filter(|c| !c.is_control()).collect();
        if holder.is_empty() {
            return Err(format!("a share of {isrc} has no holder; name one"));
        }

        let share = cell(row, self.share);
        let parts = parts(&share).ok_or_else(|| {
            format!("'{}' is not a share; write a percentage from 0 to 100", brief(&share))
        })?;
        Ok((isrc, Share { holder, parts }))
    }
}

fn cell(row: &StringRecord, column: usize) -> String {
    row.get(column).map(text_of).unwrap_or_default()
}

fn brief(cell: &str) -> String {
    cell.chars().filter(|c| !c.is_control()).take(QUOTED_CHARS_MAX).collect()
}

/// Parses `37.5`, `37,5 %` or `3/8`. No share reaches 1,000, so a separator is always the decimal
/// one.
fn parts(text: &str) -> Option<u64> {
    let plain = text.nfkc().collect::<String>().replace(',', ".");
    let number = |text: &str| text.trim().parse::<f64>().ok();
    let percent = match plain.split_once('/') {
        Some((part, whole)) => 100.0 * number(part)? / number(whole)?,
        None => number(plain.trim_matches('%'))?,
    };
    (0.0..=100.0).contains(&percent).then(|| (percent * PERCENT as f64).round() as u64)
}
