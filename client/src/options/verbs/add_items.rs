//! `jam add` with all of its flags.

use std::path::PathBuf;

use clap::error::ErrorKind;
use clap::{ArgMatches, Args, Command, FromArgMatches};

use super::AddArgs;

const USAGE: &str = "jam add [OPTIONS] [ROOM] <FILE|URL|ID|WORDS>...\n       jam add [OPTIONS] [ROOM] <--find <WORDS>|--item <ID>|--all>";
const EXAMPLES: &str = "  jam add https://example.com/song.mp3\n  jam add blue monday\n  jam add --find \"blue monday\"\n  jam add --item song-17 --next\n  jam add --all --shuffle";

#[derive(Debug, Default)]
pub(crate) struct AddItems {
    pub room: Option<String>,
    /// Without `--find`, `--item` and `--all`: files, ids or words, perhaps after a room.
    pub words: Vec<PathBuf>,
    pub next: bool,
    pub dry_run: bool,
    pub flags: ItemFlags,
}

#[derive(Args, Debug, Default)]
pub(crate) struct ItemFlags {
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
    pub fn selections(&self) -> usize {
        let given = [!self.find.is_empty(), !self.item.is_empty(), self.all];
        given.into_iter().filter(|is_given| *is_given).count()
    }
}

impl From<AddArgs> for AddItems {
    fn from(AddArgs { words, next, dry_run }: AddArgs) -> Self {
        Self { words, next, dry_run, ..Self::default() }
    }
}

impl AddItems {
    pub(super) fn extend(add: Command) -> Command {
        let examples = format!("{}\n{EXAMPLES}", add.get_after_help().cloned().unwrap_or_default());
        ItemFlags::augment_args(add)
            .about(
                "Add songs to the queue: files, folders, playlists and URLs, or from the library",
            )
            .override_usage(USAGE)
            .after_help(examples)
            .mut_arg("words", |files| {
                files.required(false).required_unless_present_any(["find", "item", "all"])
            })
    }

    pub(super) fn is_meant(add: &ArgMatches) -> bool {
        !add.contains_id("words")
            || ["find", "item"].iter().any(|flag| add.contains_id(flag))
            || ["all", "now", "shuffle"].iter().any(|flag| add.get_flag(flag))
    }

    pub(super) fn read(add: &ArgMatches) -> Result<Self, clap::Error> {
        let AddArgs { words, next, dry_run } = AddArgs::from_arg_matches(add)?;
        let flags = ItemFlags::from_arg_matches(add)?;
        let problem = match flags.selections() {
            _ if next && flags.now => "give either --next or --now",
            0 if !words.is_empty() => return Ok(Self { room: None, words, next, dry_run, flags }),
            0 | 2.. => "give either files, --find, --item or --all",
            _ if words.len() > 1 => "add files and songs of the library with separate commands",
            _ => {
                let room = words.first().map(|word| word.to_string_lossy().into_owned());
                return Ok(Self { room, words: Vec::new(), next, dry_run, flags });
            }
        };
        Err(clap::Error::raw(ErrorKind::ValueValidation, problem))
    }
}
