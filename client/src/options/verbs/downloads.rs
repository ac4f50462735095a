//! The commands for downloads.

use clap::{Args, Subcommand};

use crate::songs::quality::QualityLimit;

#[derive(Subcommand, Debug)]
pub(crate) enum OfflineVerb {
    /// Keep a playlist, an album, a podcast or your likes on this device
    #[command(
        after_help = "Examples:\n  jam download likes\n  jam download road trip --quality normal --max-size 2GB\n  jam download          resume, and fetch what has changed\n\n`jam listen --offline` plays the downloads, and `jam downloads` lists and removes them."
    )]
    Download(DownloadArgs),
    /// List or remove this device's downloads
    #[command(
        after_help = "Examples:\n  jam downloads\n  jam downloads remove \"Road trip\"\n  jam downloads lease 90d"
    )]
    Downloads {
        #[command(subcommand)]
        verb: Option<DownloadsVerb>,
    },
}

#[derive(Args, Debug)]
pub(crate) struct DownloadArgs {
    /// Ids, words to search for, or `likes` [default: update all downloads]
    #[arg(value_name = "ID")]
    pub words: Vec<String>,
    /// The best quality to keep [default: as before, or original for a new download]
    #[arg(long, value_enum)]
    pub quality: Option<QualityLimit>,
    /// The size limit for all downloads together, which is remembered [default: 10GB]
    #[arg(long, value_name = "SIZE", value_parser = super::library::size)]
    pub max_size: Option<u64>,
}

#[derive(Subcommand, Debug)]
pub(crate) enum DownloadsVerb {
    /// Remove one download from this device
    #[command(after_help = "Example:\n  jam downloads remove \"Road trip\"")]
    Remove {
        /// Its id or its exact name
        #[arg(value_name = "ID")]
        name: String,
    },
    /// Remove all of your downloads from this device
    #[command(after_help = "Example:\n  jam downloads clear")]
    Clear,
    /// Show how long downloads play without contact, or set it (for operators)
    #[command(after_help = "Examples:\n  jam downloads lease 90d\n  jam downloads lease off")]
    Lease {
        /// A time such as 30d, or off
        #[arg(value_name = "TIME", value_parser = lease_secs)]
        secs: Option<u32>,
    },
}

impl OfflineVerb {
    pub fn changes_something(&self) -> bool {
        !matches!(self, Self::Downloads { verb: None | Some(DownloadsVerb::Lease { secs: None }) })
    }
}

/// A bare number is refused, since 30 may mean days.
fn lease_secs(text: &str) -> Result<u32, String> {
    const SECS_MAX: u64 = 3650 * 24 * 3600;
    match humantime::parse_duration(text).map(|time| time.as_secs()) {
        _ if text == "off" => Ok(0),
        Ok(secs @ 1..=SECS_MAX) => Ok(secs as u32),
        _ => Err("must be a time from 1s to 3650d, such as 30d, or off".to_owned()),
    }
}
