//! The commands with which a room's owner sets things up in advance.

use std::path::PathBuf;

use clap::{Args, Subcommand, ValueEnum};
use jiff::civil::Time;

#[derive(Subcommand, Debug)]
pub(crate) enum ScheduleVerb {
    /// Start, end or pause the music at weekly times
    #[command(
        after_help = "Examples:\n  jam schedule start 7:00 Morning --days weekdays --on Bedroom --speaker-volume 30\n  jam schedule last-song 1:45 --days sat,sun\n  jam schedule pause 23:00\n  jam schedule\n\nA start that is over ten minutes late does not fire. `jam schedule` then says why."
    )]
    Schedule {
        #[command(subcommand)]
        verb: Option<TimeVerb>,
    },
    /// Play a short clip between songs, next or every so many minutes
    #[command(
        after_help = "Examples:\n  jam announce last-orders.mp3\n  jam announce happy-hour.mp3 --every 30\n  jam announce 4\n\nThe room keeps the clip. `jam schedule` shows its number, and `jam schedule remove` removes it."
    )]
    Announce {
        /// An audio file of at most two minutes, or the number of a clip that the room has
        #[arg(value_name = "FILE|NUMBER")]
        clip: PathBuf,
        /// Do not play it next, but every so many minutes; 0 ends that
        #[arg(long, value_name = "MINUTES", value_parser = clap::value_parser!(u32).range(..=1440))]
        every: Option<u32>,
        /// What listeners see while it plays [default: its title or file name]
        #[arg(long, value_name = "TEXT")]
        title: Option<String>,
    },
    /// Show or set the line of text on the room's wall
    #[command(after_help = "Examples:\n  jam wall Happy hour until 8\n  jam wall --clear")]
    Wall {
        /// The new text [default: show the present one]
        #[arg(value_name = "TEXT")]
        words: Vec<String>,
        /// Remove the text
        #[arg(long, conflicts_with = "words")]
        clear: bool,
    },
}

#[derive(Subcommand, Debug)]
pub(crate) enum TimeVerb {
    /// Show the times, the announcements, and what did not fire
    #[command(after_help = "Example:\n  jam schedule list")]
    List,
    /// Start music, also after the last song
    #[command(
        after_help = "Examples:\n  jam schedule start 7:00 Morning --on Bedroom --speaker-volume 30\n  jam schedule start 17:00 --all --shuffle --days fri,sat"
    )]
    Start(StartArgs),
    /// Call the last song
    #[command(after_help = "Example:\n  jam schedule last-song 1:45 --days sat,sun")]
    LastSong(When),
    /// Pause the room
    #[command(after_help = "Example:\n  jam schedule pause 23:00 --zone Europe/Berlin")]
    Pause(When),
    /// Keep a time, but stop it from firing
    #[command(after_help = "Example:\n  jam schedule off 2")]
    Off {
        /// Its number in `jam schedule`
        number: u64,
    },
    /// Let a time fire again
    #[command(after_help = "Example:\n  jam schedule on 2")]
    On {
        /// Its number in `jam schedule`
        number: u64,
    },
    /// Remove a time or an announcement
    #[command(after_help = "Example:\n  jam schedule remove 2")]
    Remove {
        /// Its number in `jam schedule`
        number: u64,
    },
    /// Show the times that did not fire, and forget them
    #[command(after_help = "Example:\n  jam schedule dismiss")]
    Dismiss,
}

#[derive(Args, Debug)]
pub(crate) struct When {
    /// The time of day on a 24-hour clock, such as 7:00 or 23:30
    #[arg(value_name = "TIME", value_parser = minute_of_day)]
    pub minute: u32,
    /// The days, by the calendar: 1:00 in Friday's night is on Saturday
    #[arg(
        long,
        value_enum,
        value_name = "DAY,…",
        value_delimiter = ',',
        ignore_case = true,
        default_value = "daily"
    )]
    pub days: Vec<Days>,
    /// The time zone, such as Europe/Berlin [default: this machine's]
    #[arg(long, value_name = "NAME")]
    pub zone: Option<String>,
}

#[derive(Args, Debug)]
pub(crate) struct StartArgs {
    #[command(flatten)]
    pub when: When,
    /// A playlist, album, artist, genre, song or saved station, by words or by id; `likes`; or `daily mix` [default: the room plays on]
    #[arg(value_name = "WORDS")]
    pub words: Vec<String>,
    /// Play the whole library
    #[arg(long, conflicts_with = "words")]
    pub all: bool,
    /// Play it in random order; without words, play the whole library so
    #[arg(long)]
    pub shuffle: bool,
    /// Also play on this `jam host`, headless player or bridge; may be repeated
    #[arg(long = "on", value_name = "SPEAKER")]
    pub speakers: Vec<String>,
    // Under the name `--volume`, it would get the default that the config file has for players.
    /// The volume of those speakers, from 0 to 100 [default: as it is then]
    #[arg(long, alias = "volume", value_name = "PERCENT", requires = "speakers", value_parser = clap::value_parser!(u32).range(..=100))]
    pub speaker_volume: Option<u32>,
}

#[derive(Clone, Copy, Debug, ValueEnum)]
pub(crate) enum Days {
    #[value(alias = "monday")]
    Mon,
    #[value(alias = "tuesday")]
    Tue,
    #[value(alias = "wednesday")]
    Wed,
    #[value(alias = "thursday")]
    Thu,
    #[value(alias = "friday")]
    Fri,
    #[value(alias = "saturday")]
    Sat,
    #[value(alias = "sunday")]
    Sun,
    #[value(alias = "mon-fri")]
    Weekdays,
    #[value(alias = "sat-sun")]
    Weekends,
    Daily,
}

impl Days {
    /// From 1 for Monday.
    pub fn numbers(self) -> std::ops::RangeInclusive<u32> {
        match self {
            Self::Weekdays => 1..=5,
            Self::Weekends => 6..=7,
            Self::Daily => 1..=7,
            day => day as u32 + 1..=day as u32 + 1,
        }
    }
}

impl ScheduleVerb {
    pub fn changes_something(&self) -> bool {
        match self {
            Self::Schedule { verb } => !matches!(verb, None | Some(TimeVerb::List)),
            Self::Announce { .. } => true,
            Self::Wall { words, clear } => *clear || !words.is_empty(),
        }
    }
}

fn minute_of_day(text: &str) -> Result<u32, String> {
    let time = Time::strptime("%H:%M", text)
        .map_err(|_| "must be a time from 0:00 to 23:59, such as 7:30".to_owned())?;
    Ok(60 * u32::from(time.hour().unsigned_abs()) + u32::from(time.minute().unsigned_abs()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_time_has_hours_and_minutes() {
        assert_eq!(
            ["0:00", "7:05", "07:05", "23:59"].map(minute_of_day),
            [0, 425, 425, 1439].map(Ok)
        );
        for wrong in ["", "7", "24:00", "7:60", "7:00 pm", "7:00:30"] {
            assert!(minute_of_day(wrong).is_err(), "{wrong}");
        }
    }
}
