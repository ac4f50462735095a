//! The released arguments of commands that have gained flags since.

use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use jam_cli::time_span;
use jam_commands::common::look::LookArgs;
use jam_commands::playback::repeat::Repeated;
use jam_listener::options::player_args::trim;
use jam_listener::options::{RoomArg, complete};
use jam_listener::print::fields::EntryField;
use jam_listener::print::template::Template;
use jam_listener::songs::quality::QualityLimit;

/// `jam add`
#[derive(Args, Debug, Clone)]
pub struct AddArgs {
    /// Audio files or their URLs, folders, M3U playlists, ids of the library or, at a terminal,
    /// words to search for. A room may come before them
    #[arg(required = true, value_name = "FILE", value_hint = clap::ValueHint::AnyPath)]
    pub words: Vec<PathBuf>,
    /// Add them right after the current song, not at the end
    #[arg(long)]
    pub next: bool,
    /// Only print what would be added, and how much of it would be sent
    #[arg(long)]
    pub dry_run: bool,
}

/// `jam play`
#[derive(Args, Debug, Clone)]
pub struct PlayArgs {
    /// An entry number or a row id from `jam queue --all`, ids of the library, files, or words. A
    /// room may come before it
    #[arg(value_name = "ENTRY", num_args = 0.., add = complete::rooms_and_entries())]
    pub words: Vec<String>,
}

/// `jam move`
#[derive(Args, Debug, Clone)]
pub struct MoveArgs {
    /// Which room
    #[command(flatten)]
    pub room: RoomArg,
    /// An entry number, a row id from `jam queue --all`, or a song's title
    #[arg(required = true, value_parser = clap::value_parser!(u64).range(1..), add = complete::entries())]
    pub entry: u64,
    /// Move it before this entry
    #[arg(long, value_name = "ENTRY", value_parser = clap::value_parser!(u64).range(1..), add = complete::entries())]
    pub before: Option<u64>,
    /// Move it after this entry
    #[arg(long, value_name = "ENTRY", value_parser = clap::value_parser!(u64).range(1..), conflicts_with = "before", add = complete::entries())]
    pub after: Option<u64>,
    /// Move it to the end of the requests, or of the list
    #[arg(long, conflicts_with_all = ["before", "after"], required_unless_present_any = ["before", "after"])]
    pub to_end: bool,
}

/// `jam repeat`
#[derive(Args, Debug, Clone)]
pub struct RepeatArgs {
    /// Which room
    #[command(flatten)]
    pub room: RoomArg,
    /// What to repeat
    #[arg(required = true, value_enum)]
    pub what: Repeated,
}

/// `jam queue`
#[derive(Args, Debug, Clone)]
pub struct QueueArgs {
    /// Which room, and whom to ask
    #[command(flatten)]
    pub look: LookArgs,
    /// An output template for each song, such as '{artist}: {title}'; an unknown field lists the
    /// valid ones
    #[arg(long, value_name = "LINE", value_parser = Template::<EntryField>::parse)]
    pub format: Option<Template<EntryField>>,
}

/// `jam join`
#[derive(Args, Debug, Clone)]
pub struct JoinArgs {
    /// Which room
    #[command(flatten)]
    pub room: RoomArg,
    /// Print one line per event instead of a live display
    #[arg(long)]
    pub headless: bool,
    /// Show events and a few status lines instead of the full screen
    #[arg(long)]
    pub plain: bool,
    /// The colours of the full screen: calm, ember, mono, or a theme of config.toml
    #[arg(long, default_value = "calm", value_name = "NAME")]
    pub theme: String,
    /// Show a notification on the desktop when a song begins
    #[arg(long)]
    pub notify: bool,
    /// Don't let the desktop's media keys and widgets control the room
    #[arg(long)]
    pub no_media_keys: bool,
    /// Leave after this time, such as 90, 20s or 1h30m
    #[arg(long = "for", value_name = "TIME", value_parser = time_span)]
    pub stay: Option<Duration>,
    /// The volume, from 0 to 100 [default: that of the last run, or 100]
    #[arg(long, default_value_t = 100, hide_default_value = true, value_parser = clap::value_parser!(u8).range(0..=100))]
    pub volume: u8,
    /// The best quality to fetch; a slow connection gets less
    #[arg(long, value_enum, default_value_t = QualityLimit::default())]
    pub quality: QualityLimit,
    /// Turn off loudness normalization
    #[arg(long)]
    pub no_normalize: bool,
    /// Where to play: DEVICE, virtual[:drift=PPM][,wav=FILE], wav:FILE, or none [default: the
    /// system's device]
    #[arg(long, value_name = "OUTPUT")]
    pub output: Option<String>,
    /// The audio backend: alsa, or pulseaudio (also for PipeWire)
    #[arg(long)]
    pub host: Option<String>,
    /// The device's extra latency, in milliseconds [default: the value saved by `jam calibrate`]
    #[arg(long, allow_negative_numbers = true, value_name = "MS", value_parser = trim)]
    pub trim_ms: Option<f64>,
    /// Write a playback trace to this file, as JSON lines
    #[arg(long, value_name = "FILE")]
    pub trace: Option<PathBuf>,
    /// The maximum size of the song cache, in MiB
    #[arg(long, default_value_t = 1024, value_name = "MIB")]
    pub cache_mb: u64,
}
