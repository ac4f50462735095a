//! The arguments of `jam report`.

use std::path::PathBuf;

use clap::{Args, Subcommand};

use crate::plays::period::PeriodArgs;

/// A sum with this many digits is still exact as a JSON number.
const AMOUNT_DIGITS_MAX: usize = 13;

/// Report what was played, for a room's owner or an operator
#[derive(Args, Debug)]
#[command(after_help = "Example:\n  jam report plays --from 2026-12-01 --to 2026-12-31 --csv")]
pub struct ReportArgs {
    #[command(subcommand)]
    pub(crate) verb: ReportVerb,
}

#[derive(Subcommand, Debug)]
pub(crate) enum ReportVerb {
    /// Print the set list with ISRC, seconds and listeners, or split a sum among rights holders
    #[command(
        after_help = "Examples:\n  jam report plays \"Friday night\" --from 12h\n  jam report plays --from yesterday\n  jam report plays --from 2026-12-01 --to 2026-12-31 --csv > plays.csv\n  jam report plays --from 2026 --to 2026 --pool 250.00\n  jam report plays --from 2026-12 --to 2026-12 --pool 250 --daily-cap 3 --per-listener --shares shares.csv"
    )]
    Plays(PlaysArgs),
}

#[derive(Args, Debug)]
pub(crate) struct PlaysArgs {
    /// A room [default: all that you own, and for an operator all that are not private]
    #[arg(value_name = "ROOM")]
    pub room: Option<String>,
    #[command(flatten)]
    pub period: PeriodArgs,
    /// Print CSV for a spreadsheet
    #[arg(long)]
    pub csv: bool,
    /// Split this sum by share of plays among labels, or artists where a song has no label
    #[arg(long, value_name = "AMOUNT", value_parser = cents, allow_negative_numbers = true)]
    pub pool: Option<u64>,
    #[command(flatten)]
    pub royalties: RoyaltyArgs,
}

// The options that decide which plays count, and who is paid for them.
#[derive(Args, Debug)]
pub(crate) struct RoyaltyArgs {
    /// Count at most this many plays for one person, song and day, and show what is left out
    #[arg(long, value_name = "PLAYS", value_parser = clap::value_parser!(u32).range(1..))]
    pub daily_cap: Option<u32>,
    /// Give each listener an equal part of the pool, which goes to the songs that they heard
    #[arg(long, requires = "pool")]
    pub per_listener: bool,
    /// Pay several holders for a song: a CSV file with the columns ISRC, Holder and Share (in
    /// percent)
    #[arg(long, value_name = "FILE", requires = "pool")]
    pub shares: Option<PathBuf>,
}

impl RoyaltyArgs {
    pub fn is_given(&self) -> bool {
        self.daily_cap.is_some() || self.per_listener || self.shares.is_some()
    }
}

/// Parses a sum of money into cents.
fn cents(text: &str) -> Result<u64, String> {
    let (whole, decimals) = text.split_once(['.', ',']).unwrap_or((text, ""));
    let is_well_formed =
        (1..=AMOUNT_DIGITS_MAX).contains(&whole.len()) && whole != "+" && decimals.len() <= 2;

    match format!("{whole}{decimals:0<2}").parse::<u64>() {
        Ok(cents) if is_well_formed => Ok(cents),
        _ => Err(format!(
            "must be a sum such as 250 or 99.95, with at most {AMOUNT_DIGITS_MAX} digits and 2 decimals"
        )),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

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
