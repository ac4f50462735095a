//! The flags of `jam report plays` that decide which plays count, and who is paid for them.

use std::path::PathBuf;

use clap::Args;

#[derive(Args, Debug)]
pub(crate) struct RoyaltyArgs {
    /// Count at most this many plays for one person, song and day, and show what is left out
    #[arg(long, value_name = "PLAYS", value_parser = clap::value_parser!(u32).range(1..))]
    pub daily_cap: Option<u32>,
    /// Give each listener an equal part of the pool, which goes to the songs that they heard
    #[arg(long, requires = "pool")]
    pub per_listener: bool,
    /// Pay several holders for a song: a CSV file with the columns ISRC, Holder and Share (in percent)
    #[arg(long, value_name = "FILE", requires = "pool")]
    pub shares: Option<PathBuf>,
}

impl RoyaltyArgs {
    pub fn is_given(&self) -> bool {
        self.daily_cap.is_some() || self.per_listener || self.shares.is_some()
    }
}
