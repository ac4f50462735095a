//! The commands of personal listening: speakers, history and reports.

mod values;

use clap::{Args, Subcommand};
use jiff::tz::TimeZone;

pub(crate) use self::values::VolumeChange;
use super::JoinArgs;
use crate::print::dates;

#[derive(Subcommand, Debug)]
pub(crate) enum ListeningVerb {
    /// Listen to your personal room, or control the device that plays it
    #[command(
        after_help = "Examples:\n  jam listen\n  jam listen --offline likes --shuffle\n  jam listen --headless --silent --device kitchen     wait to be sent the sound\n\nIt goes on where you stopped. If another device of yours has the sound, this one is a remote control.\nThe key o chooses the speaker."
    )]
    Listen {
        #[command(flatten)]
        player: PlayerArgs,
        /// Stay silent until this device is sent the sound
        #[arg(long)]
        silent: bool,
        /// Play your downloads, with no node; ROOM then names a download, or words of songs
        #[arg(long, conflicts_with = "silent")]
        offline: bool,
        /// Play the downloads in random order
        #[arg(long, requires = "offline")]
        shuffle: bool,
        /// The further words of a name without quotes
        #[arg(value_name = "WORD")]
        words: Vec<String>,
    },
    /// Move your music to this device, or to another one
    #[command(
        after_help = "Examples:\n  jam here\n  jam here --also\n  jam here --on kitchen\n  jam here \"Friday night\" --on kitchen --take-over\n\nWithout a room, it takes the one that you are listening to, or else your personal room.\nWith --on, it sends the default room. If nothing plays there, it prefers the one that you are listening to."
    )]
    Here(HereArgs),
    /// List and share your speakers, and see which of them are playing
    #[command(
        after_help = "Examples:\n  jam speakers\n  jam speakers stop kitchen\n  jam speakers share kitchen ben\n  jam speakers cap 2"
    )]
    Speakers {
        #[command(subcommand)]
        verb: Option<SpeakersVerb>,
    },
    /// Show or set the volume of your playing devices
    #[command(
        after_help = "Examples:\n  jam volume 40\n  jam volume +10 --on kitchen\n  jam volume mute"
    )]
    Volume {
        /// From 0 to 100, a step such as +5 or -5, mute or unmute
        #[arg(allow_negative_numbers = true, value_name = "VOLUME", value_parser = values::volume)]
        change: Option<VolumeChange>,
        /// Only this speaker, by its name or id from `jam speakers`
        #[arg(long, value_name = "NAME")]
        on: Option<String>,
    },
    /// List the songs that you or a room heard last
    #[command(after_help = "Examples:\n  jam recent\n  jam recent \"Friday night\" --limit 100")]
    Recent {
        /// A room [default: your own plays, in all rooms]
        #[arg(value_name = "ROOM")]
        room: Option<String>,
        /// List at most this number of songs
        #[arg(long, default_value_t = 20, value_name = "N")]
        limit: usize,
    },
    /// Show your top songs, artists and genres
    #[command(
        after_help = "Examples:\n  jam stats\n  jam stats --from 4weeks\n  jam stats --from 2026 --to 2026"
    )]
    Stats {
        #[command(flatten)]
        period: PeriodArgs,
        /// List at most this number of each, up to 500
        #[arg(long, default_value_t = 10, value_name = "N", value_parser = clap::value_parser!(u32).range(1..=500))]
        limit: u32,
    },
    /// Show what people are listening to, if they share it
    #[command(after_help = "Example:\n  jam friends")]
    Friends,
    /// Turn your history off, or share what you are listening to
    #[command(
        after_help = "Examples:\n  jam privacy\n  jam privacy history off\n  jam privacy listening-now on"
    )]
    Privacy {
        /// What to change
        #[arg(value_parser = ["history", "listening-now"], requires = "value")]
        setting: Option<String>,
        /// Its new value
        #[arg(value_parser = ["on", "off"])]
        value: Option<String>,
    },
    /// Report what was played, for a room's owner or an operator
    #[command(
        subcommand,
        after_help = "Example:\n  jam report plays --from 2026-12-01 --to 2026-12-31 --csv"
    )]
    Report(ReportVerb),
}

#[derive(Args, Debug)]
#[command(mut_arg("room", |room| room.help("Another room: its code or its name")))]
pub(crate) struct PlayerArgs {
    #[command(flatten)]
    pub join: JoinArgs,
    /// What your other devices call this one [default: its name in `jam devices`]
    #[arg(long, value_name = "NAME", value_parser = values::device_name)]
    pub device: Option<String>,
}

#[derive(Args, Debug)]
pub(crate) struct HereArgs {
    #[command(flatten)]
    pub player: PlayerArgs,
    /// Add a speaker, and let the others play on
    #[arg(long)]
    pub also: bool,
    /// Send the sound to this running player from `jam speakers`, and exit
    #[arg(long, value_name = "NAME")]
    pub on: Option<String>,
    /// Take a shared speaker from the person who is using it, without a question
    #[arg(long, requires = "on")]
    pub take_over: bool,
}

#[derive(Subcommand, Debug)]
pub(crate) enum SpeakersVerb {
    /// Silence one of your speakers; it keeps running
    #[command(after_help = "Example:\n  jam speakers stop kitchen")]
    Stop {
        /// Its name or id
        name: String,
    },
    /// Let other accounts play on your `jam host`, headless player or bridge
    #[command(
        after_help = "Examples:\n  jam speakers share kitchen ben cleo\n  jam speakers share kitchen --invite LINK     a link from `jam people invite`"
    )]
    Share {
        /// Its name or id
        name: String,
        /// The names of the accounts
        #[arg(required_unless_present = "invite", value_name = "ACCOUNT")]
        accounts: Vec<String>,
        /// Share it with each account that is registered with this link
        #[arg(long, value_name = "LINK", conflicts_with = "accounts")]
        invite: Option<String>,
    },
    /// Stop sharing a speaker; its borrower loses it at once
    #[command(
        after_help = "Examples:\n  jam speakers unshare kitchen ben\n  jam speakers unshare kitchen\n\nFor somebody else's speaker, this gives up your own share."
    )]
    Unshare {
        /// Its name or id
        name: String,
        /// The names of the accounts [default: all, and open invites]
        #[arg(value_name = "ACCOUNT")]
        accounts: Vec<String>,
    },
    /// Take your speaker back from the person who is using it
    #[command(after_help = "Example:\n  jam speakers take-back kitchen")]
    TakeBack {
        /// Its name or id
        name: String,
    },
    /// Limit how many devices of each account play at once (for operators)
    #[command(after_help = "Examples:\n  jam speakers cap 2\n  jam speakers cap 0      no limit")]
    Cap {
        /// The limit, or 0 for none
        number: u32,
    },
}

#[derive(Subcommand, Debug)]
pub(crate) enum ReportVerb {
    /// Print the set list with ISRC, seconds and listeners, or split a sum among rights holders
    #[command(
        after_help = "Examples:\n  jam report plays \"Friday night\" --from 12h\n  jam report plays --from yesterday\n  jam report plays --from 2026-12-01 --to 2026-12-31 --csv > plays.csv\n  jam report plays --from 2026 --to 2026 --pool 250.00\n  jam report plays --from 2026-12 --to 2026-12 --pool 250 --daily-cap 3 --per-listener --shares shares.csv"
    )]
    Plays(ReportArgs),
}

#[derive(Args, Debug)]
pub(crate) struct ReportArgs {
    /// A room [default: all that you own, or every room for an operator]
    #[arg(value_name = "ROOM")]
    pub room: Option<String>,
    #[command(flatten)]
    pub period: PeriodArgs,
    /// Print CSV for a spreadsheet
    #[arg(long)]
    pub csv: bool,
    /// Split this sum by share of plays among labels, or artists where a song has no label
    #[arg(long, value_name = "AMOUNT", value_parser = values::cents, allow_negative_numbers = true)]
    pub pool: Option<u64>,
    #[command(flatten)]
    pub royalties: super::royalties::RoyaltyArgs,
}

#[derive(Args, Debug)]
pub(crate) struct PeriodArgs {
    /// The start: 2026, 2026-12, 2026-12-24, 2026-12-24T20:00, today, or a time ago such as 7d
    #[arg(long, value_name = "WHEN", value_parser = values::when)]
    from: Option<String>,
    /// The end, in the same forms; that day, month or year is included
    #[arg(long, value_name = "WHEN", value_parser = values::when)]
    to: Option<String>,
    /// Read and print dates in this zone: a name such as Europe/Berlin, or `local` [default: local, but UTC for --json, --csv, --pool and --daily-cap]
    #[arg(long, aliases = ["timezone", "tz"], value_name = "ZONE", value_parser = values::time_zone)]
    pub time_zone: Option<TimeZone>,
}

impl PeriodArgs {
    /// Without --time-zone, dates are local if `is_local`, and else UTC, which gives the same result on every machine.
    pub fn read(&self, is_local: bool) -> dates::Period {
        let default = || if is_local { dates::local() } else { TimeZone::UTC };
        let zone = self.time_zone.clone().unwrap_or_else(default);
        let range = |text: &Option<String>| values::range(text.as_deref()?, &zone);
        let from_unix = range(&self.from).map_or(0, |from| from.start);
        let to_unix = range(&self.to).map_or(0, |to| to.end);
        dates::Period { from_unix, to_unix, zone }
    }
}

impl ListeningVerb {
    pub fn changes_something(&self) -> bool {
        match self {
            Self::Here(args) => args.on.is_some(),
            Self::Speakers { verb } => verb.is_some(),
            Self::Volume { change, .. } => change.is_some(),
            Self::Privacy { value, .. } => value.is_some(),
            _ => false,
        }
    }

    /// Whether it starts a player, and so needs the terminal.
    pub fn plays(&self) -> bool {
        matches!(self, Self::Listen { .. } | Self::Here(HereArgs { on: None, .. }))
    }
}
