//! The commands that search, list and manage the library.

use std::path::PathBuf;

use clap::{Args, Subcommand};

#[derive(Subcommand, Debug)]
pub(crate) enum CatalogVerb {
    /// List the songs of the library
    #[command(
        after_help = "Examples:\n  jam songs blue hour\n  jam songs --album homogenic\n  jam songs --order added --limit 20"
    )]
    Songs(ListArgs),
    /// List the albums of the library
    #[command(
        after_help = "Examples:\n  jam albums\n  jam albums 90s\n  jam albums --artist bjork --order year"
    )]
    Albums(ListArgs),
    /// List the album artists of the library
    #[command(
        after_help = "Examples:\n  jam artists\n  jam artists --genre jazz\n  jam artists --role all"
    )]
    Artists(ListArgs),
    /// List the genres of the library
    #[command(after_help = "Example:\n  jam genres")]
    Genres(ListArgs),
    /// Show the lyrics of a song
    #[command(
        after_help = "Examples:\n  jam lyrics\n  jam lyrics blue monday\n\nOn the screen of `jam join`, the lyrics follow the music."
    )]
    Lyrics {
        /// The song's id, or words [default: the room's current song]
        #[arg(value_name = "ID")]
        words: Vec<String>,
    },
    /// Limit songs to regions, and give accounts and rooms a region
    #[command(
        after_help = "Examples:\n  jam region                         list all rules\n  jam region source Music DE AT\n  jam region item song-12 US\n  jam region account ann DE\n  jam region room Party none         remove a rule"
    )]
    Region(RegionArgs),
    /// Inspect, scan and change the library
    #[command(subcommand, after_help = "Example:\n  jam library status")]
    Library(LibraryVerb),
}

#[derive(Args, Debug)]
pub(crate) struct RegionArgs {
    /// What the rule is for
    #[arg(value_name = "TYPE", value_parser = ["source", "item", "account", "room"], requires_all = ["name", "regions"])]
    pub kind: Option<String>,
    /// Its name. An item is a song, an album or an artist: its id, or its exact name
    pub name: Option<String>,
    /// Such as DE or US-CA, or `none`. An account or a room has one
    #[arg(value_name = "REGION", value_delimiter = ',', value_parser = clap::builder::NonEmptyStringValueParser::new())]
    pub regions: Vec<String>,
}

#[derive(Args, Debug)]
pub(crate) struct SearchArgs {
    /// Words of a title, an artist, an album or a composer, a genre, or a decade such as 80s
    #[arg(required = true)]
    pub words: Vec<String>,
    /// Find only this type [default: all, but no genres, podcasts, episodes and stations with --json]
    #[arg(long = "type", value_name = "TYPE", value_parser = ["song", "album", "artist", "genre", "playlist", "podcast", "episode", "station", "all"])]
    pub kind: Option<String>,
    /// List at most this number of matches
    #[arg(long, value_name = "N", default_value = "20")]
    pub limit: u32,
    /// Skip this number of matches
    #[arg(long, value_name = "N", default_value = "0")]
    pub offset: u32,
}

#[derive(Args, Debug)]
pub(crate) struct ListArgs {
    /// Only those with these words in their name, artist or album, or those of a decade such as 80s
    pub words: Vec<String>,
    /// Only those of this album: its id, or words
    #[arg(long, value_name = "ID", conflicts_with_all = ["artist", "genre"])]
    pub album: Option<String>,
    /// Only those of this artist: an id, or words
    #[arg(long, value_name = "ID", conflicts_with = "genre")]
    pub artist: Option<String>,
    /// Album artists or an artist's own albums (main), the others (guest), or both [default for artists: main, with --json all]
    #[arg(long, value_parser = ["main", "guest", "all"])]
    pub role: Option<String>,
    /// Only those of this genre: its id, or words
    #[arg(long, value_name = "ID")]
    pub genre: Option<String>,
    /// The order; `added` is newest first [default: name, but album order for the songs of an album, an artist or a genre]
    #[arg(long, value_parser = ["name", "added", "year", "random"])]
    pub order: Option<String>,
    /// List at most this number [default: all]
    #[arg(long, value_name = "N")]
    pub limit: Option<u32>,
    /// Skip this number
    #[arg(long, value_name = "N", default_value = "0")]
    pub offset: u32,
}

#[derive(Subcommand, Debug)]
pub(crate) enum LibraryVerb {
    /// Show how many songs are indexed and copied, and which files were skipped
    #[command(after_help = "Example:\n  jam library status")]
    Status,
    /// List the songs, as `jam songs` does
    #[command(after_help = "Example:\n  jam library list --limit 20")]
    List(ListArgs),
    /// Look for changes in the music folders now (operators)
    #[command(after_help = "Examples:\n  jam library scan --wait\n  jam library scan Music")]
    Scan {
        /// The name of one source [default: all]
        source: Option<String>,
        /// Show the progress, and end when the scan has ended
        #[arg(long)]
        wait: bool,
    },
    /// Upload songs and keep them in the library, without queueing them
    #[command(
        after_help = "Examples:\n  jam library add Music\n  jam library add album.cue single.flac\n\nIf it is interrupted, run it again: only what is missing is sent."
    )]
    Add {
        /// Songs, folders, playlists or cue sheets
        #[arg(required = true, value_name = "PATH")]
        paths: Vec<PathBuf>,
    },
    /// Share songs that you uploaded to a room, and keep them in the library
    #[command(after_help = "Example:\n  jam library share \"Blue Monday\"")]
    Share {
        /// The exact name of a song, or its id from `jam search`
        #[arg(required = true, value_name = "ID")]
        ids: Vec<String>,
    },
    /// Remove songs or albums from the library; files in music folders are never touched
    #[command(
        after_help = "Examples:\n  jam library remove song-17 song-18\n  jam library remove \"Blue Monday\""
    )]
    Remove {
        /// The id or the exact name of a song or an album
        #[arg(required = true, value_name = "ID")]
        ids: Vec<String>,
    },
    /// Show a source, or change it (operators)
    #[command(
        after_help = "Examples:\n  jam library source Music\n  jam library source Music --copy all\n  jam library source Private --restrict ann,bob"
    )]
    Source(SourceArgs),
    /// Show the disk space for copies of songs from music folders, or set it (operators)
    #[command(after_help = "Examples:\n  jam library budget\n  jam library budget 50GB")]
    Budget {
        /// On each node, such as 500MB or 20GiB
        #[arg(value_parser = size)]
        size: Option<u64>,
    },
    /// Stop adding an album, a playlist or the library to a room; queued songs stay
    #[command(
        after_help = "Examples:\n  jam library stop\n  jam library stop 12 --room \"Friday night\""
    )]
    Stop {
        /// The number that `jam queue --verbose` shows [default: all]
        #[arg(value_parser = clap::value_parser!(u64).range(1..))]
        number: Option<u64>,
    },
}

#[derive(Args, Debug)]
pub(crate) struct SourceArgs {
    /// Its name in `jam library status`
    pub name: String,
    /// Which of its songs are copied to the nodes
    #[arg(long, value_name = "WHICH", value_parser = ["all", "on-demand"])]
    pub copy: Option<String>,
    /// Show it only to operators and these accounts
    #[arg(long, value_name = "ACCOUNT,…", num_args = 0.., value_delimiter = ',', conflicts_with = "unrestrict")]
    pub restrict: Option<Vec<String>>,
    /// Show it to all accounts
    #[arg(long)]
    pub unrestrict: bool,
    /// Lift the restrictions that its songs have kept from the sources that they were moved from
    #[arg(long, conflicts_with = "forget")]
    pub unrestrict_moved: bool,
    /// Bring back the songs that `jam library remove` took out
    #[arg(long)]
    pub restore: bool,
    /// Delete an offline source and the copies of its songs. Playlists and likes keep their entries
    #[arg(long)]
    pub forget: bool,
    /// Forget it without asking
    #[arg(long)]
    pub yes: bool,
}

impl CatalogVerb {
    pub fn changes_something(&self) -> bool {
        match self {
            Self::Library(
                LibraryVerb::Status | LibraryVerb::List(_) | LibraryVerb::Budget { size: None },
            ) => false,
            Self::Library(LibraryVerb::Source(args)) => args.changes_something(),
            Self::Library(_) => true,
            Self::Region(args) => args.kind.is_some(),
            _ => false,
        }
    }
}

impl SourceArgs {
    pub fn changes_something(&self) -> bool {
        self.copy.is_some()
            || self.restrict.is_some()
            || self.unrestrict
            || self.unrestrict_moved
            || self.restore
            || self.forget
    }
}

/// A unit is required: `50` meant as gigabytes would evict every copy.
pub(super) fn size(text: &str) -> Result<u64, String> {
    let number = text.trim_end_matches(char::is_alphabetic);
    let unit: Option<u64> = match text[number.len()..].to_lowercase().as_str() {
        "" if number == "0" => Some(1),
        "b" => Some(1),
        "k" | "kb" => Some(1_000),
        "m" | "mb" => Some(1_000_000),
        "g" | "gb" => Some(1_000_000_000),
        "t" | "tb" => Some(1_000_000_000_000),
        "kib" => Some(1 << 10),
        "mib" => Some(1 << 20),
        "gib" => Some(1 << 30),
        "tib" => Some(1 << 40),
        _ => None,
    };
    let bytes =
        number.trim().parse::<f64>().ok().zip(unit).map(|(number, unit)| number * unit as f64);
    let bytes = bytes.filter(|bytes| (0.0..1e18).contains(bytes));
    bytes
        .map(|bytes| bytes.round() as u64)
        .ok_or_else(|| "give a size such as 500MB or 20GiB".to_owned())
}
