//! Arguments of the commands that make a sound.

use std::path::PathBuf;
use std::time::Duration;

use clap::Args;
use jam_cli::time_span;

use super::RoomArg;
use crate::audio::TRIM_MS_MAX;
use crate::songs::quality::QualityLimit;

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
    /// Where to play: DEVICE, virtual[:drift=PPM][,wav=FILE], wav:FILE, or none [default: the system's device]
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

/// `jam calibrate`
#[derive(Args, Debug, Clone)]
pub struct CalibrateArgs {
    /// A device from `jam outputs` [default: the system's device]
    #[arg(long, value_name = "DEVICE")]
    pub output: Option<String>,
    /// The audio backend: alsa, or pulseaudio (also for PipeWire)
    #[arg(long)]
    pub host: Option<String>,
    /// Save this correction without measuring
    #[arg(long, allow_negative_numbers = true, value_name = "MS", value_parser = trim, conflicts_with = "clear")]
    pub set: Option<f64>,
    /// Delete the saved correction for this device
    #[arg(long)]
    pub clear: bool,
    /// Compare the clicks by ear, without a microphone
    #[arg(long)]
    pub by_ear: bool,
}

/// Milliseconds that an output may be late or early.
fn trim(text: &str) -> Result<f64, String> {
    let ms: Option<f64> = text.parse().ok().filter(|ms: &f64| ms.abs() <= TRIM_MS_MAX);
    ms.ok_or_else(|| format!("must be milliseconds, from -{TRIM_MS_MAX} to {TRIM_MS_MAX}"))
}
