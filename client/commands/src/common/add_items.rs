//! The arguments of `jam add`. Other commands that queue songs use them too.

use std::fmt;
use std::path::PathBuf;

use clap::Args;

/// A request to queue songs. Its `Debug` output is the key of the saved request id of a command
/// whose outcome is unknown, so that output must not change.
#[derive(Default)]
pub(crate) struct AddItems {
    pub room: Option<String>,
    /// Files, ids or search words, which may follow a room. They apply without `--find`, `--item`
    /// and `--all`.
    pub words: Vec<PathBuf>,
    pub next: bool,
    pub dry_run: bool,
    pub yt_dlp: bool,
    pub flags: ItemFlags,
}

impl fmt::Debug for AddItems {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter
            .debug_struct("AddItems")
            .field("room", &self.room)
            .field("words", &self.words)
            .field("next", &self.next)
            .field("dry_run", &self.dry_run)
            .field("flags", &self.flags)
            .finish()
    }
}

#[derive(Args, Debug, Default)]
pub struct ItemFlags {
    /// Add the library's best match for these words
    #[arg(long, value_name = "WORDS", num_args = 1..)]
    pub find: Vec<String>,
    /// Add this song, album, artist, genre or playlist of the library; may be repeated
    #[arg(long, value_name = "ID")]
    pub item: Vec<String>,
    /// Play the whole library; songs that people add go ahead of it
    #[arg(long)]
    pub all: bool,
    /// Play what is added at once
    #[arg(long)]
    pub now: bool,
    /// Play what is added in random order
    #[arg(long)]
    pub shuffle: bool,
}

impl ItemFlags {
    /// How many of `--find`, `--item` and `--all` are given.
    pub(crate) fn selections(&self) -> usize {
        let given = [!self.find.is_empty(), !self.item.is_empty(), self.all];
        given.into_iter().filter(|is_given| *is_given).count()
    }
}
