//! The commands for recommendations.

use clap::{Args, Subcommand, value_parser};

#[derive(Subcommand, Debug)]
pub(crate) enum RadioVerb {
    /// List songs and artists like a song, artist, album or playlist
    #[command(
        after_help = "Examples:\n  jam similar\n  jam similar blue monday\n  jam similar new order --type artist"
    )]
    Similar(SimilarArgs),
    /// Play on from a song, artist, album or playlist
    #[command(
        after_help = "Examples:\n  jam radio\n  jam radio new order --now\n  jam radio likes\n  jam radio stop\n\nA radio replaces the list that is playing. Requests stay, and go first."
    )]
    Radio(RadioArgs),
    /// List or play your daily mixes, weekly mix and new arrivals
    #[command(
        after_help = "Examples:\n  jam mix\n  jam mix weekly\n  jam mix daily 2 --play\n\nMixes change at midnight UTC, the weekly one on Mondays."
    )]
    Mix(MixArgs),
}

#[derive(Args, Debug)]
pub(crate) struct SimilarArgs {
    /// An id, or words to search for [default: the current song]
    #[arg(value_name = "ID")]
    pub words: Vec<String>,
    /// List only songs, or only artists
    #[arg(long = "type", value_name = "TYPE", value_parser = ["song", "artist"])]
    pub kind: Option<String>,
    /// The most rows to list
    #[arg(long, value_name = "N", default_value_t = 25, value_parser = value_parser!(u32).range(1..))]
    pub limit: u32,
}

#[derive(Args, Debug)]
pub(crate) struct RadioArgs {
    /// An id, words to search for, `likes`, or `stop`; a room may come first [default: the current song]
    #[arg(value_name = "ID")]
    pub words: Vec<String>,
    /// Interrupt the current song
    #[arg(long)]
    pub now: bool,
}

#[derive(Args, Debug)]
pub(crate) struct MixArgs {
    /// Which mixes [default: list, which shows all]
    #[arg(value_name = "KIND", value_parser = ["daily", "weekly", "new", "list"])]
    pub kind: Option<String>,
    /// Which of the daily mixes
    #[arg(value_name = "NUMBER", value_parser = value_parser!(u32).range(1..))]
    pub number: Option<u32>,
    /// Play the mix in the room
    #[arg(long)]
    pub play: bool,
    /// The most songs to list
    #[arg(long, value_name = "N")]
    pub limit: Option<usize>,
}

impl RadioVerb {
    pub fn changes_something(&self) -> bool {
        matches!(self, Self::Radio(_) | Self::Mix(MixArgs { play: true, .. }))
    }
}
