//! `jam station`.

use clap::{Args, Subcommand};

#[derive(Args, Debug)]
pub(crate) struct StationArgs {
    #[command(subcommand)]
    pub verb: Option<StationVerb>,
}

#[derive(Subcommand, Debug)]
pub(crate) enum StationVerb {
    /// List your stations
    #[command(after_help = "Examples:\n  jam station list\n  jam station list jazz")]
    List {
        /// Only those with these words in their name
        words: Vec<String>,
    },
    /// Save a station by its address, or those of an M3U or PLS file
    #[command(
        after_help = "Examples:\n  jam station add https://radio.example/jazz.mp3 \"Night Jazz\"\n  jam station add stations.m3u"
    )]
    Add {
        /// The address of a stream or of its playlist, or a file on this machine
        #[arg(value_name = "URL|FILE", value_hint = clap::ValueHint::AnyPath)]
        source: String,
        /// What to call the station of a URL [default: what it calls itself]
        name: Option<String>,
    },
    /// Play a station in the room, in place of its queue; `jam skip` ends it
    #[command(after_help = "Example:\n  jam station play night jazz")]
    Play {
        /// Its id, or words of its name
        #[arg(required = true)]
        words: Vec<String>,
    },
    /// Give a station another name
    #[command(after_help = "Example:\n  jam station rename station-3 \"Late Jazz\"")]
    Rename {
        /// Its id, or its whole name
        station: String,
        /// Its new name
        name: String,
    },
    /// Remove a station; a room that is playing it goes on
    #[command(after_help = "Example:\n  jam station remove late jazz")]
    Remove {
        /// Its id, or its whole name
        #[arg(required = true, value_name = "STATION")]
        words: Vec<String>,
    },
}

impl StationArgs {
    pub fn changes_something(&self) -> bool {
        !matches!(self.verb, None | Some(StationVerb::List { .. }))
    }
}
